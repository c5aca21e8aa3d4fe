using System.Collections.Immutable;
using Broker.Core.Cleaning;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Apis;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Federation.Control.Moves;
using Federation.Control.Topics;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Simulation.Cluster;
using Tests.Simulation.Storage;
using ReplicaState = Federation.Core.Homes.ReplicaState;

namespace Tests.Simulation.Homes;

/// <summary>
/// The only broker of a region's cluster: the production metadata ledger, partitions and logs, on a disk in memory. The requests do what the production APIs do.
/// </summary>
internal sealed class RegionBroker(HomeSimulation world, int region, int address) : RegionProcess(world, region, address)
{
    private const int PollMs = 500;
    private const int MaxCleanerPauseMs = 2_000;
    private const int MaxKeptBytes = 1_000;

    // The topic of a fork has only one writer, so its epoch never changes.
    private const long ForkEpoch = 1;

    private readonly HashSet<Partition> _flushing = [];
    private ClusterLedger _metadata = new();
    private ImmutableList<ClusterRecord> _records = [];
    private CrashingDisk _disk = new();
    private PartitionFollower _follower = null!;
    private RegionMetadata _store = null!;
    private ProducerIds _producerIds = null!;

    public PartitionTable Partitions { get; private set; } = null!;

    public ClusterImage Metadata => _metadata.Image;

    /// <summary>How often the broker's disk was replaced.</summary>
    public int Disks { get; private set; }

    /// <summary>Whether the tenant was deleted, and the region has not swept the cluster since.</summary>
    public bool HasDeletedTenant { get; set; }

    /// <summary>When the broker has last started.</summary>
    public long StartedMs { get; private set; }

    /// <summary>A copy of the broker's disk, as it is now.</summary>
    public Backup Disk => new(_disk, _disk.Operations.Count, _records, Version);

    public override string ToString() => $"the broker of {Id}";

    public string Describe(SimulatedTopic topic)
    {
        var state = IsRunning ? "" : IsUp ? " (frozen)" : " (down)";
        return topic.ReplicaIn(this) is not { Image: var image, Partitions: var logs } ? $"{this}{state}: no topic"
            : $"{this}{state}: {(image.Mirror is { } mirror ? $"mirror of {mirror.Region}" : "home")}, fencing epoch {image.FencingEpoch}, "
                + $"{(logs[0].IsWritable ? "" : "not ")}writable, {string.Join(", ", logs.Select(static log => $"[{log.LogStartOffset}, {log.HighWatermark}, {log.LogEndOffset})"))}";
    }

    public override void Start()
    {
        Begin();
        _flushing.Clear();
        StartedMs = World.NowMs;
        var check = new StartCheck(Id, Ledger, new RegionCluster(this), PeerOf, SkipLeaderEpochsAsync, Clock, World.Notes);
        Partitions = new PartitionTable(
            new PartitionTableOptions(CrashingDisk.Root, FlushMode.Batch, Clock, World.Errors, Storage: _disk)
            {
                FlusherThreads = 0, HoldsWrites = check.HoldsWrites, IsUncompared = check.IsUncompared, ExpectedEnd = check.ExpectedEnd,
            });
        _follower = new PartitionFollower(Partitions, StaticBrokerConfigs.Default, Guid.Empty, World.Errors);
        _store = new RegionMetadata(_metadata.Image, Execute);
        _producerIds = new ProducerIds(_store, Region);
        Execute(new ClusterCommand.StartBroker($"{Id}"));
        if (World.Compaction is { } compaction)
        {
            CleanLater(compaction, new CleanableEnds(Id, Ledger, new RegionCluster(this), PeerOf, Clock));
        }
    }

    /// <summary>See <see cref="InitProducerIdApi"/>.</summary>
    public long NextProducerId() => AtOnce(_producerIds.NextAsync().AsTask());

    /// <summary>Gives the stopped broker another disk.</summary>
    public void Replace(Backup backup)
    {
        _disk = backup.Logs is null ? new() : new CrashPoint(backup.Logs, backup.Operations).After(World.Random);
        Version = backup.Version;
        Disks++;

        // Open the logs, so that the checks see them. This start must not use up a leader epoch.
        RestoreMetadata();
        Start();
        Crash(isPowerCut: false);
        RestoreMetadata();

        void RestoreMetadata()
        {
            (_records, _metadata) = (backup.Metadata, new());
            _records.ForEach(_metadata.Apply);
        }
    }

