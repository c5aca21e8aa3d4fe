using Federation.Core.Routing;
using Kernel.Ids;

namespace Tests.Simulation.Routing;

/// <summary>
/// A producer writes through a gateway to a topic in two regions with three brokers each. Brokers are killed, leaders change, the home moves, a quota refuses writes,
/// and other clients' Metadata requests change the gateway's routes. The same seed always gives the same run.
/// </summary>
internal sealed class RoutingSimulation : SimulatedWorld
{
    public const int Partitions = 3;
    private const int FaultsFromMs = 500;
    private const int FaultsUntilMs = 8000;
    private const int EndMs = 14_000;
    private readonly SimulatedGateway _gateway;
    private readonly int _maxLatencyMs;

    public RoutingSimulation(ulong seed, PlantedBug bug = PlantedBug.None)
        : base(seed)
    {
        _maxLatencyMs = 2 + Random.Next(40);
        Topic = new(this);
        _gateway = new(this, bug);
        Producer = new(this, _gateway);
    }

    /// <summary>The gateway's own region is the first.</summary>
    public static IReadOnlyList<RegionId> Regions { get; } = [new("eu"), new("us")];

    public SimulatedTopic Topic { get; }

    public RdKafkaProducer Producer { get; }

    /// <summary>Returns the rule that was broken, or null.</summary>
    public string? Run()
    {
        try
        {
            Producer.Start(FaultsUntilMs);
            for (var at = FaultsFromMs; at < FaultsUntilMs; at += 1 + Random.Next(400))
            {
                At(at, Fault);
            }

            RunUntil(EndMs);
            Invariant.Require("A1", Producer.IsIdle, "the producer still has batches after the faults");
            Invariant.Require("P8", Topic.Stored == Producer.Written, $"{Topic.Stored} of {Producer.Written} batches are stored");
            Invariant.Require("O1", Producer.Epoch == 0, $"the producer has raised its epoch {Producer.Epoch} times");
            return null;
        }
        catch (InvariantViolatedException e)
        {
            return e.Message;
        }
    }

    /// <summary>One direction of a new connection: it delays messages, and keeps their order.</summary>
    public Action<Action> Pipe()
    {
        var lastMs = 0L;
        return deliver => At(lastMs = Math.Max(lastMs, NowMs + Random.Next(_maxLatencyMs)), deliver);
    }

    protected override SimulatedProcess? ProcessAt(int address) => null;

    private void Fault()
    {
        switch (Random.Next(7))
        {
            case 0 or 1:
                if (Topic.KillLeader(Random.Next(Partitions)) is { } killed)
                {
                    _gateway.Disconnect(killed);
                }

                break;
            case 2:
                Topic.Elect(Random.Next(Partitions));
                break;
            case 3:
                Topic.Move(home => After(Random.Next(100), () => _gateway.Home = home));
                break;
            case 4:
                _gateway.OverQuotaUntilMs = NowMs + Random.Next(60);
                break;
            default:
                _gateway.LearnLeaders();
                break;
        }
    }
}
