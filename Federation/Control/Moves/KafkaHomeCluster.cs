using System.Net;
using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Control.Restoring;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>
/// A region's cluster of Federation's own brokers. AlterHome goes to every broker, because each broker refuses or accepts writes for the partitions that it
/// leads. For Apache Kafka, it only makes the connections.
/// </summary>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
public sealed class KafkaHomeCluster(ClusterAddress cluster, Clock clock, ReadOnlyMemory<byte> secret = default) : IHomeCluster
{
    private const short DeleteTopicsVersion = 6;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    // Each partition of a returned topic waits for at least one answer of another region.
    private const int ComparisonsAtOnce = 8;
    private readonly ClusterConnector _connector = ControlClients.For(cluster, clock);
    private readonly KindProbe _kind = new(cluster, ControlClients.ClientId, clock.Provider);

    /// <summary>For a cluster that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public KafkaHomeCluster(IReadOnlyList<DnsEndPoint> bootstrap, Clock clock, ReadOnlyMemory<byte> secret = default)
        : this(ClusterAddress.OfProcess(bootstrap), clock, secret)
    {
    }

    public Task<ClusterKind> KindAsync(CancellationToken cancel) => _kind.AskAsync(cancel);

    public IKafkaBrokers OpenKafka() => new KafkaBrokers(_connector);

