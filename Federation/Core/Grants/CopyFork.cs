using System.Security.Cryptography;
using System.Text;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.LogCopies;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Grants;

/// <summary>
/// The procedure that precedes the removal of records from a copy (rule N7). Usually the owner's replica has had them too, and keeps them
/// as a fork. If it has lost them, they go to a read-only topic of the owner, at the same offsets. Pure.
/// </summary>
internal sealed class CopyFork(RegionMachine machine, FederatedTopic topic, SharedCopy copy)
{
    private const string Suffix = ".of-copy";

    /// <summary>Whether a topic's name is one that this procedure gives.</summary>
    public static bool IsName(string name) => name.EndsWith(Suffix, StringComparison.Ordinal) && TopicFork.IsNameOfFork(name);

    /// <summary>Fails unless the differing records are safe. Repeating it completes an interrupted attempt.</summary>
    public IEnumerable<RegionCall> Keep(CopyComparison logs)
    {
        var ranges = logs.Differing.Select(range => range with { From = Math.Max(range.From, logs.Own!.Logs[range.Partition].Start) })
            .Where(static range => range.From < range.To).ToList();
        foreach (var fork in copy.LaterForks(topic, machine.Region).TakeWhile(_ => ranges.Count > 0))
        {
            SampledLog[] kept = [];
            var (name, isSettled) = (fork.ClusterNameOf(topic.Tenant), fork.State is not (ForkState.Kept or ForkState.Reconciling));
            yield return ClusterTopics.ReadNamed(logs.Cluster, [name], found => kept = found.Topics.GetValueOrDefault(name)?.Logs ?? []);
            ranges.RemoveAll(range => (isSettled || kept.ElementAtOrDefault(range.Partition).End >= range.To) && fork.Ranges
                .Select(fork.Remaining).Any(had => had.Partition == range.Partition && had.From <= range.From && had.To >= range.To));
        }

        if (ranges is not [var first, ..])
        {
            yield break;
        }

        // Apache Kafka has no read-only topics.
        var isOwnerOnKafka = topic.IsOnKafka(machine.Region);
        var cluster = isOwnerOnKafka ? copy.Cluster : logs.Cluster;
        yield return isOwnerOnKafka && copy.IsOnKafka
            ? new Fail($"only it has the records of partition {first.Partition} from offset {first.From} on. Save them and the readers' "
                + $"offsets, and delete {copy.Topic} with a Kafka client at a broker of {copy.Cluster}")
            : All.One(Write(ranges, logs.Own!.Logs.Length, cluster)) with { Cluster = cluster };
    }

    private IEnumerable<RegionCall> Write(List<OffsetRange> ranges, int partitions, string cluster)
    {
        var name = TopicFork.Named(topic, $".fork-{topic.FencingEpoch}{TopicFork.EndOfName(topic, new(copy.Cluster))}{Suffix}");
        var settings = topic.Configs.Clear().Add("cleanup.policy", "delete").Add("retention.ms", "-1").Add("retention.bytes", "-1");
        var fork = new FederatedTopic(topic.Tenant, name, partitions, machine.Region, [], FencingEpoch: 1, settings)
        {
            HomeId = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"{topic.HomeId}/{name}")).AsSpan(0, 16)),
        };
        var open = new OpenReplica(fork, partitions);
        yield return open;
        yield return open.Result is { } refusal ? new Fail($"{cluster} does not create {fork.ClusterName}: {refusal}")
            : new All(ranges.Select(range => Write(fork, range)), AtOnce: 1);
        yield return new Log($"{cluster} keeps records that only a copy of {copy.Topic} had as {fork.ClusterName}", IsWarning: true);
    }

    private IEnumerable<RegionCall> Write(FederatedTopic fork, OffsetRange range)
    {
        IEnumerable<RegionCall> Append(ReadOnlyMemory<byte> batches, long logStart, long completeFrom, Action<AppendAnswer> result)
        {
            var append = new AppendRecords(fork, range.Partition, batches, logStart, completeFrom);
            yield return append;
            result(append.Result);
        }

        // An empty append returns the log end offset.
        var (logs, end) = (new TopicLogs(machine, copy.Topic), 0L);
        yield return All.One(Append(default, 0, -1, answer => end = Math.Max(0, answer.LogEnd)));
        var reader = new LogReader(
            new(machine.Region, copy.Topic, range.Partition, Math.Max(range.From, end), range.To),
            (offset, result) => [All.One(logs.Read(range.Partition, offset, result)) with { Cluster = copy.Cluster }]);
        var writer = new LogCopy(reader, Append, end) { ForkStart = range.From };
        yield return All.One(writer.Run());
        if (!reader.IsComplete)
        {
            yield return new Fail($"{fork.ClusterName} lacks offset {reader.Next}: {writer.Refusal?.Message ?? "it cannot be read"}");
        }
    }
}
