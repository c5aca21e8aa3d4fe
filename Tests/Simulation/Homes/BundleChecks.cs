using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Tests.Simulation.Homes;

/// <summary>
/// The rules for a bundle; see docs/internals/tests.md. H3: its members have one home after every command, and none accepts writes there
/// before all have their records. They accept
/// writes in two regions only after an operator has given up a home that cannot be reached.
/// </summary>
internal sealed class BundleChecks(HomeSimulation world)
{
    public const string Name = "app";
    public const string Prefix = "app-";

    // Homes that an operator has given up. They accept writes until they learn of that.
    private readonly HashSet<RegionId> _givenUp = [];

    /// <summary>The ledger has decided a command.</summary>
    public void Decided(FederationCommand command, IReadOnlyList<FederationRecord> records)
    {
        if (command is FederationCommand.FailOverTopic { Lease: null } failover && records.Count > 0)
        {
            _givenUp.Add(new(failover.From));
        }

        var states = world.Control.Image.Topics.Values.Select(static topic =>
            (topic.Home, string.Join(',', topic.Mirrors.Select(static mirror => mirror.Name).Order()), topic.Failover, topic.IsHandingOver, topic.IsPromoting, topic.IsStartUnknown));
        Invariant.Require(
            "H3",
            world.Control.Image.Bundles.IsEmpty || states.Distinct().Count() == 1,
            $"after {command}, the members differ: {string.Join("; ", world.Control.Image.Topics.Values.Select(HomeSimulation.Describe))}");
    }

    /// <summary>A broker has appended a producer's batch to a member, and no disk and no ledger has gone back.</summary>
    public void Accept(RegionBroker broker, SimulatedTopic member, long epoch)
    {
        foreach (var other in world.Topics.Where(other => other != member && member.Image.Home == broker.Id && epoch == member.Image.FencingEpoch))
        {
            var start = other.Image.Move is { Phase: MovePhase.Promoting, IsCancelled: false } move ? move.FencedEnds : other.Image.HomeStart;
            Invariant.Require(
                "H3",
                !other.Image.IsStartUnknown && !start.Where((offset, i) => (other.ReplicaIn(broker)?.Find(i)?.LogEndOffset ?? 0) < offset).Any(),
                $"{broker.Id} accepts a batch of {member.Image.Name}, and is not ready for {HomeSimulation.Describe(other.Image)}");
        }

        foreach (var far in world.Brokers.Where(far => far != broker && far.IsUp && !_givenUp.Contains(far.Id) && !_givenUp.Contains(broker.Id)))
        {
            var writable = Array.Find(world.Topics, other => other.ReplicaIn(far) is { Mirror: null, Partitions: [{ IsWritable: true }, ..] });
            Invariant.Require("H3", writable is null, $"{broker.Id} accepts a batch of {member.Image.Name}, and {far.Id} would accept one of {writable?.Image.Name}");
        }
    }

    /// <summary>A client creates a topic with the prefix in the home, which adopts it at once. The ledger refuses that while the bundle moves.</summary>
    public SimulatedTopic? TryAdopt(string name)
    {
        var image = world.Control.Image;
        var bundle = image.FindBundle(HomeSimulation.Tenant, Name)!;
        var home = world.BrokerOf(image.LogOf(bundle).Home);
        if (!home.IsRunning || world.Control.TryExecute(image.AdoptionOf(bundle, name, partitions: 1)) is not { Error: FederationError.None, Topic: { } topic })
        {
            return null;
        }

        world.Events.Add("topic adopted");
        world.Control.TryExecute(new FederationCommand.NoteHome(HomeSimulation.Tenant, name, home.CreateTopic(topic)));
        return new(world, world.Control.Image.Topics[topic.ClusterName], producers: 1);
    }
}
