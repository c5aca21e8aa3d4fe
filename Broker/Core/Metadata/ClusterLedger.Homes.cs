using System.Globalization;
using Broker.Core.Configs;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    /// <summary>
    /// A topic whose home is another region is a mirror: it refuses producers' writes and accepts the link's appends. So the old home becomes a mirror of the
    /// new home before the new home accepts any write.
    /// </summary>
    private Decision<ClusterRecord, ClusterReply> AlterHome(ClusterCommand.AlterHome alter)
    {
        if (Image.Find(alter.TopicId) is not { } topic)
        {
            return new([], new ClusterReply.HomeAltered(ErrorCode.UnknownTopicId, "The cluster has no topic with this id.", -1));
        }

        var present = topic.FencingEpoch;
        if (alter.FencingEpoch < present)
        {
            return new([], new ClusterReply.HomeAltered(ErrorCode.FencedLeaderEpoch, $"Fencing epoch {alter.FencingEpoch} is below {present}.", present));
        }

        if (alter.DeletesMirror)
        {
            return DeleteMirror(topic);
        }

        var reply = new ClusterReply.HomeAltered(ErrorCode.None, null, alter.FencingEpoch);
        var changesLease = alter.Region is null && alter.NeedsLease != topic.NeedsLease;
        var changesFailover = alter.Region is null && alter.LastFailover != topic.LastFailover;
        if (topic.Mirror?.Region == alter.Region && alter.FencingEpoch == present && !changesLease && !changesFailover)
        {
            return new([], reply);
        }

        // The request is late, or comes from a control node that shows an older state after a power failure. If a home that has reported its end offsets accepted writes
        // again, these would be lost.
        if (alter.FencingEpoch == present && topic.EarlierHomes.Contains(alter.Region))
        {
            return new([], new ClusterReply.HomeAltered(
                ErrorCode.FencedLeaderEpoch, $"Topic '{topic.Name}' has already gone beyond this step of fencing epoch {present}.", present));
        }

        var records = new List<ClusterRecord> { new ClusterRecord.HomeAltered(topic.Id, alter.Region, alter.FencingEpoch) };
        var resource = new ConfigResource(ConfigResourceType.Topic, topic.Name);
        if (changesLease)
        {
            records.Add(new ClusterRecord.ConfigChanged(resource, TopicImage.LeaseConfig, alter.NeedsLease ? "true" : null));
        }

        if (changesFailover)
        {
            records.Add(new ClusterRecord.ConfigChanged(
                resource, TopicImage.FailoverConfig, alter.LastFailover > 0 ? alter.LastFailover.ToString(CultureInfo.InvariantCulture) : null));
            records.Add(new ClusterRecord.ConfigChanged(resource, TopicImage.AbortsConfig, alter.LastFailover > 0 ? "true" : null));
        }

        if (alter.Region is null && topic.Mirror is not null)
        {
            records.AddRange(WithoutHomeDefaults(topic, resource));
            records.AddRange(WithHigherEpochs(topic, alter));
        }

        return new(records, reply);
    }

    /// <summary>
    /// Where this cluster has another default than the former home, the topic gets the former value as its own setting. It gets that
    /// first, because a broker may apply the records one by one.
    /// </summary>
    private IEnumerable<ClusterRecord> WithoutHomeDefaults(TopicImage topic, ConfigResource resource)
    {
        var view = View;
        foreach (var (name, value) in HomeDefaults.In(topic.Configs))
        {
            if (!topic.Configs.ContainsKey(name) && TopicConfigs.Find(name) is { } setting && view.DefaultOf(setting) != value)
            {
                yield return new ClusterRecord.ConfigChanged(resource, name, value);
            }

            yield return new ClusterRecord.ConfigChanged(resource, HomeDefaults.Prefix + name, null);
        }
    }

    /// <summary>The request may have waited in a frozen broker, while the mirror was added again and became the home.</summary>
    private Decision<ClusterRecord, ClusterReply> DeleteMirror(TopicImage topic)
    {
        if (topic.Mirror is null)
        {
            return new([], new ClusterReply.HomeAltered(ErrorCode.FencedLeaderEpoch, $"This cluster is the home of topic '{topic.Name}'.", topic.FencingEpoch));
        }

        var (records, reply) = DeleteTopics(new([new(null, topic.Id)]));
        return new(records, ((ClusterReply.Topics)reply).Results[0] is { Error: not ErrorCode.None } refused
            ? new ClusterReply.HomeAltered(refused.Error, refused.Message, topic.FencingEpoch)
            : new ClusterReply.HomeAltered(ErrorCode.UnknownTopicId, "The mirror is deleted.", -1));
    }

    /// <inheritdoc cref="HomeEpochs.FirstLeaderEpochOf"/>
    public static int FirstLeaderEpochOf(long fencingEpoch) => HomeEpochs.FirstLeaderEpochOf(fencingEpoch);

    /// <summary>
    /// A mirrored log has its source's leader epochs. Records that this cluster writes from now on get higher ones: above those in the log, and above those of
    /// earlier homes' records that never reached the log.
    /// </summary>
    private IEnumerable<ClusterRecord> WithHigherEpochs(TopicImage topic, ClusterCommand.AlterHome alter)
    {
        var first = FirstLeaderEpochOf(alter.FencingEpoch);
        for (var i = 0; i < topic.PartitionCount; i++)
        {
            var partition = topic.Partitions[i];
            var present = Image.LeaderEpochOf(topic, i);
            var next = Math.Max(first, 1 + Math.Max(present, i < alter.LogEpochs.Count ? alter.LogEpochs[i] : -1));
            yield return new ClusterRecord.PartitionChanged(
                topic.Id, i, partition with { LeaderChanges = partition.LeaderChanges + next - present, PartitionEpoch = partition.PartitionEpoch + 1 });
        }
    }

    /// <summary>
    /// A new partition of a topic whose home has moved here. Its leader epochs begin in this home's range, because an earlier home may have the partition, too.
    /// </summary>
    private PartitionImage InHome(TopicImage topic, PartitionImage partition) => topic.HomeEpoch == 0
        ? partition
        : partition with { LeaderChanges = Math.Max(0, FirstLeaderEpochOf(topic.HomeEpoch) - Image.LeaderEpochOf(topic)) };

    /// <summary>All changes are decided on the same image, so a second one for a topic would not see the first.</summary>
    private Decision<ClusterRecord, ClusterReply> AlterHomes(ClusterCommand.AlterHomes alter)
    {
        var seen = new HashSet<Guid>();
        var repeated = new ClusterReply.HomeAltered(ErrorCode.InvalidRequest, "The request names the topic twice.", -1);
        var decisions = alter.Changes.Select(change => seen.Add(change.TopicId) ? AlterHome(change) : new([], repeated)).ToList();
        return new(
            [.. decisions.SelectMany(static decision => decision.Records)],
            new ClusterReply.HomesAltered(decisions.ConvertAll(static decision => (ClusterReply.HomeAltered)decision.Reply)));
    }

    private ClusterImage WithHome(ClusterRecord.HomeAltered altered) => With(altered.TopicId, topic => topic with
    {
        Mirror = altered.Region is { } region ? new MirrorOrigin(region, altered.FencingEpoch) : null,
        HomeEpoch = altered.Region is null ? altered.FencingEpoch : 0,

        // A topic's first home has the fencing epoch 1, although it was never told so.
        EarlierHomes = altered.FencingEpoch != (topic.Mirror?.FencingEpoch ?? Math.Max(1, topic.HomeEpoch)) ? []
            : altered.Region == topic.Mirror?.Region ? topic.EarlierHomes
            : topic.EarlierHomes.Add(topic.Mirror?.Region),
    });
}
