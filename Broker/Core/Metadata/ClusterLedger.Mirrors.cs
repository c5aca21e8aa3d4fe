using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Tiering;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    private Decision<ClusterRecord, ClusterReply> OpenMirror(ClusterCommand.OpenMirror open)
    {
        Decision<ClusterRecord, ClusterReply> Refused(ErrorCode error, string message) => new([], new ClusterReply.MirrorOpened(error, message, null));

        if (open.TopicId == Guid.Empty || open.Region.Length == 0 || open.FencingEpoch < 0 || open.PartitionCount is < 1 or > Limits.MaxPartitionsPerRequest)
        {
            return Refused(
                ErrorCode.InvalidRequest,
                $"A mirror needs a topic id, a region, a fencing epoch from 0 and 1 to {Limits.MaxPartitionsPerRequest} partitions.");
        }

        var (configs, remark) = MirrorConfigs(open);
        var mirror = new MirrorOrigin(open.Region, open.FencingEpoch);
        if (Image.Find(open.TopicId) is not { } topic)
        {
            if (open.IsKnown)
            {
                return Refused(ErrorCode.RequestTimedOut, $"The broker has not applied the deletion of topic '{open.Name}' yet.");
            }

            if (WhyNameRefused(open.Name) is var (error, why) && error != ErrorCode.None)
            {
                return Refused(error, why);
            }

            var (partitions, placeError, placeMessage) = PlaceMirror(open.PartitionCount, []);
            if (placeError != ErrorCode.None)
            {
                return Refused(placeError, placeMessage);
            }

            // A restore names the generation that it has found in the store.
            if (open.Configs.FirstOrDefault(static config => config.Key == RemoteGenerations.Config).Value is { } generation)
            {
                configs = configs.SetItem(RemoteGenerations.Config, generation);
            }

            configs = RemoteGenerations.Advance(Image, open.TopicId, present: null, configs, records: []);
            var made = NewImage(open.TopicId, open.Name, partitions, configs, mirror).Topic!;
            return new([RecordOf(made)], new ClusterReply.MirrorOpened(ErrorCode.None, remark, made));
        }

        // This cluster was the topic's home, and was unreachable while the home moved. AlterHome makes it a mirror, once it has stopped accepting writes.
        if (topic.Name == open.Name && topic.Mirror is null && open.FencingEpoch > Math.Max(1, topic.HomeEpoch))
        {
            return Refused(ErrorCode.OperationNotAttempted, $"Topic '{topic.Name}' still accepts writes here, but its home is now {open.Region}.");
        }

        if (topic.Name != open.Name || topic.Mirror is not { } present)
        {
            return Refused(ErrorCode.TopicAlreadyExists, $"Topic '{topic.Name}' has this id and is not a mirror of '{open.Name}'.");
        }

        if (open.FencingEpoch < present.FencingEpoch)
        {
            return Refused(ErrorCode.FencedLeaderEpoch, $"Fencing epoch {open.FencingEpoch} is below {present.FencingEpoch}.");
        }

        // Two regions claim to be the home with the same fencing epoch. The first one stays the home.
        if (open.Region != present.Region && open.FencingEpoch == present.FencingEpoch)
        {
            return Refused(ErrorCode.FencedLeaderEpoch, $"Region {present.Region} is home under fencing epoch {present.FencingEpoch}.");
        }

        var records = new List<ClusterRecord>();
        if (open.Region != present.Region)
        {
            records.Add(new ClusterRecord.MirrorMoved(topic.Id, open.Region, open.FencingEpoch));
        }
        else if (open.FencingEpoch > present.FencingEpoch)
        {
            records.Add(new ClusterRecord.MirrorFenced(topic.Id, open.FencingEpoch));
        }

        var all = topic.Partitions;
        if (open.PartitionCount > topic.PartitionCount)
        {
            var (more, placeError, placeMessage) = PlaceMirror(open.PartitionCount - topic.PartitionCount, topic.Partitions);
            if (placeError != ErrorCode.None)
            {
                return Refused(placeError, placeMessage);
            }

            records.Add(new ClusterRecord.PartitionsPlaced(topic.Id, topic.PartitionCount, more));
            all = all.AddRange(more);
        }

        configs = topic.WithOwn(RemoteConfigs.ForMirror(ForeignTopicConfigs.WithLocal(configs, topic.Configs), topic.Configs));
        configs = RemoteGenerations.Advance(Image, topic.Id, RemoteGenerations.Of(topic.Configs), configs, records);
        Record(new ConfigResource(ConfigResourceType.Topic, topic.Name), topic.Configs, configs, records);
        return new(records, new ClusterReply.MirrorOpened(ErrorCode.None, remark, topic with { Mirror = mirror, Partitions = all, Configs = configs }));
    }

    /// <summary>The source's settings that this cluster supports, and a readable remark on the others.</summary>
    private (ImmutableSortedDictionary<string, string> Configs, string? Remark) MirrorConfigs(ClusterCommand.OpenMirror open)
    {
        var (configs, remarks) = ForeignTopicConfigs.Read([.. open.Configs.Where(static config => config.Key != RemoteGenerations.Config)]);
        if (WhyIllegalTogether(configs) is { } problem)
        {
            // Combined with this cluster's defaults, the source's settings are not legal. A mirror may be compacted later than its source, but never sooner.
            configs = configs.Remove(RemoteConfigs.Enable);
            configs = WhyIllegalTogether(configs) is null ? configs : configs.SetItem("max.compaction.lag.ms", $"{long.MaxValue}");
            remarks = remarks.Add(problem);
        }

        return (configs, remarks.IsEmpty ? null : ConfigDefinition.Shown(string.Join("; ", remarks)));
    }

    /// <summary>Places a mirrored topic's partitions, with as many replicas as a new topic gets in this cluster.</summary>
    private (ImmutableArray<PartitionImage> Partitions, ErrorCode Error, string Message) PlaceMirror(int count, ImmutableArray<PartitionImage> present)
    {
        var factor = present.IsEmpty ? View.Int("default.replication.factor") : present[0].Replicas.Count;
        return Place(count, factor, present, new ReplicaPlacement(Image, _load, (ulong)Image.Version));
    }

    private Decision<ClusterRecord, ClusterReply> FenceMirror(ClusterCommand.FenceMirror fence)
    {
        if (Image.Find(fence.TopicId)?.Mirror is not { } present)
        {
            return new([], new ClusterReply.Fenced(ErrorCode.UnknownTopicId, -1));
        }

        return fence.FencingEpoch <= present.FencingEpoch
            ? new([], new ClusterReply.Fenced(ErrorCode.None, present.FencingEpoch))
            : new([new ClusterRecord.MirrorFenced(fence.TopicId, fence.FencingEpoch)], new ClusterReply.Fenced(ErrorCode.None, fence.FencingEpoch));
    }
}