    public override void Crash(bool isPowerCut)
    {
        base.Crash(isPowerCut);
        _disk = isPowerCut ? new CrashPoint(_disk, _disk.Operations.Count).After(World.Random) : _disk;
    }

    /// <summary>Creates the topic in its first home. Returns its id.</summary>
    public Guid CreateTopic(FederatedTopic wanted)
    {
        var topic = new NewTopic(wanted.ClusterName, wanted.Partitions, -1, [], [.. wanted.Configs.Select(static config => new KeyValuePair<string, string?>(config.Key, config.Value))]);
        return ((ClusterReply.Topics)Execute(new ClusterCommand.CreateTopics([topic], ValidateOnly: false, World.Random.NextBits()))).Results[0].Id;
    }

    /// <summary>Adds partitions, if the broker is the topic's home and lacks some.</summary>
    public void AddPartitions(Guid topicId, int count)
    {
        if (Partitions.FindTopic(topicId) is { Mirror: null } topic && topic.Partitions.Count < count)
        {
            Execute(new ClusterCommand.CreatePartitions([new(topic.Name, count, null)], ValidateOnly: false));
        }
    }

    /// <summary>Deletes a topic, if the broker has it.</summary>
    public void DeleteTopic(Guid topicId)
    {
        Array.Find(World.Topics, topic => topic.Id == topicId)?.Undeleted.Remove(this);
        if (Metadata.Find(topicId) is { } topic)
        {
            Execute(new ClusterCommand.DeleteTopics([new(null, topicId)]));
            World.Commits.Remove(topic.Name, Region);
        }
    }

    /// <summary>See <see cref="DescribeHomesApi"/>.</summary>
    public IReadOnlyList<ReplicaState> Describe(IReadOnlyList<Guid> topics) => ReplicaReader.Join([DescribeHomesApi.Describe(_metadata.Image, Partitions, topics)]);

    /// <summary>Committed batches from an offset on, as <see cref="TopicLogs"/> returns them; null without the partition.</summary>
    public (byte[] Records, long From)? Read(string topic, int partition, long offset, int maxBytes)
    {
        if (Partitions.FindTopic(topic)?.Find(partition) is not { } log)
        {
            return null;
        }

        return offset < log.LogStartOffset || offset >= log.HighWatermark ? ([], Math.Max(offset, log.LogStartOffset)) : (Committed(log, offset, maxBytes), offset);
    }

    /// <summary>See <see cref="Broker.Node.Apis.AlterHomeApi"/>.</summary>
    public void AlterHome(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, Action<HomeAnswer> respond)
    {
        int[] epochs = Partitions.FindTopic(topicId) is { } known ? [.. known.Partitions.Select(static partition => partition.LeaderEpoch)] : [];
        var command = new ClusterCommand.AlterHome(topicId, task.HomeRegion?.Name, task.FencingEpoch, epochs)
        {
            NeedsLease = task.NeedsLease,
            LastFailover = task.LastFailover,
            DeletesMirror = task.DeletesMirror,
        };
        if (task.DeletesMirror && _metadata.Decide(command, Clock.Now).Records is [ClusterRecord.TopicDeleted])
        {
            Array.Find(World.Topics, topic => topic.Id == topicId)?.Checks.DeletesReplica(this);
            DeleteTopic(topicId);
        }

        var reply = (ClusterReply.HomeAltered)Execute(command);
        if (reply.Error != ErrorCode.None)
        {
            respond(new(reply.Error, reply.Message, []));
            return;
        }

        var logs = Partitions.FindTopic(topicId)!.Partitions;
        foreach (var cut in cuts)
        {
            var log = logs[cut.Partition];
            var refusal = World.HostBug == HostBug.CutWithoutEpoch ? log.CutMirror(cut.From, task.FencingEpoch)
                : AtOnce(new MirrorCuts(_store, Partitions).RemoveAsync(log, cut.From, task.FencingEpoch));
            if (refusal is { } refused)
            {
                respond(new(refused.Error, refused.ErrorMessage, []));
                return;
            }
        }

        long[] ends = [.. logs.Select(static log => log.LogEndOffset)];
        var (left, failure) = (logs.Count, ErrorCode.None);
        foreach (var log in logs)
        {
            log.AwaitCommit(new CommitCall(Done), 0);
            FlushSoon(log);
        }

        void Done(ErrorCode error)
        {
            failure = error == ErrorCode.None ? failure : error;
            if (--left == 0)
            {
                respond(new(failure, null, failure == ErrorCode.None ? ends : []));
            }
        }
    }

