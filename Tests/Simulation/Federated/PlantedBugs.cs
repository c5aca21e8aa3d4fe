namespace Tests.Simulation.Federated;

/// <summary>The bugs that the simulator has to find.</summary>
public static class PlantedBugs
{
    /// <summary>Those that a search has to find without a focus.</summary>
    public static string[] First { get; } =
    [
        "DefaultsStayBehind", "OldDiskKeepsSettings", "LastCopyDeleted", "CutKeepsNoFork", "DisksNotStamped",
        "CommitIgnoresFailover", "MoveAbortsTransactions", "FormerMembersKeepOffsets", "OffsetsOvertakeTransactions",
        "MoveDropsDeadLetterTopic", "GroupSettingsStayBehind", "MembersGetHomeIds", "OffsetsFollowTheOwner", "ReadersOvertakeCopy",
        "LibrdkafkaKeepsOldId", "TruncationIgnoresBucket", "FailoverToEmptyMirror",
    ];

    /// <summary>The bugs without a file in Regressions/, and the features, faults and commands with which they show.</summary>
    public static TheoryData<string, string> Focuses { get; } = new()
    {
        { "HomeKeepsMirrorSettings", "ApacheKafka AppendTime OldLedger MoveTopic" },
        { "ProducerIdsFromZero", "EmptyDisks" },
        { "SchemaIdsWithoutGap", "Schemas SlowLinks CutRegion Failover" },
        { "CutWithoutEpoch", "SlowLinks CutRegion Failover" },
        { "CompactsBeyondMirrors", "Compaction SlowLinks KillRegion Failover" },
        { "FollowersWithoutShift", "Followers KillRegion SwitchClients SwitchBack" },
        { "SwitchIgnoresMembers", "Followers SwitchClients SwitchBack" },
        { "PlantedBug.MirrorsNotGathered", "ThreeRegions SlowLinks KillRegion Failover" },
        { "PlantedBug.WritesNotHeld", "OldDisks" },
        { "PlantedBug.EmptyLogNotFollowed", "Deletions DeleteRecords EmptyDisks" },
        { "PlantedBug.TakenNameNotReported", "Deletions DeleteTopic OldLedger" },
        { "PlantedBug.ReturnedMirrorIgnored", "ThreeRegions RemoveMirror AddMirror OldDisks" },
        { "PlantedBug.OldHomeNotFenced", "MoveTopic" },
        { "PlantedBug.OldHomeTrusted", "OldDisks" },
        { "PlantedBug.OldLedgerTrusted", "OldLedger MoveTopic" },
        { "PlantedBug.DrainNotAwaited", "SlowLinks MoveTopic" },
        { "PlantedBug.NoCutAfterFailover", "SlowLinks CutRegion Failover" },
        { "PlantedBug.DivergedRegionPromoted", "SlowLinks CutRegion KillRegion Failover MoveTopic" },
        { "PlantedBug.ForkNotRecorded", "SlowLinks CutRegion Failover" },
        { "PlantedBug.GuessPresentedAsFact", "CutRegion Failover" },
        { "PlantedBug.LeaseGivenUpTooEarly", "AutoFailover CutRegion" },
        { "PlantedBug.HomeWithoutLease", "AutoFailover CutRegion" },
        { "PlantedBug.ForkNotCopied", "SlowLinks CutRegion Failover" },
        { "PlantedBug.DivergedMirrorStays", "OldDisks CutRegion" },
        { "CommitsNotLogged", "Bundle SlowLinks KillRegion Failover" },
        { "CutBug.OutputIgnored", "Bundle SlowLinks KillRegion Failover" },
        { "CutBug.MarkersKept", "Bundle SlowLinks KillRegion Failover" },
        { "CutBug.LogKept", "Bundle SlowLinks KillRegion Failover" },
        { "CutBug.CheckpointOffsetsIgnored", "Bundle KillRegion Failover MoveBundle" },
        { "CutBug.TrimmedEarly", "Bundle SlowLinks KillRegion Failover" },
        { "CutBug.OffsetsNotUndone", "Bundle SlowLinks KillRegion Failover MoveBundle" },
        { "CutBug.InputIgnored", "Bundle SlowLinks CutRegion Failover" },
        { "CutBug.OpenNotCommitted", "Bundle RpoZero KillRegion Failover" },
        { "KafkaBug.ForkDeleted", "ApacheKafka SlowLinks KillRegion Failover" },
        { "KafkaBug.GatewaysNotAwaited", "ApacheKafka SecondGateway FreezeMachine MoveTopic" },
        { "KafkaBug.DrainNotCompared", "ApacheKafka WritesToMirror SlowLinks MoveTopic" },
        { "KafkaBug.BatchesRepeatable", "ApacheKafka LateRequests" },
        { "KafkaBug.TimestampsReplaced", "ApacheKafka AppendTime MoveTopic" },
        { "MoveBug.TransactionsNotAwaited", "SecondCluster Transactions MoveTenant" },
        { "MoveBug.ProducersNotMoved", "SecondCluster Transactions MoveTenant" },
        { "MoveBug.CopyNotAwaited", "SecondCluster SlowCopies Transactions MoveTenant" },
        { "MoveBug.EpochsNotShifted", "SecondCluster ApacheKafka MoveTenant MoveTopic" },
        { "MoveBug.GatewaysNotAwaited", "SecondCluster SecondGateway FreezeMachine MoveTenant" },
        { "MoveBug.DirectWritesIgnored", "SecondCluster DirectWrites MoveTenant" },
        { "MoveBug.OldCopyNotCompared", "SecondCluster ApacheKafka DirectWrites MoveTenant CleanUpTenant" },
        { "MoveBug.DeletedTopicKept", "SecondCluster ApacheKafka Groups MoveTenant" },
    };
}
