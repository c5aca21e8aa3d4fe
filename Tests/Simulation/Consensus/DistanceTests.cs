using Consensus;
using Federation.Control.Quorum;
using Kernel.Machines;

namespace Tests.Simulation.Consensus;

/// <summary>The control quorum with its production timeouts, in three distant regions. All times are simulated.</summary>
public class DistanceTests
{
    private static readonly RaftSettings Default = QuorumOptions.TimeoutsFor(default);

    [Fact]
    public void Relays_keep_the_promises_of_the_quorum()
    {
        for (var seed = 1UL; seed <= 500; seed++)
        {
            var swarm = Swarm.Draw(new Prng(~seed), PlantedBug.None) with { Observers = 2, IsDistant = true };
            var failure = Record.Exception(new QuorumSimulation(seed, swarm: swarm).Run);
            Assert.True(failure is null, $"seed {seed}: {failure}");
        }
    }

    [Theory]
    [InlineData(300)]
    [InlineData(1000)]
    public void Lost_packets_cost_no_replica_its_leader(int roundTripMs)
    {
        int Losses(RaftSettings settings)
        {
            var regions = new Regions(settings, roundTripMs) { Loss = 0.01 };
            return regions.Run(300_000);
        }

        Assert.Equal(0, Losses(QuorumOptions.TimeoutsFor(TimeSpan.FromMilliseconds(roundTripMs))));
        Assert.True(roundTripMs > 300 || Losses(new()) > 0, "the timeouts of one region are too short for this network");
    }

    [Fact]
    public void A_silent_leader_is_replaced_within_five_seconds()
    {
        for (var seed = 1UL; seed <= 200; seed++)
        {
            var regions = new Regions(Default, seed: seed);
            regions.Append(1);
            regions.Run(1000 + (7 * (int)seed));
            var lost = regions.Leader;
            regions.IsCut = (from, to) => from == lost || to == lost;
            regions.Run(4000);
            Assert.True(regions.Nodes.Where((_, id) => id != lost).Any(static node => node.IsEstablishedLeader), $"seed {seed}");
        }
    }

    [Fact]
    public void Each_entry_crosses_once_to_each_region_and_the_leader_knows_all_observers()
    {
        var regions = new Regions(Default);
        Assert.Equal(2 * 50, regions.Replicate(50));
        Assert.All(regions.Nodes, node => Assert.True(node.IsCurrent && node.HighWatermark == regions.End));
        var observers = regions.Nodes[regions.Leader].Replicas.Where(static replica => !replica.IsVoter);
        Assert.Equal(Enumerable.Repeat(regions.End, 6), observers.Select(static replica => replica.End));
    }

    [Theory]
    [InlineData("silent")]
    [InlineData("cut off")]
    [InlineData("stale")]
    public void Observers_leave_a_relay_that_fails_and_return_to_it(string fault)
    {
        var regions = new Regions(Default);
        var relay = (regions.Leader + 1) % 3;
        regions.IsCut = (from, to) => (from == relay || to == relay) && (fault == "silent" || (fault == "cut off" && from % 3 != to % 3));
        regions.Stale = fault == "stale" ? relay : -1;
        regions.Replicate(5);
        Assert.NotEqual(regions.End, regions.Nodes[relay].HighWatermark);
        Assert.All(regions.Nodes[3..], node => Assert.Equal(regions.End, node.HighWatermark));

        (regions.IsCut, regions.Stale) = (static (_, _) => false, -1);
        regions.Run(10_000);
        Assert.Equal(2 * 5, regions.Replicate(5));
    }

    [Fact]
    public void Observers_in_a_region_that_is_cut_off_know_that_they_have_no_leader()
    {
        var regions = new Regions(Default);
        var away = (regions.Leader + 1) % 3;
        regions.IsCut = (from, to) => from % 3 == away != (to % 3 == away);
        regions.Run(2500);
        Assert.Null(regions.Nodes[away + 3].Leader);
    }

    [Fact]
    public void Parts_that_are_sent_ahead_commit_nothing()
    {
        var regions = new Regions(Default) { IsCut = static (_, _) => true };
        var (leader, other) = (regions.Nodes[regions.Leader], (regions.Leader + 1) % 3);
        regions.Append(1);
        regions.Run(10);
        var fetch = new RaftMessage.FetchRequest(new(other, Guid.Empty), 1, leader.Epoch, regions.End, leader.Epoch, 0, 1);
        regions.Step(regions.Leader, new RaftInput.Received(other, fetch with { Mode = FetchMode.Ahead }));
        Assert.Equal(regions.End - 1, leader.HighWatermark);
        regions.Step(regions.Leader, new RaftInput.Received(other, fetch));
        Assert.Equal(regions.End, leader.HighWatermark);
    }

