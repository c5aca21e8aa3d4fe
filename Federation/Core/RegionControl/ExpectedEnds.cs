using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that find out up to which offsets a region's replicas still get records from other regions. A broker that starts cannot know whether its disk is empty or old, so
/// its consumers may be beyond the end of its logs. A mirror is watched until it has reached an end offset that its link has heard from the home.
/// </summary>
public sealed class ExpectedEnds
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    private readonly RegionMachine _machine;
    private readonly Func<Guid, bool> _isHeld;

    // The last image. That of an old disk may have fewer topics than consumers know.
    private FederationImage _seen = FederationImage.Empty;

    // The mirrors that have not caught up yet, with the home's end offsets; empty if these are unknown.
    private volatile ImmutableDictionary<Guid, ImmutableArray<long>> _mirrors = ImmutableDictionary<Guid, ImmutableArray<long>>.Empty;

    // The homes that copy records from their mirrors.
    private volatile ImmutableHashSet<Guid> _gathering = [];

    // The mirrors of bundles. Their consumers get committed and latest offsets from the home, so they can be ahead of the mirror at any time.
    private volatile ImmutableHashSet<Guid> _bundled = [];
    private bool _isAsking;

    /// <param name="image">The ledger before the broker starts.</param>
    /// <param name="isHeld">See <see cref="ReplicaChecks.IsHeld"/>.</param>
    public ExpectedEnds(RegionMachine machine, FederationImage image, Func<Guid, bool> isHeld)
    {
        (_machine, _isHeld) = (machine, isHeld);
        Take(image);
        machine.Start(FollowLedger(image));
    }

    /// <summary>The end offset that a partition will reach with records of other regions; -1 if it waits for none, and long.MaxValue while that is unknown. Thread-safe.</summary>
    public long Of(Guid topicId, int partition) =>
        _bundled.Contains(topicId) ? long.MaxValue
        : _mirrors.TryGetValue(topicId, out var ends) ? partition < ends.Length ? ends[partition] : long.MaxValue
        : _isHeld(topicId) || _gathering.Contains(topicId) ? long.MaxValue
        : -1;

    private IEnumerable<RegionCall> FollowLedger(FederationImage image)
    {
        while (true)
        {
            // A topic can join a bundle without any change of its own.
            var bundles = image.Bundles;
            yield return new Pause(null, image) { Until = now => !ReferenceEquals(now.Bundles, bundles) };
            Take(image = _machine.Image);
        }
    }

    private void Take(FederationImage image)
    {
        var (gathering, bundled, mirrors) = (_gathering.ToBuilder(), _bundled.ToBuilder(), _mirrors.ToBuilder());
        var changes = ReferenceEquals(image.Bundles, _seen.Bundles) ? image.TopicsChangedSince(_seen)
            : image.TopicsChangedSince(_seen).UnionBy(image.Topics.Select(static topic => new TopicChange(topic.Key, topic.Value, topic.Value)), static change => change.Name);
        foreach (var (_, before, topic) in changes)
        {
            var (known, ends) = (IsHere(before) ? before!.HomeId : null, (ImmutableArray<long>?)null);
            if (known is { } former)
            {
                bundled.Remove(former);
                ends = mirrors.TryGetValue(former, out var heard) && mirrors.Remove(former) ? heard : null;

                // A home that loses its role while it gathers gets the remaining records as a mirror.
                ends = gathering.Remove(former) ? ImmutableArray<long>.Empty : ends;
            }

            if (topic is null || !IsHere(topic))
            {
                continue;
            }

            var id = IdOf(topic);
            if (topic.Home == _machine.Region)
            {
                gathering.UnionWith(topic.IsStartUnknown ? [id] : []);
                continue;
            }

            bundled.UnionWith(image.BundleOf(topic) is null ? [] : [id]);
            var isNew = id != known || (LossRules.HasLostDisk(topic, _machine.Region) && !LossRules.HasLostDisk(before!, _machine.Region));
            if (isNew || ends is not null)
            {
                // Before a mirror removes records, the offsets of an earlier home say nothing about the topic.
                mirrors[id] = isNew || topic.IsCutDue(_machine.Region) ? [] : ends!.Value;
            }
        }

        (_gathering, _bundled, _mirrors, _seen) = (gathering.ToImmutable(), bundled.ToImmutable(), mirrors.ToImmutable(), image);
        if (!_mirrors.IsEmpty && !_isAsking)
        {
            _isAsking = true;
            _machine.Start(Ask());
        }
    }

    private IEnumerable<RegionCall> Ask()
    {
        for (var pause = FirstPause; !_mirrors.IsEmpty; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            yield return new Pause(pause);
            yield return All.One(AskOnce()) with { MayFail = true };
        }

        _isAsking = false;
    }

    /// <summary>The link's own idea of where the mirror ends does not count: it may be from before the broker's start.</summary>
    private IEnumerable<RegionCall> AskOnce()
    {
        var region = _machine.Region;
        var own = new ReadReplicas(null, [.. _mirrors.Keys]);
        yield return own;
        var links = new ReadReports([region]);
        yield return links;
        var replicas = (own.Result ?? []).ToDictionary(static replica => replica.TopicId, static replica => replica.Ends);
        var mirrors = _mirrors.ToBuilder();
        foreach (var topic in TopicsOf(_machine.Image).Where(topic => mirrors.ContainsKey(IdOf(topic)) && !topic.IsCutDue(region)))
        {
            // Keep the lowest end offsets that were heard. The mirror of a busy topic may never reach the newest ones.
            var (id, known) = (IdOf(topic), mirrors[IdOf(topic)]);
            ImmutableArray<long> ends =
            [
                .. links.Result.Of(topic, region).Select((mirror, i) =>
                    Math.Min(mirror.SourceLogEnd < 0 ? long.MaxValue : mirror.SourceLogEnd, i < known.Length ? known[i] : long.MaxValue)),
            ];
            mirrors[id] = ends = ends.IsEmpty ? known : ends;
            if (!ends.IsEmpty && replicas.TryGetValue(id, out var present) && ends.Index().All(end => end.Index < present.Count && present[end.Index] >= end.Item))
            {
                mirrors.Remove(id);
            }
        }

        _mirrors = mirrors.ToImmutable();
    }

    private List<FederatedTopic> TopicsOf(FederationImage image) => [.. image.Topics.Values.Where(IsHere).DistinctBy(IdOf)];

    private bool IsHere(FederatedTopic? topic) => topic is { HomeId: not null } && topic.IsIn(_machine.Region);

    private static Guid IdOf(FederatedTopic topic) => topic.HomeId!.Value;
}
