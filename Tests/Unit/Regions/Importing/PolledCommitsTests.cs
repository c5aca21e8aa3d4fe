using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Mirror.Groups;
using Kernel.Machines;

namespace Tests.Unit.Importing;

/// <summary>The commits of a cluster that hides __consumer_offsets.</summary>
public sealed class PolledCommitsTests
{
    private readonly PolledCommits _polled = new();

    [Fact]
    public void A_change_replaces_the_commit_before_it_also_if_the_offset_or_the_clock_goes_back()
    {
        var (first, reset, late) = (Poll(At(10), 1000), Poll(At(3), 2000), Poll(At(2), 500));
        Assert.True(reset.Order.IsAfter(first.Order) && late.Order.IsAfter(reset.Order));
        var imported = Poll(At(7) with { Metadata = ImportedCommits.MetadataOf(At(7, 9000)) }, 3000);
        Assert.Equal(("", 9000, 9001), (imported.Metadata, imported.CommittedMs, Poll(At(1), 4000).CommittedMs));
    }

    [Fact]
    public void A_commit_replaces_an_imported_one_that_no_poll_has_seen()
    {
        Poll(At(1), 1000);
        Poll(At(2), 2000);
        _polled.PutAfter(At(3, 1500));
        Assert.True(Assert.Single(_polled.ToSend).Order.IsAfter(At(3, 1500).Order));
    }

    [Fact]
    public void A_group_that_was_missing_for_a_while_has_no_new_commit()
    {
        var first = Poll(At(10), 1000);
        _polled.Observe([], 2000, 2010);
        Assert.Empty(_polled.ToSend);
        Assert.Same(first, Poll(At(10), 3000));
    }

    [Fact]
    public void A_commit_that_returns_from_a_mirror_does_not_undo_a_reset()
    {
        Poll(At(5), 1000);
        var sent = Poll(At(10), 2000);
        Assert.False(Replaces(sent with { CommittedMs = 5000 }, isHome: true));
        Poll(At(0), 3000);
        Assert.False(Replaces(sent, isHome: true) || Replaces(sent, isHome: false));
    }

    [Theory]
    [InlineData(20, 500, 0, true, false)]
    [InlineData(20, 500, 0, false, true)]
    [InlineData(20, 500, 1, true, true)]
    [InlineData(5, 500, 1, false, false)]
    [InlineData(5, 2000, 0, true, true)]
    public void After_a_restart_a_later_commit_wins_or_a_higher_one_from_elsewhere(int offset, int ms, int epoch, bool isHome, bool wins)
    {
        Poll(At(10), 1000);
        Assert.Equal(wins, Replaces(At(offset, ms) with { FencingEpoch = epoch }, isHome));
    }

    [Fact]
    public void A_problem_is_a_finding_while_it_lasts()
    {
        static Instant Second(int second) => default(Instant) + TimeSpan.FromSeconds(second);
        var problems = new OffsetProblems();
        problems.Report("demo.billing", "denied", Second(0));
        Assert.Empty(problems.Findings(Second(15)));
        problems.Report("demo.billing", "denied", Second(15));
        Assert.Equal("offsets-not-copied", Assert.Single(problems.Findings(Second(15))).Code);
        Assert.Empty(problems.Findings(Second(60)));
    }

    private static GroupCommit At(long offset, long timeMs = 0) => new("demo.billing", "demo.orders", 0, offset, -1, "", timeMs);

    private GroupCommit Poll(GroupCommit stored, long timeMs)
    {
        _polled.Observe([stored], timeMs, timeMs + 10);
        return _polled.ToSend.Single();
    }

    private bool Replaces(GroupCommit other, bool isHome) =>
        !_polled.IsOutdated(other, isHome) && other.Order.IsAfter(_polled.ToCompare.Single().Order);
}
