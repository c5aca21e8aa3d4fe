namespace Broker.Core.Metadata;

/// <summary>A feature of the cluster that has levels (KIP-584). Clients read the finalized levels from ApiVersions, and operators change them with UpdateFeatures.</summary>
/// <param name="MaxLevel">The highest level that this version supports. The cluster finalizes it by itself.</param>
public sealed record Feature(string Name, short MaxLevel)
{
    /// <summary>KIP-966. All versions of our brokers keep eligible leader replicas, so the level is always 1 and is not stored.</summary>
    public static readonly Feature EligibleLeaderReplicas = new("eligible.leader.replicas.version", 1);

    /// <summary>At level 2, clients that can do so use the transaction protocol of KIP-890. At levels 0 and 1, all use the earlier one.</summary>
    public static readonly Feature Transactions = new("transaction.version", 2);

    /// <summary>At level 1, consumers may use the group protocol of KIP-848.</summary>
    public static readonly Feature ConsumerGroups = new("group.version", 1);

    /// <summary>At level 1, the cluster has share groups (KIP-932).</summary>
    public static readonly Feature ShareGroups = new("share.version", 1);

    /// <summary>The features that this version supports.</summary>
    public static readonly IReadOnlyList<Feature> All = [EligibleLeaderReplicas, ConsumerGroups, ShareGroups, Transactions];

    /// <summary>Lets brokers of release d0d43aa write manifests with pages. Clients do not see it, and operators cannot change it.</summary>
    internal static readonly Feature ManifestPages = new("federation.manifest.version", 2);

    /// <summary>The finalized level. Every node supports the highest one, which counts until a level is stored.</summary>
    public short LevelIn(ClusterImage image) => image.Features.GetValueOrDefault(Name, MaxLevel);
}

/// <summary>An operator's request for another level of a feature.</summary>
/// <param name="UpgradeType">As in UpdateFeatures: 1 for an upgrade, 2 for a safe downgrade, 3 for an unsafe one.</param>
public sealed record FeatureUpdate(string Name, short Level, sbyte UpgradeType);
