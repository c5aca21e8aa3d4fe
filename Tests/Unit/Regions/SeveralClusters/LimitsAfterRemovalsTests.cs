using Federation.Control.Quorum;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Kernel;
using Kernel.Machines;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.SeveralClusters.ClusterRulesTests;

namespace Tests.Unit.SeveralClusters;

/// <summary>Removed clusters, regions and tenants make room for new ones, which share no ids with them.</summary>
public sealed class LimitsAfterRemovalsTests
{
    private static readonly TenantProducerIds Acme = new(new byte[32], new("acme"), 0);
    private readonly FederationLedger _ledger = Accounts.Ledger();

    private FederationImage Image => _ledger.Image;

    [Fact]
    public void Clusters_and_regions_come_and_go_without_sharing_a_slot_or_a_producer_id()
    {
        var (chance, present, owners) = (new Prng(1), new Dictionary<string, int>(Image.Regions), new Dictionary<long, string>());
        for (var step = 0; step < 2_000; step++)
        {
            var name = $"{"rkf"[chance.Next(3)]}{chance.Next(45)}";
            if (present.Remove(name))
            {
                _ledger.Apply(name[0] == 'r'
                    ? new FederationRecord.RegionRemoved(name)
                    : new FederationRecord.ClusterStateChanged(name, "eu", ClusterState.Removed));
                _ledger.Apply(new FederationRecord.RegionAllowed(name));
                continue;
            }

            FederationCommand add = name[0] switch
            {
                'r' => new JoinRegion(new(name)),
                'k' => Add(name),
                _ => new ReserveCluster(name, "eu"),
            };
            if (present.Count == Limits.MaxRegions)
            {
                Assert.Equal(ClusterSlots.NoneLeft, _ledger.Decide(add, default).Reply.Message);
                continue;
            }

            _ledger.Do(add);
            var slot = name[0] == 'r' ? Image.Regions[name] : Image.Clusters[name].Slot!.Value;
            Assert.InRange(slot, 0, Limits.MaxRegions - 1);
            Assert.DoesNotContain(slot, present.Values);
            present.Add(name, slot);
            Assert.True(owners.TryAdd(FirstIdOf(slot), name) || owners[FirstIdOf(slot)] == name);
        }

        Assert.InRange(owners.Count, 5 * Limits.MaxRegions, int.MaxValue);
    }

    [Fact]
    public void A_range_that_is_in_use_is_skipped_when_the_ranges_begin_again()
    {
        _ledger.Apply(new FederationRecord.SlotReused("eu", "eu", Slot: 0, Range: 1));
        _ledger.Apply(new FederationRecord.SlotReused("us", "us", Slot: 1, TenantProducerIds.Ranges));
        Assert.Contains(_ledger.Decide(Add("new"), default).Records, static record => record is FederationRecord.SlotReused);
        _ledger.Do(Add("new"));
        Assert.Distinct([FirstIdOf(0), FirstIdOf(1), FirstIdOf(Image.Clusters["new"].Slot!.Value)]);
    }

    [Fact]
    public void The_ids_of_all_ranges_differ_and_have_their_tenants_mark()
    {
        var other = new TenantProducerIds(new byte[32], new("other"), 0);
        var ids = Enumerable.Range(0, TenantProducerIds.Ranges + 1)
            .SelectMany(range => ((long[])[0, (1L << 34) - 1]).Select(counter => Acme.FromSlot(5, range, counter))).ToList();
        Assert.Equal(ids.Count, ids.Distinct().Count());
        Assert.All(ids, id => Assert.Equal((true, false, true), (id > 0, Acme.IsForeign(id), other.IsForeign(id))));
        Assert.Equal(-1, Acme.FromSlot(5, range: 1, -1));
    }

    [Fact]
    public void A_deleted_tenant_makes_room_and_its_name_stays_protected()
    {
        for (var i = 0; Image.Tenants.Tenants.Count < TenantLimits.MaxTenants; i++)
        {
            _ledger.Apply(new FederationRecord.TenantCreated($"t{i}", [], null));
        }

        Assert.Contains("at most", WhyNotCreated("new"), StringComparison.Ordinal);
        _ledger.Apply(new FederationRecord.TenantStateChanged("t0", TenantState.Deleted));
        Assert.Contains("may still have data", WhyNotCreated("t0"), StringComparison.Ordinal);
        _ledger.Do(new CreateTenant("new", [], null));

        Image.Regions.Keys.ToList().ForEach(region => _ledger.Apply(new FederationRecord.TenantRemoved("t0", region, 0, 0)));
        Assert.Contains("at most", WhyNotCreated("t0"), StringComparison.Ordinal);
        _ledger.Apply(new FederationRecord.TenantStateChanged("t1", TenantState.Deleted));
        _ledger.Do(new CreateTenant("t0", [], null));
        Assert.Equal(1, Image.Tenants.Find("t0")!.Incarnation);
    }

    private string? WhyNotCreated(string tenant) => _ledger.Decide(new CreateTenant(tenant, [], null), default).Reply.Message;

    private long FirstIdOf(int slot) => Acme.FromSlot(slot, ClusterSlots.RangeOf(Image, slot), 0);
}
