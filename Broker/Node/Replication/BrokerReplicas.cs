using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Replication;

/// <summary>
/// Runs this broker's part of replication: fetchers for each broker that leads partitions which this one follows, the ISR
/// changes for the controller, and a timer that finds followers that have fallen behind and partitions that this broker cannot store.
/// Starts nothing if there are no other replicas.
/// </summary>
internal sealed class BrokerReplicas : IAsyncDisposable
{
    private static readonly TimeSpan LongestTick = TimeSpan.FromSeconds(1);

    private readonly MetadataStore _metadata;
    private readonly BrokerOptions _options;
    private readonly FetcherSettings _settings;
    private readonly IsrChanges _isrChanges;
    private readonly Func<bool> _hasController;
    private readonly TimeSpan _tick;
    private readonly Lock _lock = new();
    private readonly Dictionary<(int Leader, int Number), ReplicaFetcher> _fetchers = [];
    private readonly Dictionary<Partition, int> _sources = [];
    private readonly HashSet<Partition> _replicated = [];
    private ITimer? _timer;
    private bool _isLeaving;
    private bool _isRaising;
    private bool _isOver;

    /// <param name="hasController">Whether a controller has answered this broker within the session timeout.</param>
    public BrokerReplicas(BrokerOptions options, MetadataStore metadata, BrokerConfigView configs, Func<bool> hasController)
    {
        (_options, _metadata, _hasController) = (options, metadata, hasController);
        _settings = new FetcherSettings(options.NodeId, () => BrokerEpoch, FindBroker, options.Clock, options.Logger)
        {
            PartitionMaxBytes = configs.Int("replica.fetch.max.bytes"),
            MaxBytes = configs.Int("replica.fetch.response.max.bytes"),
            MaxWait = configs.Milliseconds("replica.fetch.wait.max.ms"),
            Throttle = ReplicationThrottle.OfFollower(metadata.Configs, () => metadata.Image, options.Clock),
        };
        _isrChanges = new IsrChanges(options.NodeId, () => BrokerEpoch, metadata.ExecuteAsync, options.Logger);
        var lag = configs.Milliseconds("replica.lag.time.max.ms") / 4;
        _tick = lag < LongestTick ? lag : LongestTick;
    }

    private long BrokerEpoch => _metadata.Image.Brokers.GetValueOrDefault(_options.NodeId)?.BrokerEpoch ?? -1;

    /// <summary>A partition's metadata changed, or it was deleted: fetches it from its new leader, or stops fetching it.</summary>
    public void OnAssigned(Partition partition)
    {
        lock (_lock)
        {
            if (_isOver)
            {
                return;
            }

            var source = partition is { Role: ReplicaRole.Follower, IsDeleted: false } ? partition.Leader : PartitionImage.NoLeader;
            var number = FetcherOf(partition);
            if (_sources.TryGetValue(partition, out var before) && before != source)
            {
                _fetchers[(before, number)].Remove(partition);
                _sources.Remove(partition);
            }

            if (source != PartitionImage.NoLeader)
            {
                if (!_fetchers.TryGetValue((source, number), out var fetcher))
                {
                    _fetchers.Add((source, number), fetcher = new ReplicaFetcher(source, _settings));
                }

                _sources[partition] = source;
                fetcher.Add(partition);
            }

            if (partition.Role == ReplicaRole.None || partition.IsDeleted)
            {
                _replicated.Remove(partition);
            }
            else
            {
                _replicated.Add(partition);
            }

            _timer ??= _options.Clock.Provider.CreateTimer(static manager => ((BrokerReplicas)manager!).Tick(), this, _tick, _tick);
        }
    }

    /// <summary>Sends an ISR change for a partition that this broker leads.</summary>
    public void OnIsrChange(Partition partition, IsrChange change) => _isrChanges.Ask(partition, change);

    public async ValueTask DisposeAsync()
    {
        ReplicaFetcher[] fetchers;
        lock (_lock)
        {
            _isOver = true;
            fetchers = [.. _fetchers.Values];
        }

        _timer?.Dispose();
        await Task.WhenAll(fetchers.Select(static fetcher => fetcher.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    /// <summary>A hash, because a broker leads every n-th partition: a remainder of the index could give one fetcher all of them.</summary>
    private int FetcherOf(Partition partition) =>
        new Prng(((ulong)(uint)partition.Topic.Id.GetHashCode() << 32) | (uint)partition.Index).Next(_options.Size.ReplicaFetchers);

    private BrokerEndPoint? FindBroker(int nodeId) => _metadata.Image.Brokers.GetValueOrDefault(nodeId)?.EndPointFor(null);

    private void Tick()
    {
        Partition[] partitions;
        ReplicaFetcher[] fetchers;
        lock (_lock)
        {
            (partitions, fetchers) = ([.. _replicated], [.. _fetchers.Values]);
        }

        Array.ForEach(fetchers, static fetcher => fetcher.WarnIfStuck());

        Func<int, bool> isActive = _metadata.Image.IsActive;
        var hasController = _hasController();
        foreach (var partition in partitions)
        {
            partition.TickReplica(isActive, hasController);
        }

        _ = LeaveAsync([.. partitions.Where(static partition => partition.MustLeave)]);
        _ = RaiseLeaderEpochsAsync([.. partitions.Where(static p => p is { IsLeader: true, IsOpen: true } && p.LeaderEpoch > p.AssignedEpoch)]);
    }

    /// <summary>Takes this broker out of the ISR of partitions that it cannot store. If that fails, the next tick tries again.</summary>
    private async Task LeaveAsync(Partition[] partitions)
    {
        if (partitions.Length == 0 || Interlocked.Exchange(ref _isLeaving, true))
        {
            return;
        }

        try
        {
            var references = Array.ConvertAll(partitions, static partition => new PartitionReference(partition.Topic.Id, partition.Index));
            await _metadata.ExecuteAsync(new ClusterCommand.LeavePartitions(_options.NodeId, BrokerEpoch, references)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            _options.Logger.LogWarning(failure, "The broker cannot store {Count} partitions, and could not leave their ISR; it tries again", partitions.Length);
        }
        finally
        {
            Volatile.Write(ref _isLeaving, false);
        }
    }

    /// <summary>
    /// A mirror's log has the leader epochs of its home. If they are higher than those in this cluster's metadata, the metadata must follow: the other brokers
    /// tell clients the epoch in the metadata, and clients ignore a new leader if its epoch is lower than one that they know.
    /// </summary>
    private async Task RaiseLeaderEpochsAsync(Partition[] partitions)
    {
        if (partitions.Length == 0 || Interlocked.Exchange(ref _isRaising, true))
        {
            return;
        }

        try
        {
            var floors = Array.ConvertAll(partitions, static partition => new LeaderEpochFloor(partition.Topic.Id, partition.Index, partition.LeaderEpoch));
            await _metadata.ExecuteAsync(new ClusterCommand.RaiseLeaderEpochs(_options.NodeId, BrokerEpoch, floors)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            _options.Logger.LogWarning(failure, "The leader epochs of {Count} mirrored partitions could not be raised; the broker tries again", partitions.Length);
        }
        finally
        {
            Volatile.Write(ref _isRaising, false);
        }
    }
}
