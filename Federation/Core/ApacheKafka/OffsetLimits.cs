using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>The procedure that finds a log whose offsets Apache Kafka cannot take. Create one for each question. Pure.</summary>
/// <param name="mayContinue">The procedure fails as soon as this is false.</param>
internal sealed class OffsetLimits(RegionMachine machine, Func<bool> mayContinue)
{
    /// <summary>The time for a search for which a command waits.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private const int LogsAtOnce = 8;
    private const int ReadBytes = 16 * 1024;

    /// <summary>The first such topic, and the reason; null if none was found.</summary>
    public string? WhyExceeded { get; private set; }

    /// <summary>The procedure that checks some topics of a tenant on a cluster.</summary>
    /// <param name="result">Gets <see cref="WhyExceeded"/>.</param>
    public static IEnumerable<RegionCall> Ask(
        RegionMachine machine, TenantId tenant, string cluster, IReadOnlyList<string> names, Action<string?> result)
    {
        var (kind, deadline) = (new ReadKind { Cluster = cluster }, machine.Now + Timeout);
        yield return kind;
        var (all, limits) = (new ClusterTopics(tenant, cluster, kind.Result), new OffsetLimits(machine, () => machine.Now < deadline));
        yield return all.Read(withSettings: true);
        var topics = names.Select(all.Topics.GetValueOrDefault).OfType<SampledTopic>().ToList();
        yield return topics.Find(static topic => !topic.IsComplete) is { } leaderless
            ? new Fail($"a partition of {leaderless.Name} has no leader on {cluster}")
            : limits.Check(topics) with { Cluster = cluster };
        result(limits.WhyExceeded);
    }

    /// <param name="topics">With their settings.</param>
    /// <param name="continued">Returns the topic on Kafka that has the earlier records already, or null.</param>
    public All Check(IEnumerable<SampledTopic> topics, Func<string, SampledTopic?>? continued = null)
    {
        var logs = topics.OrderBy(static topic => topic.IsCompacted).SelectMany(topic =>
            topic.Logs.Select((_, i) => Check(topic, i, continued?.Invoke(topic.Name)?.Logs.ElementAtOrDefault(i).End)));
        return new(logs, LogsAtOnce);
    }

    private IEnumerable<RegionCall> Check(SampledTopic topic, int partition, long? copiedEnd)
    {
        var (log, logs) = (topic.Logs[partition], new TopicLogs(machine, topic.Name));
        if (copiedEnd is null && log.Start > Limits.MaxKafkaLogStart)
        {
            WhyExceeded ??= $"{topic.Name}: {GapSupport.WhyTooHigh(partition, log.Start)}";
        }

        IEnumerable<RegionCall> Read(long offset, Action<(byte[], long)> result) =>
            mayContinue() ? logs.Read(partition, offset, result, ReadBytes) : [new Fail("the search for gaps takes too long")];

        var search = new GapSearch(Read, Math.Max(log.Start, copiedEnd ?? 0), log.Stable);
        yield return All.One(WhyExceeded is null && topic.IsCompacted ? search.Run() : []);
        WhyExceeded ??= search.GapEnd is { } offset ? $"{topic.Name}: {GapSupport.WhyTooLong(partition, offset)}" : null;
    }
}
