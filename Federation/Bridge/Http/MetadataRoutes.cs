using Federation.Bridge.Sessions;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Bridge.Http;

/// <summary>The routes that describe the tenant's cluster and its topics, as Confluent's REST Proxy does.</summary>
internal static class MetadataRoutes
{
    private const short MinConfigsVersion = 1;
    private const short MaxConfigsVersion = 4;

    public static Task RootAsync(HttpCall call)
    {
        using (var json = call.Begin())
        {
            json.WriteRawValue("{}"u8);
        }

        return call.EndAsync();
    }

    public static Task EndpointsAsync(HttpCall call) => call.AnswerAsync(new(call.Services.GrpcUrl?.OriginalString), BridgeJson.Default.EndpointsAnswer);

    public static async Task BrokersAsync(HttpCall call) => await call.AnswerAsync(
        new([.. (await MetadataAsync(call, []).ConfigureAwait(false)).Brokers.Select(static broker => broker.NodeId)]), BridgeJson.Default.BrokersAnswer).ConfigureAwait(false);

    public static async Task TopicsAsync(HttpCall call) => await call.AnswerAsync(
        [.. (await MetadataAsync(call, null).ConfigureAwait(false)).Topics.Select(static topic => topic.Name!).Order(StringComparer.Ordinal)], BridgeJson.Default.StringArray).ConfigureAwait(false);

    public static async Task TopicAsync(HttpCall call)
    {
        var partitions = PartitionsOf(await FindAsync(call).ConfigureAwait(false));
        var configs = await call.Session.AskAsync(connection => ConfigsAsync(connection, call), call.Aborted).ConfigureAwait(false);
        await call.AnswerAsync(new(call.Topic, configs, partitions), BridgeJson.Default.TopicAnswer).ConfigureAwait(false);
    }

    public static async Task PartitionsAsync(HttpCall call) =>
        await call.AnswerAsync(PartitionsOf(await FindAsync(call).ConfigureAwait(false)), BridgeJson.Default.IReadOnlyListPartitionAnswer).ConfigureAwait(false);

    public static async Task PartitionAsync(HttpCall call) =>
        await call.AnswerAsync(PartitionsOf(await FindAsync(call).ConfigureAwait(false))[call.Partition!.Value], BridgeJson.Default.PartitionAnswer).ConfigureAwait(false);

    public static async Task OffsetsAsync(HttpCall call)
    {
        var isCommitted = call.Word("isolation", "read_committed", "read_uncommitted") == "read_committed";
        await FindAsync(call).ConfigureAwait(false);
        await call.AnswerAsync(new(await AtAsync(Earliest).ConfigureAwait(false), await AtAsync(Latest).ConfigureAwait(false)), BridgeJson.Default.OffsetsAnswer)
            .ConfigureAwait(false);

        async Task<long> AtAsync(long timestampMs) => (await call.Session.AskAsync(
            connection => connection.OffsetsAsync(call.Topic, [call.Partition!.Value], timestampMs, isCommitted, call.Aborted),
            call.Aborted).ConfigureAwait(false)).Values.Single().Offset;
    }

    public static async Task DoctorAsync(HttpCall call)
    {
        var (examine, session) = (call.Services.Options.Examine ?? throw ProblemKind.NotImplemented.Error("this process has no doctor"), call.Session);

        // A session outlives its credential until it next uses the gateway. This request also counts for the tenant's quota.
        await MetadataAsync(call, []).ConfigureAwait(false);
        var report = await examine(new([session.Tenant]) { Principal = Acl.UserPrefix + session.Principal, Host = session.Caller.Address.ToString() }, call.Aborted).ConfigureAwait(false);
        await call.AnswerAsync(report, Protocol.Contracts.Control.TrafficJson.Default.DoctorReport).ConfigureAwait(false);
    }

    public static async Task ClustersAsync(HttpCall call)
    {
        var cluster = ClusterOf(call, (await MetadataAsync(call, []).ConfigureAwait(false)).ClusterId!);
        await call.AnswerAsync(new("KafkaClusterList", new(ClustersUrl(call)), [cluster]), BridgeJson.Default.V3ClusterList).ConfigureAwait(false);
    }

    public static async Task ClusterAsync(HttpCall call)
    {
        call.Session.ClusterId = (await MetadataAsync(call, []).ConfigureAwait(false)).ClusterId;
        await call.AnswerAsync(ClusterOf(call, await CheckClusterAsync(call).ConfigureAwait(false)), BridgeJson.Default.V3Cluster).ConfigureAwait(false);
    }

    /// <summary>The cluster id in the path. Throws <see cref="ProblemException"/> if it is not the tenant's.</summary>
    public static async ValueTask<string> CheckClusterAsync(HttpCall call)
    {
        var id = call.Path("cluster")!;
        return id == call.Session.ClusterId || id == (call.Session.ClusterId = (await MetadataAsync(call, [], isForWriting: true).ConfigureAwait(false)).ClusterId)
            ? id
            : throw ProblemKind.NotFound.Error($"there is no cluster {Problem.Quote(id)}; the tenant's cluster is {call.Session.ClusterId}");
    }

    private static string ClustersUrl(HttpCall call) => $"{call.Context.Request.Scheme}://{call.Context.Request.Host}{BridgeRoutes.Prefix}/v3/clusters";

    private static V3Cluster ClusterOf(HttpCall call, string id) => new("KafkaCluster", new($"{ClustersUrl(call)}/{id}"), id);

    private static Task<MetadataResponse> MetadataAsync(HttpCall call, List<MetadataRequest.MetadataRequestTopic>? topics, bool isForWriting = false) =>
        call.Session.AskAsync(connection => connection.MetadataAsync(topics, creates: false, call.Aborted), call.Aborted, isForWriting: isForWriting);

    /// <summary>The topic of the path. It has the path's partition, if there is one.</summary>
    private static async Task<Topic> FindAsync(HttpCall call)
    {
        var topic = await call.Session.AskAsync(connection => connection.FindAsync(call.Topic, call.Aborted), call.Aborted).ConfigureAwait(false);
        return call.Partition is { } partition && partition >= topic.Partitions.Count ? throw TopicCalls.NoPartition(call.Topic, partition, topic.Partitions.Count) : topic;
    }

    private static List<PartitionAnswer> PartitionsOf(Topic topic) => topic.Partitions.ConvertAll(static partition => new PartitionAnswer(
        partition.PartitionIndex, partition.LeaderId, partition.ReplicaNodes.ConvertAll(broker => new ReplicaAnswer(broker, broker == partition.LeaderId, partition.IsrNodes.Contains(broker)))));

    private static async Task<SortedDictionary<string, string?>> ConfigsAsync(GatewayConnection connection, HttpCall call)
    {
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = ResourceTypes.Topic, ResourceName = call.Topic, ConfigurationKeys = null }] };
        var result = (await connection.AskAsync<DescribeConfigsRequest, DescribeConfigsResponse>(request, MinConfigsVersion, MaxConfigsVersion, call.Aborted).ConfigureAwait(false)).Results[0];
        return (ErrorCode)result.ErrorCode is ErrorCode.None or ErrorCode.TopicAuthorizationFailed
            ? new(result.Configs.ToDictionary(static config => config.Name, static config => config.Value), StringComparer.Ordinal)
            : throw new ProblemException(KafkaErrors.ProblemOf(result.ErrorCode, TopicCalls.Describe(call.Topic), result.ErrorMessage));
    }
}
