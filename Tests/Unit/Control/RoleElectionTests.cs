using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Machines;

namespace Tests.Unit.Control;

/// <summary>Which process of a region is active, and when another one takes over.</summary>
public sealed class RoleElectionTests
{
    private readonly FederationLedger _ledger = DemoLedger.TwoRegions();

    [Fact]
    public void The_only_control_node_of_a_region_claims_nothing_and_works_without_the_ledger()
    {
        Announce("b");
        var only = new RoleElection("eu", "b");
        Assert.Null(only.Next(_ledger.Image, isCurrent: false, static _ => true, At(100)));
        Assert.NotNull(only.TermOf(_ledger.Image, At(100)));
        Assert.Empty(_ledger.Image.Holders);
    }

    [Fact]
    public void A_new_process_takes_over_only_after_the_holder_was_silent_and_then_others_use_its_addresses()
    {
        Announce("b");
        Announce("a");
        var (a, b) = (new RoleElection("eu", "a"), new RoleElection("eu", "b"));
        Assert.Equal("http://b:2", RegionAddresses.Of(_ledger.Image)[0].Link?.OriginalString);
        Assert.Null(b.TermOf(_ledger.Image, At(0)));
        Assert.True(Step(b, 0));
        Assert.NotNull(b.TermOf(_ledger.Image, At(3.9)));
        Assert.Null(b.TermOf(_ledger.Image, At(4)));
        Assert.Equal([false, false, true], [Step(a, 0), Step(a, 5), Step(a, 5.1)]);
        Assert.Equal("http://a:2", RegionAddresses.Of(_ledger.Image)[0].Link?.OriginalString);
        Assert.False(Step(b, 6));
    }

    [Theory]
    [InlineData("600", "600", 8, 10)]
    [InlineData("600", "", 4, 10)]
    [InlineData("", "600", 4, 10)]
    [InlineData("900", "600", 8, 15)]
    [InlineData("-5", "1", 4, 5)]
    public void A_lease_follows_the_shorter_round_trip_and_the_standby_the_longer(string ofHolder, string ofStandby, int lease, int wait)
    {
        foreach (var (node, ms) in new[] { ("a", ofHolder), ("b", ofStandby) })
        {
            var addresses = new Dictionary<string, string> { ["control"] = $"http://{node}:1", ["max-round-trip-ms"] = ms };
            DemoLedger.Do(_ledger, new FederationCommand.AnnounceNode("eu", node, addresses));
        }

        var (a, b) = (new RoleElection("eu", "a"), new RoleElection("eu", "b"));
        Assert.True(Step(a, 0));
        Assert.NotNull(a.TermOf(_ledger.Image, At(lease - 0.1)));
        Assert.Null(a.TermOf(_ledger.Image, At(lease)));
        Assert.Equal([false, false, true], [Step(b, 0), Step(b, wait), Step(b, wait + 0.1)]);
    }

    [Fact]
    public void A_standby_lets_the_holder_claim_first_after_an_outage_of_the_ledger()
    {
        Announce("a");
        Announce("b");
        var b = new RoleElection("eu", "b");
        Step(b, 0);
        Assert.Null(b.Next(_ledger.Image, isCurrent: false, static _ => true, At(60)));
        Assert.Equal([false, true], [Step(b, 61.9), Step(b, 62)]);
    }

    [Fact]
    public void A_holder_that_cannot_serve_does_not_claim_its_role_again()
    {
        Announce("a");
        Announce("b");
        Assert.Null(new RoleElection("eu", "a").Next(_ledger.Image, isCurrent: true, static _ => false, At(0)));
    }

    [Fact]
    public void A_release_lets_a_standby_take_over_at_once_unless_the_holder_has_started_again()
    {
        Announce("a");
        Announce("b");
        var late = new RoleElection("eu", "a").Release(_ledger.Image)!;
        var again = new RoleElection("eu", "a");
        Assert.True(Step(again, 0));
        Assert.Equal(FederationError.Conflict, DemoLedger.Do(_ledger, late).Error);
        DemoLedger.Do(_ledger, again.Release(_ledger.Image)!);
        Assert.True(Step(new RoleElection("eu", "b"), 0));
    }

    [Fact]
    public void The_last_process_takes_over_from_a_holder_that_was_removed_and_then_stops_claiming()
    {
        Announce("a");
        Announce("b");
        DemoLedger.Do(_ledger, new FederationCommand.RemoveNode("eu", "a"));
        var b = new RoleElection("eu", "b");
        Assert.Equal([false, true, false], [Step(b, 0), Step(b, 6), Step(b, 7)]);
        Assert.NotNull(b.TermOf(_ledger.Image, At(100)));
    }

    [Fact]
    public void A_process_that_was_renamed_works_at_once()
    {
        Announce("a");
        DemoLedger.Do(_ledger, new FederationCommand.AnnounceNode("eu", "b", _ledger.Image.Nodes["eu/a"].Addresses));
        Assert.NotNull(new RoleElection("eu", "b").TermOf(_ledger.Image, At(0)));
    }

    [Fact]
    public void Registries_on_machines_of_their_own_take_over_from_each_other()
    {
        Announce("a", ActiveRoles.Registry);
        Announce("b", ActiveRoles.Registry);
        var b = new RoleElection("eu", "b");
        Assert.Equal([false, true], [Step(b, 0), Step(b, 6)]);
        Assert.Equal("http://b:1", RegionAddresses.Of(_ledger.Image)[0].Registry?.OriginalString);
    }

