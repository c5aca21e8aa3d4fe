using Federation.Core.Health;
using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>
/// An operator who reads `fed status` after the faults, and takes only the steps that its findings name. So if something is stuck without a finding, or the advice does not work,
/// the checks at the end of the run fail (N6).
/// </summary>
internal sealed class StatusAdvice(HomeSimulation world)
{
    /// <summary>The batches that the operator has saved with a consumer.</summary>
    public HashSet<long> Saved { get; } = [];

    private FederationImage Image => world.Control.Image;

    /// <summary>Takes the next step for each topic that a cluster lacks, or whose name another topic has there. Returns false if there is none.</summary>
    public bool RepairTopics() => Findings().Where(static finding => finding is { Subject.Kind: "topic", Region: not null }).GroupBy(static finding => finding.Subject.Name)
        .Select(same => Image.Topics.TryGetValue(same.Key, out var topic) && Repair(topic, [.. same])).ToList().Contains(true);

    /// <summary>Reconciles the forks, or discards those of a compacted topic, and closes the loss reports. Then no finding may remain.</summary>
    public void SettleForksAndReports()
    {
        var (verb, settled) = world.Compaction is null ? ("reconcile", ForkState.Reconciled) : ("discard", ForkState.Discarded);
        foreach (var (topic, words) in Commands(FindingKind.ForkWaiting, verb))
        {
            world.Events.Add($"fork {settled}");
            Execute(new FederationCommand.SettleFork(HomeSimulation.Tenant, topic.Name, words[0], Discard: settled == ForkState.Discarded));
            Invariant.Require("N6", world.RunUntil(() => ForkRules.Find(Image.Topics[topic.ClusterName], words[0])!.State == settled), $"{words[0]} is not {settled}");
        }

        foreach (var (_, words) in Commands(FindingKind.LossOpen, "close"))
        {
            world.Events.Add("loss report closed");
            Execute(new FederationCommand.CloseLoss(HomeSimulation.Tenant, words[0], words[^1]));
        }

        Invariant.Require("N6", world.RunUntil(() => Findings().Count == 0), $"after the advice, {Findings()[0].Evidence}");
        foreach (var topic in world.Topics.Where(topic => !topic.IsForgotten && settled == ForkState.Reconciled))
        {
            topic.Checks.AdviceFollowed();
        }
    }

    private static bool Says(Finding finding, string step) => $"{finding.Evidence} {finding.Remedy}".Contains(step, StringComparison.Ordinal);

    private List<Finding> Findings() =>
        [.. TopicChecks.Of(Image, world.Clock.GetUtcNow().ToUnixTimeMilliseconds()), .. world.Hosts.SelectMany(static host => host.Findings())];

    /// <summary>The arguments of `fed moves VERB` in the remedies.</summary>
    private IEnumerable<(FederatedTopic Topic, string[] Words)> Commands(FindingKind kind, string verb) => Findings().Where(finding => finding.Code == kind.Code)
        .Select(finding => (Image.Topics[finding.Subject.Name], finding.Remedy.Split($"`fed moves {verb} ")[1].Split('`')[0].Split(' ')));

    private bool Repair(FederatedTopic topic, List<Finding> findings)
    {
        findings.ForEach(finding => world.Note($"status: {finding.Code} in {finding.Region}: {finding.Evidence}"));
        var last = world.Topics.Single(other => other.Image.ClusterName == topic.ClusterName).Image;
        if (findings.Exists(static finding => Says(finding, "take the new one over with")) && Adopt(topic, last))
        {
            world.Events.Add("advice: topic adopted");
            return true;
        }

        var taken = findings.FindAll(static finding => Says(finding, "and then delete it on that cluster alone") || (Says(finding, "may have the only copy of the records in its topic")
            && Says(finding, "kafka-topics.sh --delete")));
        foreach (var (finding, broker) in taken.Select(finding => (finding, world.BrokerOf(new(finding.Region!)))))
        {
            if (broker.Partitions.FindTopic(topic.ClusterName) is { } other)
            {
                world.Events.Add("advice: other topic saved and deleted");
                world.Note($"operator: delete {other.Name} at {broker}");
                Saved.UnionWith(Says(finding, "with a consumer") ? world.Topics[0].Checks.ValuesOf([other]) : []);
                broker.DeleteTopic(other.Id);
            }
        }

        if (taken.Count > 0)
        {
            return true;
        }

        if (!findings.Exists(static finding => Says(finding, "If the mirrors have lost it too")) || topic.Mirrors.Any(region => Has(world.BrokerOf(region), topic)))
        {
            return false;
        }

        world.Events.Add("advice: lost topic replaced");
        world.BrokerOf(topic.Home).CreateTopic(topic);
        return Adopt(topic, topic);
    }

    private static bool Has(RegionBroker broker, FederatedTopic topic) => broker.Partitions.FindTopic(topic.HomeId!.Value) is not null;

    /// <summary>`fed topic create --adopt`. If the last home has no topic with the name, the operator tries the mirrors.</summary>
    /// <param name="last">The topic as the operator has last known it.</param>
    private bool Adopt(FederatedTopic known, FederatedTopic last)
    {
        var regions = last.Mirrors.Prepend(last.Home).Select(world.BrokerOf).ToList();
        if (regions.Find(broker => broker.Partitions.FindTopic(known.ClusterName) is not null) is not { } home)
        {
            return false;
        }

        var present = home.Partitions.FindTopic(known.ClusterName)!;
        var create = new FederationCommand.CreateTopic(
            HomeSimulation.Tenant, known.Name, present.Partitions.Count, home.Id.Name, [.. regions.Where(other => other != home).Select(static other => other.Id.Name)], last.Configs)
        {
            Failover = last.Failover,
        };
        var reply = Execute(RepairRules.Adoption(create, known, known.Mirrors.Add(known.Home).Select(region => (bool?)Has(world.BrokerOf(region), known))));
        world.Note($"operator: adopt {known.Name} in {home.Id}: {reply.Message ?? "done"}");

        // The home's TopicReconciler then tells the ledger the topic's id.
        return reply.Error == FederationError.None && Execute(new FederationCommand.NoteHome(HomeSimulation.Tenant, known.Name, present.Id)).Error == FederationError.None;
    }

    private FederationReply Execute(FederationCommand command) =>
        world.Control.TryExecute(command) ?? throw new InvalidOperationException("the control quorum has no leader, although all faults are over");
}
