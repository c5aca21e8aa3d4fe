using System.Collections.Concurrent;
using Broker.Core.Fetching;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>
/// All topics and partitions of this broker. One thread at a time adds and removes topics, as the metadata says. Any thread may find them,
/// without a lock. Order of calls: create the table, <see cref="Put"/> all topics, <see cref="CompleteOpening"/>, serve clients,
/// <see cref="CloseAsync"/>.
/// </summary>
public sealed class PartitionTable
{
    /// <summary>How many logs are opened at the same time in the background. After a crash, each of them may wait for a sync.</summary>
    private const int OpenersAtOnce = 4;

    private readonly ConcurrentDictionary<string, Topic> _byName = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Guid, Topic> _byId = new();
    private readonly PartitionServices _services;
    private readonly PartitionUpkeep _upkeep;
    private readonly CancellationTokenSource _closing = new();
    private Task _opening = Task.CompletedTask;
    private bool _isClosed;

    /// <summary>Reads the checkpoints of the log directory. The logs are opened later. Throws <see cref="IOException"/>.</summary>
    public PartitionTable(PartitionTableOptions options)
    {
        Options = options;
        var storage = options.Storage ?? new DiskStorage(Metrics);
        _services = new PartitionServices(
            options,
            storage,
            new OpenFiles(options.OpenSegments),
            new LogDirectory(storage, options.LogDirectory, options.Logger, options.FlusherThreads),
            new FlushQueue(options.FlusherThreads),
            Metrics);
        _upkeep = new PartitionUpkeep(this, _services);
    }

    /// <summary>The options with which the table was created.</summary>
    public PartitionTableOptions Options { get; }

    /// <summary>Counters of the storage below.</summary>
    public StorageMetrics Metrics { get; } = new();

    /// <summary>Segment files that are open now.</summary>
    public int OpenFileCount => _services.OpenFiles.Count;

    /// <summary>Why the disk refuses appends, for example because it is full; null if it accepts them.</summary>
    public string? RefusalReason => _services.Refusals.Reason ?? _services.Reserve.Problem;

    /// <inheritdoc cref="KeptRecords.Folders"/>
    internal IEnumerable<string> KeptFolders => _services.Kept.Folders;

    /// <summary>Appends that the disk refused.</summary>
    public long RefusedAppends => _services.Refusals.Count;

    /// <summary>Until when this broker accepts writes for topics that need a lease.</summary>
    public BrokerLease Lease => _services.Lease;

    /// <summary>The clock by which records, committed offsets and producers expire.</summary>
    internal ExpiryClock ExpiryClock => _services.ExpiryClock;

    /// <summary>Whether the last process closed the logs cleanly, so that no records were lost in a crash.</summary>
    public bool WasCleanlyShutDown => _services.Directory.WasCleanlyShutDown;

    /// <summary>All topics, in no order.</summary>
    public IEnumerable<Topic> Topics => _byId.Values;

    public Topic? FindTopic(string name) => _byName.GetValueOrDefault(name);

    public Topic? FindTopic(Guid id) => _byId.GetValueOrDefault(id);

    /// <summary>The partition, or null when the topic or the index is unknown.</summary>
    public Partition? Find(string topic, int index) => FindTopic(topic)?.Find(index);

    /// <summary>The partition, or null when the topic or the index is unknown.</summary>
    public Partition? Find(Guid topicId, int index) => FindTopic(topicId)?.Find(index);

    /// <summary>The partition for a fetch request's key, or null.</summary>
    internal Partition? Find(in FetchKey key) => key.Topic is { } name ? Find(name, key.Index) : Find(key.TopicId, key.Index);

