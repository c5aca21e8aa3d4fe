using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The topics of others that a moving tenant reads, on both clusters. The move only waits for them: <see cref="CopyKeeper"/> gives them to
/// the target. Create one for each reading. Pure.
/// </summary>
internal sealed class SharedLogs(MoveRun run)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private readonly List<FederatedTopic> _topics = run.Attached;

    public IReadOnlyDictionary<string, SampledTopic> Source { get; private set; } = new Dictionary<string, SampledTopic>();

    public IReadOnlyDictionary<string, SampledTopic> Target { get; private set; } = new Dictionary<string, SampledTopic>();

    /// <summary>
    /// For each partition, how much lower the target's leader epoch may be. Readers of a copy may have seen the top of the range.
    /// </summary>
    public IEnumerable<long> EpochDifferences => _topics.SelectMany(topic => (Target.GetValueOrDefault(topic.ClusterName)?.Logs ?? [])
        .Select(copy => HomeEpochs.FirstLeaderEpochOf(topic.NextFencingEpoch + 1) - (long)copy.LeaderEpoch));

    public All ReadSource() => Read(run.From, found => Source = found.Topics);

    /// <summary>Reads the target until it has caught up with the source's reading, or the time is over.</summary>
    public IEnumerable<RegionCall> AwaitTarget(TimeSpan timeout)
    {
        for (var end = run.Machine.Now + timeout; ;)
        {
            // A new copy has no leaders for a moment.
            yield return Read(run.To, found => Target = found.Topics) with { MayFail = true };
            if (WhyBehind() is not { } why || run.Machine.Now >= end)
            {
                yield break;
            }

            run.Awaited = why;
            yield return run.Wait(Poll);
        }
    }

    /// <summary>Why the tenant cannot continue on the target where the source was at its reading; null if it can.</summary>
    public string? WhyBehind() => run.Attached.Select(WhyBehind).FirstOrDefault(static why => why is not null);

    /// <summary>At the switch, groups may have committed offsets within open transactions.</summary>
    private long GoalOf(SampledLog log) => run.Move.IsHeld() ? log.End : log.Stable;

    private All Read(string cluster, Action<ClusterTopics> result) =>
        _topics.Count == 0 ? new([]) : ClusterTopics.ReadNamed(cluster, _topics.ConvertAll(static topic => topic.ClusterName), result);

    private string? WhyBehind(FederatedTopic topic)
    {
        // Until both logs are truncated after a failover, an offset may not mean the same record in them.
        var (image, region, name) = (run.Machine.Image, run.Machine.Region, topic.ClusterName);
        var isSourceSettled = image.CopyOn(run.From, name) is not { } copy
            || (copy.Offsets.IsEmpty && (copy.State == SharedCopyState.Creating || !copy.MayDiffer(topic, region)));
        if (topic.IsCutDue(region) || !isSourceSettled)
        {
            return $"the shared topic {name} does not follow its new home yet";
        }

        var hasRecords = image.IsReadableOn(topic, region, run.To) && Target.GetValueOrDefault(name) is { } target
            && (Source.GetValueOrDefault(name)?.Logs ?? []).Index()
                .All(log => log.Index < target.Logs.Length && target.Logs[log.Index].End >= GoalOf(log.Item));
        return hasRecords ? null : $"{run.To} does not have the last records of the shared topic {name} yet";
    }
}
