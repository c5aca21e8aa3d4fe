using Broker.Core.Coordinators;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Coordinators;

/// <summary>
/// Keeps one shard for each partition of a coordinator's topic that this broker leads. It opens a shard when the broker becomes the leader, closes it when another
/// broker does, and replaces a shard that has failed. The first request creates the topic. Thread-safe.
/// </summary>
/// <param name="topic">The name of the internal topic.</param>
/// <param name="wanted">The topic to create.</param>
/// <param name="create">Creates a shard, which the runtime then opens.</param>
internal sealed partial class CoordinatorRuntime<TShard>(
    string topic,
    Func<NewTopic> wanted,
    Func<ShardContext, TShard> create,
    PartitionTable partitions,
    MetadataStore metadata,
    TimingWheel wheel,
    Clock clock,
    ILogger logger) : IDisposable
    where TShard : CoordinatorShard
{
    // How long after a shard has stopped by itself another one takes its log over.
    private const int ReplacementDelayMs = 1000;

    // How long after this broker became a leader in a new topic the shards are opened, unless a request opens them first.
    private const int OpeningDelayMs = 100;

    private readonly SemaphoreSlim _opening = new(1, 1);

    // Guards the list of shards.
    private readonly Lock _changing = new();

    // The shards by partition. An entry is null if this broker has not led the partition yet.
    private volatile TShard?[]? _shards;
    private volatile bool _isClosed;
    private bool _isStarted;
    private bool _isOpeningLater;

    // How often the topic could not be created.
    private int _failures;
    private long _requests;

    /// <summary>The shards that are open. Some may have stopped.</summary>
    public IEnumerable<TShard> Shards => _shards?.OfType<TShard>() ?? [];

    /// <summary>Starts to load the shards, and does not wait until they are loaded. Call this once the partitions and the metadata are loaded.</summary>
    public void Start()
    {
        lock (_changing)
        {
            _isStarted = true;
        }

        if (partitions.FindTopic(topic) is { } found)
        {
            Open(found, isNew: false);
        }
    }

    /// <summary>Stops. All waiting and later requests get the error COORDINATOR_NOT_AVAILABLE.</summary>
    public void Dispose()
    {
        lock (_changing)
        {
            _isClosed = true;
        }

        foreach (var shard in Shards)
        {
            shard.Close(ErrorCode.CoordinatorNotAvailable);
        }
    }

    /// <summary>A unique number for a request.</summary>
    public long NextRequest() => Interlocked.Increment(ref _requests);

    /// <summary>The node id of the key's coordinator; -1 if the topic does not exist, or the key's partition has no leader.</summary>
    public int LeaderOf(ClusterImage image, string key)
        => image.Find(topic) is { } found ? found.Partitions[CoordinatorPartition.Of(key, found.PartitionCount)].Leader : PartitionImage.NoLeader;

    /// <summary>Creates the topic if it does not exist. Returns COORDINATOR_NOT_AVAILABLE if that fails.</summary>
    public async ValueTask<ErrorCode> EnsureTopicAsync()
        => (_shards ?? await OpenAsync().ConfigureAwait(false)) is null ? ErrorCode.CoordinatorNotAvailable : ErrorCode.None;

    /// <summary>The key's shard, or why this broker does not have it. Creates the topic if it does not exist. Completes synchronously once the shards are open.</summary>
    public async ValueTask<(TShard? Shard, ErrorCode Error)> FindAsync(string key)
        => (_shards ?? await OpenAsync().ConfigureAwait(false)) is { } shards
            ? ShardAt(shards, CoordinatorPartition.Of(key, shards.Length))
            : (null, ErrorCode.CoordinatorNotAvailable);

    /// <summary>The shard of a partition, or why this broker does not have it. Never creates the topic.</summary>
    public async ValueTask<(TShard? Shard, ErrorCode Error)> FindAsync(int partition)
        => ShardAt(await OpenExistingAsync().ConfigureAwait(false) ?? [], partition);

    /// <summary>All shards. One whose partition another broker leads now answers NOT_COORDINATOR. Never creates the topic.</summary>
    public async ValueTask<IEnumerable<TShard>> FindAllAsync()
    {
        await OpenExistingAsync().ConfigureAwait(false);
        return Shards;
    }

    /// <summary>The metadata of a partition has changed. When this broker becomes its leader, it loads the log and serves until another broker leads.</summary>
    public void OnAssigned(Partition partition)
    {
        // If the partition was deleted, the shard's next append fails, and the shard stops.
        if (partition.Topic.Name != topic || partition.IsDeleted)
        {
            return;
        }

        lock (_changing)
        {
            if (_isClosed || _shards is not { } shards || partition.Index >= shards.Length)
            {
                // Another broker may have created the topic. Timeouts must run here without a request.
                if (_isStarted && _shards is null && partition.IsLeader && !_isOpeningLater)
                {
                    _isOpeningLater = true;
                    new Retry(wheel, OpeningDelayMs, TryOpenLater).Schedule();
                }

                return;
            }

            var shard = shards[partition.Index];
            var isServed = shard?.Log is PartitionCoordinatorLog { IsSameLeadership: true } log && log.Partition == partition;
            if (partition.IsLeader ? isServed : shard is null)
            {
                return;
            }

            shard?.Close(ErrorCode.NotCoordinator);
            if (!partition.IsLeader)
            {
                return;
            }

            if (shard is { HasStopped: false, Log: PartitionCoordinatorLog old } && old.Partition == partition)
            {
                // The old shard may still append records that the new one must read, so the new one opens later. If the old shard's replica was deleted,
                // it cannot append, and the new shard opens at once.
                ReplaceLater(shard);
                return;
            }

            Volatile.Write(ref shards[partition.Index], Open(partition));
        }
    }

    private static (TShard? Shard, ErrorCode Error) ShardAt(TShard?[] shards, int index)
        => (uint)index < (uint)shards.Length && Volatile.Read(ref shards[index]) is { Log: not PartitionCoordinatorLog { Partition.IsIsolated: true } } shard
            ? (shard, ErrorCode.None)
            : (null, ErrorCode.NotCoordinator);

    private ValueTask<TShard?[]?> OpenExistingAsync() => _shards is null && partitions.FindTopic(topic) is not null ? OpenAsync() : new(_shards);

    private bool TryOpenLater()
    {
        if (_shards is null && !_isClosed && partitions.FindTopic(topic) is not null)
        {
            _ = OpenAsync().AsTask();
        }

        return _shards is not null || _isClosed;
    }

    private async ValueTask<TShard?[]?> OpenAsync()
    {
        var failures = Volatile.Read(ref _failures);
        await _opening.WaitAsync().ConfigureAwait(false);
        try
        {
            // Without a controller, an attempt takes 10 s. Requests that have waited for one do not repeat it: they would wait one after the other.
            var exists = partitions.FindTopic(topic) is not null;
            if (_shards is null && !_isClosed && (exists || failures == _failures))
            {
                var isNew = !exists && await CreateAsync().ConfigureAwait(false);
                if (partitions.FindTopic(topic) is { } found)
                {
                    Open(found, isNew);
                }
                else
                {
                    _failures++;
                }
            }

            return _shards;
        }
        catch (IOException e)
        {
            _failures++;
            LogTopicNotMade(logger, e, topic);
            return null;
        }
        finally
        {
            _opening.Release();
        }
    }

    /// <summary>Returns true if this call has created the topic.</summary>
    private async ValueTask<bool> CreateAsync()
    {
        var command = new ClusterCommand.CreateTopics([wanted()], ValidateOnly: false, (ulong)Random.Shared.NextInt64());
        return ((ClusterReply.Topics)await metadata.ExecuteAsync(command).ConfigureAwait(false)).Results[0].Error == ErrorCode.None;
    }

    private void Open(Topic found, bool isNew)
    {
        lock (_changing)
        {
            if (_shards is null && !_isClosed)
            {
                _shards = [.. found.Partitions.Select(partition => partition.IsLeader ? Open(partition, isNew) : null)];
            }
        }
    }

    private TShard Open(Partition partition, bool isNew = false)
    {
        var shard = create(new ShardContext(new PartitionCoordinatorLog(partition), partition.Name.ToString(), wheel, clock, logger, ReplaceLater));
        if (isNew)
        {
            shard.OpenNew();
        }
        else
        {
            shard.Open();
        }

        return shard;
    }

    private void ReplaceLater(CoordinatorShard stopped) => new Retry(wheel, ReplacementDelayMs, () => TryReplace(stopped)).Schedule();

    /// <summary>Replaces a shard that has stopped with a new one, which loads its state from the log. Returns false if it is too early.</summary>
    private bool TryReplace(CoordinatorShard stopped)
    {
        var log = (PartitionCoordinatorLog)stopped.Log;
        if (_isClosed || log.HasEnded)
        {
            stopped.Close(ErrorCode.NotCoordinator);
            return true;
        }

        // The new shard would miss records that are not committed yet.
        if (!stopped.HasStopped || !log.IsCommitted)
        {
            return false;
        }

        lock (_changing)
        {
            // The list of shards is set once they are open.
            if (_isClosed || _shards is not { } shards)
            {
                return false;
            }

            if (ReferenceEquals(shards[log.Index], stopped))
            {
                Volatile.Write(ref shards[log.Index], Open(log.Partition));
            }
        }

        return true;
    }

    [LoggerMessage(LogLevel.Error, "{Topic} cannot be made")]
    private static partial void LogTopicNotMade(ILogger logger, Exception cause, string topic);

    /// <summary>Repeats an attempt until it succeeds, with a delay before each one.</summary>
    private sealed class Retry(TimingWheel wheel, int delayMs, Func<bool> attempt) : WheelTimer
    {
        public void Schedule() => wheel.Schedule(this, TimeSpan.FromMilliseconds(delayMs));

        protected internal override void OnTimer()
        {
            if (!attempt())
            {
                Schedule();
            }
        }
    }
}