    /// <summary>Copies a part of a fork's records to their own topic.</summary>
    public void Keep(FederatedTopic topic, TopicFork fork, Action<(bool IsComplete, string? Refusal)> respond)
    {
        var (id, partitions) = (fork.IdOf(topic), Math.Max(topic.Partitions, fork.Ranges.Max(static range => range.Partition) + 1));
        var opened = (ClusterReply.MirrorOpened)Execute(new ClusterCommand.OpenMirror(id, fork.ClusterNameOf(topic.Tenant), partitions, fork.Region.Name, ForkEpoch, []));
        if (opened.Topic is null)
        {
            respond((false, opened.Message));
            return;
        }

        foreach (var range in fork.Ranges)
        {
            var (copy, log) = (Partitions.Find(id, range.Partition)!, Partitions.Find(topic.HomeId!.Value, range.Partition));
            var start = Math.Max(range.From, log?.LogStartOffset ?? 0);
            var next = Math.Max(start, copy.HighWatermark);
            var isAllDeleted = start >= range.To && copy.HighWatermark <= range.From;
            if (next >= range.To && !isAllDeleted)
            {
                continue;
            }

            if (log is null || (next >= log.HighWatermark && !isAllDeleted))
            {
                respond((false, $"partition {range.Partition} has no records from offset {next} on"));
                return;
            }

            var outcome = copy.AppendMirrored(
                isAllDeleted ? ReadOnlyMemory<byte>.Empty : Committed(log, next, MaxKeptBytes),
                ForkEpoch,
                Math.Min(start, range.To),
                new CommitCall(_ => respond((false, null))),
                completeFrom: copy.HighWatermark);
            if (outcome.Error != ErrorCode.None)
            {
                respond((false, outcome.ErrorMessage ?? $"{outcome.Error}"));
            }

            FlushSoon(copy);
            return;
        }

        respond((true, null));
    }

    /// <summary>A fork's batches of one partition; null if the broker has lost some.</summary>
    public byte[]? ReadFork(Guid forkId, OffsetRange range) =>
        Partitions.Find(forkId, range.Partition) is { } log && log.HighWatermark >= range.To ? ClusterChecks.ReadCommitted(log) : null;

    /// <summary>Appends a fork's batches to the topic.</summary>
    public void AppendFork(FederatedTopic topic, int partition, byte[] records, Action<ErrorCode> respond)
    {
        if (Partitions.Find(topic.HomeId!.Value, partition) is not { } log)
        {
            respond(ErrorCode.UnknownTopicOrPartition);
            return;
        }

        if (log.AppendFork(records, topic.FencingEpoch, new CommitCall(respond), 0, out _) is { Error: not ErrorCode.None } refused)
        {
            respond(refused.Error);
        }

        FlushSoon(log);
    }

    /// <summary>See <see cref="Broker.Node.Apis.MirrorOpenApi"/>.</summary>
    public void OpenMirror(MirrorEffect.OpenCopy open, Action<MirrorInput> respond)
    {
        var reply = (ClusterReply.MirrorOpened)Execute(new ClusterCommand.OpenMirror(
            open.TopicId,
            open.Topic,
            open.PartitionCount,
            open.Source.Name,
            open.FencingEpoch,
            [.. open.Configs.Select(static config => new KeyValuePair<string, string?>(config.Key, config.Value))]));
        var logs = reply.Topic is null ? [] : Partitions.FindTopic(open.TopicId)!.Partitions;
        respond(new MirrorInput.CopyOpened(
            open.Topic, open.Attempt, reply.Error, reply.Message, [.. logs.Select(static log => new CopyEnd(log.Index, log.LogStartOffset, log.HighWatermark))]));
    }

    /// <summary>See <see cref="Broker.Node.Apis.MirrorAppendApi"/>.</summary>
    public void AppendMirrored(MirrorEffect.Append append, Action<MirrorInput> respond)
    {
        if (Partitions.Find(append.TopicId, append.Partition) is not { } log)
        {
            Answer(ErrorCode.UnknownTopicId, null, -1, -1);
            return;
        }

        if (log.Topic.Mirror is null)
        {
            Answer(ErrorCode.InvalidTopicException, "it is not a mirror", log.LogStartOffset, log.HighWatermark);
            return;
        }

        byte[] records = [.. append.Payloads.SelectMany(static payload => payload.Bytes.ToArray())];
        var outcome = log.AppendMirrored(
            records,
            append.FencingEpoch,
            append.SourceLogStart,
            new CommitCall(error => Answer(error, null, log.LogStartOffset, log.HighWatermark)),
            completeFrom: append.CompleteFrom);
        if (outcome.Error != ErrorCode.None)
        {
            Answer(outcome.Error, outcome.ErrorMessage, log.LogStartOffset, log.HighWatermark);
        }

        FlushSoon(log);

        void Answer(ErrorCode error, string? text, long start, long end) =>
            respond(new MirrorInput.AppendDone(append.Topic, append.Partition, append.Attempt, error, text, start, end));
    }

