using System.Globalization;
using Broker.Core.Bundles;
using Broker.Core.Configs;
using Broker.Core.Metadata;

namespace Broker.Core.Groups;

/// <summary>The cluster as groups see it at one moment: its topics, and the settings of groups. Immutable.</summary>
public sealed class GroupCluster(ClusterImage image, StaticBrokerConfigs configs)
{
    /// <summary>No topics, and default settings.</summary>
    public static readonly GroupCluster Empty = new(ClusterImage.Empty, StaticBrokerConfigs.Default);

    /// <summary>The cluster's metadata.</summary>
    public ClusterImage Image => image;

    /// <summary>The broker's settings.</summary>
    public BrokerConfigView Broker { get; } = new(configs, image);

    /// <summary>
    /// Whether groups must not begin to read the topic with this name: the disk may have lost their offsets, which other regions give back.
    /// </summary>
    public Func<string, bool> AwaitsOffsets { get; init; } = static _ => false;

    /// <summary>The commit logs of bundles.</summary>
    internal CommitLogs CommitLogs => field ??= new(image);

    /// <summary>The effective value of one of the <see cref="GroupConfigs"/>.</summary>
    public string Setting(string groupId, string name)
        => image.Configs.GetValueOrDefault(new ConfigResource(ConfigResourceType.Group, groupId))?.GetValueOrDefault(name) ?? Broker.DefaultOf(GroupConfigs.Find(name)!) ?? "";

    /// <summary>Whether the group has a value of its own for a setting.</summary>
    internal bool IsSet(string groupId, string name) =>
        image.Configs.GetValueOrDefault(new ConfigResource(ConfigResourceType.Group, groupId))?.ContainsKey(name) == true;

    /// <summary>A group's effective setting that is a whole number.</summary>
    public int Number(string groupId, string name) => int.Parse(Setting(groupId, name), CultureInfo.InvariantCulture);
}
