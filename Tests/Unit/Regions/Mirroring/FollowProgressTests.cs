using Federation.Core.Groups;
using Kernel.Machines;

namespace Tests.Unit.Mirroring;

public class FollowProgressTests
{
    private static readonly Guid Log = new("11111111-2222-4333-8444-555555555555");
    private readonly PendingCommits _pending = new();
    private Instant _now = new(TimeSpan.TicksPerDay);

    [Fact]
    public void A_commit_that_waits_for_records_is_asked_for_again_when_its_region_has_lost_commits()
    {
        string[] topics = ["demo.orders", "demo.events"];
        var (progress, pending) = (new FollowProgress(Guid.NewGuid(), [new(0, new(40, 0))], topics), new PendingCommits());
        var untried = new GroupCommit("demo.billing", "demo.events", 0, Offset: 89, LeaderEpoch: 0, "", CommittedMs: 1_000);
        pending.Add(untried);
        pending.Add(untried with { Topic = "demo.orders", IsStored = true });
        Assert.False(progress.GoesBack(0, new(40, 0)));
        Assert.False(progress.GoesBack(1, new(0, 0)));
        Assert.True(progress.GoesBack(0, new(0, 0)));

        progress.DropWaiting(pending);
        Assert.Equal([untried], Assert.Single(pending.Take(10)));
        Assert.Equal(["demo.orders"], progress.FindNewTopics(topics));
    }

    [Fact]
    public void Positions_are_saved_once_the_commits_before_them_are_imported()
    {
        var progress = new FollowProgress(Log, [], []);
        Receive(progress, offset: 1);
        Assert.Null(progress.FindCheckpoint(_pending, _now));

        // The group's next commit replaces the pending one, and is not part of the checkpoint.
        _now += TimeSpan.FromSeconds(1);
        Receive(progress, offset: 2);
        var checkpoint = progress.FindCheckpoint(_pending, _now);
        Assert.Equal(1, Assert.Single(checkpoint!.Positions).Value.Offset);
        progress.OnSaved([]);
        Assert.Null(progress.FindCheckpoint(_pending, _now));

        // A commit that can never be imported does not hold up the others for ever.
        _now += TimeSpan.FromHours(1);
        Assert.Equal(2, Assert.Single(progress.FindCheckpoint(_pending, _now)!.Positions).Value.Offset);
        progress.OnSaved([]);

        // The two regions would save for ever if positions alone were a reason.
        progress.Advance(0, new(3, 0));
        Assert.Null(progress.FindCheckpoint(_pending, _now));
    }

    [Fact]
    public void A_topic_is_new_until_its_offsets_were_copied_and_again_after_it_was_not_shared()
    {
        var progress = new FollowProgress(Log, [KeyValuePair.Create(0, new ReadPosition(7, 1))], ["a"]);

        // The process has just started and does not know of the topic yet.
        Assert.Empty(progress.FindNewTopics([]));
        Assert.Equal("b", Assert.Single(progress.FindNewTopics(["a", "b"])));
        progress.AddTopics(["b"]);
        Assert.Empty(progress.FindNewTopics(["a", "b"]));
        Assert.Equal("b", Assert.Single(progress.FindCheckpoint(_pending, _now)!.Topics));

        // This region does not have the topic yet, so it could not be saved.
        progress.OnSaved([]);
        Assert.Equal("b", Assert.Single(progress.FindCheckpoint(_pending, _now)!.Topics));
        progress.OnSaved(["b"]);
        Assert.Null(progress.FindCheckpoint(_pending, _now));

        Assert.Empty(progress.FindNewTopics(["b"]));
        Assert.Equal("a", Assert.Single(progress.FindNewTopics(["a", "b"])));
    }

    [Fact]
    public void A_mirror_that_was_removed_before_a_restart_gets_its_offsets_again()
    {
        var progress = new FollowProgress(Log, [KeyValuePair.Create(0, new ReadPosition(7, 1))], ["a", "b"]);
        progress.Forget(static topic => topic == "a");
        Assert.Empty(progress.FindNewTopics(["b"]));
        Assert.Equal("a", Assert.Single(progress.FindNewTopics(["a", "b"])));
    }

    [Fact]
    public void Another_log_is_followed_from_the_start()
    {
        var progress = new FollowProgress(Log, [KeyValuePair.Create(0, new ReadPosition(7, 1))], ["a"]);
        Assert.True(progress.Continues(Log));
        Assert.True(progress.Continues(Guid.Empty));
        Assert.False(progress.Continues(Guid.AllBitsSet));
        Assert.Empty(progress.Positions);
        Assert.Equal("a", Assert.Single(progress.FindNewTopics(["a"])));
        Assert.True(progress.Continues(Guid.AllBitsSet));
    }

    private void Receive(FollowProgress progress, long offset)
    {
        _pending.Add(new GroupCommit("g", "t", 0, offset, -1, "", CommittedMs: offset) { ReceivedAt = _now });
        progress.HasNewCommits = true;
        progress.Advance(0, new(offset, 0));
    }
}