    [Theory]
    [InlineData("a", ActiveRoles.Http)]
    [InlineData("a", "link")]
    [InlineData("unknown", ActiveRoles.Control)]
    public void A_process_can_claim_only_roles_that_it_has_announced(string node, string role)
    {
        Announce("a");
        var claim = new FederationCommand.ClaimRoles("eu", node, new Dictionary<string, long> { [role] = 0 });
        Assert.Equal(FederationError.NotFound, DemoLedger.Do(_ledger, claim).Error);
    }

    /// <summary>Processes freeze, are cut off, stop and restart; claims and answers are late, lost or repeated; copies of the ledger lag; clocks differ in speed by 20 %.</summary>
    [Fact]
    public void Two_processes_never_may_change_the_cluster_at_the_same_time()
    {
        var takeovers = 0;
        for (ulong seed = 1; seed <= 100; seed++)
        {
            takeovers += new RoleElectionTests().Simulate(seed);
        }

        Assert.True(takeovers > 300, $"only {takeovers} takeovers");
    }

    private static Instant At(double seconds) => new Instant(0) + TimeSpan.FromSeconds(seconds);

    private int Simulate(ulong seed)
    {
        const int FaultsUntil = 1_200;
        var chance = new Prng(seed);
        Process[] processes = [new("a", 1.0), new("b", 1.2), new("c", 1.1)];
        Array.ForEach(processes, process => Announce(process.Name));
        Array.ForEach(processes, process => process.Image = _ledger.Image);
        List<(int Tick, Action Arrive)> messages = [];
        var (last, takeovers) = (default((Process, RoleElection, long)), 0);
        HashSet<(Process, RoleElection, long)> terms = [];
        for (var tick = 0; tick < FaultsUntil + 300; tick++)
        {
            var hasFaults = tick < FaultsUntil;
            int Later() => tick + 1 + (hasFaults && chance.Chance(0.1) ? chance.Next(80) : chance.Next(3));
            void Send(Process from, FederationCommand.ClaimRoles claim, Instant sent, RoleElection? waiting) => messages.Add((Later(), () =>
            {
                var isAccepted = DemoLedger.Do(_ledger, claim).Error == FederationError.None;
                var image = _ledger.Image;
                if (isAccepted && waiting is not null)
                {
                    messages.Add((Later(), () => from.Answers.Add((waiting, claim, sent, image))));
                }
            }));

            var arrived = messages.FindAll(message => message.Tick <= tick);
            messages.RemoveAll(message => message.Tick <= tick);
            arrived.ForEach(static message => message.Arrive());
            foreach (var process in processes)
            {
                var now = At(tick * 0.1 * process.Speed);
                if (hasFaults && chance.Chance(0.01))
                {
                    (process.AwayUntil, process.IsFrozen) = (tick + chance.Next(100), chance.Chance(0.5));
                }

                if (hasFaults && chance.Chance(0.002))
                {
                    if (chance.Chance(0.5) && process.Election.Release(process.Image) is { } release)
                    {
                        Send(process, release, now, waiting: null);
                        process.AwayUntil = tick + 50;
                    }

                    process.Election = new("eu", process.Name);
                }

                var isAway = tick < process.AwayUntil;
                if (!isAway)
                {
                    process.Receive(hasFaults && chance.Chance(0.5) ? process.Image : _ledger.Image, now);
                }

                if (!(isAway && process.IsFrozen) && process.Election.Next(process.Image, !isAway, static _ => true, now) is { } claim && !isAway)
                {
                    Send(process, claim, now, process.Election);
                    if (hasFaults && chance.Chance(0.05))
                    {
                        Send(process, claim, now, waiting: null);
                    }
                }
            }

            var working = processes.Select(process => (process, process.Election, Term: process.Election.TermOf(process.Image, At(tick * 0.1 * process.Speed)) ?? -1))
                .Where(static process => process.Term >= 0).ToList();
            Assert.True(working.Count <= 1, $"seed {seed}: {working.Count} processes work at {tick / 10.0} s");
            Assert.True(working.Count == 1 || tick < FaultsUntil + 250, $"seed {seed}: no process works after the faults");
            if (working is [var one] && one != last)
            {
                Assert.True(terms.Add(one), $"seed {seed}: {one.process.Name} continues its work after another process has worked");
                takeovers += one.process == last.Item1 ? 0 : 1;
                last = one;
            }
        }

        return takeovers;
    }

    private void Announce(string node, string role = ActiveRoles.Control) => DemoLedger.Do(
        _ledger, new FederationCommand.AnnounceNode("eu", node, new Dictionary<string, string> { [role] = $"http://{node}:1", ["link"] = $"http://{node}:2" }));

    /// <summary>Whether the process sends a claim, and the ledger accepts it.</summary>
    private bool Step(RoleElection election, double seconds)
    {
        if (election.Next(_ledger.Image, isCurrent: true, static _ => true, At(seconds)) is not { } claim
            || DemoLedger.Do(_ledger, claim).Error != FederationError.None)
        {
            return false;
        }

        election.Accepted(claim, At(seconds), At(seconds));
        return true;
    }

    private sealed class Process(string name, double speed)
    {
        public string Name { get; } = name;

        public double Speed => speed;

        public RoleElection Election { get; set; } = new("eu", name);

        public FederationImage Image { get; set; } = FederationImage.Empty;

        public int AwayUntil { get; set; }

        public bool IsFrozen { get; set; }

        public List<(RoleElection Waiting, FederationCommand.ClaimRoles Claim, Instant Sent, FederationImage Image)> Answers { get; } = [];

        /// <summary>When a command returns, the process's copy of the ledger has it.</summary>
        public void Receive(FederationImage image, Instant now)
        {
            Image = Answers.Select(static answer => answer.Image).Append(image).Append(Image).MaxBy(static known => known.Version)!;
            Answers.ForEach(answer => answer.Waiting.Accepted(answer.Claim, answer.Sent, now));
            Answers.Clear();
        }
    }
}
