using System.Net;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Broker = Protocol.Wire.Messages.DescribeClusterResponse.DescribeClusterBroker;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Control.Clusters;

/// <summary>Reads which replicas of a cluster move, and how much they still have to copy.</summary>
internal static class ReplicaMoves
{
    private const short ListVersion = 0;
    private const short LogDirsVersion = 4;

    /// <summary>A broker that hangs must not delay the answer for long. Without its answer, the sizes are unknown.</summary>
    private static readonly TimeSpan SizesLimit = TimeSpan.FromSeconds(1);

    /// <summary>All moves in progress, without sizes.</summary>
    public static async Task<List<ReplicaMove>> ListAsync(ClusterClient calls, CancellationToken cancel)
    {
        var answer = await calls.AskAsync<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>(new() { Topics = null }, ListVersion, cancel)
            .ConfigureAwait(false);
        return
        [
            .. answer.Topics.SelectMany(static topic => topic.Partitions.Select(p => new ReplicaMove(
                topic.Name, p.PartitionIndex, [.. p.Replicas.Except(p.RemovingReplicas)], [.. p.AddingReplicas], [.. p.RemovingReplicas]))),
        ];
    }

    /// <summary>The moves of these topics, with sizes.</summary>
    public static async Task<ReplicaMove[]> ReadAsync(ClusterClient calls, IEnumerable<Broker> brokers, IEnumerable<Topic> topics, CancellationToken cancel)
    {
        var leaders = topics.SelectMany(static topic => topic.Partitions.Select(p => (Name: (topic.Name!, p.PartitionIndex), p.LeaderId)))
            .ToDictionary(static p => p.Name, static p => p.LeaderId);
        var moves = (await ListAsync(calls, cancel).ConfigureAwait(false)).FindAll(move => leaders.ContainsKey((move.Topic, move.Partition)));
        var involved = moves.SelectMany(move => move.Adding.Append(leaders[(move.Topic, move.Partition)])).ToHashSet();
        var sizes = new Dictionary<int, Dictionary<(string Topic, int Partition), long>>();
        foreach (var broker in brokers.Where(broker => !broker.IsFenced && involved.Contains(broker.BrokerId)))
        {
            if (await SizesAsync(calls, broker, moves, SizesLimit, cancel).ConfigureAwait(false) is { } found)
            {
                sizes.Add(broker.BrokerId, found);
            }
        }

        return [.. moves.Select(move => move with { LeftBytes = LeftOf(move, leaders[(move.Topic, move.Partition)], sizes) })];
    }

    private static long? LeftOf(ReplicaMove move, int leader, Dictionary<int, Dictionary<(string Topic, int Partition), long>> sizes)
    {
        long SizeOn(int broker) => sizes[broker].GetValueOrDefault((move.Topic, move.Partition));
        return sizes.ContainsKey(leader) && Array.TrueForAll(move.Adding, sizes.ContainsKey)
            ? move.Adding.Sum(broker => Math.Max(0, SizeOn(leader) - SizeOn(broker)))
            : null;
    }

    /// <summary>The sizes of replicas on one broker; null if it does not answer, or denies the request.</summary>
    /// <param name="moves">Only their partitions; null: all.</param>
    public static async Task<Dictionary<(string Topic, int Partition), long>?> SizesAsync(
        ClusterClient calls, Broker broker, List<ReplicaMove>? moves, TimeSpan timeout, CancellationToken cancel)
    {
        var topics = moves?.GroupBy(static move => move.Topic, StringComparer.Ordinal);
        var request = new DescribeLogDirsRequest
        {
            Topics = topics?.Select(static topic => new DescribeLogDirsRequest.DescribableLogDirTopic
            {
                Topic = topic.Key,
                Partitions = [.. topic.Select(static move => move.Partition)],
            }).ToList(),
        };
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(timeout);
        try
        {
            using var reply = await calls.CallAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(
                new DnsEndPoint(broker.Host, broker.Port), request, LogDirsVersion, late.Token, timeout).ConfigureAwait(false);
            return reply.Message.Results.Count == 0 ? null : reply.Message.Results.SelectMany(static directory => directory.Topics)
                .SelectMany(static topic => topic.Partitions.Where(static p => !p.IsFutureKey).Select(p => (Name: (topic.Name, p.PartitionIndex), p.PartitionSize)))
                .DistinctBy(static p => p.Name).ToDictionary(static p => p.Name, static p => p.PartitionSize);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }
}
