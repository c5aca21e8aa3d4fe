using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>Remembers the homes that drains and failovers leave, and finds the topics that a failback returns. Pure.</summary>
internal static class PreferredHomes
{
    private const int MaxTopicsPerCommand = 500;

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.PreferHome prefer)
    {
        var changed = prefer.Topics.Select(name => image.Topics.GetValueOrDefault(name)).OfType<FederatedTopic>()
            .Where(topic => topic.PreferredHome != prefer.Region);
        return new(
            [.. changed.Select(topic => new FederationRecord.HomePreferred(topic.Tenant.Name, topic.Name, prefer.Region))],
            new(FederationError.None));
    }

    /// <summary>The commands for topics that are about to leave their home for a time.</summary>
    public static IEnumerable<FederationCommand.PreferHome> BeforeLeaving(IEnumerable<FederatedTopic> topics) =>
        Commands(topics.Select(static topic => (topic, topic.UsualHome().Name)));

    /// <summary>The commands for topics whose home an operator has chosen. Those that have never been away need none.</summary>
    public static IEnumerable<FederationCommand.PreferHome> AfterChoice(IEnumerable<(FederatedTopic Topic, string Home)> choices) =>
        Commands(choices.Where(static one => one.Topic.PreferredHome is not null || one.Topic.UsualHome() != one.Topic.Home));

    /// <summary>Whether a topic belongs in a region, and does not accept writes there yet. A bundle's commit log decides for it.</summary>
    public static bool IsAwayFrom(FederationImage image, FederatedTopic topic, RegionId region) =>
        (image.BundleOf(topic) is { } bundle ? image.LogOf(bundle) : topic).UsualHome() == region
        && (topic.Home != region || topic.IsPromoting);

    /// <summary>Why producers would wait if the topic moved to a mirror now; null if they would not.</summary>
    public static string? WhyBehind(FederatedTopic topic, RegionId mirror, IReadOnlyList<PartitionMirrorStatus> replicas)
    {
        if (topic.Move?.To == mirror)
        {
            return null;
        }

        if (topic.ForkInPlace(mirror) is not null)
        {
            return $"{mirror} follows again after `fed moves discard`";
        }

        if (replicas.Count == 0 || topic.CutOf(mirror) is not null)
        {
            return $"{mirror} does not mirror it yet";
        }

        if (replicas.Any(one => one.SourceRegion != topic.Home.Name || one.State is MirrorState.Connecting or MirrorState.Failed))
        {
            return $"{mirror} receives nothing from {topic.Home} at present";
        }

        return replicas.All(static one => one.State == MirrorState.Following) ? null
            : $"{mirror} lacks {replicas.Sum(static one => Math.Max(0, one.LagRecords))} records";
    }

    private static IEnumerable<FederationCommand.PreferHome> Commands(IEnumerable<(FederatedTopic Topic, string Home)> wanted) =>
        from one in wanted
        where one.Topic.PreferredHome != one.Home
        group one.Topic.ClusterName by one.Home into same
        from names in same.Chunk(MaxTopicsPerCommand)
        select new FederationCommand.PreferHome(same.Key, names);
}
