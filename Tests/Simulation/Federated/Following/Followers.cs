using Federation.Core.Clients;
using Federation.Core.Drills;
using Kernel.Machines;
using Protocol.Transport;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Operating;

namespace Tests.Simulation.Federated.Following;

/// <summary>
/// The clients that go where the gateways send them. They share a principal and a seed. Their group also runs during audits, so that its
/// sessions end only through faults and commands.
/// </summary>
internal sealed class Followers(World world)
{
    public const string Principal = "follower";

    private const int MaxPauseMs = 800;
    private const int DrillMs = 40_000;
    private const int PollMs = 20;

    private readonly List<FollowingClient> _clients = [];
    private readonly List<Member> _members = [];
    private readonly List<Loss> _losses = [];
    private Round? _round;
    private bool _isAuditing;

    /// <summary>The region of their only configured address.</summary>
    public string Seed { get; } =
        world.RandomOf("seed of followers") is var random && random.Chance(0.75) ? world.Plan.Home : random.Pick(world.Plan.Regions);

    public TopicPlan Topic => world.Plan[Plan.FollowedTopic];

    public BrokerAccess? Access { get; private set; }

    public Readings Readings => field ??= new(world, this);

    public ClientRouting Routing => ClientRouting.Of(world.Ledger, "demo");

    /// <summary>The region to which the ledger sends them.</summary>
    public string Region => Routing.Routes.RegionOf(Principal, Seed);

    /// <summary>Whether the ledger takes them for the clients of another region, because they were not connected when it asked.</summary>
    public bool HasOtherOrigin => Routing.Routes.OriginOf(Principal) is { } origin && origin.Region != Seed
        && origin.Region != Routing.Routes.StandbyOf(Principal)?.Standby;

    public bool IsDrilled => Drill.RunningOf(world.Ledger, "demo") is not null;

    /// <summary>Whether the operator has given a command in this round that may move them.</summary>
    public bool AreSent { get; set; }

    /// <summary>Whether a cluster or the ledger may have forgotten epochs, members and commits in this round.</summary>
    public bool MayBeginAgain => MayLoseLogs || _round?.Has(Fault.OldLedger) == true;

    /// <summary>Whether they have left a region without a hand-over in this round, or a failover has shortened their topic.</summary>
    public bool MayLoseCommits => _losses.Count > 0 || _round?.HasFailedOver(Topic) == true;

    /// <summary>Whether this round has no fault, and the operator has not deleted the replica that they read.</summary>
    public bool KeepPositions => world.IsCalm && _round?.RemovedRegion != Region;

    private bool MayLoseLogs => _round is { LosesDisks: true } or { RemovedRegion: not null }
        || world.History.CopiedAgain.Count > 0;

    public FollowingClient Connect(int deliveryTimeoutMs)
    {
        _clients.Add(new(world, this, world.RandomOf($"follower {_clients.Count}")) { DeliveryTimeoutMs = deliveryTimeoutMs });
        World.Watch(_clients[^1].WatchConnectionsAsync());
        return _clients[^1];
    }

    public async Task SetUpAsync(Fed fed)
    {
        Access = await fed.CreateCredentialAsync(Principal);
        var random = world.RandomOf("followers");
        var standby = $"standby {random.Pick(world.Plan.Regions.Except([Seed]))} --region {Seed} --principal {Principal}";
        await fed.UntilDoneAsync($"clients {(random.Chance(0.7) ? standby : "follow on")} --tenant demo");
        var isClassic = random.Chance(0.5);
        world.Story.Tell($"the followers begin in {Seed}, with the {(isClassic ? "classic" : "consumer")} protocol");
        foreach (var id in (string[])["first", "second"])
        {
            _members.Add(isClassic ? new ClassicMember(this) : new ConsumerMember(this, id));
            World.Watch(RunAsync(_members[^1], world.RandomOf($"{id} member")));
        }
    }

    /// <summary>Only a command or a failover moves them. So a region that returns takes none back (F4).</summary>
    public async Task WatchAsync(Round round)
    {
        (_round, AreSent) = (round, false);
        _losses.Clear();
        for (var before = Region; !round.IsOver; await Task.Delay(PollMs))
        {
            if (Region == before)
            {
                continue;
            }

            world.Story.Tell($"the followers are sent from {before} to {Region}");
            var isLoss = Routing.IsAfterLoss && !world.IsCalm;
            world.Story.Count(isLoss ? "followers sent away after a loss" : "followers handed over");
            var isExplained = AreSent || round.Has(Fault.OldLedger) || isLoss;
            Rules.Require("F4", isExplained, $"without a command or a loss, {Region} takes the followers from {before}");
            if (isLoss)
            {
                var isFenced = world.Ledger.Topics.Values.Any(
                    topic => topic is { IsLeased: true, Move: { Cause: not null, IsRestore: false } move } && move.From.Name == before);
                _losses.Add(new(before, Routing.Number, World.NowMs, isFenced));
            }

            before = Region;
        }
    }

