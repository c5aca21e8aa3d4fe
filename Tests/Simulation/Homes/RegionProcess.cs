using Federation.Control.Regions;
using Hosting;
using Kernel.Ids;

namespace Tests.Simulation.Homes;

/// <summary>A process of a region, on a machine of its own.</summary>
internal abstract class RegionProcess : SimulatedProcess
{
    private const int AnswerLimitMs = 1_000;
    private const int MaxForgottenVersions = 12;
    private RegionPeer[] _peers = [];

    protected RegionProcess(HomeSimulation world, int region, int address)
    {
        (World, Region, Address) = (world, region, address);

        // Leases allow a difference in speed of up to 20 %.
        Machine = new MachineClock(this, speed: 0.92 + (0.08 * world.Random.Next(3)));
        Clock = new Clock(Machine);
        MaxLagMs = 1 + world.Random.Next(world.Random.Chance(0.4) ? 1_500 : 60);
    }

    public HomeSimulation World { get; }

    /// <summary>The region's place in <see cref="HomeSimulation.Regions"/>.</summary>
    public int Region { get; }

    public RegionId Id => HomeSimulation.Regions[Region];

    /// <summary>The process's network address.</summary>
    public int Address { get; }

    public MachineClock Machine { get; }

    public Clock Clock { get; }

    /// <summary>Whether the process can do anything now.</summary>
    public bool IsRunning => IsUp && World.NowMs >= PausedUntilMs;

    /// <summary>How long the ledger's changes take to reach the process at most.</summary>
    public int MaxLagMs { get; }

    public RegionLedger Ledger { get; private set; } = null!;

    /// <summary>The version of the process's copy of the ledger. The copy is on disk.</summary>
    public int Version { get; set; }

    public abstract void Start();

    /// <summary>A region's control node, as this process reaches it.</summary>
    public IRegionPeer PeerOf(RegionId region) => _peers[Array.IndexOf(HomeSimulation.Regions, region)];

    /// <summary>The process's copy of the ledger has grown.</summary>
    public virtual void Learn(int version)
    {
        if (version > Version)
        {
            Version = version;
            Ledger.Take(World.Control.Images[version]);
        }
    }

    /// <summary>
    /// The process ends. With a power cut, its machine starts again too. The ledger's log on disk is synced, but the note of how much of it is committed is not. So the process
    /// then begins with an older state, until it hears from the leader.
    /// </summary>
    public virtual void Crash(bool isPowerCut)
    {
        (IsUp, PausedUntilMs) = (false, 0);
        if (isPowerCut)
        {
            Machine.Restart();
            Version -= World.Random.Next(MaxForgottenVersions);
        }
    }

    /// <summary>Runs an action later, unless the process ends before. The action waits while the process is frozen.</summary>
    public void After(int delayMs, Action action)
    {
        var life = Life;
        World.After(delayMs, () => World.Run(this, life, action));
    }

    /// <summary>
    /// Calls another process. Throws <see cref="IOException"/> if there is no answer in time. The call may have had its effect even then. If the caller ends, it never
    /// continues.
    /// </summary>
    /// <param name="serve">Runs in the other process, and gets the function that answers.</param>
    public Task<T> CallAsync<T>(int to, Action<Action<T>> serve, int limitMs = AnswerLimitMs)
    {
        // Without RunContinuationsAsynchronously, the caller continues on this thread, so that the same seed gives the same run.
        var answer = new TaskCompletionSource<T>();
        var life = Life;
        World.Send(Address, to, () => serve(result => World.Send(to, Address, () => World.Run(this, life, () => answer.TrySetResult(result)))));
        After(limitMs, () =>
        {
            if (!answer.Task.IsCompleted)
            {
                answer.SetException(new IOException($"{World.ProcessOf(to)} does not answer"));
            }
        });
        return answer.Task;
    }

    protected void Begin()
    {
        IsUp = true;
        Life++;
        Version = Math.Max(Version, World.FirstVersion);
        Ledger = new RegionLedger(this, World.Control.Images[Version]);
        _peers = [.. World.Hosts.Select(host => new RegionPeer(this, host))];
    }
}
