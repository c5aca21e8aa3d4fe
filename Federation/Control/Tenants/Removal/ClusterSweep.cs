using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Tenants.Removal;

/// <summary>Removes all topics and groups of any type from a cluster whose names begin with a tenant's prefix, and aborts its transactions.</summary>
/// <param name="cluster">The cluster. After a failure, the next attempt begins with another broker.</param>
/// <param name="prefix">The prefix of the tenant's names on the cluster.</param>
/// <param name="federated">Topics that the reconciler removes at the same time. They are not counted.</param>
/// <param name="clock">The clock of the calls to the cluster; null: the system's.</param>
internal sealed class ClusterSweep(ClusterAddress cluster, string prefix, IReadOnlySet<string> federated, Clock? clock = null)
{
    // The cluster's own time limit is shorter than ours, so that we get its error and not only a timeout.
    private const int TimeoutMs = 20_000;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    // The highest versions that this class understands.
    private const short DeleteTopicsVersion = 6;
    private const short DeleteGroupsVersion = 2;

    private readonly ClusterConnector _connector = ControlClients.For(cluster, clock ?? Clock.System, Limit);

    /// <summary>The number of removed topics that were not federated.</summary>
    public int Topics { get; private set; }

    /// <summary>The number of removed groups.</summary>
    public int Groups { get; private set; }

    /// <summary>Throws <see cref="IOException"/> when something could not be removed. Run it again to continue.</summary>
    public Task RunAsync(CancellationToken cancel) => _connector.UseAsync(calls => RunAsync(calls, cancel));

    private async Task RunAsync(ClusterClient calls, CancellationToken cancel)
    {
        var metadata = await calls.MetadataAsync(null, cancel).ConfigureAwait(false);

        // A transaction that commits later would bring back the offsets of a removed group.
        foreach (var broker in metadata.Brokers)
        {
            await TransactionSweep.RunAsync(calls, new(broker.Host, broker.Port), prefix, cancel).ConfigureAwait(false);
        }

        // Each broker lists and removes only the groups that it coordinates.
        foreach (var broker in metadata.Brokers)
        {
            await RemoveGroupsAsync(calls, new(broker.Host, broker.Port), cancel).ConfigureAwait(false);
        }

        // Topics come last: Apache Kafka needs half a minute to fail the deletion of a share group whose topic has just been deleted.
        var topics = metadata.Topics.Where(topic => topic.Name?.StartsWith(prefix, StringComparison.Ordinal) == true).ToList();
        if (topics.Count > 0)
        {
            var request = new DeleteTopicsRequest { TimeoutMs = TimeoutMs, Topics = [.. topics.Select(topic => new DeleteTopicsRequest.DeleteTopicState { TopicId = topic.TopicId })] };
            var deleted = await calls.AskAsync<DeleteTopicsRequest, DeleteTopicsResponse>(request, DeleteTopicsVersion, cancel).ConfigureAwait(false);
            if (deleted.Responses.Find(static r => (ErrorCode)r.ErrorCode is not (ErrorCode.None or ErrorCode.UnknownTopicId)) is { } refused)
            {
                throw new IOException($"topic {refused.Name} is not removed: {(ErrorCode)refused.ErrorCode} {refused.ErrorMessage}");
            }

            Topics += topics.Count(topic => !federated.Contains(topic.Name!));
        }
    }

    private async Task RemoveGroupsAsync(ClusterClient calls, DnsEndPoint coordinator, CancellationToken cancel)
    {
        var groups = await new ClusterGroups(calls, coordinator).ListAsync(group => group.StartsWith(prefix, StringComparison.Ordinal), cancel).ConfigureAwait(false);
        if (groups.Count == 0)
        {
            return;
        }

        // Consumers that were disconnected are members until their sessions end, and a group with members cannot be deleted.
        foreach (var group in groups)
        {
            await new GroupCoordinatorCalls(calls, coordinator, group.Name).RemoveAsync(group.Members, cancel).ConfigureAwait(false);
        }

        using var deleted = await calls.CallAsync<DeleteGroupsRequest, DeleteGroupsResponse>(
            coordinator, new() { GroupsNames = groups.ConvertAll(static group => group.Name) }, DeleteGroupsVersion, cancel).ConfigureAwait(false);
        Groups += deleted.Message.Results.Count(static r => r.ErrorCode == 0);
        if (deleted.Message.Results.Find(static r => (ErrorCode)r.ErrorCode is not (ErrorCode.None or ErrorCode.GroupIdNotFound)) is { } refused)
        {
            throw new IOException($"group {refused.GroupId[prefix.Length..]} is not removed yet: {(ErrorCode)refused.ErrorCode}");
        }
    }
}