    /// <summary>Node n is in region n % 3, and the first three vote. As in TCP, a lost message comes late and delays later ones.</summary>
    private sealed class Regions
    {
        private readonly PriorityQueue<(int Node, RaftInput Input), (int At, int Order)> _inputs = new();
        private readonly int[,] _arrivals = new int[9, 9];
        private readonly Prng _random;
        private readonly int _roundTripMs;
        private int _ms;
        private int _order;
        private int _crossed;
        private int _losses;

        public Regions(RaftSettings settings, int roundTripMs = 300, ulong seed = 1)
        {
            (_random, _roundTripMs) = (new(seed), roundTripMs);
            var all = Enumerable.Range(0, 9).Select(static id => new Voter(new(id, Guid.Empty))).ToArray();
            var stored = new StoredReplica(new(1, null), new(1, 1), new([.. all[..3]], 1), []);
            Nodes = Array.ConvertAll(all, self => new RaftMachine(
                settings with { Relays = self.Key.Id < 3 ? [] : [(self.Key.Id % 3, "")] }, self, stored, _random.NextBits()));
            Array.ForEach(all, self => Step(self.Key.Id, new RaftInput.Started()));
            Run(50 * roundTripMs);
        }

        public RaftMachine[] Nodes { get; }

        public double Loss { get; init; }

        public Func<int, int, bool> IsCut { get; set; } = static (_, _) => false;

        /// <summary>A node that gets its leader's responses, but no entries in them.</summary>
        public int Stale { get; set; } = -1;

        public int Leader => Array.FindIndex(Nodes, static node => node.IsEstablishedLeader);

        public long End => Nodes[Leader].Log.End;

        private Instant Now => new(_ms * TimeSpan.TicksPerMillisecond);

        public void Append(int entries)
        {
            for (var i = 0; i < entries; i++)
            {
                Step(Leader, new RaftInput.Propose(new byte[100]));
            }
        }

        /// <summary>Returns how many entries were sent between regions.</summary>
        public int Replicate(int entries)
        {
            _crossed = 0;
            Append(entries);
            Run(6000);
            return _crossed;
        }

        /// <summary>Returns how often a replica has lost its leader.</summary>
        public int Run(int ms)
        {
            _losses = 0;
            for (var end = _ms + ms; _ms < end; _ms += 5)
            {
                while (_inputs.TryPeek(out var next, out var due) && due.At <= _ms)
                {
                    _inputs.Dequeue();
                    Step(next.Node, next.Input);
                }

                foreach (var id in Enumerable.Range(0, Nodes.Length).Where(id => Nodes[id].Deadline <= Now))
                {
                    Step(id, QuorumSimulation.Deadline);
                }
            }

            return _losses;
        }

        public void Step(int id, RaftInput input)
        {
            var (outbox, before) = (new Outbox<RaftEffect>(), Nodes[id].Leader);
            Nodes[id].Step(input, new(Now, 0), outbox);
            _losses += before is not null && Nodes[id].Leader is null ? 1 : 0;
            foreach (var effect in outbox.Effects)
            {
                switch (effect)
                {
                    case RaftEffect.WriteLog write:
                        _inputs.Enqueue((id, new RaftInput.Written(write.Number)), (_ms + 1, _order++));
                        break;
                    case RaftEffect.Send send when !IsCut(id, send.To):
                        Send(id, send.To, send.Message);
                        break;
                    case RaftEffect.Respond respond when !IsCut(id, respond.To):
                        Send(id, respond.To, respond.Message);
                        break;
                }
            }
        }

        private void Send(int from, int to, RaftMessage message)
        {
            var isFar = from % 3 != to % 3;
            if (message is RaftMessage.FetchResponse response)
            {
                _crossed += isFar ? response.Entries.Length : 0;
                message = to == Stale ? response with { Entries = [] } : response;
            }

            var delay = isFar ? (_roundTripMs / 2) + _random.Next(10) + (_random.Chance(Loss) ? _roundTripMs + 300 : 0) : 1;
            _arrivals[from, to] = Math.Max(_arrivals[from, to], _ms + delay);
            _inputs.Enqueue((to, new RaftInput.Received(from, message)), (_arrivals[from, to], _order++));
        }
    }
}
