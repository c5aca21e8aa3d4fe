using System.Collections.Concurrent;
using System.Net;
using Federation.Clusters;
using Federation.Core.Connections;
using Federation.Core.Recovery;
using Federation.Core.Routing;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Upstream;

/// <summary>
/// A cluster behind the gateway: its brokers, their API versions, and whether it is reachable. A loop keeps a connection to one broker that answers, and checks all
/// brokers. The gateway also learns leaders from the answers to clients' Metadata requests. The gateway owns it. Thread-safe.
/// </summary>
internal sealed class UpstreamCluster(GatewayOptions options, GatewayMetrics metrics) : IAsyncDisposable
{
    private const string ClientId = "federation-gateway";
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LastBackoff = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a broker before the next one is asked, too. A healthy broker answers within milliseconds.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<BrokerAddress, UpstreamBroker> _brokers = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<(string Name, Guid Id), TaskCompletionSource> _followed = new();
    private readonly StampGate? _stamps = StampGateOf(options);
    private readonly Lock _gate = new();
    private volatile TaskCompletionSource _refresh = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile RouteTable _routes = RouteTable.Empty;
    private volatile ApiVersionTable? _apis;
    private volatile string? _trouble = "the cluster has not been reached yet";
    private volatile bool _hasFailed;
    private volatile Task? _loop;

    /// <summary>The high bits of the producer ids that its tenants get.</summary>
    public int Slot => options.RegionSlot;

    /// <summary>Keeps these ids apart from those of removed clusters that had the slot.</summary>
    public int SlotRange => options.Directory is { } ledger ? Core.Clusters.ClusterSlots.RangeOf(ledger.Image, Slot) : 0;

    /// <summary>The known brokers and leaders.</summary>
    public RouteTable Routes => _routes;

    /// <summary>The API versions that all brokers support; null until a broker has answered once. They stay known when the cluster becomes unreachable.</summary>
    public ApiVersionTable? Apis => _apis;

