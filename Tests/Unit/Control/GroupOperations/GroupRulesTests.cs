using Federation.Control.Quorum;
using Federation.Core.Consumers;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Kernel;
using Kernel.Machines;

namespace Tests.Unit.GroupOperations;

/// <summary>What the control ledger keeps about groups, which of them get metrics, and where a reset leads.</summary>
public sealed class GroupRulesTests
{
    private FederationImage _image = FederationImage.Empty;
    private long _nowMs = 1_000_000;

    [Fact]
    public void A_group_has_the_default_limits_until_it_gets_its_own_and_after_its_deletion()
    {
        Assert.Equal(new LagLimits(1_000_000, 10), GroupRules.LimitsOf(_image, "demo.g"));
        Execute(new FederationCommand.SetLagLimits("demo", "g", new(5, null)));
        Assert.Equal((new LagLimits(5, null), LagLimits.Default), (GroupRules.LimitsOf(_image, "demo.g"), GroupRules.LimitsOf(_image, "acme.g")));
        Assert.Equal(FederationError.Invalid, Execute(new FederationCommand.SetLagLimits("demo", "g", new(-1, null))));
        Assert.Equal(FederationError.NotFound, Execute(new FederationCommand.SetLagLimits("acme", "g", new(1, 1))));
        Execute(new FederationCommand.DeleteGroup("demo", "g"));
        Assert.Equal(LagLimits.Default, GroupRules.LimitsOf(_image, "demo.g"));
    }

    [Fact]
    public void A_hold_has_an_end_and_leaves_nothing_behind()
    {
        Execute(new FederationCommand.HoldGroup("demo", "g", IsHeld: true));
        Assert.Equal(_nowMs + GroupRules.HoldMs, GroupRules.EntryOf(_image, "demo.g").HeldUntilMs);
        Execute(new FederationCommand.HoldGroup("demo", "g", IsHeld: false));
        Assert.Empty(_image.Tenants.Find("demo")!.Groups);
    }

    [Fact]
    public void A_commit_for_a_deleted_topic_is_not_sent_for_its_successor()
    {
        var present = new GroupCommit("demo.g", "demo.orders", 0, 7, -1, "", _nowMs) { TopicId = Homes.OrdersLedger.OrdersId };
        GroupCommit[] commits = [present with { TopicId = Guid.AllBitsSet }, present];
        Assert.Equal([present], CommitRules.ForPresentTopics(commits, new Homes.OrdersLedger().Image));
    }

    [Fact]
    public void A_region_that_has_missed_a_failover_imports_no_commit_from_a_region_that_knows_it()
    {
        var (ledger, ap) = (new Homes.OrdersLedger(), Homes.OrdersLedger.Ap);
        var outdated = ledger.Image;
        ledger.FailOver(Homes.OrdersLedger.Us, [80, 0]);
        var sent = Assert.Single(CommitRules.ForPresentTopics([new("demo.g", "demo.orders", 0, 90, -1, "", 1)], ledger.Image));
        var received = Federation.Mirror.Groups.OffsetsMessages.Read(Federation.Mirror.Groups.OffsetsMessages.ToMessage(sent));
        Assert.False(CommitRules.CanImport(received, outdated, ap));
        Assert.True(CommitRules.CanImport(received, RepairRules.AfterRestore(outdated), ap));

        ledger.Return(ap, new(0, 80, 81));
        Assert.True(CommitRules.CanImport(received, ledger.Image, ap));
    }

    [Fact]
    public void Commits_from_before_a_deletion_are_neither_sent_nor_imported_and_later_ones_are()
    {
        Execute(new FederationCommand.DeleteGroup("demo", "g"));
        GroupCommit[] commits = [Commit("demo.g", _nowMs), Commit("demo.g", _nowMs + 1), Commit("demo.other", _nowMs)];
        Assert.Equal(commits[1..], CommitRules.ForPresentTopics(commits, _image));
        Assert.Equal([false, true, true], commits.Select(commit => CommitRules.CanImport(commit, _image, new("us"))));

        static GroupCommit Commit(string group, long ms) => new(group, "demo.t", 0, 7, -1, "", ms);
    }

