using Federation.Core.ApacheKafka;
using Federation.Core.Consumers;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedure that decides which topics of an old copy a move back can continue. The plan and the move itself both ask it. It changes
/// nothing. Create one for each question. Pure.
/// </summary>
/// <param name="from">The tenant's cluster.</param>
/// <param name="mayContinue">The procedure fails as soon as this is false.</param>
internal sealed class OldTopicReview(RegionMachine machine, TenantId tenant, string from, OldCopy old, Func<bool> mayContinue)
{
    private const int TopicsAtOnce = 4;

    private string? _refusal;

    /// <summary>Why topics cannot be continued, by their names.</summary>
    public SortedDictionary<string, string> Outdated { get; } = new(StringComparer.Ordinal);

    /// <summary>Why a move back must not set the offsets of the old groups; null if it may.</summary>
    public static string? WhyGroupsInUse(RegionMachine machine, OldCopy old, ClusterTopics target, IEnumerable<GroupSample> groups)
    {
        var used = groups.Where(group => group.Members.Count > 0 && OldCopies.IsLeft(group, old, target)
            && OldCopies.HasCommitted(group, old, machine.Image)).Select(static group => group.Name).ToList();
        return used.Count == 0 ? null
            : $"a member of group {MovePlan.NamedOn(machine.Image, old.Cluster, used)} consumes on {old.Cluster} directly. "
                + "Connect it to the gateways, or stop it";
    }

    /// <summary>Why the move cannot go on; null if it can. After a failure, it covers the topics that were checked until then.</summary>
    public string? WhyRefused(bool replacesOutdated)
    {
        if (_refusal is not null || replacesOutdated || Outdated.Count == 0)
        {
            return _refusal;
        }

        return $"{Outdated.Count} old topic(s) on {old.Cluster} cannot be continued: {DescribeOutdated()}. "
            + "Delete them on that cluster, or begin the move with --replace-outdated, which deletes only such topics";
    }

    /// <summary>Some of the outdated topics, with the reasons.</summary>
    public string DescribeOutdated() => MovePlan.Named(Outdated.Select(topic => $"{NameOf(topic.Key)} ({topic.Value})"));

    /// <param name="source">With the topics' settings.</param>
    /// <param name="copies">Topics of the old copy, with their settings.</param>
    public All Run(ClusterTopics source, IEnumerable<SampledTopic> copies)
    {
        // Compacted topics take longest, and a plan has little time.
        var ordered = copies.OrderBy(static copy => copy.IsCompacted);
        return new(ordered.Select(copy => Review(source.Topics.GetValueOrDefault(copy.Name), copy)), TopicsAtOnce);
    }

    private string NameOf(string topic) => MovePlan.NamedOn(machine.Image, old.Cluster, [topic]);

    private IEnumerable<RegionCall> Review(SampledTopic? present, SampledTopic copy)
    {
        var entry = old.Topics[copy.Name];
        if (!entry.IsMirror && copy.EndSum > entry.EndSum)
        {
            _refusal ??= $"a client has written {copy.EndSum - entry.EndSum} record(s) to {NameOf(copy.Name)} on {old.Cluster} since "
                + $"tenant {tenant} has left it. Connect the client to the gateways, save these records, and delete the topic there";
        }
        else
        {
            yield return All.One(Compare(entry, present, copy));
            if (!Outdated.ContainsKey(copy.Name))
            {
                yield break;
            }
        }

        // Neither the move nor the operator should delete a topic that Kafka cannot take again.
        var limits = new OffsetLimits(machine, mayContinue);
        yield return limits.Check(present is null ? [] : [present]) with { Cluster = from };
        if (limits.WhyExceeded is { } why)
        {
            var reason = Outdated.GetValueOrDefault(copy.Name, "a client has written to it");
            _refusal = $"{NameOf(copy.Name)} on {old.Cluster} can neither be continued ({reason}), nor be copied again: {why}";
        }
    }

    private IEnumerable<RegionCall> Compare(MovedTopic entry, SampledTopic? present, SampledTopic copy)
    {
        var federated = machine.Image.Topics.GetValueOrDefault(copy.Name) is { } known && known.HomeId == entry.Id ? known : null;
        var region = machine.Image.FindCluster(from)?.Region ?? machine.Region;
        if (present is null || present.Id != (federated?.IdIn(region) ?? entry.KafkaId ?? entry.Id))
        {
            Outdated[copy.Name] = present is null ? "the tenant no longer has it" : "the tenant has another topic with its name";
            yield break;
        }

        var check = new PrefixCheck(machine, (from, present), (old.Cluster, copy))
        {
            HasFailedOver = federated?.LastFailover > entry.FencingEpoch,
            MayContinue = mayContinue,
        };
        yield return All.One(check.Run());
        if (check.WhyNot is { } why)
        {
            Outdated[copy.Name] = why;
        }
    }
}
