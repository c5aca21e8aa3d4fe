using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>What the federation knows about topics whose old records are in an object store. Each region has its own store, or none. Pure.</summary>
public static class TieredTopics
{
    /// <summary>The setting that turns tiered storage on. A mirror's cluster without a store leaves it out.</summary>
    public const string Setting = "remote.storage.enable";

    /// <summary>Whether these settings turn tiered storage on.</summary>
    public static bool IsOn(IReadOnlyDictionary<string, string> configs) => Kernel.Choice.Find(configs.GetValueOrDefault(Setting), "true") is not null;

    /// <summary>Whether a region may have records only in its store. The ledger has the settings of the home, which may have no store.</summary>
    public static bool MayHaveRemoteRecords(FederatedTopic topic) =>
        IsOn(topic.Configs) || topic.Configs.Keys.Any(static name => name.StartsWith("local.retention.", StringComparison.Ordinal));

    /// <summary>
    /// The regions from which this one may repair its objects, the home first. A replica that still has to be cut is none, because it may have other records. But it needs repairs
    /// itself to find out where to cut. Its broker refuses batches that are not those of its manifest.
    /// A removed mirror counts until it is deleted, which waits for the repair.
    /// </summary>
    public static IReadOnlyList<RegionId> RepairSources(FederatedTopic topic, RegionId region) => !topic.IsIn(region) ? []
        : [.. topic.Replicas().Where(mirror => !topic.IsCutDue(mirror)).Prepend(topic.Home).Where(other => other != region)];
}
