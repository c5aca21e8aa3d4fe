using System.Collections.Immutable;

namespace Federation.Core.Mirroring;

/// <summary>
/// Which of a topic's settings its mirrors take over: all that another cluster can have. A mirror may become the home at any time, and must then treat writes as the
/// former home did.
/// </summary>
public static class MirroredConfigs
{
    // The throttles name the brokers of one cluster.
    private static readonly ImmutableHashSet<string> Local = ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas"];

    /// <summary>Whether mirrors take over the setting with this name.</summary>
    public static bool IsMirrored(string name) => !Local.Contains(name);

    /// <summary>The settings that the copy is opened with.</summary>
    public static ImmutableSortedDictionary<string, string> Choose(ImmutableSortedDictionary<string, string> source) => source.RemoveRange(Local);
}