    /// <summary>Returns when <see cref="Apis"/> is known, or after the time that a broker may take to answer.</summary>
    public async ValueTask ReachAsync(CancellationToken cancel) =>
        await _reached.Task.WaitAsync(options.UpstreamTimeout, options.Clock.Provider, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public CoordinatorTable Coordinators { get; } = new();

    /// <summary>Why the cluster cannot be reached; null when it can.</summary>
    public string? Trouble => _trouble;

    /// <summary>Further calls do nothing.</summary>
    public void Start()
    {
        lock (_gate)
        {
            _loop ??= Task.Run(RunAsync);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await (_loop ?? Task.CompletedTask).ConfigureAwait(false);
        foreach (var broker in _brokers.Values)
        {
            broker.Dispose();
        }

        await (_stamps?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>The broker with this id; null when there is none.</summary>
    public UpstreamBroker? Broker(int nodeId) => _routes.Brokers.TryGetValue(nodeId, out var address) ? BrokerAt(address) : null;

    /// <summary>A broker that answers, preferably the given one, or else that of this process; null when no broker is known.</summary>
    public UpstreamBroker? AnyBroker(UpstreamBroker? rather)
    {
        var routes = _routes;
        if (rather is not null && routes.Brokers.TryGetValue(rather.NodeId, out var address) && address == rather.Address
            && BrokerAt(address) is { IsDown: false } present)
        {
            // A broker that left the cluster and came back has a new UpstreamBroker, and only that one is checked.
            return present;
        }

        var own = routes.Brokers.Values.FirstOrDefault(b => (b.Host, b.Port) == (options.OwnBroker?.Host, options.OwnBroker?.Port));
        if (own != default && BrokerAt(own) is { IsAnswering: true } beside)
        {
            return beside;
        }

        UpstreamBroker? last = null;
        foreach (var (_, known) in routes.Brokers)
        {
            var broker = BrokerAt(known);
            if (broker.IsAnswering)
            {
                return broker;
            }

            last = last is { IsDown: false } ? last : broker;
        }

        return last;
    }

    /// <summary>
    /// Keeps a topic's leaders up to date, even if no client sends Metadata for it through this gateway. Finds the topic by name or, if that is empty, by id.
    /// </summary>
    /// <returns>A task that completes when the first look-up has ended or takes too long; null if there is nothing to wait for.</returns>
    public Task? Follow(string name, Guid id)
    {
        var topic = (name, name.Length > 0 ? Guid.Empty : id);
        if (!_followed.TryGetValue(topic, out var first))
        {
            first = _followed.GetOrAdd(topic, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            _ = EndLaterAsync(first);
            Refresh();
        }

        return first.Task.IsCompleted || _hasFailed || CanRoute(topic) ? null : first.Task;

        // The first look-up in another region takes seven round trips, and more if packets are lost.
        async Task EndLaterAsync(TaskCompletionSource lookUp)
        {
            await lookUp.Task.WaitAsync(options.UpstreamTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lookUp.TrySetResult();
        }
    }

    /// <summary>Reads the followed topics' leaders now, without waiting for the next interval.</summary>
    public void Refresh() => _refresh.TrySetResult();

    /// <summary>Learns brokers and leaders from a Metadata answer that still has the cluster's names.</summary>
    public void Learn(MetadataResponse answer)
    {
        RouteTable before, after;
        lock (_gate)
        {
            before = _routes;
            after = before.Merge(answer);
            if (ReferenceEquals(after, before))
            {
                return;
            }

            _routes = after;
        }

        if (after.Brokers != before.Brokers)
        {
            options.Logger.LogInformation(
                "{Cluster}'s brokers are {Brokers}", Described, string.Join(", ", after.Brokers.Values.Select(b => $"{b.NodeId} at {b.Host}:{b.Port}")));
            foreach (var left in KeepLeftBrokersInUse().Where(broker => before.Brokers.ContainsValue(broker.Address)))
            {
                _ = left.CheckLeftAsync(ClientId);
            }
        }
    }

    /// <summary>Forgets a topic's leaders, because a partition may have a new one. The next request for the topic looks them up.</summary>
    public void Forget(string topic, Guid topicId)
    {
        lock (_gate)
        {
            _routes = _routes.Without(topic, topicId);
        }
    }

    /// <summary>
    /// Forgets the brokers that have left the cluster, except those to which clients are connected, which it returns. Requests may still wait for these, and their
    /// connections are used again if they return.
    /// </summary>
    private List<UpstreamBroker> KeepLeftBrokersInUse()
    {
        var kept = new List<UpstreamBroker>();
        foreach (var (address, broker) in _brokers)
        {
            if (_routes.Brokers.TryGetValue(address.NodeId, out var present) && present == address)
            {
                continue;
            }

            if (broker.HasClients)
            {
                kept.Add(broker);
            }
            else if (_brokers.TryRemove(address, out _))
            {
                broker.Dispose();
            }
        }

        return kept;
    }

    private string Described => options.FurtherCluster is { } name ? $"cluster {name}" : "the cluster";

    private bool CanRoute((string Name, Guid Id) topic) => _apis is not null && (_routes.IsSingle || _routes.Knows(topic.Name, topic.Id));

    private void EndLookUps()
    {
        foreach (var (_, first) in _followed.Where(followed => _hasFailed || CanRoute(followed.Key)))
        {
            first.TrySetResult();
        }
    }

    private UpstreamBroker BrokerAt(BrokerAddress address) => _brokers.GetOrAdd(address, static (a, owner) => owner.NewBroker(a), this);

    private UpstreamBroker NewBroker(BrokerAddress address) => new(address, options, metrics, _stamps);

    /// <summary>Another region's link checks the stamps of its cluster itself.</summary>
    private static StampGate? StampGateOf(GatewayOptions options)
    {
        var name = options.FurtherCluster ?? options.Region.Name;
        return options is { Link: null, Directory: { } ledger }
            ? new(name, options.Cluster, () => ledger.Image.StampsOf(name), options.Clock, options.Logger) : null;
    }

    private async Task RunAsync()
    {
        var failures = 0;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                // Try known brokers first: the bootstrap addresses may be outdated.
                var addresses = _routes.Brokers.Values.OrderBy(b => !BrokerAt(b).IsAnswering).Select(b => new DnsEndPoint(b.Host, b.Port)).Concat(options.Bootstrap).Distinct();
                var (client, answer) = await FirstAnswer.OfAsync(
                    addresses.ToList() is { Count: > 0 } known ? known : throw new IOException("no broker of it is known"),
                    AskMetadataAsync, static late => _ = late.Client.DisposeAsync().AsTask(), Patience, _stopping.Token).ConfigureAwait(false);
                await using (client.ConfigureAwait(false))
                {
                    await WatchAsync(client, answer, () => failures = 0).ConfigureAwait(false);
                }
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (BrokerFailure.Is(e))
            {
                Unreachable(e is OperationCanceledException ? $"no answer within {options.UpstreamTimeout.TotalSeconds:0.#} s" : e.Message);
            }
            catch (Exception e)
            {
                options.Logger.LogError(e, "watching the cluster failed; it continues");
                Unreachable(e.Message);
            }

            try
            {
                var backoff = Backoff.After(++failures, FirstBackoff, LastBackoff);
                await Task.Delay(backoff, options.Clock.Provider, _stopping.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async Task<(FrameClient Client, MetadataResponse Answer)> AskMetadataAsync(DnsEndPoint address, CancellationToken cancel)
    {
        using var limit = Limit(cancel);
        FrameClient? client = null;
        try
        {
            client = await options.ConnectAsync(null, address.Host, address.Port, ClientId, limit.Token).ConfigureAwait(false);
            return (client, await AskMetadataAsync(client, limit.Token).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            if (client is not null)
            {
                await client.DisposeAsync().ConfigureAwait(false);
            }

            if (!BrokerFailure.Is(e) || cancel.IsCancellationRequested)
            {
                throw;
            }

            var reason = e is not OperationCanceledException ? e.Message
                : $"no {(client is null ? "connection" : "answer")} within {options.UpstreamTimeout.TotalSeconds:0.#} s";
            throw new IOException($"{address.Host}:{address.Port}: {reason}", e);
        }
    }

    private async Task<MetadataResponse> AskMetadataAsync(FrameClient client, CancellationToken cancel)
    {
        // This refuses a cluster that is too old for the gateway's look-ups.
        var version = BrokerVersions.Choose<MetadataRequest>(await BrokerVersions.AskAsync(client, cancel).ConfigureAwait(false));
        _refresh = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var topics = _followed.Keys.Select(static topic => new MetadataRequest.MetadataRequestTopic { Name = topic.Name.Length > 0 ? topic.Name : null, TopicId = topic.Id });
        MetadataResponse? answer = null;
        foreach (var question in TopicLookUp.Requests(topics))
        {
            using var reply = await client.CallAsync<MetadataRequest, MetadataResponse>(question, version, cancel).ConfigureAwait(false);
            reply.Message.Topics.AddRange(answer?.Topics ?? []);
            answer = reply.Message;
        }

        foreach (var topic in answer!.Topics)
        {
            if (topic.ErrorCode is (short)ErrorCode.UnknownTopicOrPartition or (short)ErrorCode.UnknownTopicId)
            {
                // The topic was deleted. If it is so new that this broker does not know it yet, the next write to it follows it again.
                _followed.TryRemove(string.IsNullOrEmpty(topic.Name) ? ("", topic.TopicId) : (topic.Name, Guid.Empty), out var first);
                first?.TrySetResult();
            }
        }

        return answer;
    }

    private async Task WatchAsync(FrameClient client, MetadataResponse answer, Action reached)
    {
        while (true)
        {
            Learn(answer);
            await CheckBrokersAsync().ConfigureAwait(false);
            Reachable();
            EndLookUps();
            reached();
            await Task.WhenAny(client.Ended, _refresh.Task, Task.Delay(options.RefreshInterval, options.Clock.Provider, _stopping.Token)).ConfigureAwait(false);
            _stopping.Token.ThrowIfCancellationRequested();
            if (_refresh.Task.IsCompleted)
            {
                // Many clients may miss a leader at the same time. Wait a moment, so that one request serves all of them.
                await Task.Delay(FirstBackoff, options.Clock.Provider, _stopping.Token).ConfigureAwait(false);
            }

            try
            {
                using var limit = Limit(_stopping.Token);
                answer = await AskMetadataAsync(client, limit.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The broker may have closed an idle connection, or hang. The cluster is unreachable only if no broker answers.
                _stopping.Token.ThrowIfCancellationRequested();
                return;
            }
        }
    }

    /// <summary>
    /// Checks every broker. Returns when all have answered or failed, or after a short time. Brokers of one cluster may have different releases: the gateway
    /// offers only what all of them support.
    /// </summary>
    private async Task CheckBrokersAsync()
    {
        KeepLeftBrokersInUse().ForEach(left => _ = CheckAsync(left));
        var checks = _routes.Brokers.Values.Select(address => CheckAsync(BrokerAt(address))).ToList();
        var all = Task.WhenAll(checks);
        do
        {
            await Task.WhenAny(all, Task.Delay(Patience, _stopping.Token)).ConfigureAwait(false);
            _stopping.Token.ThrowIfCancellationRequested();
        }
        while (!LearnVersions() && !all.IsCompleted);

        if (_apis is null)
        {
            throw new IOException("no broker has answered with its API versions");
        }
    }

    private async Task CheckAsync(UpstreamBroker broker)
    {
        var before = broker.Versions;
        try
        {
            await broker.CheckAsync(ClientId, _stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        if (before is null && broker.Versions is not null && _apis is not null)
        {
            // This broker answered after CheckBrokersAsync had stopped waiting.
            LearnVersions();
        }
    }

    /// <summary>Returns false while no broker has answered with its API versions.</summary>
    private bool LearnVersions()
    {
        lock (_gate)
        {
            var known = _routes.Brokers.Values.Select(address => BrokerAt(address).Versions).OfType<ApiVersionsResponse>().ToList();
            if (known.Count == 0)
            {
                return false;
            }

            _apis = known.Aggregate(ApiVersionTable.Known, (table, versions) => table.Intersect(versions));
        }

        _reached.TrySetResult();
        return true;
    }

    private CancellationTokenSource Limit(CancellationToken cancel)
    {
        var source = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        source.CancelAfter(options.UpstreamTimeout);
        return source;
    }

    private void Reachable()
    {
        if (_trouble is not null)
        {
            (_trouble, _hasFailed) = (null, false);
            options.Logger.LogInformation("region {Region}: {Cluster} can be reached", options.Region, Described);
        }
    }

    private void Unreachable(string reason)
    {
        if (_trouble is null || _apis is null && _trouble != reason)
        {
            options.Logger.LogWarning("region {Region}: {Cluster} cannot be reached: {Reason}", options.Region, Described, reason);
        }

        (_trouble, _hasFailed) = (reason, true);
        EndLookUps();
    }
}
