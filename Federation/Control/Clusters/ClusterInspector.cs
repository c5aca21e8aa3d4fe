using System.Globalization;
using System.Net;
using Federation.Core.Health;
using Hosting;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Control.Clusters;

/// <summary>
/// Describes a region's cluster. Uses only the Kafka protocol, so the cluster may also be Apache Kafka. Each call connects to the first broker that answers and
/// reads the present state. A broker without a controller has old metadata, so another one is preferred.
/// </summary>
public sealed class ClusterInspector(ClusterAddress cluster, Clock clock)
{
    private const sbyte TopicResource = 2;
    private const int MaxNames = 100;
    private const short ConfigsVersion = 4;
    private const short ClusterVersion = 2;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>How long the other brokers have to answer if one has no controller. It is part of <see cref="Limit"/>.</summary>
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(2);

    /// <summary>How long an examination takes at most. It is enough to ask a third broker after two that do not answer.</summary>
    internal static readonly TimeSpan ExamineLimit = TimeSpan.FromSeconds(15);

    private readonly ClusterPing _ping = new(cluster, clock);

    /// <summary>For a cluster that needs <see cref="Protocol.Transport.BrokerAccess.OfProcess"/>.</summary>
    public ClusterInspector(IReadOnlyList<DnsEndPoint> brokers, Clock clock)
        : this(ClusterAddress.OfProcess(brokers), clock)
    {
    }

