using System.Net;
using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Control.Restoring;
using Federation.Control.TenantMoves;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.LogCopies;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;

namespace Federation.Control.Moves;

/// <summary>
/// A region's cluster of Federation's own brokers. It runs the procedures in <see cref="Core.ClusterCalls"/>, and sends their requests. For
/// Apache Kafka, it only makes the connections. Thread-safe.
/// </summary>
public sealed class KafkaHomeCluster : IHomeCluster
{
    private readonly Clock _clock;
    private readonly ReadOnlyMemory<byte> _secret;
    private readonly ClusterConnector _connector;
    private readonly KindProbe _kind;
    private readonly CallBatches _batches;
    private readonly Guid _run = Guid.NewGuid();

    /// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
    public KafkaHomeCluster(ClusterAddress cluster, Clock clock, ReadOnlyMemory<byte> secret = default)
    {
        (_clock, _secret, _connector) = (clock, secret, ControlClients.For(cluster, clock));
        _kind = new(cluster, ControlClients.ClientId, clock.Provider);
        _batches = new(calls => RunAsync<object>((_, _) => HomeBatch.Run(calls), CancellationToken.None));
        Brokers = new ControlBrokers(_connector, secret);
    }

    /// <summary>For a cluster that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public KafkaHomeCluster(IReadOnlyList<DnsEndPoint> bootstrap, Clock clock, ReadOnlyMemory<byte> secret = default)
        : this(ClusterAddress.OfProcess(bootstrap), clock, secret)
    {
    }

    /// <summary>Sends the procedures' requests.</summary>
    internal IKafkaBrokers Brokers { get; init; }

    /// <summary>Reads other regions' logs over their links; null if this process has no link.</summary>
    internal Func<LinkRead, CancellationToken, Task<byte[]?>>? Link { get; init; }

    public bool HasStamps { get; init; }

    /// <inheritdoc cref="StampCall.ListTopics"/>
    internal Func<long?, CancellationToken, Task<IReadOnlyList<string>>> ListUnmirrored { get; init; } = null!;

    public Task<ClusterKind> KindAsync(CancellationToken cancel) => _kind.AskAsync(cancel);

    public IKafkaBrokers OpenKafka() => Brokers;