    /// <summary>Lets the clients work through a drill. One that takes longer may need the operator's advice first.</summary>
    public async Task AwaitDrillAsync()
    {
        var endMs = World.NowMs + DrillMs;
        while (IsDrilled && World.NowMs < endMs)
        {
            await Task.Delay(MaxPauseMs);
        }
    }

    /// <summary>The loss of a gateway's region that it did not know of; null for none.</summary>
    public Loss? LossAfter(GatewayView gateway) => _losses.Find(loss => loss.Region == gateway.Region
        && gateway.Routing.Number <= loss.Number && gateway.Routing.Routes.Serves(Principal, loss.Region));

    /// <summary>A gateway gives them no records if it knows that they have left, or has to assume it (F4).</summary>
    public void RequireServing(GatewayView gateway)
    {
        var (serves, bootedMs) = ($"{gateway.Machine.Name} serves a follower", gateway.Machine.BootedMs);
        Rules.Require("F4", !gateway.IsCurrent || gateway.Region == Region || MayBeginAgain, $"{serves} that belongs to {Region}");
        if (gateway.Region != Region && LossAfter(gateway) is { } loss
            && gateway.Routing.Routes.SpareOf(Principal, loss.Region) is not null)
        {
            var hasJustReturned = bootedMs > loss.AtMs && World.NowMs < bootedMs + CutOffWatch.Patience.TotalMilliseconds;
            Rules.Require("F4", !hasJustReturned, $"{serves} after its start, before it has the ledger");
            Rules.Require("F4", !loss.IsFenced || gateway.SentMs < loss.AtMs, $"{serves} after its lease has ended");
        }
    }

    /// <summary>The Java client has to be restarted if a cluster has forgotten its leader epochs.</summary>
    public void RestartIfNeeded() => _clients.FindAll(_ => MayLoseLogs).ForEach(static client => client.ForgetEpochs());

    /// <summary>
    /// The runbook's step after a restore. Only clients that two regions now serve need it: they may take their seed's lower leader epochs
    /// for outdated. If the restored ledger sends them to one region, they have to work without it.
    /// </summary>
    public async Task RepeatLostSwitchAsync(Fed fed)
    {
        if (world.History.LedgerBeforeRestore is { } lost && ClientRouting.Of(lost, "demo").Routes.RegionOf(Principal, Seed) is var target
            && target != Region && Routing.Routes.Serves(Principal, target))
        {
            world.Story.Count("switches repeated after a restore");
            await fed.UntilDoneAsync($"clients switch --tenant demo --to {target}");
        }
    }

    /// <summary>The producer's records are in the order in which it has sent them (F2).</summary>
    /// <param name="logs">From before forks are appended.</param>
    public void RequireOrder(TopicLogs logs)
    {
        var acknowledged = logs.Records[Topic]
            .FindAll(one => world.History.Writes[one.Id] is { WasAudited: null } write && write.Offset == one.Offset);
        foreach (var (earlier, later) in acknowledged.Zip(acknowledged.Skip(1)))
        {
            Rules.Require("F2", earlier.Partition != later.Partition || earlier.Id < later.Id, $"{earlier} has overtaken {later}");
        }
    }

    /// <summary>Both members work in the region that the ledger names (F4), and have read and committed all records (F2).</summary>
    public async Task RequireCaughtUpAsync(TopicLogs logs)
    {
        var beganMs = World.NowMs;
        bool Works(Member member) => member.Confirmed?.SentMs > beganMs && member.Confirmed.Region == Region
            && member.Owned is [var owned] && owned.Position?.Offset == owned.Committed
            && !logs.Records[Topic].Exists(record => record.Partition == owned.Partition && record.Offset >= owned.Committed);

        _isAuditing = true;
        await World.EventuallyAsync("F4", () => Task.FromResult(_members.Where(member => !Works(member))
            .Select(member => $"a member does not work in {Region}. It is in {member.Confirmed?.Region}, and has got {member.Failure}")
            .FirstOrDefault()));
        await World.EventuallyAsync(
            "F2", () => Task.FromResult(Readings.FirstUnread(logs) is { } record ? $"the group has skipped {record}" : null));
        if (_members.SelectMany(static member => member.Owned).ToList() is [var first, var second] && first.Partition != second.Partition)
        {
            Array.ForEach([first, second], Readings.Settle);
        }

        _isAuditing = false;
    }

    private async Task RunAsync(Member member, Prng random)
    {
        while (true)
        {
            await member.StepAsync(commits: _isAuditing || random.Chance(0.15));
            await Task.Delay(1 + random.Next(MaxPauseMs));
        }
    }

    /// <summary>The followers have left a region without a hand-over.</summary>
    /// <param name="Number">That of the routes which have sent them away.</param>
    /// <param name="IsFenced">The region's lease had ended.</param>
    internal sealed record Loss(string Region, long Number, long AtMs, bool IsFenced);
}
