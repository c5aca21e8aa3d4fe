using System.Collections.Immutable;
using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Kernel;
using Kernel.Ids;
using Tests.Unit.Cleaning;
using Tests.Unit.Homes;
using static Tests.Unit.Cleaning.CompactedLog;

namespace Tests.Unit.Verification;

public class CleaningRulesTests
{
    private static readonly Guid Id = new(1, 2, 3, new byte[8]);
    private static readonly RegionId Eu = new("eu"), Us = new("us"), Ap = new("ap");
    private static readonly FederatedTopic Table = new(new("demo"), "table", 2, Eu, [Us], 3, ImmutableSortedDictionary<string, string>.Empty) { HomeId = Id };

    [Theory]
    [InlineData("t", false, false, null, long.MaxValue)]
    [InlineData("t", false, true, null, 0)]
    [InlineData("t", true, false, null, 0)]
    [InlineData("t", true, true, 7L, 7)]
    [InlineData("t.fork-2", true, true, long.MaxValue, 0)]
    [InlineData("__consumer_offsets", false, true, null, long.MaxValue)]
    [InlineData("demo._schemas", false, true, 7L, 0)]
    [InlineData("_schemas", false, false, null, 0)]
    public void A_broker_compacts_nothing_that_another_region_or_a_registry_may_need(string name, bool isMirror, bool isFederated, long? commonEnd, long limit)
    {
        var topic = new TopicImage(Id, name, 1, ImmutableSortedDictionary<string, string>.Empty, mirror: isMirror ? new("eu", 1) : null);
        Assert.Equal(limit, CleaningLimit.Of(topic, isFederated, commonEnd is { } end ? () => end : null));
    }

    [Fact]
    public void Nothing_is_compacted_while_a_home_moves_or_a_region_has_records_to_remove()
    {
        Assert.Null(CleaningRules.FixedEnd(Id, Table));
        Assert.Equal(long.MaxValue, CleaningRules.FixedEnd(Id, null));
        Assert.Equal(long.MaxValue, CleaningRules.FixedEnd(Id, Table with { Mirrors = [] }));
        Assert.Null(CleaningRules.FixedEnd(Id, Table with { Mirrors = [], FormerMirrors = [new(Us, 1)] }));
        Assert.Equal(0, CleaningRules.FixedEnd(Guid.Empty, Table));
        Assert.Equal(0, CleaningRules.FixedEnd(Id, Table with { Move = new(Eu, Us, MovePhase.Fencing, 0) }));
        Assert.Equal(0, CleaningRules.FixedEnd(Id, Table with { Cuts = [new(Us, 3, [5, 5])] }));
        Assert.True(CleaningRules.IsSame(Table, Table with { Mirrors = [Us], Partitions = 3 }));
        Assert.False(CleaningRules.IsSame(Table, Table with { Mirrors = [Us, Ap] }));
        Assert.False(CleaningRules.IsSame(Table, Table with { FencingEpoch = 4 }));
    }

    [Fact]
    public void Nothing_is_compacted_while_a_fork_waits()
    {
        var fork = new TopicFork(Us, 3, "table.fork", [new(0, 5, 6)]);
        Assert.Equal(0, CleaningRules.FixedEnd(Id, Table with { Forks = [fork] }));
        Assert.Null(CleaningRules.FixedEnd(Id, Table with { Forks = [fork with { State = ForkState.Discarded }, fork with { Ranges = [] }] }));
    }

    [Fact]
    public void The_limit_is_the_lowest_end_of_all_regions()
    {
        static long[] Common(params (RegionId Region, ReplicaState? Replica)[] answers) =>
        [
            .. CleaningRules.CommonEnds(Table, answers.ToDictionary(
                static answer => answer.Region,
                static answer => answer.Replica is null ? null : (IReadOnlyDictionary<Guid, ReplicaState>?)new Dictionary<Guid, ReplicaState> { [answer.Replica.TopicId] = answer.Replica })),
        ];

        var (home, mirror) = (new ReplicaState(Id, null, 3, [9, 4]), new ReplicaState(Id, "eu", 3, [7, 6]));
        Assert.Equal([7, 4], Common((Eu, home), (Us, mirror)));
        Assert.Equal([0, 0], Common((Eu, home), (Us, mirror with { Ends = [-1] })));
        Assert.Equal([7, 6], Common((Eu, null), (Us, mirror)));
        Assert.Empty(Common((Eu, home)));
        Assert.Empty(Common((Us, mirror)));
        Assert.Empty(Common((Eu, home), (Us, null)));
        Assert.Empty(Common((Eu, home), (Us, mirror with { TopicId = Guid.Empty })));
        Assert.Empty(Common((Eu, home), (Us, mirror with { FencingEpoch = 4 })));
    }