    public Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel) =>
        _batches.CallAsync(new RegionCall.CountPartitions(topicId), cancel);

    public async Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel)
    {
        var call = new RegionCall.AlterHome(topicId, task, cuts);
        var answer = await _batches.CallAsync(call, cancel).ConfigureAwait(false)
            ?? await RunAsync<AlterAnswer>((_, result) => HomeChanges.AlterOne(call, result), cancel).ConfigureAwait(false);
        return new(answer.Error, answer.Message, answer.Ends) { Skipped = answer.Skipped };
    }

    public Task<ReplicaCut> CompareAsync(
        FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel)
    {
        return ClusterProcedures.RunAsync<ReplicaCut>(
            (_, result) => ForkPoint.Find(new(topic, cut, ends), result), ProbeAsync, _clock, cancel);

        async Task<object?> ProbeAsync(RegionCall call, CancellationToken end)
        {
            var (region, _, partition, offset, withRecord) = (ProbeLog)call;
            if (region != cut.Region)
            {
                return await home.ProbeAsync(topic.ClusterName, partition, offset, withRecord, end).ConfigureAwait(false);
            }

            var (records, from) = await ReadAsync(topic.ClusterName, partition, offset, maxBytes: 1, end).ConfigureAwait(false);
            return LogProbe.Of(records, from, withRecord);
        }
    }

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        _batches.CallAsync(new RegionCall.ReadReplicas(null, topics), cancel);

    public Task<string?> OpenAsync(FederatedTopic topic, int partitions, CancellationToken cancel) =>
        RunAsync<string?>((_, result) => ReplicaChanges.Open(topic, partitions, result), cancel);

    public async Task<IReadOnlyList<long>> RestoreLogsAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var id = topic.HomeId!.Value;
        if (await WithBucketAsync(bucket => bucket.ReadAsync([id], cancel)).ConfigureAwait(false) is not { Topics: [{ Name.Length: > 0 } stored] } contents)
        {
            return [];
        }

        if (contents.OtherOwner is { } owner)
        {
            throw new IOException($"the bucket belongs to cluster {owner}: run `fed restore --take-over`");
        }

        var hidden = stored.Configs.Where(static config => config.IsHidden).Select(static config => KeyValuePair.Create(config.Name, config.Value));
        var tiered = topic with { Configs = topic.Configs.SetItems(hidden).SetItem(TieredTopics.Setting, "true") };
        var partitions = Math.Max(topic.Partitions, stored.Partitions.Count);
        return await OpenAsync(tiered, partitions, cancel).ConfigureAwait(false) is { } refusal ? throw new IOException($"the cluster refuses the topic: {refusal}")
            : await WithBucketAsync(bucket => bucket.RestoreAsync(id, partitions, cancel)).ConfigureAwait(false);
    }

    /// <summary>Does work with the cluster's bucket.</summary>
    internal Task<T> WithBucketAsync<T>(Func<BucketCalls, Task<T>> work) => _connector.UseAsync(calls => work(new(calls, _secret)));

    public Task<AppendAnswer> AppendAsync(RegionCall.AppendRecords append, CancellationToken cancel) =>
        RunAsync<AppendAnswer>((machine, result) => ReplicaChanges.Append(machine, append, result), cancel);

    public async Task<object?> CarryOutAsync(RegionCall bundleCall, CancellationToken cancel) => bundleCall switch
    {
        LinkRead => await SendAsync(bundleCall, cancel).ConfigureAwait(false),
        StampCall.Append =>
            await _connector.UseAsync(calls => StampLog.AppendAsync(calls, _run, _clock.WallMs, cancel)).ConfigureAwait(false),
        StampCall.Read read => await _connector.UseAsync(calls => StampLog.ReadAsync(calls, read.Offset, cancel)).ConfigureAwait(false),
        StampCall.ListTopics list => await ListUnmirrored(list.SinceMs, cancel).ConfigureAwait(false),
        _ when GroupCalls.Serves(bundleCall) =>
            await _connector.UseAsync(calls => new GroupCalls(calls).CarryOutAsync(bundleCall, cancel)).ConfigureAwait(false),
        _ => await _connector.UseAsync(calls => new BundleCluster(calls, _secret, cancel).CarryOutAsync(bundleCall)).ConfigureAwait(false),
    };

    public Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) =>
        RunAsync<string?>((machine, result) => ReplicaChanges.KeepFork(machine, topic, fork, result), cancel);

    public Task<ReconciledRange> ReconcileAsync(
        FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel) =>
        ClusterProcedures.RunAsync<ReconciledRange>(
            (machine, result) => new ForkMerge(machine, topic, fork, range).Run(result),
            async (call, end) => call is ForkMerge.ReadFork read
                ? await keeper.ReadForkAsync(fork.ClusterNameOf(topic.Tenant), range.Partition, read.Offset, end).ConfigureAwait(false)
                : await SendAsync(call, end).ConfigureAwait(false),
            _clock,
            cancel);

    public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => DeleteAsync(fork.IdOf(topic), cancel);

    public Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) =>
        RunAsync<string?>((_, result) => ReplicaChanges.Delete(topicId, result), cancel);

    /// <summary>See <see cref="TopicLogs.Read"/>.</summary>
    internal Task<(byte[] Records, long From)> ReadAsync(
        string topic, int partition, long offset, int maxBytes, CancellationToken cancel) =>
        RunAsync<(byte[], long)>((machine, result) => new TopicLogs(machine, topic).Read(partition, offset, result, maxBytes), cancel);

    /// <summary>Runs a procedure whose only effect is <see cref="KafkaCall"/>. Throws <see cref="IOException"/> if it fails.</summary>
    internal Task<T> RunAsync<T>(ClusterProcedure<T> procedure, CancellationToken cancel) =>
        ClusterProcedures.RunAsync(procedure, SendAsync, _clock, cancel);

    private async Task<object?> SendAsync(RegionCall call, CancellationToken cancel) => call switch
    {
        LinkRead read => Link is null ? null : await Link(read, cancel).ConfigureAwait(false),
        _ => await Brokers.SendAsync((KafkaCall)call, cancel).ConfigureAwait(false),
    };
}
