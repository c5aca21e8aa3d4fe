using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;

namespace Tests.Simulation.Scale;

/// <summary>The replicas of a <see cref="LargeRegion"/>. All partitions have the same records, so only homes and fencing epochs change.</summary>
internal sealed class ModelReplicas
{
    /// <summary>The end offset of every partition. It is as long as those of old, busy topics, because sizes of messages depend on that.</summary>
    public const long End = 1_000_000_000_000;

    private readonly Dictionary<Guid, ReplicaState> _replicas = [];

    public void Create(Guid topicId, int partitions) => _replicas.Add(topicId, new(topicId, null, 1, [.. Enumerable.Repeat(End, partitions)]));

    public void OpenMirror(Guid topicId, int partitions, string source, long fencingEpoch) =>
        _replicas[topicId] = new(topicId, source, fencingEpoch, [.. Enumerable.Repeat(End, partitions)]);

    public AlterAnswer Alter(Guid topicId, HomeTask task)
    {
        if (!_replicas.TryGetValue(topicId, out var replica))
        {
            return new(ErrorCode.UnknownTopicId, null, [], []);
        }

        _replicas[topicId] = replica with { Source = task.HomeRegion?.Name, FencingEpoch = task.FencingEpoch };
        return new(ErrorCode.None, null, replica.Ends, []);
    }

    public IReadOnlyList<ReplicaState> Read(IReadOnlyList<Guid> topics) => [.. topics.Select(_replicas.GetValueOrDefault).OfType<ReplicaState>()];
}