    [Fact]
    public void A_fork_of_a_compacted_topic_is_appended_after_newer_forks_and_only_by_this_release()
    {
        var ledger = new OrdersLedger(new() { ["cleanup.policy"] = "compact" });
        ledger.FailOver(Us, [20, 20]);
        var (shorter, longer) = (ledger.Return(Ap, new(0, 20, 25)), ledger.Return(Eu, new(0, 20, 30)));
        var reconcile = new FederationCommand.SettleFork("demo", "orders", shorter, Discard: false);
        Assert.Contains($"{longer} may have newer values", ledger.Do(reconcile).Message, StringComparison.Ordinal);

        var (records, _) = ForkRules.Decide(ledger.Image, ledger.Orders, reconcile with { Fork = longer }, now: default);
        Assert.True(Assert.Single(records).NeedsSafeDefaults);
    }

    [Fact]
    public void A_fork_of_a_compacted_topic_that_was_on_Apache_Kafka_is_not_appended()
    {
        var ledger = new OrdersLedger(new() { ["cleanup.policy"] = "compact" });
        ledger.FailOver(Us, [20, 20]);
        var fork = ledger.Return(Eu, new(0, 20, 30));
        ledger.Image = ledger.Image.WithTopic(ledger.Orders with { IsRebuilt = true });
        Assert.Contains("would replace newer ones", ledger.Do(new FederationCommand.SettleFork("demo", "orders", fork, Discard: false)).Message, StringComparison.Ordinal);
        Assert.Equal(FederationError.None, ledger.Do(new FederationCommand.SettleFork("demo", "orders", fork, Discard: true)).Error);
    }

    // Each word is a batch with one record, and "-" an offset without one.
    [Theory]
    [InlineData("- b=1 - a=3", "a=1 b=1 a=2 a=3", null, 0)]
    [InlineData("a=1 - b=2 a=3", "- b=1 b=2 a=3", null, 0)]
    [InlineData("- - c=1", "a=1 a c=1", null, 0)]
    [InlineData("- b=1 c=1 a=2", "a=1 b=1", null, 0)]
    [InlineData("a=1 b=1 c=1", "a=1 - c=1", DifferenceKind.MissingInMirror, 1)]
    [InlineData("- - c=1 d=1", "a=1 - c=1", DifferenceKind.MissingInHome, 0)]
    [InlineData("- a=2 c=1", "a=1 - c=1", DifferenceKind.MissingInMirror, 1)]
    public void Compacted_logs_are_equal_if_their_latest_values_are(string home, string mirror, DifferenceKind? kind, long offset)
    {
        static MemoryLog Log(string words) =>
            new(words.Split(' ').Index().Where(static word => word.Item != "-").Select(static word => Batch(word.Item, word.Index))) { IsCompacted = true };

        var comparison = MemoryLog.Compare(Log(home), Log(mirror));
        Assert.Equal((kind is { } some ? new LogDifference(some, offset) : null, 0, kind is null), (comparison.Difference, comparison.Skipped, comparison.IsEqual));
    }

    [Fact]
    public void SipHash_has_the_published_result()
    {
        var secret = new UInt128(0x0f0e0d0c0b0a0908, 0x0706050403020100);
        Assert.Equal(new UInt128(0x930255c71472f66d, 0xe6a825ba047f81a3), SipHash.Of([], secret));
        Assert.Equal(new UInt128(0x45fc229b11597634, 0x44af996bd8c187da), SipHash.Of([0], secret));
    }

    [Fact]
    public void An_incomplete_checkpoint_counts_as_none()
    {
        var file = new CleanerCheckpoint(123, 456).ToFile();
        Assert.Equal(new CleanerCheckpoint(123, 456), CleanerCheckpoint.Read(file));
        Assert.All(Enumerable.Range(0, file.Length), length => Assert.Same(CleanerCheckpoint.None, CleanerCheckpoint.Read(file[..length])));
        Assert.All(Enumerable.Range(0, file.Length), at => Assert.Same(CleanerCheckpoint.None, CleanerCheckpoint.Read([.. file[..at], (byte)(file[at] ^ 1), .. file[(at + 1)..]])));
    }
}
