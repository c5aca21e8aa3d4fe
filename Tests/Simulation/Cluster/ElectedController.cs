using Broker.Core.Controllers;

namespace Tests.Simulation.Cluster;

/// <summary>
/// The controller of a cluster whose brokers are also its controllers. When its broker is killed, another one is elected. On a busy machine, that one may be replaced soon,
/// so there are sometimes several elections in a row.
/// </summary>
internal sealed class ElectedController(ClusterSimulation world) : SimulatedController(world)
{
    private const int BalanceSeconds = 2;

    private int _known;
    private int _electionsLeft;

    /// <summary>The broker that is the controller; -1 while one is elected.</summary>
    public int Node { get; private set; }

    /// <summary>Whether all brokers know the controller, and no election follows.</summary>
    public bool IsSettled => !IsAway && _known == Node && _electionsLeft == 0;

    /// <inheritdoc/>
    public override bool IsAway => Node < 0;

    /// <inheritdoc/>
    protected override ControllerMachine Leader => World.Brokers[Node].Controller;

    /// <summary>The controller's broker was killed.</summary>
    public void Replace()
    {
        _electionsLeft = 1 + World.Random.Next(3);
        Elect(500 + World.Random.Next(1_000));
    }

    /// <inheritdoc/>
    protected override void TickMachines()
    {
        foreach (var broker in World.Brokers.Where(static broker => broker.IsUp))
        {
            Step(broker.Controller, new ControllerInput.Tick(Image, Node, broker.Id == Node, BalanceSeconds));
            if (Node != _known)
            {
                broker.SendHeartbeatNow();
            }
        }

        _known = Node;
    }

    private void Elect(int afterMs)
    {
        Node = -1;
        World.After(afterMs, () =>
        {
            var running = World.Brokers.Where(static broker => broker.IsUp).ToList();
            Node = running[World.Random.Next(running.Count)].Id;
            if (--_electionsLeft > 0)
            {
                World.After(50 + World.Random.Next(1_500), () => Elect(50 + World.Random.Next(1_000)));
            }
        });
    }
}
