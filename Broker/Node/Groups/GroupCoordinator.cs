using Broker.Core.Append;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Coordinators;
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
public sealed class GroupCoordinator : IDisposable
{
    private readonly CoordinatorRuntime<GroupShard> _runtime;
    private readonly GroupSettings _settings;
    private readonly MetadataStore _metadata;
    private readonly TimingWheel _wheel;
    private readonly ReconcileTimer _reconcile;
    private volatile GroupCluster? _cluster;

    /// <param name="partitions">The broker's partitions, those of __consumer_offsets among them.</param>
    /// <param name="metadata">Used to create __consumer_offsets, and to find out which topics were deleted.</param>
    public GroupCoordinator(PartitionTable partitions, MetadataStore metadata, TimingWheel wheel, Clock clock, GroupSettings settings, ILogger logger)
    {
        _settings = settings;
        _metadata = metadata;
        _wheel = wheel;
        _runtime = new(
            TopicNames.ConsumerOffsets,
            () => OffsetsTopic.Wanted(metadata, settings),
            context => new GroupShard(context, settings, partitions.ExpiryClock, TopicExists, () => Cluster) { ReturnedMs = ReturnedMs },
            partitions,
            metadata,
            wheel,
            clock,
            logger);
        _reconcile = new ReconcileTimer(this);
        _metadata.Applied += OnMetadataApplied;
    }

    /// <summary>The settings that the coordinator was made with.</summary>
    public GroupSettings Settings => _settings;

    /// <summary>The metadata as of now, for the APIs that check topics.</summary>
    internal ClusterImage Metadata => _metadata.Image;

    /// <summary>The same object until the metadata changes.</summary>
    internal GroupCluster Cluster => _cluster is { } known && ReferenceEquals(known.Image, _metadata.Image)
        ? known
        : _cluster = new(_metadata.Image, _metadata.Configs) { AwaitsOffsets = AwaitsOffsets };

    /// <inheritdoc cref="GroupCluster.AwaitsOffsets"/>
    internal Func<string, bool> AwaitsOffsets { get; init; } = static _ => false;

    /// <inheritdoc cref="BrokerOptions.ReturnedMs"/>
    internal Func<long?> ReturnedMs { get; init; } = static () => 0;

    /// <summary>Starts to load the groups, and does not wait until they are loaded. Call this once the partitions and the metadata are loaded.</summary>
    public void Start()
    {
        _runtime.Start();
        _wheel.Schedule(_reconcile, _settings.OffsetsRetentionCheckInterval);
    }

    /// <summary>Stops. All waiting and later requests get the error COORDINATOR_NOT_AVAILABLE.</summary>
    public void Dispose()
    {
        _metadata.Applied -= OnMetadataApplied;
        _wheel.Cancel(_reconcile);
        _runtime.Dispose();
    }

    /// <summary>A unique number for a request.</summary>
    public long NextRequest() => _runtime.NextRequest();

    /// <summary>Sends a request to the group's shard. Requests are handled in the order of the calls, unless __consumer_offsets must be created first.</summary>
    /// <param name="request">The number that the input carries, from <see cref="NextRequest"/>.</param>
    public ValueTask<GroupReply> SubmitAsync(string groupId, GroupInput input, long request)
        => IsInvalid(groupId, input) ? new(new GroupReply.Plain(ErrorCode.InvalidGroupId)) : SubmitAsync(_runtime.FindAsync(groupId), input, request);

    /// <summary>Sends a request about a consumer group or share group, if the cluster's features allow those.</summary>
    /// <param name="input">Makes the input for a request number.</param>
    internal ValueTask<GroupReply> SubmitAsync(GroupType type, string groupId, Func<long, GroupInput> input)
    {
        var request = NextRequest();
        var asked = input(request);

        // Clients find no coordinator for the empty group, so every broker refuses its members.
        var empty = asked is GroupInput.ModernHeartbeat { GroupId: "" } ? new GroupReply.Denied(ErrorCode.InvalidRequest, "The group id is empty.") : null;
        return (WhyUnavailable(type) ?? empty) is { } refusal ? new(refusal) : SubmitAsync(groupId, asked, request);
    }

    /// <summary>Null if the cluster has groups of this type.</summary>
    internal GroupReply.Denied? WhyUnavailable(GroupType type)
    {
        var feature = type == GroupType.Share ? Feature.ShareGroups : Feature.ConsumerGroups;
        return feature.LevelIn(Metadata) > 0 ? null
            : new(ErrorCode.UnsupportedVersion, $"An operator has switched these groups off: {feature.Name} is 0.");
    }

    /// <summary>The node id of a group's coordinator; -1 if it has none.</summary>
    internal int CoordinatorOf(string groupId) => _runtime.LeaderOf(Metadata, groupId);

