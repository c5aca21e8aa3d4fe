using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Mirror.Groups;
using Kernel.Ids;
using Tests.Unit.Homes;

namespace Tests.Unit.KafkaReplicas;

public sealed class ImportedCommitsTests
{
    private static readonly GroupCommit Commit = new("demo.billing", "demo.orders", 0, Offset: 50, LeaderEpoch: -1, "own;text", CommittedMs: 1_000);

    [Fact]
    public void A_copy_that_a_slower_link_has_replaced_is_stored_again_unless_the_group_has_changed_since()
    {
        var copy = Commit with { IsImported = true };
        foreach (var next in new[] { copy, copy with { Offset = 3, CommittedMs = 2_000 }, Commit, Commit with { IsRemoval = true } })
        {
            var displaced = new DisplacedCommits();
            displaced.Note(copy);
            displaced.Note(copy with { CommittedMs = 500 });
            displaced.Note(copy with { Offset = 49 });
            Assert.Equal([copy], displaced.All);
            displaced.Note(next);
            Assert.Empty(displaced.All);
        }
    }

    [Theory]
    [InlineData(9_000, 55)]
    [InlineData(9_500, 41)]
    public void A_waiting_copy_that_arrives_again_stays_older_than_the_commits_since_its_first_arrival(long secondMs, long expected)
    {
        var (commits, arrivals) = (new ImportedCommits(), new FirstArrivals());
        arrivals.Note(Commit with { Offset = 41, CommittedMs = 9_000, ReceivedAt = new(20) });
        commits.Note(Commit with { Offset = 55, CommittedMs = 1_100 }, madeAfter: new(30));

        // Another region returns the client's own commit.
        arrivals.Forget(arrivals.Note(Commit with { Offset = 55, CommittedMs = 1_100, ReceivedAt = new(35) }));
        var second = arrivals.Note(Commit with { Offset = 41, CommittedMs = secondMs, ReceivedAt = new(40) });
        Assert.Equal(expected, commits.Decide(second, end: 60).Store!.Offset);
    }

    [Fact]
    public void A_commit_that_is_made_while_a_copy_waits_is_the_later_one_whatever_the_clocks_say()
    {
        var (commits, waiting) = (new ImportedCommits(), Commit with { Offset = 41, CommittedMs = 9_000, ReceivedAt = new(20) });
        commits.Note(Commit, madeAfter: new(10));
        Assert.Equal(41, commits.Decide(waiting, end: 60).Store!.Offset);

        commits.NotedUntil = new(30);
        commits.Note(Commit with { Offset = 55, CommittedMs = 1_100 }, madeAfter: new(30));
        var stored = commits.Decide(waiting, end: 60).Store!;
        Assert.Equal((55, 9_001, true), (stored.Offset, stored.CommittedMs, commits.MayStore(stored, 55, "")));

        commits.Note(Commit with { IsImported = true }, madeAfter: new(30));
        Assert.Equal(41, commits.Decide(waiting, end: 60).Store!.Offset);
    }

    [Fact]
    public void A_commit_from_before_a_failover_does_not_replace_an_offset_in_the_new_homes_records_whatever_its_time_is()
    {
        var (commits, earlier) = (new ImportedCommits(), Commit with { Offset = 7, CommittedMs = 9_000, FencingEpoch = 1 });
        Assert.False(commits.IsOvertaken(earlier, highest: 7));
        commits.Note(Commit with { Offset = 7 });
        Assert.False(commits.IsOvertaken(earlier, highest: 7));
        commits.Note(Commit);
        Assert.True(commits.IsOvertaken(earlier, highest: 7));
    }

    [Fact]
    public void A_repeated_commit_that_returns_from_a_shorter_replica_before_the_log_shows_it_does_not_take_the_group_back()
    {
        var (commits, repeated) = (new ImportedCommits { NotedUntil = new(10) }, Commit with { CommittedMs = 2_000 });
        var returned = repeated with { Offset = 0, ReceivedAt = new(20) };
        commits.Note(Commit);
        Assert.True(commits.MayStore(Commit, 50, ""));
        Assert.False(commits.MayStore(returned, 50, ""));

        commits.Note(repeated);
        commits.NotedUntil = new(30);
        Assert.False(commits.MayStore(returned, 50, ""));
        Assert.False(commits.MayStore(returned with { CommittedMs = 3_000, ReceivedAt = new(40) }, 50, ""));
    }

    [Fact]
    public void A_group_that_commits_elsewhere_more_often_than_the_log_is_read_gets_its_offset()
    {
        var commits = new ImportedCommits { NotedUntil = new(10) };
        commits.Note(Commit);
        Assert.False(commits.MayStore(Commit with { Offset = 3, CommittedMs = 2_000, ReceivedAt = new(20) }, 50, ""));
        commits.NotedUntil = new(30);
        Assert.True(commits.MayStore(Commit with { Offset = 4, CommittedMs = 3_000, ReceivedAt = new(40) }, 50, ""));
    }