    /// <summary>
    /// Adds a topic, or updates its partitions, settings and home region. When this returns, the partitions accept appends. Does not use the disk: the first
    /// append creates a partition's folder, and an existing folder is opened when it is first used.
    /// </summary>
    /// <param name="leaderEpoch">The lowest leader epoch of the topic's partitions.</param>
    /// <param name="mayLead">
    /// False until the metadata has the registration of this start of the broker. Until then the broker does not lead partitions again that it led before: it
    /// may have lost records that other replicas have. It leads them again only in a new leader epoch.
    /// </param>
    public Topic Put(TopicImage image, LogSettings settings, int leaderEpoch, bool mayLead = true)
    {
        var topic = _byId.GetValueOrDefault(image.Id) ?? new Topic(image, settings);
        var added = topic.Update(image, settings, Options.NodeId, index => new(topic, index, _services, AssignmentOf(topic, index, leaderEpoch, mayLead)));
        if (mayLead)
        {
            DeleteEarlierLogs(topic, added);
        }

        foreach (var partition in topic.Created)
        {
            Assign(partition, AssignmentOf(topic, partition.Index, leaderEpoch, mayLead), isNew: added.Contains(partition.Index));
        }

        _byId[image.Id] = topic;
        _byName[image.Name] = topic;
        return topic;
    }

    /// <summary>See <see cref="AddedReplicas"/>.</summary>
    /// <param name="added">Gets the indexes of the empty replicas that take their places.</param>
    private void DeleteEarlierLogs(Topic topic, HashSet<int> added)
    {
        (var before, topic.RegisteredImage) = (topic.RegisteredImage, topic.Image);
        foreach (var partition in topic.Settings.IsCompacted ? topic.Created : [])
        {
            if (AddedReplicas.MustBeginEmpty(Options.NodeId, before?.Find(partition.Index), topic.Image.Partitions[partition.Index]))
            {
                // The folder goes first. Otherwise another thread could open it for the new replica.
                partition.KeepDiverged();
                Delete([partition], $"{partition.Name}");
                topic.Remove(partition.Index);
                added.Add(topic.Partitions[partition.Index].Index);
            }
        }
    }

    /// <param name="isNew">The partition was created with this assignment.</param>
    private void Assign(Partition partition, in ReplicaAssignment assignment, bool isNew)
    {
        if (partition.Role != ReplicaRole.None && !assignment.Replicas.Contains(Options.NodeId))
        {
            // This broker's replica was moved to another broker. Coordinators and fetchers learn that from the object without a log that takes its place.
            partition.KeepDiverged();
            partition.Topic.Remove(partition.Index);
            Delete([partition], $"{partition.Name}");
            (partition, isNew) = (partition.Topic.Partitions[partition.Index], true);
        }

        if (partition.Assign(assignment) || (isNew && partition.Assignment is not null))
        {
            Options.OnAssigned?.Invoke(partition);
        }

        partition.RefreshSettings();
    }

    private ReplicaAssignment AssignmentOf(Topic topic, int index, int leaderEpoch, bool mayLead)
    {
        var partition = topic.Image.Partitions[index];
        var assignment = ReplicaAssignment.Of(partition, leaderEpoch + partition.LeaderChanges, topic.Settings.AllowsUncleanLeader);
        return mayLead || assignment.Leader != Options.NodeId || assignment.Replicas.Count == 1 ? assignment : assignment with { Leader = PartitionImage.NoLeader };
    }

    /// <summary>
    /// Call this after all topics were added. Renames the folders that belong to none of them. Then opens all logs in the background, so that
    /// errors show soon. Throws <see cref="IOException"/>.
    /// </summary>
    public void CompleteOpening()
    {
        foreach (var folder in _services.Directory.UnclaimedFolders)
        {
            if (!LogNames.TryParseFolder(folder, out var topic, out var index) || Find(topic, index) is null or { Role: ReplicaRole.None })
            {
                _services.Directory.SetAside(folder);
            }
        }

        _upkeep.Start();
        _opening = Task.Run(() =>
        {
            var partitions = Topics.SelectMany(static topic => topic.Replicas).ToArray();
            Parallel.ForEach(partitions, new ParallelOptions { MaxDegreeOfParallelism = OpenersAtOnce }, (partition, loop) =>
            {
                if (_closing.IsCancellationRequested)
                {
                    loop.Stop();
                    return;
                }

                partition.OpenOrNull();
            });
        });
    }