    /// <summary>
    /// The groups of all shards, or the error of the first shard that has one. A shard whose partition another broker leads now is skipped: that
    /// broker lists its groups. But while a shard is being loaded, the result is an error, because the client would take an incomplete list for the
    /// whole one.
    /// </summary>
    public async ValueTask<GroupReply.Listed> ListAsync()
    {
        var groups = new List<GroupListing>();
        foreach (var shard in await _runtime.FindAllAsync().ConfigureAwait(false))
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
    internal async ValueTask<ErrorCode> LowerOffsetsAsync(TopicKey topic, IReadOnlyDictionary<int, long> ends, bool removesMembers)
    {
        foreach (var shard in await _runtime.FindAllAsync().ConfigureAwait(false))
        {
            var request = NextRequest();
            var lower = new GroupInput.LowerOffsets(request, topic, ends) { RemovesMembers = removesMembers };
            var reply = await shard.SubmitAsync(lower, request).ConfigureAwait(false);

            // The broker that leads the shard's partition now gets the same request.
            if (reply.Error is not (ErrorCode.None or ErrorCode.NotCoordinator))
            {
                return reply.Error;
            }
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// Appends a marker to a partition of __consumer_offsets, which commits or drops the producer's pending offsets. Completes when the marker is committed. The
    /// errors are those of any partition.
    /// </summary>
    internal async Task<ErrorCode> WriteMarkerAsync(int partition, MarkerWrite marker)
    {
        var request = NextRequest();
        var reply = await SubmitAsync(_runtime.FindAsync(partition), new GroupInput.EndTransaction(request, marker), request).ConfigureAwait(false);
        return reply.Error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress ? ErrorCode.NotLeaderOrFollower : reply.Error;
    }

    /// <summary>The offsets of a producer's open transaction in a partition of __consumer_offsets.</summary>
    internal ValueTask<GroupReply> ReadPendingAsync(int partition, long producerId)
    {
        var request = NextRequest();
        return SubmitAsync(_runtime.FindAsync(partition), new GroupInput.ReadPending(request, producerId), request);
    }

    /// <summary>The group's partition of __consumer_offsets, or why this broker does not serve the group now.</summary>
    internal async ValueTask<(Partition? Partition, ErrorCode Error)> FindPartitionAsync(string groupId)
    {
        var (shard, error) = await _runtime.FindAsync(groupId).ConfigureAwait(false);
        error = shard?.Refusal ?? error;
        return (error == ErrorCode.None ? ((PartitionCoordinatorLog)shard!.Log).Partition : null, error);
    }

    /// <summary>Creates __consumer_offsets if it does not exist. Returns COORDINATOR_NOT_AVAILABLE if that fails.</summary>
    public ValueTask<ErrorCode> EnsureTopicAsync() => _runtime.EnsureTopicAsync();

    /// <inheritdoc cref="CoordinatorRuntime{TShard}.OnAssigned"/>
    internal void OnAssigned(Partition partition) => _runtime.OnAssigned(partition);

    private static ValueTask<GroupReply> SubmitAsync(ValueTask<(GroupShard? Shard, ErrorCode Error)> finding, GroupInput input, long request)
    {
        return finding.IsCompletedSuccessfully ? ToShardAsync(finding.Result) : AwaitAsync(finding);

        async ValueTask<GroupReply> AwaitAsync(ValueTask<(GroupShard? Shard, ErrorCode Error)> pending)
            => await ToShardAsync(await pending.ConfigureAwait(false)).ConfigureAwait(false);

        ValueTask<GroupReply> ToShardAsync((GroupShard? Shard, ErrorCode Error) found)
            => found.Shard is { } shard ? shard.SubmitAsync(input, request) : new(new GroupReply.Plain(found.Error));
    }

    /// <summary>As in Kafka, every broker refuses these requests for the empty group, not only its coordinator.</summary>
    private static bool IsInvalid(string groupId, GroupInput input)
        => groupId.Length == 0 && input is GroupInput.Join or GroupInput.Sync or GroupInput.Heartbeat or GroupInput.Leave or GroupInput.DeleteOffsets;

    private bool TopicExists(TopicKey topic)
    {
        var image = _metadata.Image;
        return topic.Id == Guid.Empty ? image.Find(topic.Name) is not null : image.Find(topic.Id) is not null;
    }

    private void OnMetadataApplied(ClusterImage before, ClusterImage after, IReadOnlyList<ClusterRecord> records)
    {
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

        foreach (var shard in _runtime.Shards)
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
        foreach (var shard in _runtime.Shards)
        {
            shard.PostReconcile();
        }

        _wheel.Schedule(_reconcile, _settings.OffsetsRetentionCheckInterval);
    }

    private sealed class ReconcileTimer(GroupCoordinator coordinator) : WheelTimer
    {
        protected internal override void OnTimer() => coordinator.Reconcile();
    }
}
