using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Compares the mirrors that did not answer while a broker of the home started. Such a mirror may have records that the home has lost, and
/// offsets of groups that have read them. With these offsets, the groups would skip the home's new records (rule N9). Pure.
/// </summary>
internal sealed class LateMirrors(RegionMachine machine)
{
    private const int TopicsAtOnce = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    // The offsets up to which each of these mirrors has the same records as the home.
    private volatile ImmutableDictionary<(Guid Topic, string Mirror), IReadOnlyList<long>> _commonEnds =
        ImmutableDictionary<(Guid, string), IReadOnlyList<long>>.Empty;

    /// <summary>The highest offset of a group that the home can take from a region now. Thread-safe.</summary>
    public long ImportableEnd(Guid topicId, int partition, string region) =>
        _commonEnds.TryGetValue((topicId, region), out var ends) ? ends.ElementAtOrDefault(partition) : long.MaxValue;

    /// <summary>Call this before the broker accepts writes to the topics.</summary>
    /// <param name="endsOf">Returns the home's end offsets of a topic.</param>
    public void Add(RegionId mirror, List<FederatedTopic> topics, Func<Guid, IReadOnlyList<long>> endsOf)
    {
        // Links already lower the offsets from a region that has to remove records.
        topics = topics.FindAll(topic => topic.CutOf(mirror) is null);
        topics.ForEach(topic => _commonEnds = _commonEnds.SetItem(KeyOf(topic, mirror), endsOf(topic.HomeId!.Value)));
        machine.Start(Await(mirror, topics));
    }

    private static (Guid, string) KeyOf(FederatedTopic topic, RegionId mirror) => (topic.HomeId!.Value, mirror.Name);

    private IEnumerable<RegionCall> Await(RegionId mirror, List<FederatedTopic> topics)
    {
        while (topics.Count > 0)
        {
            yield return new Pause(Interval);
            var due = new List<FederatedTopic>();
            foreach (var added in topics)
            {
                if (machine.Image.Topics.GetValueOrDefault(added.ClusterName) is not { } topic || topic.HomeId != added.HomeId
                    || topic.Home != machine.Region || !topic.HasReplicaIn(mirror))
                {
                    _commonEnds = _commonEnds.Remove(KeyOf(added, mirror));
                }
                else if (topic.CutOf(mirror) is { } cut)
                {
                    // Links lower the offsets to the cut, but may learn of it later than this process.
                    _commonEnds = _commonEnds.SetItem(KeyOf(topic, mirror), [.. Enumerable.Range(0, topic.Partitions).Select(cut.At)]);
                }
                else
                {
                    due.Add(topic);
                }
            }

            var clusters = due.GroupBy(topic => machine.Image.PlacementOf(mirror, topic.Tenant.Name));
            yield return All.Calls([.. clusters.Select(same => All.One(Ask(mirror, [.. same])) with { MayFail = true })]);
            topics = topics.FindAll(topic => _commonEnds.ContainsKey(KeyOf(topic, mirror)));
        }
    }

    private IEnumerable<RegionCall> Ask(RegionId mirror, List<FederatedTopic> topics)
    {
        var read = new ReadReplicas(mirror, topics.ConvertAll(static topic => topic.HomeId!.Value));
        yield return read;
        var ends = (read.Result ?? []).ToDictionary(static replica => replica.TopicId, static replica => replica.Ends);
        yield return new All(topics.Select(topic => Check(mirror, topic, ends.GetValueOrDefault(topic.HomeId!.Value, []))), TopicsAtOnce);
    }

    /// <summary>If the logs differ, <see cref="DivergedMirrors"/> tells the ledger. They are equal again after the repair.</summary>
    private IEnumerable<RegionCall> Check(RegionId mirror, FederatedTopic topic, IReadOnlyList<long> ends)
    {
        ReplicaCut? found = null;
        var compare = new Compare(topic, new(mirror, topic.FencingEpoch, [.. ends]), ends);
        yield return All.One(ends.Any(static end => end < 0) ? [] : ForkPoint.Find(compare, cut => found = cut)) with { MayFail = true };
        if (found is not null && found.Offsets.SequenceEqual(ends))
        {
            _commonEnds = _commonEnds.Remove(KeyOf(topic, mirror));
        }
    }
}
