using Broker.Core.Metadata;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Tests.Unit.Metadata;

namespace Tests.Unit.Tenancy;

public class ProducerCounterTests
{
    private const long Today = 1_800_000_000_000;

    [Fact]
    public void A_cluster_with_an_empty_or_old_disk_does_not_repeat_producer_ids()
    {
        var (lost, old) = (Ledgers.Started(), Ledgers.Started());
        Assert.Equal(Allocate(lost, Today), Allocate(old, Today));
        var last = Allocate(lost, Today + 60_000);
        Assert.True(Allocate(old, Today + 62_000).First >= last.First + last.Count);
        Assert.True(Allocate(Ledgers.Started(), Today + 62_000).First >= last.First + last.Count);
    }

    [Theory]
    [InlineData(0L)]
    [InlineData(Today - 3_600_000)]
    [InlineData(Today)]
    [InlineData(long.MaxValue)]
    public void A_wrong_clock_neither_repeats_ids_nor_uses_them_up(long wallMs)
    {
        var ledger = Ledgers.Started();
        var first = Allocate(ledger, Today);
        var second = Allocate(ledger, wallMs);
        Assert.InRange(second.First, first.First + first.Count, 1L << 47);
        Assert.Equal(second.First + second.Count, Allocate(ledger, Today).First);
    }

    [Theory]
    [InlineData(2027)]
    [InlineData(2088)]
    public void Gateways_have_room_for_the_tenants_mark(int year)
    {
        var counter = ProducerCounter.Next(0, new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds());
        var id = new TenantProducerIds(new byte[32], new TenantId("acme"), 1).ToTenant((1L << 48) | counter);
        Assert.True(new TenantProducerIds(new byte[32], new TenantId("demo"), 1).IsForeign(id));
    }

    private static ClusterReply.ProducerIds Allocate(ClusterLedger ledger, long wallMs)
    {
        var decision = ledger.Decide(new ClusterCommand.AllocateProducerIds(1000), Ledgers.Now with { WallMs = wallMs });
        ledger.Apply(Assert.Single(decision.Records));
        return (ClusterReply.ProducerIds)decision.Reply;
    }
}
