using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Decides whether control may give up a topic's home by itself. Automatic failover accepts the loss of the mirrors' usual lag. A mirror
/// that is new, or whose disk was replaced, may lack the whole history, and only an operator accepts that. Create one for each attempt.
/// </summary>
internal sealed class FailoverReadiness(MirrorReports reports)
{
    // The end offsets on the clusters that have answered; empty if the cluster lacks the topic.
    private readonly Dictionary<(string Region, Guid Topic), IReadOnlyList<long>> _ends = [];

    // A link remembers its mirror's end, but the cluster may return without these records.
    private readonly HashSet<(RegionId Region, Guid Topic)> _silent = [];

    /// <summary>Asks the mirrors' clusters. While a link has no home, it does not notice that its own cluster has another disk.</summary>
    public IEnumerable<RegionCall> Read(FederationImage image, IEnumerable<FederatedTopic> topics)
    {
        var asked = topics.Where(static topic => topic.HomeId is not null)
            .SelectMany(UsableMirrors, static (topic, region) => (Topic: topic, Region: region))
            .GroupBy(one => (one.Region, image.PlacementOf(one.Region, one.Topic.Tenant.Name)), static one => one.Topic.HomeId!.Value)
            .Select(static ids => new ReadReplicas(ids.Key.Region, [.. ids]) { Limit = TopicOutcome.AnswerLimit, MayFail = true }).ToList();
        yield return All.Calls(asked);
        _silent.UnionWith(
            asked.Where(static ask => ask.Failure is not null).SelectMany(static ask => ask.Topics.Select(id => (ask.Region!.Value, id))));
        foreach (var ask in asked.Where(static ask => ask is { Failure: null, Result: not null }))
        {
            var replicas = ask.Result!.ToDictionary(static replica => replica.TopicId);
            foreach (var id in ask.Topics)
            {
                _ends[(ask.Region!.Value.Name, id)] = replicas.GetValueOrDefault(id)?.Ends ?? [];
            }
        }
    }

    /// <summary>Why the topic has to wait for its home or for an operator; null if it does not.</summary>
    public string? WhyNot(FederatedTopic topic)
    {
        if (topic.HomeId is not { } id)
        {
            return null;
        }

        var answering = UsableMirrors(topic).Where(region => !_silent.Contains((region, id))).ToList();
        if (answering.Count == 0 && UsableMirrors(topic).Any())
        {
            return $"no cluster with a mirror of {topic.Name} answers, so none is known to have its records";
        }

        if (RestoreHandOver.UnfilledRegion(topic) is { } unfilled && answering.Remove(unfilled) && answering.Count == 0)
        {
            return $"{unfilled} has lost the records of {topic.Name}, and no other mirror has them";
        }

        var missing = 0L;
        var partitions = answering.SelectMany(region => reports.Of(topic, region)).GroupBy(static mirror => mirror.Partition);
        foreach (var mirrors in partitions)
        {
            // A home that has not been promoted has acknowledged nothing, and links do not follow it yet.
            if (!topic.IsStartUnknown && mirrors.All(static mirror => mirror.SourceLogEnd < 0))
            {
                return $"no mirror of {topic.Name} has heard from {topic.Home} since its link started, so none knows what it lacks";
            }

            var needed = mirrors.Max(static mirror => mirror.IsFilling ? mirror.SourceLogEnd : mirror.CopyLogEnd);
            missing += Math.Max(0, needed - mirrors.Max(mirror => EndOf(id, mirror)));
        }

        return missing == 0 ? null : $"a mirror of {topic.Name} is new or has lost records, and no mirror has the last {missing} offsets";
    }

    private IEnumerable<RegionId> UsableMirrors(FederatedTopic topic) => topic.Mirrors.Where(region => reports.IsUsable(topic, region));

    private long EndOf(Guid topicId, PartitionMirrorStatus mirror) =>
        _ends.TryGetValue((mirror.Region, topicId), out var ends) && ends.ElementAtOrDefault(mirror.Partition) is >= 0 and var end
            ? end
            : Math.Max(0, mirror.CopyLogEnd);
}
