using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Kernel;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    private static readonly ImmutableSortedDictionary<string, string> NoConfigs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Applies a record of the log. If it concerns a topic or broker that no longer exists, no topic or broker changes.</summary>
    public void Apply(ClusterRecord record)
    {
        var image = record switch
        {
            ClusterRecord.ClusterFormed formed => Image with { ClusterId = formed.ClusterId },
            ClusterRecord.BrokerStarted started => Image with { BrokerEpoch = Math.Max(Image.BrokerEpoch, started.BrokerEpoch) },
            ClusterRecord.TopicCreated created => WithNew(created),
            ClusterRecord.TopicDeleted deleted => Without(deleted.Id) with { DeletedTopics = DeletedWith(deleted.Id) },
            ClusterRecord.TopicPlaced placed => WithNew(placed),
            ClusterRecord.PartitionsAdded added => With(added.Id, topic => WithMore(
                topic, topic.PartitionCount, TopicImage.OnOneBroker(_static.NodeId, Math.Max(0, added.PartitionCount - topic.PartitionCount)))),
            ClusterRecord.PartitionsPlaced placed => With(placed.TopicId, topic => WithMore(topic, placed.First, placed.Partitions)),
            ClusterRecord.PartitionChanged changed => With(changed.TopicId, topic => WithPartitions(topic, [changed])),
            ClusterRecord.BrokerRegistered { Broker: var broker } => WithBroker(broker),
            ClusterRecord.BrokerChanged changed => WithBroker(changed),
            ClusterRecord.BrokerStamped stamped => Image with { Stamps = Image.Stamps.SetItem(stamped.NodeId, stamped.Stamp) },
            ClusterRecord.BrokerRemoved removed => Image.Brokers.GetValueOrDefault(removed.NodeId)?.BrokerEpoch == removed.BrokerEpoch
                ? Image with { Brokers = Image.Brokers.Remove(removed.NodeId), Stamps = Image.Stamps.Remove(removed.NodeId) }
                : Image,
            ClusterRecord.ConfigChanged changed => WithConfig(changed),
            ClusterRecord.MirrorFenced fenced => WithMirror(fenced.TopicId, null, fenced.FencingEpoch),
            ClusterRecord.MirrorMoved moved => WithMirror(moved.TopicId, moved.Region, moved.FencingEpoch),
            ClusterRecord.HomeAltered altered => WithHome(altered),
            ClusterRecord.ProducerIdsAllocated allocated => Image with { NextProducerId = Math.Max(Image.NextProducerId, allocated.NextProducerId) },
            ClusterRecord.FeatureChanged feature => Image with { Features = Image.Features.SetItem(feature.Name, feature.Level) },
            _ => throw new InvariantBrokenException($"unknown record {record.GetType().Name}"),
        };
        Image = image with { Version = Image.Version + 1 };
    }

    /// <summary>Applies the records of one command. A topic's partitions are copied once for all changes that follow each other, such as those for a lost broker.</summary>
    public void ApplyAll(IReadOnlyList<ClusterRecord> records)
    {
        var changes = new List<ClusterRecord.PartitionChanged>();
        for (var i = 0; i < records.Count; i++)
        {
            if (records[i] is not ClusterRecord.PartitionChanged changed)
            {
                Apply(records[i]);
                continue;
            }

            changes.Add(changed);
            if (i + 1 == records.Count || (records[i + 1] as ClusterRecord.PartitionChanged)?.TopicId != changed.TopicId)
            {
                Image = With(changed.TopicId, topic => WithPartitions(topic, changes)) with { Version = Image.Version + changes.Count };
                changes.Clear();
            }
        }
    }

    /// <summary>Returns to an earlier image, because the records that were applied since could not be written.</summary>
    public void Return(ClusterImage image)
    {
        (Image, _load) = (image, BrokerLoad.In(image));
        _byCollisionKey.Clear();
        foreach (var name in image.Topics.Keys)
        {
            _byCollisionKey[TopicNames.CollisionKey(name)] = name;
        }
    }

    /// <summary>The topics that a snapshot neither has with all their partitions, nor knows to be deleted.</summary>
    public string? LostIn(ClusterImage snapshot, ClusterImage committed)
    {
        var deleted = snapshot.DeletedTopics.ToHashSet();
        var lost = committed.Topics.Values.Where(topic => snapshot.Find(topic.Id) is { } kept ? kept.PartitionCount < topic.PartitionCount : !deleted.Contains(topic.Id)).ToList();
        return lost.Count == 0 ? null : $"partitions of {lost[0].Name}{(lost.Count > 1 ? $" and of {lost.Count - 1} more topics" : "")}";
    }

    /// <summary>Replaces everything by a snapshot: the records that rebuild an image, and the version that the image had.</summary>
    public void Restore(IEnumerable<ClusterRecord> snapshot, long version)
    {
        Return(ClusterImage.Empty);
        foreach (var record in snapshot)
        {
            Apply(record);
        }

        Image = Image with { Version = version };
    }

    /// <summary>The records that rebuild an image from nothing. Applied to an empty ledger they give the same image, but for its version.</summary>
    public static IEnumerable<ClusterRecord> SnapshotOf(ClusterImage image)
    {
        if (image.ClusterId.Length > 0)
        {
            yield return new ClusterRecord.ClusterFormed(image.ClusterId);
        }

        if (image.BrokerEpoch >= 0)
        {
            yield return new ClusterRecord.BrokerStarted(image.BrokerEpoch);
        }

        if (image.NextProducerId > 0)
        {
            yield return new ClusterRecord.ProducerIdsAllocated(image.NextProducerId);
        }

        foreach (var (name, level) in image.Features)
        {
            yield return new ClusterRecord.FeatureChanged(name, level);
        }

        foreach (var (resource, configs) in image.Configs)
        {
            foreach (var (name, value) in configs)
            {
                yield return new ClusterRecord.ConfigChanged(resource, name, value);
            }
        }

        foreach (var broker in image.Brokers.Values)
        {
            yield return new ClusterRecord.BrokerRegistered(broker);
        }

        foreach (var (nodeId, stamp) in image.Stamps)
        {
            yield return new ClusterRecord.BrokerStamped(nodeId, stamp);
        }

        foreach (var id in image.DeletedTopics)
        {
            yield return new ClusterRecord.TopicDeleted(id);
        }

        foreach (var topic in image.Topics.Values)
        {
            if (topic.HomeEpoch == 0 && topic.EarlierHomes.IsEmpty)
            {
                yield return RecordOf(topic);
                continue;
            }

            yield return RecordOf(topic with { Mirror = null });
            foreach (var region in topic.EarlierHomes.Add(topic.Mirror?.Region))
            {
                yield return new ClusterRecord.HomeAltered(topic.Id, region, topic.FencingEpoch);
            }
        }
    }

    private static ClusterRecord.TopicPlaced RecordOf(TopicImage topic)
        => new(topic.Id, topic.Name, topic.Partitions, [.. topic.Configs], topic.Mirror, topic.FirstLeaderEpoch);

    /// <summary>Reads a topic of an older log, written when this was the cluster's only broker: all partitions are on this broker.</summary>
    private ClusterImage WithNew(ClusterRecord.TopicCreated created) => WithNew(new ClusterRecord.TopicPlaced(
        created.Id, created.Name, TopicImage.OnOneBroker(_static.NodeId, created.PartitionCount), created.Configs, created.Mirror, created.FirstLeaderEpoch));

    private ClusterImage WithNew(ClusterRecord.TopicPlaced placed)
    {
        if (Image.TopicsById.ContainsKey(placed.Id) || Image.Topics.ContainsKey(placed.Name))
        {
            return Image;
        }

        var configs = NoConfigs.SetItems(placed.Configs);
        _byCollisionKey[TopicNames.CollisionKey(placed.Name)] = placed.Name;
        _load.Count(placed.Partitions.AsSpan(), 1);
        return With(new TopicImage(placed.Id, placed.Name, placed.Partitions, configs, placed.FirstLeaderEpoch, placed.Mirror));
    }

    private TopicImage WithMore(TopicImage topic, int first, ImmutableArray<PartitionImage> more)
    {
        if (first != topic.PartitionCount || more.IsEmpty)
        {
            return topic;
        }

        _load.Count(more.AsSpan(), 1);
        return topic with { Partitions = topic.Partitions.AddRange(more) };
    }

    private TopicImage WithPartitions(TopicImage topic, IReadOnlyList<ClusterRecord.PartitionChanged> changes)
    {
        PartitionImage[]? partitions = null;
        foreach (var (_, index, state) in changes)
        {
            if (topic.Find(index) is { } before && (partitions?[index] ?? before) is var present && state.PartitionEpoch > present.PartitionEpoch)
            {
                _load.Count([present], -1);
                _load.Count([state], 1);
                (partitions ??= [.. topic.Partitions])[index] = state;
            }
        }

        return partitions is null ? topic : topic with { Partitions = ImmutableCollectionsMarshal.AsImmutableArray(partitions) };
    }

    private ClusterImage WithBroker(BrokerImage broker)
        => Image.Brokers.GetValueOrDefault(broker.NodeId) is { } present && present.BrokerEpoch > broker.BrokerEpoch
            ? Image
            : Image with { Brokers = Image.Brokers.SetItem(broker.NodeId, broker) };

    private ClusterImage WithBroker(ClusterRecord.BrokerChanged changed)
        => Image.Brokers.GetValueOrDefault(changed.NodeId) is { } present && present.BrokerEpoch == changed.BrokerEpoch
            ? Image with { Brokers = Image.Brokers.SetItem(changed.NodeId, present with { IsFenced = changed.IsFenced, IsShuttingDown = changed.IsShuttingDown }) }
            : Image;

    private ClusterImage Without(Guid id)
    {
        if (Image.Find(id) is not { } topic)
        {
            return Image;
        }

        _byCollisionKey.Remove(TopicNames.CollisionKey(topic.Name));
        _load.Count(topic.Partitions.AsSpan(), -1);
        return Image with { Topics = Image.Topics.Remove(topic.Name), TopicsById = Image.TopicsById.Remove(id) };
    }

    private ImmutableList<Guid> DeletedWith(Guid id) => (Image.DeletedTopics.Count < Limits.MaxRememberedDeletions ? Image.DeletedTopics : Image.DeletedTopics.RemoveAt(0)).Add(id);

    private ClusterImage With(TopicImage topic)
        => Image with { Topics = Image.Topics.SetItem(topic.Name, topic), TopicsById = Image.TopicsById.SetItem(topic.Id, topic) };

    private ClusterImage With(Guid id, Func<TopicImage, TopicImage> change) => Image.Find(id) is { } topic ? With(change(topic)) : Image;

    private ClusterImage WithConfig(ClusterRecord.ConfigChanged changed)
    {
        if (changed.Resource.Type == ConfigResourceType.Topic)
        {
            return Image.Find(changed.Resource.Name) is { } topic ? With(topic with { Configs = Changed(topic.Configs, changed) }) : Image;
        }

        var configs = Changed(Image.Configs.GetValueOrDefault(changed.Resource, NoConfigs), changed);
        return Image with
        {
            Configs = configs.IsEmpty ? Image.Configs.Remove(changed.Resource) : Image.Configs.SetItem(changed.Resource, configs),
        };
    }

    private ClusterImage WithMirror(Guid id, string? region, long fencingEpoch) => With(id, topic =>
        topic.Mirror is { } mirror && fencingEpoch >= mirror.FencingEpoch
            ? topic with { Mirror = new MirrorOrigin(region ?? mirror.Region, fencingEpoch), EarlierHomes = fencingEpoch > mirror.FencingEpoch ? [] : topic.EarlierHomes }
            : topic);

    private static ImmutableSortedDictionary<string, string> Changed(ImmutableSortedDictionary<string, string> configs, ClusterRecord.ConfigChanged changed)
        => changed.Value is { } value ? configs.SetItem(changed.Name, value) : configs.Remove(changed.Name);
}
