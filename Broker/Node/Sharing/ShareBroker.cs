using System.Collections.Concurrent;
using Broker.Core.Groups.Modern;
using Broker.Node.Groups;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Hosting;
using Protocol.Wire;

namespace Broker.Node.Sharing;

/// <summary>Delivers the records of the partitions that this broker leads to share groups (KIP-932). One for each broker. Thread-safe.</summary>
internal sealed class ShareBroker : IAsyncDisposable
{
    private readonly ConcurrentDictionary<(string GroupId, PartitionId Id), SharedLog> _logs = new();
    private readonly PartitionTable _partitions;

    public ShareBroker(BrokerOptions options, PartitionTable partitions, MetadataStore metadata, GroupCoordinator groups, TimingWheel wheel)
    {
        (_partitions, Groups, Wheel, Clock) = (partitions, groups, wheel, options.Clock);
        (States, DeadLetters, Sessions) = (new(options, metadata, groups), new(options, metadata, partitions), new(this));
    }

    public GroupCoordinator Groups { get; }

    public TimingWheel Wheel { get; }

    public Clock Clock { get; }

    public ShareStateCalls States { get; }

    public DeadLetterWriter DeadLetters { get; }

    public ShareSessions Sessions { get; }

    /// <summary>The partition if this broker leads it, or the error for the client.</summary>
    public (Partition? Partition, ErrorCode Error) FindLed(PartitionId id) =>
        _partitions.FindTopic(id.TopicId) is not { } topic ? (null, ErrorCode.UnknownTopicId)
        : topic.Find(id.Index) is not { IsDeleted: false } partition ? (null, ErrorCode.UnknownTopicOrPartition)
        : !partition.IsLeader || partition.IsIsolated || !partition.HasLog ? (null, ErrorCode.NotLeaderOrFollower)
        : (partition, ErrorCode.None);

    /// <summary>Another broker that leads the partition, and its epoch; -1 for both if none is known.</summary>
    public (int Leader, int Epoch) LeaderOf(PartitionId id) => _partitions.Find(id.TopicId, id.Index) is { IsLeader: false, Leader: >= 0 } partition ? (partition.Leader, partition.AssignedEpoch) : (-1, -1);

    /// <summary>Null if no member reads the partition, and none holds its records.</summary>
    public SharedLog? Find(string groupId, PartitionId id) => _logs.GetValueOrDefault((groupId, id));

    /// <summary>Lets a session read a partition until it calls <see cref="SharedLog.Detach"/>.</summary>
    public SharedLog Attach(ShareSession session, Partition partition)
    {
        while (true)
        {
            // A log that is dropped removes itself before it refuses.
            var log = _logs.GetOrAdd((session.GroupId, new(partition.Topic.Id, partition.Index)), _ => new SharedLog(this, session.GroupId, partition));
            if (log.TryAttach(session))
            {
                return log;
            }
        }
    }

    public void Remove(SharedLog log) => _logs.TryRemove(KeyValuePair.Create((log.GroupId, log.Id), log));

    /// <summary>One problem for each group and topic whose dead letters cannot be stored.</summary>
    public IEnumerable<BrokerProblem> Problems() => _logs.Values
        .Select(static log => (log.GroupId, Topic: log.TopicOfGroup, Why: log.DeadLetterProblem)).Where(static log => log.Why is not null)
        .DistinctBy(static log => (log.GroupId, log.Topic))
        .Select(static log => new BrokerProblem(BrokerProblemKind.DeadLetters, $"share group {log.GroupId} cannot park records of {log.Topic}: {log.Why}", log.Topic));

    public void WriteMetrics(MetricWriter metrics)
    {
        metrics.Write("broker_share_sessions", "gauge", "Share sessions that are open.", Sessions.Count);
        metrics.Write("broker_share_partitions", "gauge", "Partitions that share groups read, counted once for each group.", _logs.Count);
        metrics.Write("broker_dead_letters_total", "counter", "Dead letters that the broker has written for share groups.", DeadLetters.Written);
        metrics.Write("broker_dead_letter_problems", "gauge", "Pairs of a share group and a topic whose dead letters cannot be stored.", Problems().Count());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var log in _logs.Values)
        {
            log.Stop();
        }

        await States.DisposeAsync().ConfigureAwait(false);
        await DeadLetters.DisposeAsync().ConfigureAwait(false);
    }
}