    /// <summary>Removes a topic and deletes its logs. Waiting requests get the error UNKNOWN_TOPIC_OR_PARTITION.</summary>
    public void Remove(Guid topicId)
    {
        if (!_byId.TryRemove(topicId, out var topic))
        {
            return;
        }

        _byName.TryRemove(new KeyValuePair<string, Topic>(topic.Name, topic));
        Delete([.. topic.Created], $"topic {topic.Name}");
    }

    private void Delete(IReadOnlyList<Partition> partitions, string what)
    {
        var names = new List<TopicPartition>();
        foreach (var partition in partitions)
        {
            names.Add(partition.Name);
            try
            {
                partition.Delete();
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The folder keeps its name. If a new topic needs the name, it finds the old topic's id in the folder, and renames it then.
                Options.Logger.LogError(failure, "The folder of {Partition} could not be renamed for its deletion", partition.Name);
            }

            if (partition.Assignment is not null)
            {
                Options.OnAssigned?.Invoke(partition);
            }
        }

        try
        {
            _services.Directory.Forget(names);
            _services.Storage.SyncDirectory(Options.LogDirectory);
        }
        catch (IOException failure)
        {
            // This is not reported to OnFailure: no log has failed, and a restart would not help. Upkeep writes the checkpoints again. If the folder comes back after a
            // power failure, it still has the old topic's id.
            Options.Logger.LogWarning(failure, "The deletion of {What} could not be written down; the broker tries again", what);
        }
    }

    /// <summary>
    /// Closes all logs: syncs them, writes their checkpoints, and then notes that the shutdown was clean. The caller must have stopped the appends;
    /// later ones get the error KAFKA_STORAGE_ERROR. Never throws. If something cannot be written, logs the error, and the shutdown does not count
    /// as clean. Later calls do nothing.
    /// </summary>
    public async ValueTask CloseAsync()
    {
        if (Interlocked.Exchange(ref _isClosed, true))
        {
            return;
        }

        await _closing.CancelAsync().ConfigureAwait(false);
        await _opening.ConfigureAwait(false);
        _upkeep.Dispose();
        await Task.Run(_services.Journal.Dispose).ConfigureAwait(false);
        var partitions = Topics.SelectMany(static topic => topic.Replicas).ToArray();
        await Task.Run(() => Parallel.ForEach(partitions, new ParallelOptions { MaxDegreeOfParallelism = Math.Max(1, Options.FlusherThreads) }, Close)).ConfigureAwait(false);
        try
        {
            _services.Storage.SyncAll(Options.LogDirectory);
            foreach (var partition in partitions)
            {
                partition.NoteRecoveryPoint();
                partition.NoteHighWatermark();
            }

            _services.Directory.WriteLogStarts();
            _services.Directory.WriteRecoveryPoints();
            _services.Directory.WriteHighWatermarks();
            _services.Directory.Deletions.DeleteDue(long.MaxValue);
            if (Metrics.FailedLogs == 0 && !_services.Journal.HasFiles)
            {
                _services.Directory.MarkClean();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Options.Logger.LogError(failure, "The checkpoints could not be written; the next start checks the ends of the logs");
        }

        _services.Flushes.Dispose();
        _closing.Dispose();
    }

    /// <summary>Runs one round of upkeep. Normally, a timer does this.</summary>
    internal void RunUpkeep() => _upkeep.Run();

    /// <inheritdoc cref="FlushQueue.RunQueued"/>
    internal void RunFlushes()
    {
        _services.Journal.RunQueued();
        _services.Flushes.RunQueued();
    }

    private static void Close(Partition partition)
    {
        partition.Checkpoint(isDurable: false, isClosing: true);
        partition.Close();
    }
}
