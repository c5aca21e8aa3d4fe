using Kernel;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    private Decision<ClusterRecord, ClusterReply> CreatePartitions(ClusterCommand.CreatePartitions command)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var repeated = command.Topics.Select(t => t.Name).Where(name => !seen.Add(name)).ToHashSet(StringComparer.Ordinal);
        var records = new List<ClusterRecord>();
        var results = new List<TopicResult>(command.Topics.Count);
        var added = 0L;
        var placement = new Lazy<ReplicaPlacement>(() => new ReplicaPlacement(Image, _load, (ulong)Image.Version));
        foreach (var wanted in command.Topics)
        {
            var result = repeated.Contains(wanted.Name)
                ? new TopicResult(wanted.Name, Guid.Empty, ErrorCode.InvalidRequest, "Duplicate topic name.")
                : Decide(wanted, placement);
            if (result.Topic is { } topic)
            {
                var first = Image.Find(topic.Id)!.PartitionCount;
                added += topic.PartitionCount - first;
                if (added > Limits.MaxPartitionsPerRequest)
                {
                    return TooMany(command.Topics.Select(t => t.Name));
                }

                records.Add(new ClusterRecord.PartitionsPlaced(topic.Id, first, topic.Partitions[first..]));
            }

            results.Add(result);
        }

        return new(command.ValidateOnly ? [] : records, new ClusterReply.Topics(results));
    }

    private TopicResult Decide(MorePartitions wanted, Lazy<ReplicaPlacement> placement)
    {
        TopicResult Refused(ErrorCode error, string message) => new(wanted.Name, Guid.Empty, error, message);

        if (Image.Find(wanted.Name) is not { } topic)
        {
            // Without a text, as in Kafka.
            return new TopicResult(wanted.Name, Guid.Empty, ErrorCode.UnknownTopicOrPartition);
        }

        if (wanted.Count <= topic.PartitionCount)
        {
            return Refused(ErrorCode.InvalidPartitions, wanted.Count == topic.PartitionCount
                ? $"Topic already has {topic.PartitionCount} partition(s)."
                : $"The topic {topic.Name} currently has {topic.PartitionCount} partition(s); {wanted.Count} would not be an increase.");
        }

        // The number of partitions determines which one holds a group. With another number, most groups would lose their committed offsets.
        if (topic.IsInternal)
        {
            return Refused(ErrorCode.PolicyViolation, $"Topic {topic.Name} belongs to the broker and cannot be given more partitions.");
        }

        // A mirror must have the same partitions as its source. Another one would stay empty. And if this cluster became the home, producers would send some keys to
        // another partition than before.
        if (topic.Mirror is { } mirror)
        {
            return Refused(ErrorCode.PolicyViolation, $"Topic {topic.Name} is a mirror; its home is region {mirror.Region}.");
        }

        var more = wanted.Count - topic.PartitionCount;
        if (wanted.Assignments is not { } assignments)
        {
            var (placed, error, message) = Place(more, topic.Partitions[0].Replicas.Count, topic.Partitions, placement.Value);
            return error == ErrorCode.None ? Grown(topic, placed) : Refused(error, message);
        }

        if (assignments.Count != more)
        {
            return Refused(
                ErrorCode.InvalidReplicaAssignment,
                $"Attempted to add {more} additional partition(s), but {assignments.Count} assignment(s) were specified.");
        }

        var factor = topic.Partitions[0].Replicas.Count;
        var refusals = assignments.Select(brokers => WhyIllegal(brokers) ?? WhyNoLeader(brokers) ?? WhyNotLike(factor, brokers));
        return refusals.FirstOrDefault(why => why is not null) is { } illegal
            ? Refused(ErrorCode.InvalidReplicaAssignment, illegal)
            : Grown(topic, assignments.Select(NewPartition));
    }

    private TopicResult Grown(TopicImage topic, IEnumerable<PartitionImage> more) => new(
        topic.Name, topic.Id, ErrorCode.None, null, topic with { Partitions = topic.Partitions.AddRange(more.Select(partition => InHome(topic, partition))) });
}
