using Federation.Core.Tenancy;
using Kernel;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Tests.Unit.Tenancy;

public class TenantProducerIdsTests
{
    private const long LargestCounter = (1L << 34) - 1;
    private const long LargestLongCounter = (1L << 41) - 1;
    private const long FromFederation = 9L << 48;
    private static readonly byte[] Secret = [.. Enumerable.Range(0, 32).Select(i => (byte)i)];

    /// <summary>Ids of Apache Kafka, and those of Federation's brokers in a region.</summary>
    private static readonly long[] ClusterIds =
    [
        0, 1, LargestCounter, FromFederation, FromFederation + 1, FromFederation + LargestCounter, FromFederation + LargestCounter + 1,
        FromFederation + (1L << 40), FromFederation + (1L << 40) + (1L << 35), FromFederation + LargestLongCounter,
    ];

    [Fact]
    public void Gateways_of_all_regions_recognize_a_tenants_ids_and_those_of_others()
    {
        foreach (var clusterId in ClusterIds)
        {
            var id = Of("acme", region: 0).ToTenant(clusterId);
            Assert.True(id > 0);
            Assert.False(Of("acme", region: 3).IsForeign(id));
            Assert.True(Of("demo", region: 0).IsForeign(id));
            Assert.True(Of("demo", region: 3).IsForeign(id));
        }
    }

    [Fact]
    public void Ids_of_two_regions_or_of_two_kinds_of_brokers_are_never_equal()
    {
        var ids = Enumerable.Range(0, Limits.MaxRegions).SelectMany(region => ClusterIds.Select(Of("acme", region).ToTenant)).ToList();
        Assert.Equal(ids.Count, ids.Distinct().Count());
    }

    /// <summary>Producers that got their id before an upgrade, and those with a transactional id, have an id as the cluster gave it.</summary>
    [Theory]
    [InlineData(-1L)]
    [InlineData(long.MinValue | (1L << 62))]
    [InlineData(7L)]
    [InlineData((63L << 48) | 7L)]
    [InlineData((0b10L << 59) | 7L)]
    [InlineData((0b11L << 59) | 7L)]
    [InlineData((32_767L << 48) | 7L)]
    [InlineData(long.MaxValue)]
    public void Ids_without_a_tenant_are_accepted(long id) => Assert.False(Of("acme", region: 1).IsForeign(id));

    [Theory]
    [InlineData(-1L)]
    [InlineData(LargestCounter + 1)]
    [InlineData(FromFederation + LargestLongCounter + 1)]
    [InlineData((32_767L << 48) | (1L << 47))]
    public void An_id_without_room_for_the_tenant_stays_as_it_is(long id)
    {
        Assert.Equal(id, Of("acme", region: 9).ToTenant(id));
        Assert.False(Of("demo", region: 9).IsForeign(id));
    }

    [Fact]
    public void Only_whole_batches_of_the_present_format_are_refused()
    {
        const int magicAt = 16;
        var batch = TopicPolicyTests.Batch(Of("demo", region: 0).ToTenant(7));
        Assert.Null(Of("demo", region: 0).WhyRefused(batch));
        Assert.Contains("tenant acme", Of("acme", region: 0).WhyRefused(batch), StringComparison.Ordinal);
        Assert.Null(Of("acme", region: 0).WhyRefused(batch.AsSpan(0, RecordBatchHeader.SizeBytes - 1)));
        batch[magicAt] = 1;
        Assert.Null(Of("acme", region: 0).WhyRefused(batch));
    }

    private static TenantProducerIds Of(string tenant, int region) => new(Secret, new TenantId(tenant), region);
}
