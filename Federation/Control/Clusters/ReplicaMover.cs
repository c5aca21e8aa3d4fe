using Federation.Core.Clusters;
using Federation.Core.Homes;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Broker = Protocol.Wire.Messages.DescribeClusterResponse.DescribeClusterBroker;
using Change = Protocol.Wire.Messages.AlterPartitionReassignmentsRequest.ReassignableTopic;

namespace Federation.Control.Clusters;

/// <summary>The result of a request to move replicas.</summary>
/// <param name="Message">Why the request was refused, and what to do.</param>
internal sealed record MoveOutcome(FederationError Error, string? Message, ReplicaMove[] Moves)
{
    /// <inheritdoc cref="ReplicaMoveList.Begun"/>
    public int? Begun { get; init; }

    /// <inheritdoc cref="ReplicaMoveList.Brokers"/>
    public BrokerBytes[]? Brokers { get; init; }
}

/// <summary>
/// Spreads bytes and preferred leaders evenly over a cluster's brokers.
/// Uses only the Kafka protocol, and keeps no state: the cluster carries out the moves.
/// Each method throws <see cref="IOException"/> when no broker answers in time, or the cluster has no controller.
/// </summary>
internal sealed class ReplicaMover(ClusterInspector cluster)
{
    private const short AlterVersion = 0;
    private const short ElectVersion = 2;
    private const short ConfigsVersion = 1;
    private const sbyte BrokerResource = 4;

    /// <summary>A cluster commits the changes of one request together, and limits their number.</summary>
    private const int MaxPartitionsPerRequest = 1000;

    /// <summary>How long a change may take: the cluster writes it to its metadata log, for up to a thousand partitions.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>Decides which replicas to move, and begins the moves unless the body asks only for the plan.</summary>
    /// <param name="topic">The name on the cluster of the only topic whose replicas move; null: all topics.</param>
    /// <param name="atMost">How many moves to begin; null: all.</param>
    public Task<MoveOutcome> MoveAsync(MoveReplicasBody body, string? topic, CancellationToken cancel, int? atMost = null) =>
        cluster.AskAsync((calls, within) => MoveAsync(calls, body, topic, atMost, within), Limit, cancel);

    /// <summary>Cancels moves in progress. The brokers that had the replicas before keep them.</summary>
    /// <param name="topic">The topic's name on the cluster; null: all topics.</param>
    public Task<MoveOutcome> CancelAsync(string? topic, CancellationToken cancel) => cluster.AskAsync(
        async (calls, within) =>
        {
            var moves = (await ReplicaMoves.ListAsync(calls, within).ConfigureAwait(false)).FindAll(move => topic is null || move.Topic == topic);
            var refusal = await AlterAsync(calls, moves, static _ => null, within).ConfigureAwait(false);
            return refusal ?? new MoveOutcome(FederationError.None, null, [.. moves]);
        },
        Limit,
        cancel);

    /// <summary>Makes the preferred replicas leaders, where they are in sync.</summary>
    /// <param name="topic">The topic's name on the cluster; null: all topics.</param>
    public Task ElectAsync(string? topic, CancellationToken cancel) => cluster.AskAsync(
        async (calls, within) =>
        {
            var topics = await ClusterInspector.TopicsAsync(calls, topic, within).ConfigureAwait(false);
            foreach (var part in topics.SelectMany(static found => found.Partitions.Select(p => (Topic: found.Name!, p.PartitionIndex))).Chunk(MaxPartitionsPerRequest))
            {
                var request = new ElectLeadersRequest
                {
                    TimeoutMs = (int)Limit.TotalMilliseconds,
                    TopicPartitions = [.. part.GroupBy(static p => p.Topic, static p => p.PartitionIndex, StringComparer.Ordinal)
                        .Select(static found => new ElectLeadersRequest.PartitionsOfTopic { Topic = found.Key, Partitions = [.. found] })],
                };
                await calls.AskAsync<ElectLeadersRequest, ElectLeadersResponse>(request, ElectVersion, within, Limit).ConfigureAwait(false);
            }

            return topics.Count;
        },
        Limit,
        cancel);

