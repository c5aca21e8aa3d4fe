using Broker.Core.Append;
using Broker.Node.Producing;
using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Unit.Apis;

/// <summary>The answers of coordinators that know no transaction and no group.</summary>
internal sealed class NoCoordinator : ITransactionVerifier
{
    public static Task<ErrorCode> WriteMarkerAsync(int partition, MarkerWrite marker) => Task.FromResult(ErrorCode.NotLeaderOrFollower);

    public ValueTask<ErrorCode[]> VerifyAsync(string transactionalId, long producerId, short producerEpoch, IReadOnlyList<TopicPartition> partitions, bool adds) =>
        new([.. partitions.Select(static _ => ErrorCode.InvalidProducerIdMapping)]);
}
