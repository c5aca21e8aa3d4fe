using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The home is on Apache Kafka, and has copied the records before offset 10.</summary>
public sealed class UnmarkedTransactionsTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly FederatedTopic Topic =
        new FederatedTopic(new TenantId("demo"), "orders", 1, Eu, [Us], 2, ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeId = Guid.NewGuid(), HomeStart = [10],
        }.WithKafkaReplica(Eu, new(Eu, Guid.NewGuid(), IsFilling: false));

    [Theory]
    [InlineData(12, 12, 10)]
    [InlineData(9, 9, 9)]
    [InlineData(8, 8, 0)]
    public void A_mirror_is_checked_when_it_reaches_the_homes_start_also_in_a_planned_move(long end, long next, long expected)
    {
        var record = new RecordBatchBuilder();
        record.Append(1, (byte[]?)null, new byte[1]);
        var batch = record.Build();
        RecordBatch.PatchOffsets(batch, next, 0);
        Assert.Equal(expected, RebuiltBatches.EndOfMarkers(Topic, 0, end, [batch]));
        Assert.Equal(expected, RebuiltBatches.EndOfMarkers(Topic with { Move = new(Eu, Us, MovePhase.Fencing, 0) }, 0, end, [batch]));
    }
}
