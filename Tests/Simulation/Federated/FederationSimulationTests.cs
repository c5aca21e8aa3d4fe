using System.Diagnostics;

namespace Tests.Simulation.Federated;

/// <summary>
/// SEEDS sets the number of runs, FROM_SEED the first seed, and SEED runs one alone. After MINUTES, no further run begins. VERBOSE=1
/// prints all logs, BUG plants one of <see cref="BugHooks.Names"/>, and FOCUS is a <see cref="Focus"/>.
/// </summary>
public sealed class FederationSimulationTests(SimulatorProcess simulator, ITestOutputHelper output) : IClassFixture<SimulatorProcess>
{
    private const int RunsForAllPairs = 1_000;
    private const int MaxSeedsPerBug = 100;

    [Fact]
    public async Task A_federation_keeps_its_promises_where_features_meet()
    {
        var (counts, failures, watch) = (new PairCounts(), new List<string>(), Stopwatch.StartNew());
        var minutes = int.TryParse(Environment.GetEnvironmentVariable("MINUTES"), out var limit) ? limit : int.MaxValue;
        var (bug, focus) = (Environment.GetEnvironmentVariable("BUG"), Environment.GetEnvironmentVariable("FOCUS"));
        foreach (var seed in SeedRuns.Seeds(1).TakeWhile(_ => watch.Elapsed.TotalMinutes < minutes))
        {
            var run = await simulator.RunAsync(new(seed, bug, focus));
            counts.Add(run);
            if (run.Failure is not null)
            {
                var variables = $"SEED={seed}{(bug is null ? "" : $" BUG={bug}")}{(focus is null ? "" : $" FOCUS=\"{focus}\"")}";
                failures.Add($"{run.Failure}\n{variables} dotnet test --project Tests/Simulation -c Release -- --filter-method \"*_meet\"");
                output.WriteLine($"{run.Story}{failures[^1]}");
            }
        }

        output.WriteLine($"{counts.Runs} runs in {watch.Elapsed.TotalSeconds:0} s. Rounds with a fault:\n{counts}");
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Empty(counts.Runs < RunsForAllPairs ? [] : counts.Missing);
    }

    /// <summary>Neither the real process nor its earlier runs have an effect.</summary>
    [Fact(Explicit = true)]
    public async Task The_same_seed_gives_the_same_run()
    {
        foreach (var seed in SeedRuns.Seeds(3))
        {
            using var fresh = new SimulatorProcess();
            var (first, second) = (await fresh.RunAsync(new(seed)), await simulator.RunAsync(new(seed)));
            Assert.NotEqual(0, first.Fingerprint);
            Assert.Equal(first.Fingerprint, second.Fingerprint);
        }
    }

    /// <summary>The search begins at a seed that has found the bug. After a change of the product, it can take longer.</summary>
    [Theory(Explicit = true)]
    [InlineData("DefaultsStayBehind", 1, "OtherDefaults MoveTopic")]
    [InlineData("OldDiskKeepsSettings", 5, "ChangeSetting OldDisks")]
    [InlineData("LastCopyDeleted", 64, "Transactions SecondCluster MoveTenant LoseCluster")]
    [InlineData("CutKeepsNoFork", 12, "Bundle SlowLinks EmptyDisks Failover")]
    [InlineData("FollowerKeepsNothing", 161, "Transactions ThreeBrokers TwoReplicas OldDiskOfOne SlowLinks")]
    [InlineData("CommitIgnoresFailover", 156, "Transactions LongTransactions KillRegion Failover MoveTopic")]
    [InlineData("MoveAbortsTransactions", 1, "Transactions MoveTopic")]
    [InlineData("FormerMembersKeepOffsets", 2, "Groups MoveTopic")]
    [InlineData("OffsetsOvertakeTransactions", 12, "Bundle SlowLinks AlterBundle KillRegion Failover")]
    [InlineData("MoveDropsDeadLetterTopic", 10, "ShareGroups SecondCluster MoveTenant")]
    [InlineData("GroupSettingsStayBehind", 1, "Groups MoveTopic")]
    [InlineData("MembersGetHomeIds", 1, "Bundle ApacheKafka")]
    [InlineData("OffsetsFollowTheOwner", 2, "SharedTopics SecondCluster MoveTopic")]
    [InlineData("ReadersOvertakeCopy", 2, "SecondCluster SlowCopies SharedTopics MoveReader")]
    [InlineData("LibrdkafkaKeepsOldId", 9, "Transactions SecondCluster MoveTenant")]
    [InlineData("TruncationIgnoresBucket", 2, "Tiering Transactions KillRegion Failover SlowLinks")]
    [InlineData("FailoverToEmptyMirror", 74, "AutoFailover RemoveMirror EmptyDisks KillRegion SlowLinks")]
    [InlineData("HomeKeepsMirrorSettings", 10, "ApacheKafka AppendTime OldLedger MoveTopic")]
    [InlineData("ProducerIdsFromZero", 1, "EmptyDisks")]
    [InlineData("SchemaIdsWithoutGap", 16, "Schemas SlowLinks CutRegion Failover")]
    [InlineData("CutWithoutEpoch", 1, "SlowLinks CutRegion Failover")]
    [InlineData("CompactsBeyondMirrors", 13, "Compaction SlowLinks KillRegion Failover")]
    [InlineData("FollowersWithoutShift", 2, "Followers KillRegion SwitchClients SwitchBack")]
    [InlineData("SwitchIgnoresMembers", 1, "Followers SwitchClients SwitchBack")]
    [InlineData("PlantedBug.MirrorsNotGathered", 30, "ThreeRegions SlowLinks KillRegion Failover")]
    [InlineData("PlantedBug.WritesNotHeld", 13, "OldDisks")]
    [InlineData("PlantedBug.EmptyLogNotFollowed", 1, "Deletions DeleteRecords EmptyDisks")]
    [InlineData("PlantedBug.TakenNameNotReported", 5, "Deletions DeleteTopic OldLedger")]
    [InlineData("PlantedBug.ReturnedMirrorIgnored", 44, "ThreeRegions RemoveMirror AddMirror OldDisks")]
    [InlineData("PlantedBug.OldHomeNotFenced", 13, "MoveTopic")]
    [InlineData("PlantedBug.OldHomeTrusted", 1, "OldDisks")]
    [InlineData("PlantedBug.OldLedgerTrusted", 2, "OldLedger MoveTopic")]
    [InlineData("PlantedBug.DrainNotAwaited", 1, "SlowLinks MoveTopic")]
    [InlineData("PlantedBug.NoCutAfterFailover", 2, "SlowLinks CutRegion Failover")]
    [InlineData("PlantedBug.DivergedRegionPromoted", 13, "SlowLinks CutRegion KillRegion Failover MoveTopic")]
    [InlineData("PlantedBug.ForkNotRecorded", 1, "SlowLinks CutRegion Failover")]
    [InlineData("PlantedBug.GuessPresentedAsFact", 2, "CutRegion Failover")]
    [InlineData("PlantedBug.LeaseGivenUpTooEarly", 2, "AutoFailover CutRegion")]
    [InlineData("PlantedBug.HomeWithoutLease", 2, "AutoFailover CutRegion")]
    [InlineData("PlantedBug.ForkNotCopied", 1, "SlowLinks CutRegion Failover")]
    [InlineData("PlantedBug.DivergedMirrorStays", 45, "OldDisks CutRegion")]
    [InlineData("CommitsNotLogged", 4, "Bundle SlowLinks KillRegion Failover")]
    [InlineData("CutBug.OutputIgnored", 26, "Bundle SlowLinks KillRegion Failover")]
    [InlineData("CutBug.MarkersKept", 5, "Bundle SlowLinks KillRegion Failover")]
    [InlineData("CutBug.LogKept", 22, "Bundle SlowLinks KillRegion Failover")]
    [InlineData("CutBug.CheckpointOffsetsIgnored", 1, "Bundle KillRegion Failover MoveBundle")]
    [InlineData("CutBug.TrimmedEarly", 8, "Bundle SlowLinks KillRegion Failover")]
    [InlineData("CutBug.OffsetsNotUndone", 30, "Bundle SlowLinks KillRegion Failover MoveBundle")]
    [InlineData("CutBug.InputIgnored", 28, "Bundle SlowLinks CutRegion Failover")]
    [InlineData("CutBug.OpenNotCommitted", 14, "Bundle RpoZero KillRegion Failover")]
    [InlineData("KafkaBug.ForkDeleted", 2, "ApacheKafka SlowLinks KillRegion Failover")]
    [InlineData("KafkaBug.GatewaysNotAwaited", 17, "ApacheKafka SecondGateway FreezeMachine MoveTopic")]
    [InlineData("KafkaBug.DrainNotCompared", 6, "ApacheKafka WritesToMirror SlowLinks MoveTopic")]
    [InlineData("KafkaBug.BatchesRepeatable", 6, "ApacheKafka LateRequests")]
    [InlineData("KafkaBug.TimestampsReplaced", 1, "ApacheKafka AppendTime MoveTopic")]
    [InlineData("MoveBug.TransactionsNotAwaited", 4, "SecondCluster Transactions MoveTenant")]
    [InlineData("MoveBug.ProducersNotMoved", 4, "SecondCluster Transactions MoveTenant")]
    [InlineData("MoveBug.CopyNotAwaited", 4, "SecondCluster SlowCopies Transactions MoveTenant")]
    [InlineData("MoveBug.EpochsNotShifted", 7, "SecondCluster ApacheKafka MoveTenant MoveTopic")]
    [InlineData("MoveBug.GatewaysNotAwaited", 49, "SecondCluster SecondGateway FreezeMachine MoveTenant")]
    [InlineData("MoveBug.DirectWritesIgnored", 1, "SecondCluster DirectWrites MoveTenant")]
    [InlineData("MoveBug.OldCopyNotCompared", 5, "SecondCluster ApacheKafka DirectWrites MoveTenant CleanUpTenant")]
    [InlineData("MoveBug.DeletedTopicKept", 6, "SecondCluster ApacheKafka Groups MoveTenant")]
    public async Task The_federation_shows_a_planted_bug(string bug, ulong firstSeed, string focus)
    {
        for (var seed = firstSeed; seed < firstSeed + MaxSeedsPerBug; seed++)
        {
            if (await simulator.RunAsync(new(seed, bug, focus)) is { Failure: { } found }
                && await simulator.RunAsync(new(seed, Bug: null, focus)) is { Failure: null })
            {
                output.WriteLine($"{bug}: seed {seed}, {found}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found in {MaxSeedsPerBug} runs");
    }
}
