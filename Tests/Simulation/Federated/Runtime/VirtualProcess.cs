using System.Net;
using Kernel.Machines;
using Protocol.Transport;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>One life of a process. The tasks, timers and threads that its code starts belong to it, and none runs after its end.</summary>
internal sealed class VirtualProcess(string name, IPAddress address, ulong seed)
{
    /// <summary>Closes what the operating system would close.</summary>
    public event Action? Killed;

    public string Name => name;

    public IPAddress Address => address;

    public Prng Entropy { get; } = new(seed);

    /// <summary>How far its wall clock is ahead.</summary>
    public long SkewMs { get; init; }

    /// <summary>Whether it runs a <see cref="KafkaStandIn"/>.</summary>
    public bool IsKafka { get; init; }

    public long FrozenUntilMs { get; set; }

    public bool IsKilled { get; private set; }

    /// <summary>Its <see cref="EventLoops.Shared"/>.</summary>
    public EventLoops? Loops { get; set; }

    public void Kill()
    {
        IsKilled = true;
        Killed?.Invoke();
        Killed = null;
    }
}
