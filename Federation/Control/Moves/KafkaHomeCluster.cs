using System.Net;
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
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>
/// A region's cluster of Federation's own brokers. AlterHome goes to every broker, because each broker refuses or accepts writes for the partitions that it
/// leads. Other clusters, such as Apache Kafka, do not know the request: moves of their topics fail with that reason, and can be cancelled.
/// </summary>
/// <param name="bootstrap">One or more brokers of the cluster. The first that answers names the others.</param>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
public sealed class KafkaHomeCluster(IReadOnlyList<DnsEndPoint> bootstrap, Clock clock, ReadOnlyMemory<byte> secret = default) : IHomeCluster
{
    private const short MetadataVersion = 12;
    private const short DeleteTopicsVersion = 6;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    // Each partition of a returned topic waits for at least one answer of another region.
    private const int ComparisonsAtOnce = 8;
    private int _turn;

    /// <summary>The broker that is asked first.</summary>
    private DnsEndPoint First => bootstrap[(int)((uint)_turn % (uint)bootstrap.Count)];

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
                if (answers.SelectMany(static answer => answer?.OpenProducerIds ?? []).Distinct().ToList() is { Count: > 0 } open)
                {
                    // The brokers have waited for these transactions. The next attempt finds out whether they have ended.
                    var calls = new ClusterCalls(First, clock);
                    await using (calls.ConfigureAwait(false))
                    {
                        await TransactionAborts.BeginAsync(calls, brokers, open, limited).ConfigureAwait(false);
                    }
                }

