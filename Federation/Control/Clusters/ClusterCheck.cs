using System.Net;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Hosting;
using Kernel;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>
/// Checks from inside a region whether it can use a cluster: all brokers answer at their advertised addresses, they are not too old, and the credential has the permissions that
/// tenants need. It changes nothing on the cluster.
/// </summary>
/// <param name="configured">The region's default cluster.</param>
internal sealed class ClusterCheck(string name, ClusterAddress address, ClusterAddress configured, Clock clock)
{
    /// <summary>Less than the time limit of a call to another region.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(9);

    private static readonly TimeSpan BrokerLimit = TimeSpan.FromSeconds(2);

    /// <summary>The bits of Kafka's operations in ClusterAuthorizedOperations.</summary>
    private static readonly (string Name, int Bit)[] ClusterOperations = [("Alter", 7), ("Describe", 8)];

    /// <summary>The producer ids of this product's brokers have the slot above so many bits.</summary>
    private const int CounterBits = 48;

    /// <summary>Does not throw if the cluster cannot be used: the facts say why.</summary>
    public async Task<ClusterFacts> RunAsync(CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var present = PresentApisAsync(both.Token);
        try
        {
            var facts = await new ClusterProbe(name, address, clock).ReadAsync(both.Token).ConfigureAwait(false);
            return facts.Problem is { } problem ? facts with { Problem = Explain(facts.Fault, problem) }
                : await ControlClients.For(address, clock, BrokerLimit).UseAsync(calls => CheckAsync(calls, facts, present, both.Token)).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return new(name, late.IsCancellationRequested ? $"the check has not ended within {Limit.TotalSeconds:0} s" : e.Message)
            {
                Fault = BrokerFailure.IsDenied(e) ? ClusterFault.Denied : ClusterFault.Unreachable,
            };
        }
    }

    /// <summary>A broker closes the connection without a reason if the client uses another security protocol than its listener.</summary>
    private string Explain(ClusterFault fault, string problem) => fault switch
    {
        ClusterFault.Denied => $"signing in has failed: {problem}",
        ClusterFault.OtherProtocol => $"{(problem.Contains($"{address}", StringComparison.Ordinal) ? "" : $"{address}: ")}{problem.TrimEnd('.')}. The check has used " + address.Access switch
        {
            { Tls: not null, User: not null } => "security.protocol=SASL_SSL. Compare that and the certificates with the listener's settings",
            { Tls: not null } => "security.protocol=SSL. The listener may need SASL_SSL, a client certificate, another CA, or no TLS",
            { User: not null } => "security.protocol=SASL_PLAINTEXT. The listener may need SASL_SSL",
            _ => "neither TLS nor SASL. If the listener needs them, pass --command-config",
        },
        _ => $"its brokers cannot be reached: {problem}",
    };

    private static async Task<ApiVersionsResponse> VersionsAsync(ClusterClient calls, DnsEndPoint broker, CancellationToken cancel)
    {
        try
        {
            using var reply = await calls.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(broker, new(), maxVersion: 0, cancel).ConfigureAwait(false);
            return reply.Message;
        }
        catch (IOException e)
        {
            throw new IOException($"one of its brokers cannot be reached at its advertised address: {e.Message}", e);
        }
    }

    private static async Task<ClusterFacts> CheckAsync(ClusterClient calls, ClusterFacts facts, Task<ApiVersionTable?> present, CancellationToken cancel)
    {
        var brokers = (await calls.WithAnyBrokerAsync(() => calls.LayoutAsync([], cancel)).ConfigureAwait(false)).Brokers;
        if (brokers.Count == 0 || string.IsNullOrEmpty(facts.ClusterId))
        {
            throw new IOException("it is still starting: it has no brokers or no cluster id");
        }

        var versions = await Task.WhenAll(brokers.Select(broker => VersionsAsync(calls, broker, cancel))).ConfigureAwait(false);
        var served = versions.Aggregate(ApiVersionTable.Known, static (table, broker) => table.Intersect(broker.ApiKeys)).Shown().Select(static api => api.ApiKey);
        if (facts.Kind == ClusterKind.ApacheKafka && await MissingPermissionsAsync(calls, cancel).ConfigureAwait(false) is { Count: > 0 } missing)
        {
            throw BrokerFailure.Denied(
                $"the credential lacks permissions: {string.Join(", ", missing)}. "
                + "It needs all operations on the cluster and on all topics, groups and transactional ids. "
                + Core.Importing.ClusterRights.Caution);
        }

        return facts with
        {
            BrokerSlot = facts.Kind == ClusterKind.Federation ? await SlotAsync(calls, cancel).ConfigureAwait(false) : null,
            MissingApis = [.. ((await present.ConfigureAwait(false))?.Shown() ?? []).Select(static api => api.ApiKey).Except(served).Select(static key => $"{(ApiKey)key}")],
        };
    }

