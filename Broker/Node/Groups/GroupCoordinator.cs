using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Groups;

/// <summary>
/// Coordinates the groups whose partition of __consumer_offsets this broker leads, with one shard for each partition. The first group creates the topic.
/// Called by any thread. Between calls it holds the shards; they hold the groups.
/// </summary>
public sealed partial class GroupCoordinator : IDisposable
{
    /// <summary>How long after a shard has stopped by itself another one takes its log over.</summary>
    private static readonly TimeSpan ReplacementDelay = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _opening = new(1, 1);

    // How often __consumer_offsets could not be created.
    private int _failures;

    // Guards the list of shards.
    private readonly Lock _changing = new();
    private readonly GroupSettings _settings;
    private readonly MetadataStore _metadata;
    private readonly OffsetsTopic _topic;
    private readonly TimingWheel _wheel;
    private readonly Clock _clock;
    private readonly ExpiryClock _expiryClock;
    private readonly ILogger _logger;
    private readonly ReconcileTimer _reconcile;

    private volatile ShardTable? _shards;
    private volatile bool _isClosed;
    private long _requests;

    /// <param name="partitions">The broker's partitions, those of __consumer_offsets among them.</param>
    /// <param name="metadata">Used to create __consumer_offsets, and to find out which topics were deleted.</param>
    public GroupCoordinator(PartitionTable partitions, MetadataStore metadata, TimingWheel wheel, Clock clock, GroupSettings settings, ILogger logger)
    {
        _settings = settings;
        _metadata = metadata;
        _topic = new OffsetsTopic(partitions, metadata, settings);
        _wheel = wheel;
        _clock = clock;
        _expiryClock = partitions.ExpiryClock;
        _logger = logger;
        _reconcile = new ReconcileTimer(this);
        _metadata.Applied += OnMetadataApplied;
    }

    /// <summary>The settings that the coordinator was made with.</summary>
    public GroupSettings Settings => _settings;

    /// <summary>The metadata as of now, for the APIs that check topics.</summary>
    internal ClusterImage Metadata => _metadata.Image;

    /// <summary>Starts to load the groups, and does not wait until they are loaded. Call this once the partitions and the metadata are loaded.</summary>
    public void Start()
    {
        if (_topic.Find() is { } topic)
        {
            Open(topic, isNew: false);
        }

        _wheel.Schedule(_reconcile, _settings.OffsetsRetentionCheckInterval);
    }

    /// <summary>Stops. All waiting and later requests get the error COORDINATOR_NOT_AVAILABLE.</summary>
    public void Dispose()
    {
        _isClosed = true;
        _metadata.Applied -= OnMetadataApplied;
        _wheel.Cancel(_reconcile);
        foreach (var shard in Shards)
        {
            shard.Close(ErrorCode.CoordinatorNotAvailable);
        }
    }

    /// <summary>A unique number for a request.</summary>
    public long NextRequest() => Interlocked.Increment(ref _requests);

    /// <summary>Sends a request to the group's shard. Requests are handled in the order of the calls, unless __consumer_offsets must be created first.</summary>
    /// <param name="request">The number that the input carries, from <see cref="NextRequest"/>.</param>
    public ValueTask<GroupReply> SubmitAsync(string groupId, GroupInput input, long request)
        => IsInvalid(groupId, input) ? new(new GroupReply.Plain(ErrorCode.InvalidGroupId))
            : _shards is { } table ? SubmitAsync(table, groupId, input, request)
            : OpenAndSubmitAsync(groupId, input, request);

    /// <summary>
    /// The groups of all shards, or the error of the first shard that has one. A shard whose partition another broker leads now is skipped: that
    /// broker lists its groups. But while a shard is being loaded, the result is an error, because the client would take an incomplete list for the
    /// whole one.
    /// </summary>
    public async ValueTask<GroupReply.Listed> ListAsync()
    {
        var groups = new List<GroupListing>();
        foreach (var shard in await FindShardsAsync().ConfigureAwait(false))
        {
            var request = NextRequest();
            var reply = await shard.SubmitAsync(new GroupInput.List(request), request).ConfigureAwait(false);
            if (reply is GroupReply.Listed listed)
            {
                groups.AddRange(listed.Groups);
            }
            else if (reply.Error != ErrorCode.NotCoordinator)
            {
                return new GroupReply.Listed(reply.Error, []);
            }
        }

        return new GroupReply.Listed(ErrorCode.None, groups);
    }