    [Fact]
    public void A_copy_does_not_replace_a_clients_commit_that_the_log_has_not_shown_yet()
    {
        var (commits, copy) = (new ImportedCommits(), new GroupCommit("demo.g", "demo.orders", 0, 16, -1, "", 2_000));
        Assert.True(commits.MayStore(copy, offset: -1, metadata: null));
        Assert.True(commits.MayStore(copy, 9, ImportedCommits.MetadataOf(copy with { CommittedMs = 500 })));
        commits.Note(copy with { Offset = 10, CommittedMs = 1_000 });
        Assert.True(commits.MayStore(copy, 10, ""));
        Assert.False(commits.MayStore(copy, 28, ""));

        // The log catches up between the decision and the coordinator's answer.
        commits.Note(copy with { Offset = 28, CommittedMs = 3_000 });
        Assert.False(commits.MayStore(copy, 28, ""));
    }

    [Fact]
    public void A_group_that_has_committed_while_a_copy_waited_lacks_no_offset()
    {
        var (commits, waiting) = (new ImportedCommits(), Commit with { Offset = 41, CommittedMs = 9_000, ReceivedAt = new(20) });
        commits.Note(Commit, madeAfter: new(10));
        Assert.True(commits.ChangesOffset(commits.Decide(waiting, end: 60).Store));
        commits.Note(Commit, madeAfter: new(30));
        Assert.False(commits.ChangesOffset(commits.Decide(waiting, end: 60).Store));
    }

    [Fact]
    public void A_former_home_of_a_bundle_does_not_take_its_group_back_in_the_present_one()
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        var image = ledger.Image.WithTopic(ledger.Orders with { FencingEpoch = 3 });
        var outdated = Commit with { Group = "demo.app-job", Offset = 38, FencingEpoch = 2 };
        Assert.Equal(38, CommitRules.HighestReplaced(outdated, image, OrdersLedger.Eu));
        Assert.Equal(long.MaxValue, CommitRules.HighestReplaced(outdated, image, OrdersLedger.Us));
        Assert.All(
            [outdated with { FencingEpoch = 3 }, outdated with { FencingEpoch = 0 }, outdated with { Group = "demo.billing" }],
            other => Assert.Equal(long.MaxValue, CommitRules.HighestReplaced(other, image, OrdersLedger.Eu)));
    }

    [Fact]
    public void The_commits_of_a_bundles_home_on_Kafka_replace_a_former_homes_whatever_the_clocks_say()
    {
        var ledger = new OrdersLedger();
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        KafkaReplica[] replicas = [new(OrdersLedger.Eu, Guid.NewGuid(), false), new(OrdersLedger.Us, Guid.NewGuid(), false)];
        var image = ledger.Image.WithTopic(ledger.Orders with { FencingEpoch = 3, KafkaReplicas = [.. replicas] });
        var own = Commit with { Group = "demo.app-job" };
        var former = own with { Offset = 22, CommittedMs = 9_000, FencingEpoch = 2 };
        bool Wins(RegionId region, GroupCommit commit) => CommitRules.SentBy(region, [commit], image).Single().Order.IsAfter(former.Order);

        Assert.True(Wins(OrdersLedger.Eu, own));
        Assert.False(Wins(OrdersLedger.Us, own));
        Assert.False(Wins(OrdersLedger.Eu, own with { IsImported = true }));
        Assert.False(Wins(OrdersLedger.Eu, own with { Group = "demo.billing" }));
    }

    [Fact]
    public void The_metadata_carries_the_original_time()
    {
        Assert.Equal(("own;text", 1_000), ImportedCommits.Read(ImportedCommits.MetadataOf(Commit)));
        Assert.Equal(("", 1_000), ImportedCommits.Read(ImportedCommits.MetadataOf(Commit with { Metadata = new('x', 4_090) })));
        Assert.All((string[])["", "federation@", "federation@;", "federation@-1;", "federation@99999999999999999999;"], static text => Assert.Equal((text, null), ImportedCommits.Read(text)));
    }

    [Fact]
    public void A_commit_beyond_the_mirror_is_stored_at_its_end_until_the_records_arrive()
    {
        var commits = new ImportedCommits();
        Assert.Equal((null, true), commits.Decide(Commit, end: -1));
        Assert.Equal((Commit with { Offset = 20 }, true), commits.Decide(Commit, end: 20));
        commits.Note(Commit with { Offset = 20 });
        Assert.Equal((null, true), commits.Decide(Commit, end: 20));
        Assert.Equal((Commit, false), commits.Decide(Commit, end: 60));
    }

    [Fact]
    public void The_later_commit_wins_also_with_a_lower_offset()
    {
        var commits = new ImportedCommits();
        commits.Note(Commit);
        Assert.Equal((null, false), commits.Decide(Commit with { Offset = 55, CommittedMs = 999 }, end: 60));
        Assert.Equal(5, commits.Decide(Commit with { Offset = 5, CommittedMs = 1_001 }, end: 60).Store?.Offset);
    }
}
