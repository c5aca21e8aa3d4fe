using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Measurements;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Directories = System.Collections.Generic.List<Protocol.Wire.Messages.DescribeLogDirsResponse.DescribeLogDirsResult>;

namespace Federation.Control.Measurements;

/// <summary>
/// Takes samples of a region's brokers, disks and partitions. It uses only the Kafka protocol, so the cluster may be Apache Kafka. It needs no controller, because full disks
/// can be the reason why there is none. Not thread-safe.
/// </summary>
/// <param name="open">Connects to a broker that has lately answered.</param>
internal sealed class ClusterSampler(Func<ClusterClient> open, Clock clock) : IAsyncDisposable
{
    private const short DescribeLogDirsVersion = 4;
    private const int SampledRecords = 500;
    private const int SampledBytes = 1024 * 1024;
    private static readonly TimeSpan BrokerLimit = TimeSpan.FromSeconds(5);

    private ClusterClient? _calls;
    private ClusterLogs? _logs;

    /// <summary>Throws <see cref="IOException"/> when the cluster does not answer. If only some brokers do not, the sample lacks what they know.</summary>
    public async Task<ClusterSample> SampleAsync(CancellationToken cancel)
    {
        try
        {
            return await SampleAsync(_calls ??= open(), cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            await DisposeAsync().ConfigureAwait(false);
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>The keys of the newest records of a partition in the last sample; null if they cannot be read.</summary>
    public async Task<KeySample?> KeysAsync(TopicPartition partition, LogSample log, CancellationToken cancel)
    {
        try
        {
            var range = new GroupCall.ReadRecords(partition, Math.Max(log.Start, log.End - SampledRecords), log.End, SampledRecords, WithUncommitted: true);
            var page = await _logs!.ReadAsync(range, SampledBytes, cancel).ConfigureAwait(false);
            return KeySample.Of([.. page.Records.Select(static record => (record.Offset, record.Key))]);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>The retention of some topics of the last sample; null if it cannot be read.</summary>
    public async Task<List<TopicRetention>?> RetentionsAsync(IEnumerable<string> topics, CancellationToken cancel)
    {
        try
        {
            var found = new List<TopicRetention>();
            foreach (var (name, (keptMs, _, isCompacted)) in await _logs!.CleanupAsync(topics, cancel).ConfigureAwait(false))
            {
                found.Add(new(name, keptMs, isCompacted));
            }

            return found;
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _calls, null)?.DisposeAsync() ?? default;

    private async Task<ClusterSample> SampleAsync(ClusterClient calls, CancellationToken cancel)
    {
        var described = await ClusterInspector.BrokersAsync(calls, cancel).ConfigureAwait(false);
        if (described.ErrorCode != 0)
        {
            throw new IOException($"it does not describe the cluster: {(Protocol.Wire.ErrorCode)described.ErrorCode}");
        }

        var topics = (await ClusterInspector.TopicsAsync(calls, clusterName: null, cancel).ConfigureAwait(false)).FindAll(static topic => topic.Name is not null);
        var answered = new Dictionary<int, (DnsEndPoint Address, Directories Directories)>();
        foreach (var broker in described.Brokers.Where(static broker => !broker.IsFenced))
        {
            var address = new DnsEndPoint(broker.Host, broker.Port);
            if (await DirectoriesAsync(calls, address, cancel).ConfigureAwait(false) is { } directories)
            {
                answered[broker.BrokerId] = (address, directories);
            }
        }

        var partitions = topics.SelectMany(static topic => topic.Partitions.Select(partition => (Topic: topic.Name!, Partition: partition))).ToList();
        var leaders = partitions.Where(at => answered.ContainsKey(at.Partition.LeaderId))
            .ToDictionary(static at => (at.Topic, Partition: at.Partition.PartitionIndex), at => answered[at.Partition.LeaderId].Address);
        _logs = new(calls, new([], leaders));
        var bounds = await BoundsAsync(_logs, leaders.Keys.Select(static at => new TopicPartition(at.Topic, at.Partition)), cancel).ConfigureAwait(false);

        // The largest replica has the partition's full size. Others may still be copying.
        var sizes = answered.Values.SelectMany(static broker => broker.Directories).SelectMany(static directory => directory.Topics)
            .SelectMany(static topic => topic.Partitions.Where(static replica => !replica.IsFutureKey).Select(replica => (Key: new TopicPartition(topic.Name, replica.PartitionIndex), Replica: replica)))
            .AggregateBy(static at => at.Key, (Local: 0L, Remote: 0L), static (most, at) => (Math.Max(most.Local, at.Replica.PartitionSize), Math.Max(most.Remote, at.Replica.RemoteBytes)))
            .ToDictionary();
        var leads = partitions.CountBy(static at => at.Partition.LeaderId).ToDictionary();
        var replicas = partitions.SelectMany(static at => at.Partition.ReplicaNodes).CountBy(static id => id).ToDictionary();
        return new(
            clock.Monotonic,
            described.ControllerId,
            [
                .. described.Brokers.OrderBy(static broker => broker.BrokerId).Select(broker => new BrokerSample(
                    broker.BrokerId, $"{broker.Host}:{broker.Port}", broker.Rack,
                    broker.IsFenced ? BrokerState.Fenced : answered.ContainsKey(broker.BrokerId) ? BrokerState.Running : BrokerState.Unreachable,
                    leads.GetValueOrDefault(broker.BrokerId), replicas.GetValueOrDefault(broker.BrokerId), DisksOf(answered.GetValueOrDefault(broker.BrokerId).Directories ?? []))),
            ],
            topics.ToDictionary(
                static topic => topic.Name!,
                topic => new TopicSample(topic.Name!, topic.TopicId, [.. topic.Partitions.OrderBy(static partition => partition.PartitionIndex).Select(partition =>
                {
                    var key = new TopicPartition(topic.Name!, partition.PartitionIndex);
                    return new PartitionSample(partition.PartitionIndex, partition.LeaderId, partition.ReplicaNodes, partition.IsrNodes)
                    {
                        SizeBytes = sizes.TryGetValue(key, out var size) ? size.Local : null, RemoteBytes = size.Remote, Log = bounds.GetValueOrDefault(key),
                    };
                })])))
        {
            // A broker that denies the request names no directory.
            Problem = answered.Values.Any(static broker => broker.Directories.Count == 0)
                ? "sizes and disks are unknown: the brokers deny DescribeLogDirs, which needs the permission Describe on the cluster"
                : null,
        };
    }

    /// <summary>Null if the broker does not answer.</summary>
    private static async Task<Directories?> DirectoriesAsync(ClusterClient calls, DnsEndPoint broker, CancellationToken cancel)
    {
        try
        {
            using var reply = await calls.CallAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(broker, new() { Topics = null }, DescribeLogDirsVersion, cancel, BrokerLimit)
                .ConfigureAwait(false);
            return reply.Message.Results;
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    private static async Task<Dictionary<TopicPartition, LogSample>> BoundsAsync(ClusterLogs logs, IEnumerable<TopicPartition> partitions, CancellationToken cancel)
    {
        try
        {
            return await logs.BoundsAsync(partitions, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return [];
        }
    }

    /// <summary>Apache Kafka has the size of a disk from version 3.3 on.</summary>
    private static List<DiskSample> DisksOf(Directories directories) =>
    [
        .. directories.Where(static directory => directory is { ErrorCode: 0, TotalBytes: > 0, UsableBytes: >= 0 }).Select(static directory => new DiskSample(
            directory.LogDir, directory.TotalBytes, directory.UsableBytes, directory.Topics.Sum(static topic => topic.Partitions.Sum(static replica => replica.PartitionSize)))),
    ];
}