    /// <summary>
    /// Lowers the offsets that groups of this broker have committed beyond the new ends of a topic's partitions. After an error, for example while groups are being loaded,
    /// some may still be too high: call this again.
    /// </summary>
    /// <param name="ends">The new end offsets by partition.</param>
    internal async ValueTask<ErrorCode> LowerOffsetsAsync(TopicKey topic, IReadOnlyDictionary<int, long> ends)
    {
        foreach (var shard in await FindShardsAsync().ConfigureAwait(false))
        {
            var request = NextRequest();
            var reply = await shard.SubmitAsync(new GroupInput.LowerOffsets(request, topic, ends), request).ConfigureAwait(false);

            // The broker that leads the shard's partition now gets the same request.
            if (reply.Error is not (ErrorCode.None or ErrorCode.NotCoordinator))
            {
                return reply.Error;
            }
        }

        return ErrorCode.None;
    }

    /// <summary>Creates __consumer_offsets if it does not exist. Returns COORDINATOR_NOT_AVAILABLE if that fails.</summary>
    public ValueTask<ErrorCode> EnsureTopicAsync() => _shards is not null ? new(ErrorCode.None) : EnsureAsync();

    private async ValueTask<ErrorCode> EnsureAsync()
        => await OpenAsync().ConfigureAwait(false) is null ? ErrorCode.CoordinatorNotAvailable : ErrorCode.None;

    private async ValueTask<GroupReply> OpenAndSubmitAsync(string groupId, GroupInput input, long request)
        => await OpenAsync().ConfigureAwait(false) is { } table
            ? await SubmitAsync(table, groupId, input, request).ConfigureAwait(false)
            : new GroupReply.Plain(ErrorCode.CoordinatorNotAvailable);

    private static ValueTask<GroupReply> SubmitAsync(ShardTable table, string groupId, GroupInput input, long request)
        => table.Of(groupId) is { Log: not PartitionGroupLog { Partition.IsIsolated: true } } shard
            ? shard.SubmitAsync(input, request)
            : new(new GroupReply.Plain(ErrorCode.NotCoordinator));

    /// <summary>As in Kafka, every broker refuses these requests for the empty group, not only its coordinator.</summary>
    private static bool IsInvalid(string groupId, GroupInput input)
        => groupId.Length == 0 && input is GroupInput.Join or GroupInput.Sync or GroupInput.Heartbeat or GroupInput.Leave or GroupInput.DeleteOffsets;

    private async ValueTask<ShardTable?> OpenAsync()
    {
        var failures = Volatile.Read(ref _failures);
        await _opening.WaitAsync().ConfigureAwait(false);
        try
        {
            // Without a controller, an attempt takes 10 s. Requests that have waited for one do not repeat it: they would wait one after the other.
            if (_shards is null && !_isClosed && (failures == _failures || _topic.Find() is not null))
            {
                var (topic, isNew) = await _topic.FindOrMakeAsync().ConfigureAwait(false);
                if (topic is null)
                {
                    _failures++;
                }
                else
                {
                    Open(topic, isNew);
                }
            }

            return _shards;
        }
        catch (IOException e)
        {
            _failures++;
            LogTopicNotMade(_logger, e, TopicNames.ConsumerOffsets);
            return null;
        }
        finally
        {
            _opening.Release();
        }
    }

    /// <summary>
    /// The shards of the partitions that this broker leads. Opens them if another broker created __consumer_offsets after this one had started: this broker may have
    /// taken over groups since then, without a request for any of them.
    /// </summary>
    private async ValueTask<IEnumerable<GroupShard>> FindShardsAsync()
    {
        if (_shards is null && _topic.Find() is not null)
        {
            await OpenAsync().ConfigureAwait(false);
        }

        return Shards;
    }

    /// <summary>The shards that are open.</summary>
    private IEnumerable<GroupShard> Shards => _shards?.Shards.OfType<GroupShard>() ?? [];

    private void Open(Topic topic, bool isNew)
    {
        lock (_changing)
        {
            _shards = new ShardTable([.. topic.Partitions.Select(partition => partition.IsLeader ? Open(partition, isNew) : null)]);
        }
    }

    private GroupShard Open(Partition partition, bool isNew = false)
    {
        var shard = new GroupShard(
            new PartitionGroupLog(partition), partition.Name.ToString(), _settings, _wheel, _clock, _expiryClock, _logger, whenStopped: ReplaceLater);
        if (isNew)
        {
            shard.OpenNew();
        }
        else
        {
            shard.Open(TopicExists);
        }

        return shard;
    }

