using Kernel.Machines;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    /// <summary>
    /// Adds the elections that follow from changed settings. With a lower min.insync.replicas, a leader may commit records that the replicas outside the ISR lack,
    /// so these are no longer eligible, even if the setting is raised again later. With unclean.leader.election.enable, a partition without a leader can get one.
    /// </summary>
    private Decision<ClusterRecord, ClusterReply> WithElections(Decision<ClusterRecord, ClusterReply> decision)
    {
        if (!decision.Records.Any(ChangesElections))
        {
            return decision;
        }

        var after = new ClusterLedger(_static) { Image = Image };
        after.ApplyAll(decision.Records);

        // A broker's setting is the default of all topics.
        var changed = decision.Records.Where(ChangesElections).Cast<ClusterRecord.ConfigChanged>().Select(static record => record.Resource).Distinct().ToList();
        var elections = new List<ClusterRecord>();
        after.Settle(
            changed.TrueForAll(static resource => resource.Type == ConfigResourceType.Topic)
                ? changed.Select(resource => after.Image.Find(resource.Name)).OfType<TopicImage>()
                : after.Image.Topics.Values,
            static (_, partition) => partition.Leader == PartitionImage.NoLeader || !partition.Eligible.IsEmpty ? partition : null,
            after.Image.IsActive,
            elections);
        return elections.Count == 0 ? decision : decision with { Records = [.. decision.Records, .. elections] };
    }

    private static bool ChangesElections(ClusterRecord record) =>
        record is ClusterRecord.ConfigChanged { Name: "min.insync.replicas" or "unclean.leader.election.enable" };
}
