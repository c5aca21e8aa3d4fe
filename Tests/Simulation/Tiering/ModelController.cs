using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Replication;

namespace Tests.Simulation.Tiering;

/// <summary>The metadata of the one partition. The simulation of clusters tests the real controller; this one elects whom the faults ask for.</summary>
internal sealed class ModelController(TieringSimulation world, NodeList replicas)
{
    /// <summary>A new object after each change.</summary>
    public TopicImage Topic { get; set; } = new(TieringSimulation.TopicId, "t", [PartitionImage.New(replicas, replicas)], ImmutableSortedDictionary<string, string>.Empty);

    public PartitionImage State => Topic.Partitions[0];

    /// <summary>The leader if it knows that it leads; else null.</summary>
    public TieredBroker? Leader => State.Leader >= 0 && world.Brokers[State.Leader] is { IsCurrent: true } leader && leader.PausedUntilMs <= world.NowMs ? leader : null;

    /// <summary>Begins a leader epoch, which is at least <paramref name="atLeast"/>.</summary>
    public void Elect(int leader, NodeList inSync, bool isRecovering = false, int atLeast = 0) =>
        Change(State with { Leader = leader, InSync = inSync, IsRecovering = isRecovering, LeaderChanges = Math.Max(atLeast, State.LeaderChanges + 1) });

    /// <summary>A broker is down or cut off. The last member of the ISR stays in it.</summary>
    public void Fence(int id)
    {
        var inSync = State.InSync.Count > 1 ? State.InSync.Without(id) : State.InSync;
        if (State.Leader == id)
        {
            Elect(inSync.FirstOrDefault(other => other != id, PartitionImage.NoLeader), inSync, State.IsRecovering);
        }
        else if (inSync != State.InSync)
        {
            Change(State with { InSync = inSync });
        }
    }

    /// <summary>A broker is back.</summary>
    public void Unfence(int id)
    {
        if (State.Leader < 0 && State.InSync.Contains(id))
        {
            Elect(id, State.InSync, State.IsRecovering);
        }
    }

    public void ChangeIsr(TieredBroker leader, IsrChange change)
    {
        if (!leader.IsCutOff && (change.LeaderEpoch, change.PartitionEpoch) == (State.LeaderChanges, State.PartitionEpoch)
            && change.InSync.All(member => member.NodeId == leader.Id || State.InSync.Contains(member.NodeId)
                || (world.Brokers[member.NodeId] is { IsUp: true, IsCutOff: false } broker && broker.Life == member.BrokerEpoch)))
        {
            Change(State with { InSync = NodeList.Of(change.InSync.Select(static member => member.NodeId)), IsRecovering = false });
        }
        else
        {
            leader.Partition.OnIsrNotChanged(change, change.PartitionEpoch == State.PartitionEpoch ? IsrAnswer.Refused : IsrAnswer.Outdated);
        }
    }

    public Task RaiseEpochAsync(TieredBroker broker, int atLeast)
    {
        if (!broker.IsCutOff && State.Leader == broker.Id && State.LeaderChanges < atLeast)
        {
            Elect(broker.Id, State.InSync, State.IsRecovering, atLeast);
        }

        return Task.CompletedTask;
    }

    private void Change(PartitionImage next) => Topic = Topic with { Partitions = [next with { PartitionEpoch = State.PartitionEpoch + 1 }] };
}