    [Fact]
    public void The_oldest_deletion_makes_room_but_limits_never_do()
    {
        for (var i = 0; i < Limits.MaxManagedGroups - 2; i++)
        {
            Execute(new FederationCommand.SetLagLimits("demo", $"limited{i}", new(1, 1)));
        }

        Array.ForEach(["second", "first", "third"], name => Execute(new FederationCommand.DeleteGroup("demo", name)));
        Assert.Equal(["first", "third"], _image.Tenants.Find("demo")!.Groups.Where(static group => group.Value.Limits is null).Select(static group => group.Key));
        Assert.Equal([FederationError.None, FederationError.None, FederationError.Invalid], "abc".Select(name => Execute(new FederationCommand.SetLagLimits("demo", $"{name}", new(1, 1)))));
        Assert.Equal(FederationError.None, Execute(new FederationCommand.DeleteGroup("demo", "fourth")));
    }

    [Fact]
    public void Metrics_are_limited_and_the_groups_that_need_an_alert_have_them()
    {
        static GroupLag Group(string name, long lag) =>
            new(name, GroupType.Classic, "Empty", 0, [new(new("t", 0), new(0), lag, Lag.None with { Records = lag })], [], []);
        var groups = Enumerable.Range(0, 20).SelectMany(tenant => Enumerable.Range(0, 300).Select(number => Group($"t{tenant}.g{number}", 0))).ToList();
        var chosen = MeasuredGroups.Choose([.. groups, Group("t3.zzz", 2_000_000), Group("zzz.only", 0)], _image).Select(static group => group.Name).ToList();
        Assert.Equal(Limits.MaxMeasuredGroups, chosen.Count);
        Assert.Equal(["t3.zzz", "zzz.only"], chosen.Where(static name => name.Contains("zzz", StringComparison.Ordinal)));
        Assert.Equal(Limits.MaxMeasuredGroupsPerTenant, MeasuredGroups.Choose(groups.Take(300), _image).Count);

        var labels = "ab".Select(static last => MeasuredGroups.LabelOf(new string('x', 5000) + last)).ToList();
        Assert.Distinct(labels);
        Assert.All(labels, static label => Assert.Equal(Limits.MaxGroupLabelChars, label.Length));
    }

    [Theory]
    [InlineData(ResetKind.Earliest, 0, -1, 10, false)]
    [InlineData(ResetKind.Latest, 0, -1, 100, false)]
    [InlineData(ResetKind.Offset, 42, -1, 42, false)]
    [InlineData(ResetKind.Offset, 101, -1, 100, true)]
    [InlineData(ResetKind.Time, 7, 60, 60, false)]
    [InlineData(ResetKind.Time, 7, -1, 100, true)]
    [InlineData(ResetKind.Shift, -5, -1, 45, false)]
    [InlineData(ResetKind.Shift, long.MinValue, -1, 10, true)]
    [InlineData(ResetKind.Shift, long.MaxValue, -1, 100, true)]
    public void A_reset_stays_within_the_log_and_says_when_it_had_to(ResetKind kind, long value, long atTime, long expected, bool hasRemark)
    {
        var (offset, remark) = new OffsetReset(kind, value).In(new(10, 100), committed: 50, atTime)!.Value;
        Assert.Equal((expected, hasRemark), (offset, remark is not null));
    }

    [Fact]
    public void A_partition_without_an_offset_is_not_shifted() => Assert.Null(new OffsetReset(ResetKind.Shift, 1).In(new(10, 100), committed: null, -1));

    private FederationError Execute(FederationCommand command)
    {
        (var reply, _image) = FederationLedger.Simulate(_image, command, new Now(default, ++_nowMs));
        return reply.Error;
    }
}