    public Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel) =>
        InTimeAsync(async limited => (await FindAsync(topicId, limited).ConfigureAwait(false)).Partitions, cancel);

    public Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel)
    {
        var request = new AlterHomeRequest
        {
            TopicId = topicId,
            HomeRegion = task.HomeRegion?.Name,
            FencingEpoch = task.FencingEpoch,
            Cuts = [.. cuts.Select(cut => new AlterHomeRequest.PartitionCut { Index = cut.Partition, Offset = cut.From })],
            NeedsLease = task.NeedsLease,
            LastFailover = task.LastFailover,
            DeletesMirror = task.DeletesMirror,
            Proof = LinkProof.Of(secret.Span, topicId, task.FencingEpoch),
        };
        return InTimeAsync(
            async limited =>
            {
                var (brokers, partitions) = await FindAsync(topicId, limited).ConfigureAwait(false);
                var answers = await Task.WhenAll(brokers.Select(broker => AskAsync(broker, request, limited))).ConfigureAwait(false);
                if (answers.SelectMany(static answer => answer.OpenProducerIds).Distinct().ToList() is { Count: > 0 } open)
                {
                    // The brokers have waited for these transactions. The next attempt finds out whether they have ended.
                    var calls = _connector.Open();
                    await using (calls.ConfigureAwait(false))
                    {
                        await TransactionAborts.BeginAsync(calls, brokers, open, limited).ConfigureAwait(false);
                    }
                }

                return Join(answers, partitions);
            },
            cancel);
    }

    public Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel) =>
        _connector.UseAsync(async first =>
        {
            var offsets = new long[ends.Count];
            await Task.WhenAll(Enumerable.Range(0, ends.Count).Chunk((ends.Count / ComparisonsAtOnce) + 1).Select(CompareSomeAsync)).ConfigureAwait(false);
            return cut with { Offsets = [.. offsets] };

            async Task CompareSomeAsync(int[] partitions)
            {
                var calls = first.OpenAnother();
                await using (calls.ConfigureAwait(false))
                {
                    var log = new TopicReader(calls, topic.ClusterName);
                    foreach (var partition in partitions)
                    {
                        var found = await ForkPoint.FindAsync(
                            offset => log.ReadAsync(partition, offset, cancel, maxBytes: 1),
                            offset => home.ReadForkAsync(topic.ClusterName, partition, offset, cancel),
                            ends[partition],
                            cut.At(partition),
                            ForkSearch.IsCompacted(topic)).ConfigureAwait(false);
                        offsets[partition] = found;
                    }
                }
            }
        });

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        InTimeAsync(limited => _connector.UseAsync(calls => ReplicaReader.ReadAsync(calls, topics, limited)), cancel);

    public Task<string?> OpenAsync(FederatedTopic topic, int partitions, CancellationToken cancel) => _connector.UseAsync<string?>(async calls =>
    {
        var open = new MirrorOpenRequest
        {
            Name = topic.ClusterName,
            TopicId = topic.HomeId!.Value,
            PartitionCount = partitions,
            SourceRegion = topic.Home.Name,
            FencingEpoch = topic.FencingEpoch,
            Configs = [.. MirroredConfigs.Choose(topic.Configs).Select(static config => new MirrorOpenRequest.ConfigEntry { Name = config.Key, Value = config.Value })],
            Proof = LinkProof.Of(secret.Span, topic.HomeId!.Value, topic.FencingEpoch),
        };
        var opened = await calls.AskAsync<MirrorOpenRequest, MirrorOpenResponse>(open, 0, cancel).ConfigureAwait(false);
        return opened.ErrorCode == 0 ? null : opened.ErrorMessage ?? $"{(ErrorCode)opened.ErrorCode}";
    });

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
    internal Task<T> WithBucketAsync<T>(Func<BucketCalls, Task<T>> work) => _connector.UseAsync(calls => work(new(calls, secret)));

    public Task<AppendAnswer> AppendAsync(RegionCall.AppendRecords append, CancellationToken cancel) => _connector.UseAsync(async calls =>
    {
        var (topic, partition) = (append.Topic, append.Partition);
        var leader = await calls.LeaderAsync(topic.ClusterName, partition, cancel).ConfigureAwait(false) ?? throw new IOException($"partition {partition} has no leader");
        var request = new MirrorAppendRequest
        {
            TopicId = topic.HomeId!.Value,
            FencingEpoch = topic.FencingEpoch,
            Proof = LinkProof.Of(secret.Span, topic.HomeId!.Value, topic.FencingEpoch),
            Partitions = [new() { Index = partition, SourceLogStartOffset = append.LogStart, CompleteFrom = append.CompleteFrom, Records = new(append.Records.ToArray()) }],
        };
        using var reply = await calls.CallAsync<MirrorAppendRequest, MirrorAppendResponse>(leader, request, 0, cancel).ConfigureAwait(false);
        var result = reply.Message.Partitions[0];
        return new AppendAnswer((ErrorCode)result.ErrorCode, result.ErrorMessage, result.LogEndOffset);
    });

    public Task<object?> CarryOutAsync(RegionCall bundleCall, CancellationToken cancel) => _connector.UseAsync(calls => new BundleCluster(calls, secret, cancel).CarryOutAsync(bundleCall));

    public Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) =>
        _connector.UseAsync(calls => new ForkCopy(calls, topic, fork, secret).RunAsync(cancel));

    public Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel) =>
        _connector.UseAsync(calls => new ForkMerge(calls, topic, fork, keeper, secret).RunAsync(range, cancel));

    public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => DeleteAsync(fork.IdOf(topic), cancel);

    public Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) => _connector.UseAsync<string?>(async calls =>
    {
        var request = new DeleteTopicsRequest { TimeoutMs = (int)Limit.TotalMilliseconds, Topics = [new() { TopicId = topicId }] };
        var result = (await calls.AskAsync<DeleteTopicsRequest, DeleteTopicsResponse>(request, DeleteTopicsVersion, cancel).ConfigureAwait(false)).Responses[0];
        return (ErrorCode)result.ErrorCode is ErrorCode.None or ErrorCode.UnknownTopicId ? null : result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}";
    });

    /// <summary>
    /// The first error, or the end offset of each partition. That is the highest one: followers are never ahead of the leader. Throws <see cref="IOException"/>
    /// when no broker answered for a partition, because its records are unknown.
    /// </summary>
    /// <param name="partitions">The topic's number of partitions on this cluster. The ledger may have more if the region was unreachable when they were added.</param>
    private static HomeAnswer Join(AlterHomeResponse[] answers, int partitions)
    {
        if (Array.Find(answers, answer => answer.ErrorCode != 0) is { } refused)
        {
            return new((ErrorCode)refused.ErrorCode, refused.ErrorMessage, []);
        }

        var ends = new SortedDictionary<int, long>();
        foreach (var partition in answers.SelectMany(answer => answer.Partitions))
        {
            ends[partition.Index] = Math.Max(partition.LogEndOffset, ends.GetValueOrDefault(partition.Index));
        }

        if (partitions == 0)
        {
            throw new IOException("a broker does not know the topic yet");
        }

        // The broker that was asked for their number may not know the newest partitions yet.
        if (Enumerable.Range(0, Math.Max(partitions, ends.Keys.LastOrDefault() + 1)).Except(ends.Keys).ToList() is { Count: > 0 } missing)
        {
            throw new IOException($"partition {missing[0]} has no leader");
        }

        return new(ErrorCode.None, null, [.. ends.Values])
        {
            Skipped = SkippedRules.Join(answers.SelectMany(static answer => answer.Partitions)
                .Where(static partition => partition.SkippedRecords > 0 || partition.AbortedTransactions > 0)
                .Select(static partition => new SkippedRecords(partition.Index, partition.SkippedRecords)
                {
                    Aborted = partition.AbortedTransactions > 0 ? new(partition.AbortedTransactions, partition.AbortedFrom) : null,
                })),
        };
    }

    /// <summary>Limits the time of a call to the cluster. Throws <see cref="IOException"/> when it is over.</summary>
    private async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var first = _connector.Current;
        try
        {
            return await call(both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"the cluster at {first.Host}:{first.Port} did not answer within {Limit.TotalSeconds:0} s", e);
        }
    }

    /// <summary>The cluster's brokers, and how many partitions the topic has there.</summary>
    private async Task<(List<DnsEndPoint> Brokers, int Partitions)> FindAsync(Guid topicId, CancellationToken cancel)
    {
        var found = await _connector.UseAsync(calls => calls.MetadataAsync(topicId, cancel)).ConfigureAwait(false);
        return (found.Brokers.ConvertAll(broker => new DnsEndPoint(broker.Host, broker.Port)), found.Topics.Sum(topic => topic.Partitions.Count));
    }

    private async Task<AlterHomeResponse> AskAsync(DnsEndPoint broker, AlterHomeRequest request, CancellationToken cancel)
    {
        // Brokers of an older version accept writes without a lease, and do not know version 1.
        var version = (short)(request.NeedsLease ? 1 : 0);
        var connection = cluster.Connect(broker, ControlClients.ClientId, hasFixedVersions: true, time: clock.Provider);
        await using (connection.ConfigureAwait(false))
        {
            try
            {
                using var reply = await connection.CallAsync<AlterHomeRequest, AlterHomeResponse>(request, maxVersion: version, cancel: cancel).ConfigureAwait(false);
                return reply.Message;
            }
            catch (IOException e) when (connection.IsClosedByBroker(e))
            {
                throw new IOException(
                    $"{broker.Host}:{broker.Port} ended the connection at AlterHome version {version}, which only Federation's own broker of this version serves: {e.Message}", e);
            }
        }
    }
}