    /// <summary>Kafka authorizes a request before it looks for the topic or group. So requests for names that do not exist show the permissions, and have no effect.</summary>
    private static async Task<List<string>> MissingPermissionsAsync(ClusterClient calls, CancellationToken cancel)
    {
        var (unused, missing) = ($"__federation-check-{Guid.NewGuid():N}", new List<string>());
        async Task TryAsync<TRequest, TResponse>(string permission, TRequest request, short version, Func<TResponse, short> errorOf)
            where TRequest : IWireMessage<TRequest>, new()
            where TResponse : IWireMessage<TResponse>, new()
        {
            if ((ErrorCode)errorOf(await calls.AskAsync<TRequest, TResponse>(request, version, cancel).ConfigureAwait(false))
                is ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.TransactionalIdAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed)
            {
                missing.Add(permission);
            }
        }

        var cluster = await calls.AskAsync<DescribeClusterRequest, DescribeClusterResponse>(new() { IncludeClusterAuthorizedOperations = true }, 0, cancel).ConfigureAwait(false);
        missing.AddRange(ClusterOperations.Where(operation => (cluster.ClusterAuthorizedOperations & (1 << operation.Bit)) == 0).Select(static operation => $"{operation.Name} on the cluster"));
        var timeoutMs = (int)BrokerLimit.TotalMilliseconds;
        await TryAsync<CreateTopicsRequest, CreateTopicsResponse>(
            "Create on topics", new() { ValidateOnly = true, TimeoutMs = timeoutMs, Topics = [new() { Name = unused, NumPartitions = 1, ReplicationFactor = -1 }] }, 7,
            static answer => answer.Topics[0].ErrorCode).ConfigureAwait(false);
        await TryAsync<ProduceRequest, ProduceResponse>(
            "Write on topics", new() { Acks = 1, TimeoutMs = timeoutMs, TopicData = [new() { Name = unused, PartitionData = [new() { Records = new(ReadOnlyMemory<byte>.Empty) }] }] }, 9,
            static answer => answer.Responses[0].PartitionResponses[0].ErrorCode).ConfigureAwait(false);
        await TryAsync<FetchRequest, FetchResponse>(
            "Read on topics", new() { MaxBytes = 1, Topics = [new() { Topic = unused, Partitions = [new() { PartitionMaxBytes = 1 }] }] }, 12,
            static answer => answer.Responses is [{ Partitions: [var partition] }] ? partition.ErrorCode : answer.ErrorCode).ConfigureAwait(false);
        await TryAsync<HeartbeatRequest, HeartbeatResponse>("Read on groups", new() { GroupId = unused, MemberId = unused }, 4, static answer => answer.ErrorCode).ConfigureAwait(false);
        await TryAsync<EndTxnRequest, EndTxnResponse>("Write on transactional ids", new() { TransactionalId = unused }, 3, static answer => answer.ErrorCode).ConfigureAwait(false);
        return missing;
    }

    private static async Task<int> SlotAsync(ClusterClient calls, CancellationToken cancel)
    {
        var answer = await calls.AskAsync<InitProducerIdRequest, InitProducerIdResponse>(new() { TransactionalId = null }, 4, cancel).ConfigureAwait(false);
        var slot = answer.ErrorCode == 0 ? (int)(answer.ProducerId >> CounterBits) : throw new IOException($"it gives no producer id: {(ErrorCode)answer.ErrorCode}");

        // Brokers with the slot 0 use the last number instead.
        return slot == Limits.MaxRegionSlots - 1 ? 0 : slot;
    }

    /// <summary>What the default cluster serves; null if it does not answer. An operator may be adding a cluster for that reason.</summary>
    private async Task<ApiVersionTable?> PresentApisAsync(CancellationToken cancel)
    {
        try
        {
            var versions = await ControlClients.For(configured, clock, BrokerLimit).UseAsync(calls => VersionsAsync(calls, calls.Current, cancel)).ConfigureAwait(false);
            return ApiVersionTable.Known.Intersect(versions.ApiKeys);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return null;
        }
    }
}