                return answers.Length > 0 && Array.TrueForAll(answers, static answer => answer is null) ? new(ErrorCode.None, null, [])
                    : Join([.. answers.OfType<AlterHomeResponse>()], partitions);
            },
            cancel);
    }

    public Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel) =>
        WithOneAsync(async broker =>
        {
            var offsets = new long[ends.Count];
            await Task.WhenAll(Enumerable.Range(0, ends.Count).Chunk((ends.Count / ComparisonsAtOnce) + 1).Select(CompareSomeAsync)).ConfigureAwait(false);
            return cut with { Offsets = [.. offsets] };

            async Task CompareSomeAsync(int[] partitions)
            {
                var calls = new ClusterCalls(broker, clock);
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
        InTimeAsync(limited => WithCallsAsync(calls => ReplicaReader.ReadAsync(calls, topics, clock, limited)), cancel);

    public Task<string?> OpenAsync(FederatedTopic topic, int partitions, CancellationToken cancel) => WithCallsAsync<string?>(async calls =>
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
    internal Task<T> WithBucketAsync<T>(Func<BucketCalls, Task<T>> work) => WithCallsAsync(calls => work(new(calls, secret)));

    public Task<AppendAnswer> AppendAsync(RegionCall.AppendRecords append, CancellationToken cancel) => WithCallsAsync(async calls =>
    {
        var (topic, partition) = (append.Topic, append.Partition);
        var leaders = (await calls.LayoutAsync([topic.ClusterName], cancel).ConfigureAwait(false)).Leaders;
        var leader = leaders.GetValueOrDefault((topic.ClusterName, partition)) ?? throw new IOException($"partition {partition} has no leader");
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

    public Task<object?> CarryOutAsync(RegionCall bundleCall, CancellationToken cancel) => WithCallsAsync(calls => new BundleCluster(calls, secret, cancel).CarryOutAsync(bundleCall));

    public Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => WithOneAsync<string?>(async broker =>
    {
        var copy = new ForkCopy(broker, clock, topic, fork, secret);
        await using (copy.ConfigureAwait(false))
        {
            return await copy.RunAsync(cancel).ConfigureAwait(false);
        }
    });

    public Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel) =>
        WithOneAsync(async broker =>
        {
            var merge = new ForkMerge(broker, clock, topic, fork, keeper, secret);
            await using (merge.ConfigureAwait(false))
            {
                return await merge.RunAsync(range, cancel).ConfigureAwait(false);
            }
        });

    public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => DeleteAsync(fork.IdOf(topic), cancel);

    public Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) => WithOneAsync<string?>(async broker =>
    {
        var calls = new ClusterCalls(broker, clock);
        await using (calls.ConfigureAwait(false))
        {
            var request = new DeleteTopicsRequest { TimeoutMs = (int)Limit.TotalMilliseconds, Topics = [new() { TopicId = topicId }] };
            var result = (await calls.AskAsync<DeleteTopicsRequest, DeleteTopicsResponse>(request, DeleteTopicsVersion, cancel).ConfigureAwait(false)).Responses[0];
            return (ErrorCode)result.ErrorCode is ErrorCode.None or ErrorCode.UnknownTopicId ? null : result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}";
        }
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
        var first = First;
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
    private Task<(List<DnsEndPoint> Brokers, int Partitions)> FindAsync(Guid topicId, CancellationToken cancel) =>
        WithOneAsync(broker => FindAsync(broker, topicId, cancel));

    /// <summary>Does work that begins with one broker. If it fails, the next attempt begins with another one.</summary>
    private async Task<T> WithOneAsync<T>(Func<DnsEndPoint, Task<T>> work)
    {
        try
        {
            return await work(First).ConfigureAwait(false);
        }
        catch
        {
            _turn++;
            throw;
        }
    }

    private Task<T> WithCallsAsync<T>(Func<ClusterCalls, Task<T>> work) => WithOneAsync(async broker =>
    {
        var calls = new ClusterCalls(broker, clock);
        await using (calls.ConfigureAwait(false))
        {
            return await work(calls).ConfigureAwait(false);
        }
    });

    private async Task<(List<DnsEndPoint> Brokers, int Partitions)> FindAsync(DnsEndPoint first, Guid topicId, CancellationToken cancel)
    {
        var calls = new ClusterCalls(first, clock);
        await using (calls.ConfigureAwait(false))
        {
            var question = new MetadataRequest { Topics = [new() { TopicId = topicId, Name = null }], AllowAutoTopicCreation = false };
            var found = await calls.AskAsync<MetadataRequest, MetadataResponse>(question, MetadataVersion, cancel).ConfigureAwait(false);
            return (found.Brokers.ConvertAll(broker => new DnsEndPoint(broker.Host, broker.Port)), found.Topics.Sum(topic => topic.Partitions.Count));
        }
    }

    /// <summary>Sends the request to a broker. Returns null if it only asks for writes to be accepted, and the broker does not know it but always accepts writes.</summary>
    private async Task<AlterHomeResponse?> AskAsync(DnsEndPoint broker, AlterHomeRequest request, CancellationToken cancel)
    {
        // Brokers of an older version accept writes without a lease, and do not know version 1.
        var version = (short)(request.NeedsLease ? 1 : 0);
        var connection = new ClusterConnection(broker.Host, broker.Port, ClusterCalls.ClientId, hasFixedVersions: true, time: clock.Provider);
        await using (connection.ConfigureAwait(false))
        {
            try
            {
                using var reply = await connection.CallAsync<AlterHomeRequest, AlterHomeResponse>(request, maxVersion: version, cancel: cancel).ConfigureAwait(false);
                return reply.Message;
            }
            catch (IOException e) when (connection.IsClosedByBroker(e))
            {
                // Apache Kafka closes the connection when it receives an unknown request. A cancelled move ends when the home's region confirms that its cluster accepts
                // writes. Apache Kafka always accepts them, so the region can confirm that.
                if (request is { HomeRegion: null, NeedsLease: false } && !await MirrorSupport.AskAsync(broker.Host, broker.Port, ClusterCalls.ClientId, cancel).ConfigureAwait(false))
                {
                    return null;
                }

                throw new IOException(
                    $"{broker.Host}:{broker.Port} ended the connection at AlterHome version {version}, which only Federation's own broker of this version serves: {e.Message}", e);
            }
        }
    }
}