    /// <summary>The cluster's findings, and the ids of its topics. If no broker answers or there is no controller, the ids are null.</summary>
    /// <param name="isMirror">See <see cref="ClusterChecks.Of"/>.</param>
    internal async Task<(IReadOnlyList<Finding> Findings, Dictionary<string, Guid>? Topics)> ExamineWithIdsAsync(
        Func<string, bool>? isMirror, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(ExamineLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await _ping.WhileItAnswersAsync(end => InspectAsync((calls, members, within) => ExamineAsync(calls, members, isMirror, within), Limit, end), both.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            var why = late.IsCancellationRequested ? $"No broker of the cluster answers within {ExamineLimit.TotalSeconds:0} s." : e.Message;
            return ([FindingKind.ClusterUnreachable.About(FindingSubject.OwnRegion, why)], null);
        }
    }

    /// <summary>Throws <see cref="IOException"/> when no broker answers in time.</summary>
    public Task<ClusterResource> DescribeAsync(CancellationToken cancel) => _ping.WhileItAnswersAsync(end => InspectAsync(DescribeAsync, Limit, end), cancel);

    /// <summary>
    /// The partitions of a topic; null if the cluster has no topic with this name. Throws like <see cref="AskAsync"/>.
    /// </summary>
    /// <param name="clusterName">The topic's name on the cluster.</param>
    public Task<PartitionList?> PartitionsAsync(string clusterName, CancellationToken cancel) =>
        _ping.WhileItAnswersAsync(end => AskAsync((calls, within) => PartitionsAsync(calls, clusterName, within), Limit, end), cancel);

    /// <summary>Runs a function with a broker that has current metadata. Throws <see cref="IOException"/> when no broker answers in time, or the cluster has no controller.</summary>
    /// <param name="limit">The time that the function has with one broker.</param>
    internal Task<T> AskAsync<T>(Func<ClusterClient, CancellationToken, Task<T>> ask, TimeSpan limit, CancellationToken cancel) => InspectAsync(
        (calls, members, within) => members.Silent is { } silent ? throw new NoControllerException(ClusterChecks.WithoutController(silent).Evidence) : ask(calls, within),
        limit,
        cancel);

    private ClusterClient Open(DnsEndPoint broker) => ControlClients.For(cluster.At(broker), clock).Open();

    /// <summary>Runs a function with the first broker that answers, or with another one if only that has a controller.</summary>
    private async Task<T> InspectAsync<T>(Func<ClusterClient, Members, CancellationToken, Task<T>> inspect, TimeSpan limit, CancellationToken cancel)
    {
        var why = "";
        foreach (var broker in cluster.Bootstrap)
        {
            using var late = new CancellationTokenSource(limit, clock.Provider);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
            var calls = Open(broker);
            await using (calls.ConfigureAwait(false))
            {
                try
                {
                    var (members, current) = await MembersAsync(calls, both.Token).ConfigureAwait(false);
                    if (current is null)
                    {
                        return await inspect(calls, members, both.Token).ConfigureAwait(false);
                    }

                    var other = Open(current);
                    await using (other.ConfigureAwait(false))
                    {
                        return await inspect(other, members, both.Token).ConfigureAwait(false);
                    }
                }
                catch (Exception e) when (BrokerFailure.Is(e) && e is not NoControllerException && !cancel.IsCancellationRequested)
                {
                    why = $"{broker.Host}:{broker.Port}: {(e is OperationCanceledException ? $"no answer within {limit.TotalSeconds:0} s" : e.Message)}";
                }
            }
        }

        throw new IOException($"No broker of the cluster answers ({why}).");
    }

    /// <summary>The cluster's brokers. If the one that is asked has no controller and another one has, also the address of that one.</summary>
    private async Task<(Members Members, DnsEndPoint? Current)> MembersAsync(ClusterClient calls, CancellationToken cancel)
    {
        var described = await BrokersAsync(calls, cancel).ConfigureAwait(false);
        if (described.ErrorCode != 0 || described.ControllerId >= 0)
        {
            return (new(described, null), null);
        }

        var addresses = described.Brokers.ConvertAll(static broker => new DnsEndPoint(broker.Host, broker.Port));
        var answers = await Task.WhenAll(addresses.Select(address => ProbeAsync(address, cancel))).ConfigureAwait(false);
        return Array.FindIndex(answers, static answer => answer?.ControllerId >= 0) is >= 0 and var at
            ? (new(answers[at]!, null), addresses[at])
            : (new(described, [.. described.Brokers.Where((_, i) => answers[i] is null).Select(static broker => broker.BrokerId)]), null);
    }

    /// <summary>The cluster as a broker describes it; null if it does not answer.</summary>
    private async Task<DescribeClusterResponse?> ProbeAsync(DnsEndPoint broker, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(ProbeLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var calls = Open(broker);
        await using (calls.ConfigureAwait(false))
        {
            try
            {
                return await BrokersAsync(calls, both.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    /// <summary>The cluster's brokers. Apache Kafka includes the fenced ones from version 4.0 on.</summary>
    internal static Task<DescribeClusterResponse> BrokersAsync(ClusterClient calls, CancellationToken cancel) =>
        calls.AskAsync<DescribeClusterRequest, DescribeClusterResponse>(new() { IncludeFencedBrokers = true }, ClusterVersion, cancel);

    /// <summary>All topics, or one with its error if it does not exist.</summary>
    internal static async Task<List<Topic>> TopicsAsync(ClusterClient calls, string? clusterName, CancellationToken cancel) =>
        (await calls.MetadataAsync(clusterName is null ? null : [clusterName], cancel).ConfigureAwait(false)).Topics;

    private static async Task<PartitionList?> PartitionsAsync(ClusterClient calls, string clusterName, CancellationToken cancel)
    {
        var topic = (await TopicsAsync(calls, clusterName, cancel).ConfigureAwait(false))[0];
        if (topic.ErrorCode != (short)ErrorCode.None)
        {
            return null;
        }

        var known = await BrokersAsync(calls, cancel).ConfigureAwait(false);
        var moves = await ReplicaMoves.ReadAsync(calls, known.Brokers, [topic], cancel).ConfigureAwait(false);
        return new PartitionList([.. topic.Partitions.OrderBy(p => p.PartitionIndex).Select(p => new PartitionResource(
            p.PartitionIndex, p.LeaderId, [.. p.ReplicaNodes], [.. p.IsrNodes], Array.Find(moves, move => move.Partition == p.PartitionIndex)))]);
    }

    private static async Task<ClusterResource> DescribeAsync(ClusterClient calls, Members members, CancellationToken cancel)
    {
        var described = members.Described;
        var topics = await TopicsAsync(calls, null, cancel).ConfigureAwait(false);
        var partitions = await FactsAsync(calls, topics, cancel).ConfigureAwait(false);

        PartitionNames Names(Func<PartitionFacts, bool> which)
        {
            var found = partitions.Where(which).Select(p => $"{p.Topic}-{p.Index}").ToList();
            return new PartitionNames(found.Count, [.. found.Take(MaxNames)]);
        }

        var moves = await ReplicaMoves.ReadAsync(calls, described.Brokers, topics, cancel).ConfigureAwait(false);
        return new ClusterResource(
            described.ClusterId,
            described.ControllerId,
            [.. described.Brokers.OrderBy(b => b.BrokerId).Select(b => new ClusterBroker(
                b.BrokerId,
                $"{b.Host}:{b.Port}",
                b.Rack,
                members.Silent is { } silent ? (silent.Contains(b.BrokerId) ? "unreachable" : "no-controller") : b.IsFenced ? "fenced" : "running",
                partitions.Count(p => p.Leader == b.BrokerId),
                partitions.Count(p => p.Replicas.Contains(b.BrokerId))))],
            topics.Count,
            partitions.Count,
            Names(p => p.IsOffline),
            Names(p => p.IsUnderMinIsr),
            Names(p => p.IsUnderReplicated),
            moves.Length == 0 ? null : moves);
    }

    private static async Task<(IReadOnlyList<Finding> Findings, Dictionary<string, Guid>? Topics)> ExamineAsync(
        ClusterClient calls, Members members, Func<string, bool>? isMirror, CancellationToken cancel)
    {
        if (members.Silent is { } silent)
        {
            return ([ClusterChecks.WithoutController(silent)], null);
        }

        var described = members.Described;
        var topics = await TopicsAsync(calls, null, cancel).ConfigureAwait(false);
        var partitions = await FactsAsync(calls, topics, cancel).ConfigureAwait(false);
        var moves = (partitions.Exists(p => p.IsUnderReplicated) ? await ReplicaMoves.ListAsync(calls, cancel).ConfigureAwait(false) : [])
            .ToDictionary(move => (move.Topic, move.Partition), move => move.Adding);
        var findings = FindingSummary.WithEachTenant(ClusterChecks.Of(
            [.. described.Brokers.Select(b => new BrokerFacts(b.BrokerId, $"{b.Host}:{b.Port}", b.IsFenced))],
            partitions.ConvertAll(p => moves.TryGetValue((p.Topic, p.Index), out var adding) ? p with { Adding = adding } : p),
            isMirror));
        return (findings, topics.DistinctBy(t => t.Name).ToDictionary(t => t.Name!, t => t.TopicId));
    }

    /// <summary>Reads min.insync.replicas only for topics with a replica that is not in sync: for the others, it decides nothing.</summary>
    private static async Task<List<PartitionFacts>> FactsAsync(ClusterClient calls, List<Topic> topics, CancellationToken cancel)
    {
        var missing = topics.Where(t => t.Partitions.Exists(p => p.IsrNodes.Count < p.ReplicaNodes.Count)).ToList();
        var minimum = missing.Count == 0 ? [] : await MinimaAsync(calls, missing, cancel).ConfigureAwait(false);
        return
        [
            .. topics.SelectMany(t => t.Partitions.Select(p =>
                new PartitionFacts(t.Name!, p.PartitionIndex, p.LeaderId, p.ReplicaNodes, p.IsrNodes, minimum.GetValueOrDefault(t.Name!, 1)))),
        ];
    }

    /// <summary>min.insync.replicas by topic.</summary>
    private static async Task<Dictionary<string, int>> MinimaAsync(ClusterClient calls, IEnumerable<Topic> topics, CancellationToken cancel)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [.. topics.Select(t => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = TopicResource,
                ResourceName = t.Name!,
                ConfigurationKeys = ["min.insync.replicas"],
            })],
        };
        var answer = await calls.AskAsync<DescribeConfigsRequest, DescribeConfigsResponse>(request, ConfigsVersion, cancel).ConfigureAwait(false);
        return answer.Results
            .Where(r => r.Configs.Count > 0)
            .ToDictionary(r => r.ResourceName, r => int.Parse(r.Configs[0].Value ?? "1", CultureInfo.InvariantCulture), StringComparer.Ordinal);
    }

    /// <summary>The brokers of a cluster.</summary>
    /// <param name="Silent">If the cluster has no controller, the brokers that do not answer; else null.</param>
    private sealed record Members(DescribeClusterResponse Answer, int[]? Silent)
    {
        /// <summary>Throws <see cref="IOException"/> if the broker has refused to name them.</summary>
        public DescribeClusterResponse Described => Answer.ErrorCode == 0 ? Answer : throw new IOException($"it does not describe the cluster: {(ErrorCode)Answer.ErrorCode}");
    }

    /// <summary>No broker has a controller, so it does not help to ask the next one.</summary>
    private sealed class NoControllerException(string message) : IOException(message);
}