    /// <summary>
    /// Sets the cluster's min.insync.replicas. Returns null, or why it does not. It refuses while a partition has fewer replicas in sync: writes to it would fail now, or as
    /// soon as it gets more replicas.
    /// </summary>
    public async Task<MoveOutcome?> RequireInSyncAsync(int replicas, CancellationToken cancel)
    {
        var outcome = replicas < 1
            ? Refused(FederationError.Invalid, "min.insync.replicas is at least 1")
            : await cluster.AskAsync((calls, within) => RequireInSyncAsync(calls, replicas, within), Limit, cancel).ConfigureAwait(false);
        return outcome.Error == FederationError.None ? null : outcome;
    }

    private static async Task<MoveOutcome> RequireInSyncAsync(ClusterClient calls, int replicas, CancellationToken cancel)
    {
        var topics = await ClusterInspector.TopicsAsync(calls, null, cancel).ConfigureAwait(false);
        if (topics.Find(topic => topic.Partitions.Exists(partition => partition.IsrNodes.Count < replicas)) is { } behind)
        {
            return Refused(FederationError.Conflict, $"min.insync.replicas is not changed, because a partition of {behind.Name} has fewer than {replicas} replicas in sync");
        }

        var request = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = BrokerResource, ResourceName = "", Configs = [new() { Name = "min.insync.replicas", Value = $"{replicas}" }] }],
        };
        var answer = await calls.AskAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(request, ConfigsVersion, cancel, Limit).ConfigureAwait(false);
        return answer.Responses.Find(static result => result.ErrorCode != (short)ErrorCode.None) is { } refused
            ? Refused(FederationError.Conflict, $"the cluster refuses min.insync.replicas: {refused.ErrorMessage ?? ((ErrorCode)refused.ErrorCode).ToString()}")
            : new(FederationError.None, null, []);
    }

    private static async Task<MoveOutcome> MoveAsync(ClusterClient calls, MoveReplicasBody body, string? topic, int? atMost, CancellationToken cancel)
    {
        var brokers = (await ClusterInspector.BrokersAsync(calls, cancel).ConfigureAwait(false)).Brokers;
        var partitions = (await ClusterInspector.TopicsAsync(calls, null, cancel).ConfigureAwait(false))
            .SelectMany(static found => found.Partitions.Select(p => new PartitionReplicas(found.Name!, p.PartitionIndex, p.ReplicaNodes))).ToList();
        var hosts = brokers.FindAll(broker => body.Brokers?.Contains(broker.BrokerId) != false && body.Without?.Contains(broker.BrokerId) != true);
        var before = partitions.Where(p => topic is null || p.Topic == topic).ToDictionary(static p => (p.Topic, p.Partition), static p => p.Brokers);
        if (topic is not null && before.Count == 0)
        {
            return Refused(FederationError.NotFound, $"the region's cluster has no topic {topic}");
        }

        var factor = body.Replicas ?? before.Values.Select(static replicas => replicas.Count).DefaultIfEmpty().Max();
        if (WhyNotOn(hosts, brokers, body, factor) is { } refusal)
        {
            return refusal;
        }

        if ((await ReplicaMoves.ListAsync(calls, cancel).ConfigureAwait(false)).Count is > 0 and var moving)
        {
            return Refused(FederationError.Conflict, $"replicas of {moving} partitions are still moving: wait until they have, or cancel these moves");
        }

        if (topic is null)
        {
            var sizes = await ReplicaSizes.ReadAsync(calls, brokers, cancel).ConfigureAwait(false);
            if (hosts.Find(broker => !sizes.Has(broker.BrokerId)) is { BrokerId: var silent })
            {
                return Refused(
                    FederationError.Conflict,
                    $"broker {silent} does not report the sizes of its replicas (DescribeLogDirs): try again when it answers");
            }

            partitions = partitions.ConvertAll(partition => partition with { Bytes = sizes.Of(partition) });
        }

        var plan = ReplicaPlan.Make(hosts.Select(static one => new ReplicaHost(one.BrokerId, one.Rack)), partitions, topic, body.Replicas);
        var moves = plan.Select(after => MoveTo(after, before[(after.Topic, after.Partition)], hasSize: topic is null)).ToList();
        var bytes = topic is null ? ReplicaSizes.Sum(hosts, partitions, plan) : null;
        int? begun = !body.DryRun && atMost is { } most && most < moves.Count ? Math.Max(1, most) : null;
        return (body.DryRun ? null : await AlterAsync(calls, moves.Take(begun ?? moves.Count), static move => [.. move.Replicas], cancel).ConfigureAwait(false))
            ?? new MoveOutcome(FederationError.None, null, [.. moves]) { Begun = begun, Brokers = bytes };
    }

    private static ReplicaMove MoveTo(PartitionReplicas after, IReadOnlyList<int> before, bool hasSize)
    {
        int[] adding = [.. after.Brokers.Except(before)];
        long? bytes = hasSize ? adding.Length * after.Bytes : null;
        return new(after.Topic, after.Partition, [.. after.Brokers], adding, [.. before.Except(after.Brokers)], bytes);
    }

    /// <summary>Why the chosen brokers cannot have the replicas; null if they can.</summary>
    private static MoveOutcome? WhyNotOn(List<Broker> chosen, List<Broker> all, MoveReplicasBody body, int factor)
    {
        var unknown = (body.Brokers ?? []).Concat(body.Without ?? []).Except(all.Select(static broker => broker.BrokerId)).ToList();
        if (unknown.Count > 0)
        {
            return Refused(
                FederationError.Invalid, $"there is no broker {string.Join(", ", unknown)}; the cluster has {string.Join(", ", all.Select(static broker => broker.BrokerId))}");
        }

        if (factor > chosen.Count || body.Replicas < 1)
        {
            return Refused(
                FederationError.Invalid, $"{factor} replicas are not possible on {chosen.Count} brokers: choose from 1 to {chosen.Count} replicas, or more brokers");
        }

        return chosen.Find(static broker => broker.IsFenced) is { BrokerId: var stopped }
            ? Refused(FederationError.Conflict, $"broker {stopped} does not run: start it, or leave it out so that its replicas move to the other brokers")
            : null;
    }

    private static MoveOutcome Refused(FederationError error, string why) => new(error, why, []);

    /// <summary>Changes the replicas of partitions. Returns null, or the first refusal.</summary>
    /// <param name="replicas">A partition's new replicas; null cancels its move.</param>
    private static async Task<MoveOutcome?> AlterAsync(
        ClusterClient calls, IEnumerable<ReplicaMove> moves, Func<ReplicaMove, List<int>?> replicas, CancellationToken cancel)
    {
        foreach (var part in moves.Chunk(MaxPartitionsPerRequest))
        {
            var request = new AlterPartitionReassignmentsRequest
            {
                TimeoutMs = (int)Limit.TotalMilliseconds,
                Topics = [.. part.GroupBy(static move => move.Topic, StringComparer.Ordinal).Select(topic => new Change
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(move => new Change.ReassignablePartition { PartitionIndex = move.Partition, Replicas = replicas(move) })],
                })],
            };
            var answer = await calls.AskAsync<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(request, AlterVersion, cancel, Limit).ConfigureAwait(false);
            if (answer.ErrorCode != (short)ErrorCode.None)
            {
                return Refused(FederationError.Conflict, $"the cluster refuses the moves: {answer.ErrorMessage ?? ((ErrorCode)answer.ErrorCode).ToString()}");
            }

            foreach (var topic in answer.Responses)
            {
                // A move may have ended before it was cancelled.
                if (topic.Partitions.Find(static p => (ErrorCode)p.ErrorCode is not (ErrorCode.None or ErrorCode.NoReassignmentInProgress)) is { } refused)
                {
                    return Refused(
                        FederationError.Conflict,
                        $"the cluster refuses to move {topic.Name}-{refused.PartitionIndex}: {refused.ErrorMessage ?? ((ErrorCode)refused.ErrorCode).ToString()}");
                }
            }
        }

        return null;
    }
}
