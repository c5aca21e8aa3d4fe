using System.Runtime.CompilerServices;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Replication;

/// <summary>
/// Where the fetcher works. It appends short responses on its connection's event loop, as a leader does with produce requests, because
/// waking another thread would cost more than the append. All that may take long is done on the thread pool.
/// </summary>
internal sealed partial class ReplicaFetcher
{
    // Either takes about as long as one round of an event loop.
    private const int MaxLoopBytes = 256 * 1024;
    private const int MaxLoopPartitions = 32;

    private static ConfiguredTaskAwaitable LeaveLoopIf(bool takesLong) => Task.CompletedTask.ConfigureAwait(
        takesLong && EventLoops.IsLoopThread ? ConfigureAwaitOptions.ForceYielding : ConfigureAwaitOptions.None);

    private bool IsQuickToAsk() =>
        _dirty.Count <= MaxLoopPartitions && _dirty.TrueForAll(static followed => followed.Partition.Following.IsSteady);

    private bool IsQuickToStore(FetchResponse response)
    {
        var (bytes, partitions) = (0L, 0);
        foreach (var topic in response.Responses)
        {
            foreach (var answer in topic.Partitions)
            {
                bytes += answer.Records.LengthBytes;
                var isShort = bytes <= MaxLoopBytes && ++partitions <= MaxLoopPartitions;
                var onlyAppends = answer is { ErrorCode: (short)ErrorCode.None, DivergingEpoch.EndOffset: < 0 };
                var followed = _followed.GetValueOrDefault((topic.TopicId, answer.PartitionIndex));
                if (!isShort || !onlyAppends || followed is { Partition.Following.IsSteady: false })
                {
                    return false;
                }
            }
        }

        return true;
    }
}
