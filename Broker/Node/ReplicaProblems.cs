using Broker.Node.Partitions;

namespace Broker.Node;

/// <summary>The problems of a broker's replicas.</summary>
internal static class ReplicaProblems
{
    /// <summary>The topics whose producers wait longer than usual for other regions, with the reasons.</summary>
    public static IEnumerable<BrokerProblem> OfRpo(PartitionTable partitions) => partitions.Topics.Where(static topic => topic.Settings.Rpo is not null)
        .Select(static topic => (topic.Name, Why: topic.Replicas.Select(static partition => partition.RpoTrouble).FirstOrDefault(static why => why is not null)))
        .Where(static topic => topic.Why is not null).Select(static topic => new BrokerProblem(BrokerProblemKind.Rpo, $"producers to {topic.Name} wait: {topic.Why}", topic.Name));

    /// <summary>One problem for each folder with records that a follower had to remove.</summary>
    public static IEnumerable<BrokerProblem> OfKept(PartitionTable partitions) => partitions.KeptFolders.Select(static folder =>
        new BrokerProblem(BrokerProblemKind.KeptRecords, $"a leader lacked records that may have been acknowledged. They are in {folder}"));

    /// <summary>One problem for each topic, with the names of the partitions' folders.</summary>
    public static IEnumerable<BrokerProblem> OfDiverged(PartitionTable partitions) => partitions.Topics.SelectMany(static topic => topic.Replicas)
        .Where(static partition => partition.HasDiverged)
        .GroupBy(static partition => partition.Topic.Name, static partition => partition.Name)
        .Select(static topic => new BrokerProblem(
            BrokerProblemKind.Diverged, $"the replicas of {string.Join(", ", topic)} have committed records that their leaders lack, and do not follow", topic.Key));
}
