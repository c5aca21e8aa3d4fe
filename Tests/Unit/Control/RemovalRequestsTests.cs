using Federation.Control;
using Federation.Control.Health;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Control;

/// <summary>The control node reports an unfinished removal to the operator.</summary>
public sealed class RemovalRequestsTests
{
    private static readonly RegionId Us = new("us");
    private readonly MemoryLedger _ledger = new(Clock.System);
    private readonly FakeRegion _us = new("us");

    public RemovalRequestsTests()
    {
        _ledger.Execute(new JoinRegion(new("eu")));
        _ledger.Execute(new JoinRegion(Us));
        _ledger.Execute(new CreateTenant("acme", [], null));
        _ledger.Execute(new CreateTopic("acme", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
    }

    private FederatedTopic Orders => _ledger.Image.Topics["acme.orders"];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_topic_that_a_client_creates_during_a_removal_leaves_it_unfinished_and_not_refused(bool isWhole)
    {
        _ledger.Changed += () =>
        {
            _us.Topics!["acme.clicks"] = 1;
            DeleteReplica();
        };
        var removal = await RemoveAsync(isWhole ? new RemoveRegion("us", null, false) : new RemoveTenantRegion("acme", "us", null, false));
        Assert.Contains("us has the only copy of acme.clicks", removal.Unfinished, StringComparison.Ordinal);
        Assert.Contains(new RemovalStep("delete mirror", "acme", "orders", "done"), removal.Steps);
        Assert.Contains(isWhole ? new RemovalStep("remove region", null, null, "waiting") : new("refuse clients", "acme", null, "done"), removal.Steps);
    }

    [Fact]
    public async Task A_mirror_that_is_added_during_the_removal_of_its_region_is_removed_too()
    {
        var isAdded = false;
        _ledger.Changed += () =>
        {
            DeleteReplica();
            if (!isAdded)
            {
                isAdded = true;
                _ledger.Execute(new AddMirror("acme", "orders", "us"));
            }
        };
        Assert.Null((await RemoveAsync(new RemoveRegion("us", null, false))).Unfinished);
        Assert.DoesNotContain("us", _ledger.Image.Regions.Keys);
        Assert.False(Orders.FormerMirrorIn(Us)!.IsWithRegion);
    }

    [Fact]
    public async Task The_unfinished_removal_of_a_region_is_a_finding_until_it_is_undone()
    {
        Assert.Contains("`fed status`", (await RemoveAsync(new RemoveRegion("us", null, false))).Unfinished, StringComparison.Ordinal);
        Assert.Equal(["warning region-removal-unfinished", "notice mirror-removal-waiting"], Findings(answers: true));
        DeleteReplica();
        Assert.Equal(["warning region-removal-unfinished"], Findings(answers: true));

        Assert.Equal(FederationError.None, _ledger.Execute(new AllowRegion("us")).Error);
        Assert.Equal(Us, Assert.Single(Orders.Mirrors));
        Assert.Empty(Findings(answers: true));
    }

    [Fact]
    public void Removals_that_wait_for_a_silent_region_are_warnings()
    {
        _ledger.Execute(new RemoveMirror("acme", "orders", "us"));
        _ledger.Execute(new CreateTenant("globex", [], null));
        _ledger.Execute(new DeleteTenant("globex", true));
        Assert.Equal(["critical region-unreachable", "warning mirror-removal-waiting", "warning tenant-removal-waiting"], Findings(answers: false));

        // Only the mirrors that were removed with the region come back.
        _ledger.Execute(new AllowRegion("us"));
        Assert.Empty(Orders.Mirrors);
    }

    private void DeleteReplica()
    {
        if (Orders.FormerMirrorIn(Us) is { State: FormerMirrorState.Kept } former)
        {
            _ledger.Execute(former.Report(Orders, FormerMirrorState.Deleted));
        }
    }

    private async Task<RemovalResource> RemoveAsync(OfRemoval command)
    {
        var options = new ControlOptions { Regions = () => [], PeerOf = region => region == Us ? _us : new FakeRegion(region.Name), Clock = Clock.System, Patience = TimeSpan.Zero };
        var (reply, removal) = await new ControlNode(options, _ledger).Removals.RunAsync(command, isPlan: false, CancellationToken.None);
        Assert.Null(reply.Message);
        return removal!;
    }

    private List<string> Findings(bool answers)
    {
        var report = answers ? _us.Latest : RegionReport.Unreachable("no answer") with { SilentSinceMs = 1 };
        var findings = FederationStatus.Describe("eu", [(new RegionAddresses(Us), report)], null, null, _ledger.Image, nowMs: 0).Findings!;
        Assert.All(findings, static finding => Assert.Equal("us", finding.Region));
        return [.. findings.Select(static finding => $"{finding.Severity} {finding.Code}")];
    }
}
