using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>Describes topics and mirrors for the API, from the ledger and the regions' reports. Pure.</summary>
internal static class TopicStates
{
    /// <summary>The state of a topic whose mirrors are open, but still lack records or committed offsets.</summary>
    public const string CatchingUp = "catching-up";

    /// <summary>The state of a topic whose home serves it, while the region of a mirror does not answer. That mirror may or may not exist.</summary>
    public const string Degraded = "degraded";

    /// <summary>The problem of a region that is in the ledger but not running. Only its topics wait for it.</summary>
    public static string NotHere(RegionId region) => $"region {region} is in the ledger but not among the regions that run here; start with it";

    public static TopicResource Describe(FederatedTopic topic, IReadOnlyDictionary<RegionId, RegionReport> reports, FederationImage? image = null) =>
        Describe([topic], reports, image)[0];

    /// <summary>Describes some topics, with one pass over the mirrors in the reports.</summary>
    /// <param name="image">Has the clusters of regions with several.</param>
    public static TopicResource[] Describe(IReadOnlyList<FederatedTopic> topics, IReadOnlyDictionary<RegionId, RegionReport> reports, FederationImage? image = null)
    {
        var names = topics.Select(static topic => topic.ClusterName).ToHashSet(StringComparer.Ordinal);
        var mirrors = reports.SelectMany(report => report.Value.Mirrors.Where(mirror => names.Contains(mirror.Topic)).Select(mirror => (Region: report.Key, Mirror: mirror)))
            .ToLookup(static found => (found.Region, found.Mirror.Topic), static found => found.Mirror);
        return [.. topics.Select(topic => Describe(topic, StateOf(image ?? FederationImage.Empty, topic, reports, region => mirrors[(region, topic.ClusterName)])))];
    }

    /// <summary>A deleted topic that no cluster has any more.</summary>
    public static TopicResource DescribeRemoved(FederatedTopic topic) => Describe(topic, ("deleted", null));

    /// <summary>A topic as it would be after a request that was only checked.</summary>
    public static TopicResource DescribePlanned(FederatedTopic topic) => Describe(topic, ("planned", null));

    /// <summary>A deleted topic that some regions still have to remove.</summary>
    public static TopicResource DescribeRemoval(FederatedTopic topic, IReadOnlyDictionary<RegionId, RegionReport> reports)
    {
        var waiting = topic.Mirrors.Add(topic.Home).Except(topic.RemovedFrom)
            .Select(region => reports.TryGetValue(region, out var report) ? report.Unready.GetValueOrDefault(topic.ClusterName) ?? $"{region} is removing it" : NotHere(region));
        return Describe(topic, ("deleting", string.Join("; ", waiting)));
    }

    private static TopicResource Describe(FederatedTopic topic, (string State, string? Reason) state)
    {
        return new TopicResource
        {
            Tenant = topic.Tenant.Name,
            Name = topic.Name,
            Partitions = topic.Partitions,
            Home = topic.Home.Name,
            Mirrors = [.. topic.Mirrors.Select(m => m.Name)],
            FencingEpoch = topic.FencingEpoch,
            Configs = topic.Configs.ToDictionary(),
            Failover = topic.Failover == FailoverMode.Manual ? null : topic.IsLeased ? "auto" : "pending",
            State = state.State,
            Reason = state.Reason,
        };
    }

    public static MirrorResource Describe(PartitionMirrorStatus status)
    {
        // A tenant's name holds no dot, so the first one ends the prefix.
        var name = QualifiedName.Parse(status.Topic);
        return new MirrorResource
        {
            Tenant = name.Tenant,
            Topic = name.Name,
            Partition = status.Partition,
            Source = status.SourceRegion,
            Region = status.Region,
            State = status.State switch
            {
                MirrorState.Connecting => "connecting",
                MirrorState.CatchingUp => "catching-up",
                MirrorState.Following => "following",
                _ => "failed",
            },
            SourceLogEnd = status.SourceLogEnd,
            CopyLogEnd = status.CopyLogEnd,
            LagRecords = status.LagRecords,
            LagMs = status.LagMs,
            Error = status.Error,
        };
    }

    private static (string State, string? Reason) StateOf(
        FederationImage image, FederatedTopic topic, IReadOnlyDictionary<RegionId, RegionReport> reports, Func<RegionId, IEnumerable<PartitionMirrorStatus>> mirrorsIn)
    {
        if (!reports.TryGetValue(topic.Home, out var home))
        {
            return ("failed", NotHere(topic.Home));
        }

        if (home.SilentSinceMs is not null)
        {
            return ("failed", $"{topic.Home} does not answer, and other regions cannot write to the topic without it");
        }

        if (home.Unready.TryGetValue(topic.ClusterName, out var reason) || topic.HomeId is null)
        {
            return reason is null ? ("creating", "the home is being made") : ("failed", reason);
        }

        string? behind = null;
        foreach (var region in topic.Mirrors)
        {
            var report = reports.GetValueOrDefault(region);
            var mirrors = mirrorsIn(region).ToList();
            if (mirrors.Find(m => m.State == MirrorState.Failed) is { } failed)
            {
                return ("failed", $"{region}: {failed.Error}");
            }

            if (mirrors.Count < topic.Partitions || mirrors.Exists(m => m.CopyLogEnd < 0))
            {
                var place = Core.Health.ClusterFindings.PlaceOf(image, region, topic.Tenant);
                return report is not { SilentSinceMs: null } ? (Degraded, $"{region} does not answer")
                    : image.HasSeveralClusters(region) && !image.ClusterOf(region, topic.Tenant).Load.IsReachable ? (Degraded, $"{place} does not answer")
                    : ("creating", $"{place} is creating its mirror");
            }

            if (mirrors.Exists(static m => m is { State: MirrorState.CatchingUp, LagRecords: > 0 }))
            {
                behind ??= $"{region} still has to mirror {mirrors.Sum(static m => Math.Max(0, m.LagRecords))} records";
            }
        }

        return behind is null ? ("ready", null) : (CatchingUp, behind);
    }
}