    /// <summary>Tells a link what the cluster knows of a topic.</summary>
    public ResolvedTopic Resolve(string name) => Partitions.FindTopic(name) is { } topic
        ? new(name, ErrorCode.None, topic.Id, [.. topic.Partitions.Select(_ => Partitions.Options.NodeId)], topic.Image.Configs)
        : new(name, ErrorCode.UnknownTopicOrPartition, Guid.Empty, [], null);

    /// <summary>Serves a link's fetch. Waits for records or other offsets than the session knows.</summary>
    public void Fetch(SessionPartition[] session, Action<ImmutableArray<FetchedPartition>> respond)
    {
        var isAnswered = false;
        Look();
        if (!isAnswered)
        {
            After(PollMs, () => Answer([]));
        }

        void Look()
        {
            if (isAnswered)
            {
                return;
            }

            if (session.SelectMany(News).ToImmutableArray() is { IsEmpty: false } found)
            {
                Answer(found);
                return;
            }

            foreach (var log in session.Select(known => Partitions.Find(known.Position.TopicId, known.Position.Partition)!))
            {
                log.AddReadWaiter(new ReadCall(() => After(0, Look)), log.HighWatermark);
            }
        }

        void Answer(ImmutableArray<FetchedPartition> found)
        {
            if (!isAnswered)
            {
                isAnswered = true;
                respond(found);
            }
        }
    }

    /// <summary>Appends a producer's batch. Like <see cref="Broker.Node.Producing.ProduceOperation"/>, it checks the lease again before it acknowledges the batch.</summary>
    /// <param name="respond">Gets the error, the batch's offset (-1 with an error) and, with NOT_LEADER_OR_FOLLOWER, the leader epoch (KIP-951; else -1).</param>
    public void Produce(SimulatedTopic topic, int partition, byte[] batch, Action<ErrorCode, long, int> respond)
    {
        if (Partitions.Find(topic.Id, partition) is not { } log)
        {
            respond(ErrorCode.UnknownTopicOrPartition, -1, -1);
            return;
        }

        // A home that has never moved has no fencing epoch of its own.
        var (epoch, offset, end) = (Math.Max(1, log.Topic.Image.HomeEpoch), -1L, log.LogEndOffset);
        var regions = log.OtherRegionsOrNull();
        if (regions?.WhyRefused() is not null)
        {
            Respond(ErrorCode.NotEnoughReplicas);
            return;
        }

        var outcome = log.Append((byte[])batch.Clone(), MessageBytes.ProduceVersion, new CommitCall(error => After(0, () => AwaitMirrors(error))));
        if (outcome.Error != ErrorCode.None)
        {
            Respond(outcome.Error);
            return;
        }

        offset = outcome.BaseOffset;
        if (offset >= end)
        {
            // The batch is new to the log. A batch that the producer sent again would have its old offset.
            topic.Checks.Accept(this, log, epoch, offset);
        }

        FlushSoon(log);

        void AwaitMirrors(ErrorCode error)
        {
            if (error != ErrorCode.None || regions is null)
            {
                Stored(error);
                return;
            }

            regions.Await(offset + new RecordBatchHeader(batch).LastOffsetDelta + 1, new CommitCall(copied => After(0, () => Stored(copied))), 0);
        }

        void Stored(ErrorCode error)
        {
            var result = error == ErrorCode.None && !log.IsWritable ? ErrorCode.RequestTimedOut : error;
            if (result == ErrorCode.None)
            {
                topic.Checks.Acknowledge(Region, epoch, partition, offset, ClusterChecks.ValueOf(batch));
            }

            Respond(result);
        }

        void Respond(ErrorCode error) => respond(error, error == ErrorCode.None ? offset : -1, error == ErrorCode.NotLeaderOrFollower ? log.LeaderEpoch : -1);
    }

    /// <summary>The result of production code that has waited only for the metadata.</summary>
    private static T AtOnce<T>(Task<T> work) => work.IsCompleted ? work.GetAwaiter().GetResult() : throw new InvalidOperationException("the broker waits for its own metadata");

