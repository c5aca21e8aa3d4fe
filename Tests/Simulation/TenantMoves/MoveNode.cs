using Federation.Clusters;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Hosting;

namespace Tests.Simulation.TenantMoves;

/// <summary>A process of the region with a gateway. The first one is also its control node. Its restart also simulates a takeover by a standby.</summary>
internal sealed class MoveNode(MoveSimulation world, int address) : SimulatedProcess, IControlLedger
{
    private const int AnswerLimitMs = 700;

    private readonly int _maxLagMs = 1 + world.Random.Next(world.Random.Chance(0.2) ? 900 : 40);
    private readonly Dictionary<string, MoveLink> _links = [];

    public event Action? Changed;

    public MoveSimulation World => world;

    public int Address => address;

    public Clock Clock => field ??= new(new ProcessTime(this));

    public FederationImage Image { get; private set; } = FederationImage.Empty;

    public WriteFence Fence { get; private set; } = null!;

    public TenantMover? Mover { get; private set; }

    public OldCopies? OldCopies { get; private set; }

    public bool IsRunning => IsUp && world.NowMs >= PausedUntilMs;

    public void Start()
    {
        (IsUp, Life, Changed, Image, Fence) = (true, Life + 1, null, Image.Version == 0 ? world.Image : Image, new(this));
        if (address == 0)
        {
            // They end with the process, because its timers and calls do.
            var machine = new RegionMachine(MoveSimulation.Region, maxCalls: 64);
            (Mover, OldCopies) = (new(machine) { Bug = world.Bug }, new(machine) { Bug = world.Bug });
            _links.Clear();
            _ = new RegionDriver(machine, new(this, Clock) { Region = MoveSimulation.Region, Divert = Divert }, Clock);
        }

        Follow();
    }

    public void Crash() => (IsUp, PausedUntilMs) = (false, 0);

    public void After(int delayMs, Action action) => world.After(delayMs, InThisLife(action));

    /// <summary>Has another process do something. Exactly one of the actions follows, unless this process ends.</summary>
    public void Call<T>(int to, Func<T> serve, Action<T> answered, Action failed)
    {
        var (isOver, life) = (false, Life);
        void End(Action action)
        {
            if (!isOver)
            {
                isOver = true;
                action();
            }
        }

        world.Send(address, to, () =>
        {
            var result = serve();
            world.Send(to, address, () => world.Run(this, life, () => End(() => answered(result))));
        });
        After(AnswerLimitMs, () => End(failed));
    }

    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        var (reply, image) = await CallAsync(MoveSimulation.Ledger, () => (world.Decide(command), world.Image));
        Learn(image);
        return reply;
    }

    private Action InThisLife(Action action)
    {
        var life = Life;
        return () => world.Run(this, life, action);
    }

    private Task<T> CallAsync<T>(int to, Func<T> serve)
    {
        var answer = new TaskCompletionSource<T>();
        Call(to, serve, answer.SetResult, () => answer.SetException(new IOException($"{to} does not answer")));
        return answer.Task;
    }

    private Task<object?>? Divert(RegionCall call, CancellationToken cancel)
    {
        switch (call)
        {
            case TenantCall.CopyTopics copy:
                return Task.FromResult<object?>((_links.GetValueOrDefault(copy.Name) ?? (_links[copy.Name] = new(this, copy))).Follow(copy.Topics));
            case TenantCall.StopCopying stop:
                (_links.Remove(stop.Name, out var link) ? link : null)?.Dispose();
                return Task.FromResult<object?>(null);
            case RegionCall.Log log:
                world.Note(log.Text);
                return Task.FromResult<object?>(null);
            case RegionCall.AwaitGateways or RegionCall.AwaitLedger:
                var lagging = new TaskCompletionSource<object?>();
                AwaitVersion(call is RegionCall.AwaitLedger wait ? wait.Version : ((RegionCall.AwaitGateways)call).Version, looks: 60, lagging);
                return lagging.Task;
            default:
                return TenantCall.ClusterOf(call) is { } name && world.Cluster(name) is var cluster ? CallAsync(cluster.Address, () => cluster.CarryOut(call)) : null;
        }
    }

    /// <summary>A process that does not run reports nothing.</summary>
    private void AwaitVersion(long version, int looks, TaskCompletionSource<object?> result) => After(25, () =>
    {
        var lagging = world.Nodes.Where(node => !node.IsRunning || node.Fence.SettledVersion < version).Select(static node => $"process {node.Address}").ToList();
        if (lagging.Count == 0 || looks == 0)
        {
            result.SetResult(lagging);
            return;
        }

        AwaitVersion(version, looks - 1, result);
    });

    private void Follow()
    {
        Learn(world.IsConnected(MoveSimulation.Ledger, address) ? world.Image : Image);
        After(20 + world.Random.Next(_maxLagMs), Follow);
    }

    private void Learn(FederationImage image)
    {
        if (image.Version > Image.Version)
        {
            Image = image;
            Changed?.Invoke();
        }
    }

    private sealed class ProcessTime(MoveNode node) : TimeProvider
    {
        public override long TimestampFrequency => 1_000;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(node.World.Now.WallMs);

        public override long GetTimestamp() => node.World.NowMs;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new SimulatedTimer(Later, () => callback(state)) is var timer && timer.Change(dueTime, period) ? timer : throw new NotSupportedException();

        private void Later(TimeSpan delay, Action action) => node.After((int)Math.Clamp(Math.Ceiling(delay.TotalMilliseconds), 1, 1e6), action);
    }
}
