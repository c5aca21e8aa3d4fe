namespace Federation.Control.Topics.Inventory;

/// <summary>A topic that has no mirror, as it was last seen. It is stored, and sent to other regions, as JSON.</summary>
/// <param name="Records">The offsets between the starts and the ends of its partitions; null if one of them is unknown.</param>
public sealed record UnmirroredTopic(string Tenant, string Name, long? Records, long SeenMs);

/// <summary>The topics of one cluster that have no mirror. Immutable.</summary>
/// <param name="Vanished">Those that the cluster may have lost: no client is known to have deleted them.</param>
internal sealed record ClusterInventory(long AtMs, UnmirroredTopic[] Topics, UnmirroredTopic[] Vanished)
{
    public const int MaxVanished = 100_000;

    /// <summary>How long `fed restore` names a vanished topic.</summary>
    public static readonly TimeSpan VanishedKept = TimeSpan.FromDays(7);

    /// <summary>The inventory after a newer reading.</summary>
    /// <param name="wasInterrupted">Whether the cluster or this process was down since the last reading.</param>
    /// <param name="isAccountedFor">Whether the ledger explains why a topic is not in the reading.</param>
    public ClusterInventory Then(ClusterInventory read, bool wasInterrupted, Func<UnmirroredTopic, bool> isAccountedFor)
    {
        var present = read.Topics.Select(static topic => (topic.Tenant, topic.Name)).ToHashSet();
        bool IsGone(UnmirroredTopic topic) => !present.Contains((topic.Tenant, topic.Name)) && !isAccountedFor(topic);

        // A cluster can return without its disks between two readings. It then lacks all of its clients' topics.
        var mayBeLost = wasInterrupted || Topics.All(topic => isAccountedFor(topic) || IsGone(topic));
        var recent = Vanished.Where(topic => read.AtMs - topic.SeenMs < VanishedKept.TotalMilliseconds);
        return read with { Vanished = [.. (mayBeLost ? Topics : []).Concat(recent).Where(IsGone).Take(MaxVanished)] };
    }
}
