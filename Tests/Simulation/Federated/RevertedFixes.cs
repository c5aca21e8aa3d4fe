using System.Collections.Immutable;
using Broker.Core.Cleaning;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Apis;
using Broker.Node.Bundles;
using Broker.Node.Cluster;
using Broker.Node.Partitions;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Cuts;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using SchemaRegistry.Core.Subjects;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>Bugs that the product has had. Each hook takes the deciding method of a fix back, so the product needs no switch.</summary>
internal static class RevertedFixes
{
    [Hook(typeof(HomeDefaults), nameof(HomeDefaults.Read), Bug = "DefaultsStayBehind")]
    public static object OwnSettings(DescribeConfigsResponse.DescribeConfigsResult topic) => topic.Configs
        .Where(static one => one is { Value: not null, ConfigSource: 1 })
        .ToImmutableSortedDictionary(static one => one.Name, static one => one.Value!, StringComparer.Ordinal);

    [Hook(typeof(SettingsVersion), nameof(SettingsVersion.Of), Bug = "OldDiskKeepsSettings")]
    public static object? NoVersion(object image, object topic, object own) => null;

    [Hook(typeof(HomeTopicIds), nameof(HomeTopicIds.Of), Bug = "MembersGetHomeIds")]
    public static object SameIds(object image, TenantId tenant, RegionId region, RegionId home) => HomeTopicIds.None;

    [Hook(typeof(CutSteps), "KeepAsFork", Bug = "CutKeepsNoFork")]
    public static IEnumerable<RegionCall> KeepNoFork(object steps, object topic, object ranges) => [];

    [Hook(typeof(TakeOverRules), nameof(TakeOverRules.OfNewestCopy), Bug = "LastCopyDeleted")]
    public static object? NoCopy(object image, object lost, object account) => null;

    [Hook(typeof(LastCopy), "IsNeeded", Bug = "LastCopyDeleted")]
    public static bool IsNotNeeded(object check, object copy) => false;

    [Hook(typeof(TenantMover), "IsOnTarget", Bug = "LastCopyDeleted")]
    public static bool IsElsewhere(object run) => false;

    [Hook(typeof(DiskReports), "ReportAsync", Bug = "DisksNotStamped")]
    public static Task NoStamp(object reports, CancellationToken cancel) => Task.CompletedTask;

    [Hook(typeof(TransactionLedger), "WithLastFailovers", Bug = "CommitIgnoresFailover")]
    public static object NoFailovers(object known, object add) => known;

    [Hook(typeof(TransactionWait), "get_Default", Bug = "MoveAbortsTransactions")]
    public static TransactionWait Abort() => TransactionWait.Aborting;

    [Hook(typeof(OffsetKeeper), "ConsumesHere", Bug = "FormerMembersKeepOffsets")]
    public static bool HasMembers(object keeper, Group group) => !group.IsEmpty;

    [Hook(typeof(OffsetComparison), "Compare", Bug = "FormerMembersKeepOffsets")]
    public static bool AreEqual(object comparison, object source, object target) => true;

    [Hook(typeof(OffsetComparison), nameof(OffsetComparison.Problems), Bug = "FormerMembersKeepOffsets")]
    public static Dictionary<string, string> NoProblems(object comparison) => [];

    [Hook(typeof(CommitRules), "IsInCommitLog", Bug = "OffsetsOvertakeTransactions")]
    public static bool IsNotLogged(GroupCommit commit, object bundle, object image) => false;

    [Hook(typeof(ReaderLookUps), nameof(ReaderLookUps.ReaderOf), Bug = "OffsetsFollowTheOwner")]
    public static string? NoReader(object image, string group, string topic) => null;

    [Hook(typeof(GroupSettingsMirror), "Follow", Bug = "GroupSettingsStayBehind")]
    public static IEnumerable<RegionCall> CopyNoSettings(object mirror, object source, object other) => [];

    [Hook(typeof(GroupCopies), nameof(GroupCopies.CopySettings), Bug = "MoveDropsDeadLetterTopic")]
    public static IEnumerable<RegionCall> MoveNoSettings(object copies) => [];

    [Hook(typeof(ClientSoftware), nameof(ClientSoftware.IsLibrdkafka), Bug = "LibrdkafkaKeepsOldId")]
    public static bool IsNotLibrdkafka(object software) => false;

    [Hook(typeof(MirrorCuts), "ReadRemoteStateAsync", Bug = "TruncationIgnoresBucket")]
    public static Task<AppendOutcome?> ReadNoState(object cuts, object partition, long offset) => Task.FromResult<AppendOutcome?>(null);

    [Hook(typeof(CommitRecorder), nameof(CommitRecorder.RecordAsync), Bug = "CommitsNotLogged")]
    public static Task<ErrorCode> RecordNothing(object recorder, object markers, object isAbandoned) => Task.FromResult(ErrorCode.None);

    [Hook(typeof(ProducerCounter), nameof(ProducerCounter.Next), Bug = "ProducerIdsFromZero")]
    public static long IgnoreClock(long stored, long wallMs) => stored;

    [Hook(typeof(RegistryCommand), "get_LastFailover", Bug = "SchemaIdsWithoutGap")]
    public static long NoFailover(object command) => 0;

    [Hook(typeof(MirrorCuts), "RaiseEpochAsync", Bug = "CutWithoutEpoch")]
    public static Task<AppendOutcome?> KeepEpoch(object cuts, object partition, int epoch) => Task.FromResult<AppendOutcome?>(null);

    [Hook(typeof(TenantUnit), "get_PausesReads", Bug = "ReadersOvertakeCopy")]
    public static bool PausesNoReads(object unit) => false;

    [Hook(typeof(CleaningLimit), nameof(CleaningLimit.Of), Bug = "CompactsBeyondMirrors")]
    public static long NoLimit(object topic, bool isFederated, object commonEnd) => long.MaxValue;

    [Hook(typeof(KafkaSettings), nameof(KafkaSettings.AreOfForgottenMirror), Bug = "HomeKeepsMirrorSettings")]
    public static bool AreOfHome(object topic, object present) => false;

    [Hook(typeof(FailoverReadiness), nameof(FailoverReadiness.WhyNot), Bug = "FailoverToEmptyMirror")]
    public static string? IsAlwaysReady(object readiness, object topic) => null;

    [Hook(typeof(ClientRouting), nameof(ClientRouting.ShiftOf), Bug = "FollowersWithoutShift")]
    public static long NoShift(object routing, string region) => 0;

    [Hook(typeof(ClientHandOver), "AwaitMembers", Bug = "SwitchIgnoresMembers")]
    public static IEnumerable<RegionCall> AwaitNoMembers(object handOver) => [];
}
