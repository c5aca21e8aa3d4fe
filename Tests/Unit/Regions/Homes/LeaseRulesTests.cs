using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Control;

namespace Tests.Unit.Homes;

public sealed class LeaseRulesTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private readonly FederationLedger _ledger = DemoLedger.TwoRegions();

    public LeaseRulesTests()
    {
        Do(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        Do(new FederationCommand.NoteHome("demo", "orders", Guid.AllBitsSet));
    }

    private FederatedTopic Orders => _ledger.Image.Topics["demo.orders"];

    [Fact]
    public void Automatic_failover_begins_when_the_home_has_confirmed_it()
    {
        Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        Assert.Equal((FailoverMode.Auto, false, 2L, Eu), (Orders.Failover, Orders.IsLeased, Orders.FencingEpoch, Orders.Home));
        var task = HomeTask.Of(Orders, Eu)!;
        Assert.Equal((null, true, 2L), (task.HomeRegion, task.NeedsLease, task.FencingEpoch));
        Do(task.Report(Orders, Eu, [5])!);
        Assert.True(Orders.IsLeased);
        Assert.Equal([Guid.AllBitsSet], HomeLease.TopicsOf(_ledger.Image, Eu));
        Assert.Empty(HomeLease.TopicsOf(_ledger.Image, Us));

        // From now on, control does not fail the topic over. Until the home has applied the change, it still refuses writes without a lease.
        Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Manual));
        Assert.Equal((false, false), (Orders.IsLeased, HomeTask.Of(Orders, Eu)!.NeedsLease));
    }

    [Fact]
    public void A_topic_can_be_created_with_automatic_failover_if_it_has_a_mirror()
    {
        var create = new FederationCommand.CreateTopic("demo", "a", 1, "eu", ["us"], new Dictionary<string, string>()) { Failover = FailoverMode.Auto };
        Assert.Equal(FailoverMode.Auto, Do(create).Topic!.Failover);
        Assert.Equal(FailoverMode.Auto, _ledger.Image.Topics["demo.a"].Failover);
        Assert.Contains("needs a mirror", Do(create with { Name = "b", Mirrors = [] }, mayFail: true).Message, StringComparison.Ordinal);
        Do(new FederationCommand.CreateTopic("demo", "c", 1, "eu", [], new Dictionary<string, string>()));
        Assert.Contains("needs a mirror", Do(new FederationCommand.SetFailover("demo", "c", FailoverMode.Auto), mayFail: true).Message, StringComparison.Ordinal);
    }

    /// <summary>Control does not fail the topic over by itself then, so an operator has to.</summary>
    [Fact]
    public void While_a_lost_home_has_not_confirmed_a_cancelled_move_the_errors_name_the_command_that_helps()
    {
        MakeAutomatic();
        Do(new FederationCommand.MoveTopic("demo", "orders", "us"));
        Do(new FederationCommand.CancelMove("demo", "orders"));
        Assert.False(Orders.IsLeased);
        foreach (var command in new FederationCommand[] { new FederationCommand.MoveTopic("demo", "orders", "us"), new FederationCommand.SetFailover("demo", "orders", FailoverMode.Manual) })
        {
            Assert.Contains("`fed failover --region eu --accept-loss`", Do(command, mayFail: true).Message, StringComparison.Ordinal);
        }

        Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us"));
        Assert.Equal(Us, Orders.Home);
    }

    [Fact]
    public void Control_fails_a_topic_over_only_if_the_lease_that_it_saw_end_was_the_last_one()
    {
        var failover = new FederationCommand.FailOverTopic("demo", "orders", "eu", "us");
        Assert.Equal(FederationError.Conflict, Do(failover with { Lease = 0 }, mayFail: true).Error);
        MakeAutomatic();
        Do(new FederationCommand.RenewLease("eu"));
        Do(new FederationCommand.RenewLease("eu"));
        Assert.Equal(FederationError.Conflict, Do(failover, mayFail: true).Error);
        Assert.Equal("eu has renewed its lease", Do(failover with { Lease = 1 }, mayFail: true).Message);
        Assert.Equal(Eu, Orders.Home);
        Do(failover with { Lease = 2, Cause = "it is gone" });
        Assert.Equal((Us, "it is gone"), (Orders.Home, Orders.Move!.Cause));

        // The new home needs a lease from the beginning, so control can replace it too.
        Assert.True(Orders.IsLeased);
        Do(new FederationCommand.NoteFenced("demo", "orders", 3, [7]));
        Do(new FederationCommand.NotePromoted("demo", "orders", Us, 3, [7]));
        Assert.Equal(("it is gone", true), (Orders.LastMove!.Cause, Orders.LastMove.IsFailover));
    }

    [Fact]
    public void A_lease_has_ended_when_a_leader_has_seen_no_renewal_for_its_whole_duration()
    {
        MakeAutomatic();
        var watch = new LeaseWatch();
        var (now, second) = (new Instant(0), TimeSpan.FromSeconds(1));
        IReadOnlyList<EndedLease> After(TimeSpan time, int? epoch) => watch.Ended(_ledger.Image, epoch, now += time);
        Assert.Empty(After(second, epoch: 1));
        Assert.Empty(After(HomeLease.Duration - second, epoch: 1));
        Do(new FederationCommand.RenewLease("eu"));
        Assert.Empty(After(second, epoch: 1));
        Assert.Empty(After(HomeLease.Duration, epoch: 1));
        Assert.Equal([new EndedLease(Eu, 1, HomeLease.Duration + second)], After(second, epoch: 1));

        // A new control leader does not know when the previous one saw the last renewal.
        Assert.Empty(After(second, epoch: null));
        Assert.Empty(After(second, epoch: 3));
        Assert.Empty(After(HomeLease.Duration, epoch: 3));
        Assert.Single(After(second, epoch: 3));
    }

    [Theory]
    [InlineData("max-round-trip-ms")]
    [InlineData("former-round-trip-ms")]
    public void A_leader_waits_as_long_as_the_longest_announced_round_trip_requires(string name)
    {
        MakeAutomatic();
        Do(new FederationCommand.AnnounceNode("eu", "eu", new Dictionary<string, string> { [name] = "600" }));
        var watch = new LeaseWatch();
        int EndedAt(double leases) => watch.Ended(_ledger.Image, 1, default(Instant) + (leases * HomeLease.Duration)).Count;
        Assert.Equal([0, 0, 1], [EndedAt(0), EndedAt(2), EndedAt(2.1)]);
    }

    private void MakeAutomatic()
    {
        Do(new FederationCommand.SetFailover("demo", "orders", FailoverMode.Auto));
        Do(new FederationCommand.NotePromoted("demo", "orders", Eu, 2, [0]));
    }

    private FederationReply Do(FederationCommand command, bool mayFail = false)
    {
        var reply = DemoLedger.Do(_ledger, command);
        Assert.True(mayFail || reply.Error == FederationError.None, reply.Message);
        return reply;
    }
}