    /// <summary>
    /// The partition's metadata changed. When this broker becomes its leader, it loads the partition's groups from the log and serves them until another broker
    /// leads.
    /// </summary>
    internal void OnAssigned(Partition partition)
    {
        // If the partition was deleted, the shard's next append fails, and the shard stops.
        if (partition.Topic.Name != TopicNames.ConsumerOffsets || partition.IsDeleted)
        {
            return;
        }

        lock (_changing)
        {
            if (_isClosed || _shards is not { } table || partition.Index >= table.Shards.Length)
            {
                // The shards are not open yet. They will be opened with the partition's state at that time.
                return;
            }

            ref var shard = ref table.Shards[partition.Index];
            var isServed = shard?.Log is PartitionGroupLog { IsSameLeadership: true } log && log.Partition == partition;
            if (partition.IsLeader ? isServed : shard is null)
            {
                return;
            }

            shard?.Close(ErrorCode.NotCoordinator);
            if (!partition.IsLeader)
            {
                return;
            }

            if (shard is { HasStopped: false, Log: PartitionGroupLog old } && old.Partition == partition)
            {
                // The old shard may still append records that the new one must read, so the new one opens later. If the old shard's replica was deleted,
                // it cannot append, and the new shard opens at once.
                ReplaceLater(shard);
                return;
            }

            Volatile.Write(ref shard, Open(partition));
        }
    }

    private void ReplaceLater(GroupShard stopped) => _wheel.Schedule(new Replacement(this, stopped), ReplacementDelay);

    /// <summary>Replaces a shard that has stopped with a new one, which loads its state from the log. Returns false if it is too early.</summary>
    private bool TryReplace(GroupShard stopped)
    {
        var log = (PartitionGroupLog)stopped.Log;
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
            if (_shards is not { } table)
            {
                return false;
            }

            if (Array.IndexOf(table.Shards, stopped) is >= 0 and var at)
            {
                var shard = Open(log.Partition);
                Volatile.Write(ref table.Shards[at], shard);
                if (_isClosed)
                {
                    shard.Close(ErrorCode.CoordinatorNotAvailable);
                }
            }
        }

        return true;
    }

    private bool TopicExists(TopicKey topic)
    {
        var image = _metadata.Image;
        return topic.Id == Guid.Empty ? image.Find(topic.Name) is not null : image.Find(topic.Id) is not null;
    }

    private void OnMetadataApplied(ClusterImage before, ClusterImage after, IReadOnlyList<ClusterRecord> records)
    {
        if (_shards is null)
        {
            return;
        }

        List<TopicKey>? gone = null;
        foreach (var record in records)
        {
            if (record is ClusterRecord.TopicDeleted deleted && before.Find(deleted.Id) is { } topic)
            {
                (gone ??= []).Add(new TopicKey(topic.Name, topic.Id));
            }
        }

        if (gone is null)
        {
            return;
        }

        foreach (var shard in Shards)
        {
            shard.Post(new GroupInput.RemoveTopics(gone));
        }
    }

    /// <summary>
    /// Removes offsets of deleted topics. They remain if a group commits while its topic is being deleted. Clients never see them, because
    /// the topic id no longer exists.
    /// </summary>
    private void Reconcile()
    {
        foreach (var shard in Shards)
        {
            shard.PostReconcile(TopicExists);
        }

        _wheel.Schedule(_reconcile, _settings.OffsetsRetentionCheckInterval);
    }

    [LoggerMessage(LogLevel.Error, "{Topic} cannot be made")]
    private static partial void LogTopicNotMade(ILogger logger, Exception cause, string topic);

    /// <summary>The shards by partition; null if this broker has not led the partition yet.</summary>
    private sealed record ShardTable(GroupShard?[] Shards)
    {
        public GroupShard? Of(string groupId) => Volatile.Read(ref Shards[GroupPartition.Of(groupId, Shards.Length)]);
    }

    /// <summary>Tries to replace a stopped shard until it succeeds.</summary>
    private sealed class Replacement(GroupCoordinator coordinator, GroupShard stopped) : WheelTimer
    {
        protected internal override void OnTimer()
        {
            if (!coordinator.TryReplace(stopped))
            {
                coordinator._wheel.Schedule(this, ReplacementDelay);
            }
        }
    }

    private sealed class ReconcileTimer(GroupCoordinator coordinator) : WheelTimer
    {
        protected internal override void OnTimer() => coordinator.Reconcile();
    }
}
