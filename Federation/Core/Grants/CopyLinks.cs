using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.Grants;

/// <summary>Runs one mirror for each pair of a region's clusters, with the copies that may get records. Pure.</summary>
internal sealed class CopyLinks(RegionMachine machine)
{
    private readonly Dictionary<string, CopyTopics> _running = [];

    // A mirror reads a topic's partitions and settings again when it gets another object for it.
    private Dictionary<string, Followed> _followed = [];

    /// <summary>The copies on the region's clusters.</summary>
    public IEnumerable<SharedCopy> Copies =>
        machine.Image.SharedCopies.Values.Where(copy => machine.Image.FindCluster(copy.Cluster)?.Region == machine.Region);

    /// <summary>The progress of a copy's partitions at the last <see cref="Follow"/>; empty if no mirror has it yet.</summary>
    public IReadOnlyList<PartitionMirrorStatus> StatusOf(SharedCopy copy) =>
        _followed.GetValueOrDefault(copy.Key) is { } followed && followed.Version == copy.Version ? followed.Status : [];

    /// <summary>Starts and stops mirrors, and reads their progress.</summary>
    public IEnumerable<RegionCall> Follow()
    {
        var (image, region, before) = (machine.Image, machine.Region, _followed);
        var ended = _running.Keys.ToHashSet();
        _followed = [];
        foreach (var pair in Copies.Where(copy => image.IsCurrent(copy, region) && !image.IsInMove(copy, region))
            .GroupBy(static copy => (From: copy.Source!, To: copy.Cluster)).ToList())
        {
            int SlotOf(string cluster) => image.SlotOf(image.FindCluster(cluster)!);
            var mirror = new CopyTopics($"shared-topics-{SlotOf(pair.Key.From)}-{SlotOf(pair.Key.To)}", pair.Key.From, pair.Key.To, []);
            foreach (var copy in pair)
            {
                var (topic, last) = (image.TopicOf(copy)!, before.GetValueOrDefault(copy.Key));
                var isSame = last?.Version == copy.Version && ReferenceEquals(last.Original, topic);
                _followed[copy.Key] = new(copy.Version, topic, isSame ? last!.Mirrored : image.Between(topic, region, mirror), []);
            }

            var (topics, known) = (pair.Select(copy => _followed[copy.Key].Mirrored).ToList(), _running.GetValueOrDefault(mirror.Name));
            var isUnchanged = known?.Topics.SequenceEqual(topics, ReferenceEqualityComparer.Instance) == true;
            yield return _running[mirror.Name] = mirror = mirror with { Topics = isUnchanged ? known!.Topics : topics };
            ended.Remove(mirror.Name);
            foreach (var status in mirror.Result)
            {
                _followed.GetValueOrDefault(SharedCopy.KeyOf(mirror.To, status.Topic))?.Status.Add(status);
            }
        }

        foreach (var name in ended)
        {
            yield return new StopCopying(name);
            _running.Remove(name);
        }
    }

    private sealed record Followed(long Version, FederatedTopic Original, FederatedTopic Mirrored, List<PartitionMirrorStatus> Status);
}
