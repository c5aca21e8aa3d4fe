using Federation.Core.Homes;

namespace Tests.Simulation.Federated.Checks;

/// <summary>What has to hold during a failover, while the old home is away. Disks do not show it for compacted topics.</summary>
internal static class FailoverChecks
{
    /// <summary>Only an operator gives up records that the mirrors have had for long, or that the new home has lost.</summary>
    /// <param name="mirrored">The records on the disks of the mirrors, when an automatic failover begins.</param>
    /// <param name="lost">The records that the new home had before it got empty disks.</param>
    public static void RequireHistory(World world, TopicPlan topic, IEnumerable<int> mirrored, IReadOnlySet<int> lost)
    {
        var missing = Missing(world, topic, mirrored).FirstOrDefault(write => write.WasAudited == true || lost.Contains(write.Id));
        Rules.Require("N7", missing is null, $"{topic} fails over by itself, although no mirror has {missing}");
    }

    /// <param name="held">The records on the disks of the new home, when the failover has ended.</param>
    public static void RequireReport(World world, TopicPlan topic, FederatedTopic state, IEnumerable<int> held)
    {
        var missing = Missing(world, topic, held).FirstOrDefault();
        Rules.Require("N2", missing is null || LossRules.Open(state).Any(), $"the new home lacks {missing}, and no report is open");
    }

    private static IEnumerable<Write> Missing(World world, TopicPlan topic, IEnumerable<int> held) =>
        world.History.Writes.Where(write => write.Topic == topic && write.IsOwed && !topic.IsCompacted)
            .ExceptBy(held, static one => one.Id);
}
