using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Settings;

/// <summary>The settings that a region's clusters have now. All names are qualified. It is sent to other regions as JSON.</summary>
/// <param name="Clusters">The clusters that have answered.</param>
/// <param name="Groups">The settings that groups have of their own.</param>
/// <param name="Topics">The settings of the topics that were asked for, with their <see cref="Protocol.Wire.HomeDefaults"/>.</param>
/// <param name="Readers">The groups of those topics' tenants that have settings.</param>
public sealed record RegionSettings(
    List<string> Clusters, List<GroupSetting> Groups, Dictionary<string, Dictionary<string, string>> Topics, List<ReadingGroup> Readers)
{
    /// <summary>Where the metadata log of each cluster was after the reading, if the cluster says that.</summary>
    public Dictionary<string, MetadataPosition> Positions { get; set; } = [];
}

/// <summary>The leader epoch and the high watermark of a cluster's metadata log.</summary>
/// <param name="OffsetsId">The id of __consumer_offsets, or zero. It shows an empty disk whose log has grown as far as before.</param>
public sealed record MetadataPosition(int Epoch, long End, Guid OffsetsId = default)
{
    /// <summary>The incarnation id of the active controller, or zero. It shows an old disk that has reached the same epoch again.</summary>
    public Guid ControllerIncarnationId { get; init; }

    /// <summary>Whether the cluster may have returned with an empty or an old disk since an earlier reading.</summary>
    internal bool MayLack(MetadataPosition earlier) => Epoch != earlier.Epoch || End < earlier.End
        || IsReplaced(earlier.OffsetsId, OffsetsId) || IsReplaced(earlier.ControllerIncarnationId, ControllerIncarnationId);

    private static bool IsReplaced(Guid earlier, Guid now) => earlier != Guid.Empty && now != earlier;
}

/// <summary>One setting of a group.</summary>
/// <param name="Value">Null if it was deleted.</param>
/// <param name="IsCopy">The region has taken this value from another region.</param>
public sealed record GroupSetting(string Group, string Name, string? Value, bool IsCopy = false);

/// <summary>A group, and the topics for which it has offsets.</summary>
public sealed record ReadingGroup(string Name, bool HasMembers, IReadOnlyList<string> Topics);

/// <summary>Asks a region for its settings.</summary>
internal sealed record ReadRegionSettings(RegionId Region, IReadOnlyList<string> Topics) : RegionCall.Of<RegionSettings?>
{
    /// <summary>The result, in which no cluster has answered if the region has not.</summary>
    public RegionSettings Known => Result ?? new([], [], [], []);
}
