using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Links;

/// <summary>
/// Joins what a region's link processes report into the state of all its mirrors. Every mirrored partition is in the result, also if no process reports it, so that a part
/// never counts as the whole. The last known end of a home's log outlasts a handover, because loss reports need it. Pure; not thread-safe.
/// </summary>
/// <param name="node">The name of this process. It has all partitions while the region's processes do not share them.</param>
public sealed class RegionMirrors(RegionId region, string node)
{
    private readonly SortedDictionary<string, Topic> _topics = new(StringComparer.Ordinal);
    private FederationImage _seen = FederationImage.Empty;
    private LinkLayout _layout = LinkLayout.Empty;

    /// <summary>Takes over the topics and their owners from the ledger.</summary>
    public void Follow(FederationImage image)
    {
        var layout = _layout.Follow(image);
        foreach (var (name, _, target) in image.TopicsChangedSince(_seen))
        {
            if (target is null || target.Home == region || !target.Mirrors.Contains(region) || target.IsCutDue(region))
            {
                _topics.Remove(name);
                continue;
            }

            var isSameLog = _topics.TryGetValue(name, out var known) && known.Target.Home == target.Home && known.Target.HomeSince == target.HomeSince
                && (known.Target.HomeId ?? target.HomeId) == target.HomeId;
            _topics[name] = new(target, isSameLog ? known!.Reports : []) { Owners = layout.OwnersOf(region, target) };
        }

        foreach (var topic in layout == _layout ? Enumerable.Empty<Topic>() : _topics.Values)
        {
            topic.Owners = layout.OwnersOf(region, topic.Target);
        }

        (_seen, _layout) = (image, layout);
    }

    /// <summary>The processes that mirror a topic; empty if the region has no mirror of it that may follow.</summary>
    public IReadOnlyList<string> OwnersOf(string topic) => _topics.TryGetValue(topic, out var known) ? [.. (known.Owners ?? [node]).Distinct()] : [];

    /// <summary>Adds the report of a process.</summary>
    /// <param name="at">When it was asked for.</param>
    public void Note(string process, IEnumerable<PartitionMirrorStatus> mirrors, Instant at)
    {
        foreach (var mirror in mirrors)
        {
            if (!_topics.TryGetValue(mirror.Topic, out var topic) || mirror.SourceRegion != topic.Target.Home.Name
                || (uint)mirror.Partition >= Kernel.Limits.MaxPartitionsPerRequest)
            {
                continue;
            }

            var before = topic.Reports.GetValueOrDefault(mirror.Partition);
            if (before is not null && (process == before.Process ? at < before.At : before.Process == OwnerOf(topic, mirror.Partition)))
            {
                continue;
            }

            topic.Reports[mirror.Partition] = new(
                process,
                at,
                mirror.SourceLogEnd < 0 && before is { Status.SourceLogEnd: >= 0 }
                    ? mirror with { SourceLogEnd = before.Status.SourceLogEnd, SilentMs = Older(before.Status.SilentMs, at - before.At) }
                    : mirror);
        }
    }

    /// <summary>All mirrored partitions, by topic and index.</summary>
    /// <param name="isSilent">Whether a process does not answer.</param>
    public List<PartitionMirrorStatus> Read(Func<string, bool> isSilent, Instant now)
    {
        var all = new List<PartitionMirrorStatus>();
        foreach (var (name, topic) in _topics)
        {
            var count = Math.Max(topic.Target.Partitions, topic.Reports.Count == 0 ? 0 : topic.Reports.Keys.Max() + 1);
            for (var partition = 0; partition < count; partition++)
            {
                var (owner, report) = (OwnerOf(topic, partition), topic.Reports.GetValueOrDefault(partition));
                var age = now - (report?.At ?? now);
                var status = report?.Status ?? new(name, partition, topic.Target.Home.Name, region.Name, MirrorState.Connecting, -1, -1, -1, null);
                status = age > TimeSpan.Zero ? status with { SilentMs = Older(status.SilentMs, age) } : status;
                if (report?.Process != owner || age > LinkMembership.SilenceLimit)
                {
                    var error = owner != node && isSilent(owner) ? $"the link process {owner} does not answer" : null;
                    status = status with
                    {
                        State = MirrorState.Connecting, LagMs = Older(status.LagMs, age), Error = error, Fault = error is null ? MirrorFault.None : MirrorFault.Process,
                    };
                }

                all.Add(status);
            }
        }

        return all;
    }

    private static long Older(long ms, TimeSpan by) => ms < 0 ? -1 : ms + (long)Math.Max(0, by.TotalMilliseconds);

    private string OwnerOf(Topic topic, int partition) => topic.Owners is { } owners ? owners[partition % owners.Length] : node;

    private sealed record Report(string Process, Instant At, PartitionMirrorStatus Status);

    /// <param name="Reports">The newest one for each partition.</param>
    private sealed record Topic(FederatedTopic Target, Dictionary<int, Report> Reports)
    {
        public string[]? Owners { get; set; }
    }
}