    /// <summary>At least one committed batch.</summary>
    private static byte[] Committed(Partition log, long offset, int maxBytes)
    {
        var (records, length) = (StorageTrace.Read(log, offset), 0);
        var walk = new RecordBatchReader(records);
        while (length < maxBytes && walk.MoveNext() && walk.Header.NextOffset <= log.HighWatermark)
        {
            length = walk.NextPositionBytes;
        }

        return records[..length];
    }

    private async Task SkipLeaderEpochsAsync(IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        await LeaderEpochGaps.SkipAsync(_store, Partitions, topics, cancel);
        foreach (var topic in World.Topics.Where(topic => topics.Contains(topic.Id)))
        {
            topic.Checks.EpochsSkipped(this);
        }
    }

    /// <summary>What a fetch session does not know about a partition yet; empty for nothing.</summary>
    private FetchedPartition[] News(SessionPartition known)
    {
        var (id, partition, offset) = known.Position;
        if (Partitions.Find(id, partition) is not { } log)
        {
            return [new(id, partition, ErrorCode.UnknownTopicId, -1, -1, null)];
        }

        var bounds = log.Read(offset, 0, minOneBatch: false);
        if (bounds.Error != ErrorCode.None)
        {
            return [new(id, partition, bounds.Error, -1, -1, null)];
        }

        var records = offset < bounds.HighWatermark ? Committed(log, offset, int.MaxValue) : null;
        return records is null && (bounds.LogStartOffset, bounds.HighWatermark) == (known.KnownStart, known.KnownEnd) ? []
            : [new(id, partition, ErrorCode.None, bounds.HighWatermark, bounds.LogStartOffset, records is null ? null : new BatchPayload(records, BatchRange.Read(records)))];
    }

    private ClusterReply Execute(ClusterCommand command)
    {
        var before = _metadata.Image;
        var now = command is ClusterCommand.AllocateProducerIds && World.HostBug == HostBug.ProducerIdsFromZero ? default : Clock.Now;
        var (records, reply) = _metadata.Decide(command, now);
        foreach (var record in records)
        {
            _metadata.Apply(record);
        }

        if (records.Count > 0)
        {
            _records = _records.AddRange(records);
            _follower.Apply(before, _metadata.Image, records);
            _store.Take(_metadata.Image, records);
        }

        return reply;
    }

    /// <summary>Runs the rounds of the <see cref="Broker.Node.Cleaning.LogCleaner"/>.</summary>
    private void CleanLater(CompactionHistory compaction, CleanableEnds ends) => After(1 + World.Random.Next(MaxCleanerPauseMs), () =>
    {
        foreach (var log in Partitions.Topics.OrderBy(static topic => topic.Name, StringComparer.Ordinal).SelectMany(static topic => topic.Partitions).Where(static log => log.IsOpen))
        {
            var limit = CleaningLimit.Of(log.Topic.Image, isFederated: true, () => ends.Of(log.Topic.Id, log.Topic.Name, log.Index));
            var removed = compaction.RemovedRecords;
            compaction.Clean(log, World.HostBug == HostBug.CompactsBeyondMirrors && limit > 0 ? long.MaxValue : limit);
            if (compaction.RemovedRecords > removed)
            {
                World.AllTopics.Find(topic => topic.Id == log.Topic.Id)?.Checks.Compacted(Ledger.Image.Topics.GetValueOrDefault(log.Topic.Name));
            }
        }

        CleanLater(compaction, ends);
    });

    /// <summary>Syncs what was appended, after the time that the disk takes.</summary>
    private void FlushSoon(Partition log)
    {
        if (log.IsOpen && _flushing.Add(log))
        {
            After(World.Random.Next(World.MaxSyncMs), () =>
            {
                _flushing.Remove(log);
                ((IFlushable)log).Flush();
            });
        }
    }

    /// <summary>What a broker's disk had at some time.</summary>
    /// <param name="Logs">The disk with the logs, and how many of its operations had happened; null for no logs.</param>
    /// <param name="Version">That of the process's copy of the control ledger.</param>
    internal sealed record Backup(CrashingDisk? Logs, int Operations, ImmutableList<ClusterRecord> Metadata, int Version);

    private sealed class CommitCall(Action<ErrorCode> call) : ICommitWaiter
    {
        public void OnCommitted(int tag, ErrorCode error) => call(error);
    }

    private sealed class ReadCall(Action call) : IReadWaiter
    {
        public void OnReadable() => call();
    }
}
