using System.Collections.Immutable;
using System.Text;
using Broker.Core.Controllers;
using Broker.Core.Metadata;

namespace Tests.Unit.Metadata;

/// <summary>
/// Tries every order of writes, fetches, stamps, kills, fencing, snapshots, rollbacks, starts and reports for one partition, shortest
/// first. The product's ledger decides about stamps, the ISR and elections. Logs are lists, and a fetch copies the leader's. Only broker 1
/// has a second disk. A rollback swaps its disks, so the next one can bring the newer disk back.
/// </summary>
internal sealed class OldDiskSearch(OldDiskSearch.Bounds bounds, StampBug bug)
{
    private readonly ClusterLedger _ledger = new(Ledgers.Configs()) { Bug = bug };

    private enum Age
    {
        /// <summary>No stamp was stored after the second disk was made.</summary>
        Young,
        Stamped,

        /// <summary>Such a stamp was also reported: a rollback is longer than the stamps' interval.</summary>
        Old,
    }

    public int States { get; private set; }

    /// <summary>The shortest history after which a leader lacks an acknowledged record that a broker has; null if there is none.</summary>
    public string? FindLoss()
    {
        var first = Begin();
        var (queue, seen) = (new Queue<State>([first]), new HashSet<string> { first.Key() });
        for (; queue.TryDequeue(out var state); States++)
        {
            foreach (var (step, after) in Steps(state))
            {
                var next = Acknowledge(after) with { History = state.History.Add(step) };
                if (next.Leader is { } leader && next.Acknowledged.Except(leader.Disk.Log).Any())
                {
                    return string.Join(", ", next.History);
                }

                if (seen.Add(next.Key()))
                {
                    queue.Enqueue(next);
                }
            }
        }

        return null;
    }

    private static Guid RunOf(int nodeId, int starts) => new(nodeId, (short)starts, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    private State Begin()
    {
        var ids = Enumerable.Range(1, bounds.Replicas.Length).ToList();
        foreach (var id in ids)
        {
            _ledger.Register(Clusters.Registration(id) with { IncarnationId = RunOf(id, 0) });
            _ledger.Change(id, BrokerChange.Unfence);
        }

        _ledger.Create(new NewTopic("t", -1, -1, [new(0, bounds.Replicas)], [new("min.insync.replicas", $"{bounds.MinInSync}")]));
        return new(_ledger.Image, [.. ids.Select(static id => new Node(id, new([], default)))]);
    }

    private IEnumerable<(string, State)> Steps(State state)
    {
        if (state.Leader is { } leader && state.Written.Length < bounds.Writes)
        {
            var record = new Record(state.Written.Length, state.Partition.LeaderChanges);
            var longer = leader with { Disk = leader.Disk with { Log = leader.Disk.Log.Add(record) }, MustStamp = true };
            yield return ($"write to {leader.Id}", state.With(longer) with { Written = state.Written.Add(record) });
        }

        foreach (var step in state.Nodes.SelectMany(node => StepsOf(node, state)).Concat(DiskSteps(state.Nodes[0], state)))
        {
            yield return step;
        }

        // Any brokers may have reported so far.
        for (var some = 1; some < 1 << state.Nodes.Length && LongestLogs.AreWanted(state.Image, state.Partition); some++)
        {
            var nodes = state.Nodes.Where(node => node.IsUp && (some & (1 << (node.Id - 1))) != 0).ToList();
            yield return ($"logs of {string.Join('+', nodes.Select(static node => node.Id))}", Report(state, nodes));
        }
    }

    private IEnumerable<(string, State)> StepsOf(Node node, State state)
    {
        var (id, broker) = (node.Id, state.Image.Brokers[node.Id]);
        if (!node.IsUp)
        {
            var process = Clusters.Registration(id) with { IncarnationId = RunOf(id, node.Starts + 1), Stamp = node.Disk.Stamp };
            var started = Decide(state, new ClusterCommand.RegisterBroker(process, KeptRecords: true, IsOtherAlive: false));
            var unfence = new ClusterCommand.ChangeBroker(id, started.Image.Brokers[id].BrokerEpoch, BrokerChange.Unfence);
            var running = node with { IsUp = true, Starts = node.Starts + 1, MustStamp = true };
            yield return ($"start {id}", Decide(started, unfence).With(running));
            yield return ($"fence {id}", Decide(state, new ClusterCommand.ChangeBroker(id, broker.BrokerEpoch, BrokerChange.Fence)));
            yield break;
        }

        if (state.Kills < bounds.Kills)
        {
            yield return ($"kill {id}", state.With(node with { IsUp = false, MustStamp = false }) with { Kills = state.Kills + 1 });
        }

        if (state.Leader is { } leader && leader.Id != id)
        {
            var mustStamp = node.MustStamp || leader.Disk.Log.Except(node.Disk.Log).Any();
            var fetched = state.With(node with { Disk = node.Disk with { Log = leader.Disk.Log }, MustStamp = mustStamp });
            var (topic, partition) = (state.Image.Find("t")!, state.Partition);
            InSyncReplica[] inSync = [.. partition.InSync.With(id).Select(static member => new InSyncReplica(member, -1))];
            var join = new PartitionChange(topic.Id, 0, state.Image.LeaderEpochOf(topic, 0), partition.PartitionEpoch, inSync);
            var alter = new ClusterCommand.AlterPartitions(leader.Id, state.Image.Brokers[leader.Id].BrokerEpoch, [join]);
            yield return ($"fetch by {id}", partition.InSync.Contains(id) ? fetched : Decide(fetched, alter));
        }
    }

    private IEnumerable<(string, State)> DiskSteps(Node node, State state)
    {
        var next = state.Image.Stamps.GetValueOrDefault(node.Id).Next(RunOf(node.Id, node.Starts));
        if (node.IsUp && node.Disk.Stamp == next)
        {
            var reported = Decide(state, new ClusterCommand.StampBroker(node.Id, next));
            yield return ("report stamp", reported with { Age = state.Age == Age.Young ? Age.Young : Age.Old });
        }
        else if (node is { IsUp: true, MustStamp: true })
        {
            var stamped = state.With(node with { Disk = node.Disk with { Stamp = next }, MustStamp = false });
            yield return ("store stamp", stamped with { Age = state.Other is null || state.Age == Age.Old ? state.Age : Age.Stamped });
        }

        if (state.Other is not { } other)
        {
            yield return ("snapshot", state with { Other = node.Disk });
        }
        else if (!node.IsUp && state.Rollbacks < bounds.Rollbacks && (state.Age == Age.Old || other.Log.SequenceEqual(node.Disk.Log)))
        {
            var swapped = state.With(node with { Disk = other });
            yield return ("rollback", swapped with { Other = node.Disk, Age = Age.Young, Rollbacks = state.Rollbacks + 1 });
        }
    }

    private State Report(State state, List<Node> nodes)
    {
        var controller = new ControllerMachine(TimeSpan.Zero);
        foreach (var (id, (log, _)) in nodes)
        {
            _ledger.Return(state.Image);
            var report = new ClusterCommand.ElectLongestLogs([_ledger.Logs(id, log.Length, log is [.., var last] ? last.Epoch : -1)]);
            state = Decide(state, controller.Complete(report, Ledgers.Now));
        }

        return state;
    }

    /// <summary>A leader acknowledges its own records that the ISR has. No rule can save a record that no broker has any more.</summary>
    private State Acknowledge(State state)
    {
        var partition = state.Partition;
        bool IsAcknowledged(Record record) => state.Leader is not null && partition.InSync.Count >= bounds.MinInSync
            && record.Epoch == partition.LeaderChanges && partition.InSync.All(id => state.Nodes[id - 1].Disk.Log.Contains(record));
        bool Remains(Record record) => state.Acknowledged.Contains(record) && state.Nodes.Any(node => node.Disk.Log.Contains(record));

        return state with { Acknowledged = [.. state.Written.Where(record => Remains(record) || IsAcknowledged(record))] };
    }

    private State Decide(State state, ClusterCommand command)
    {
        _ledger.Return(state.Image);
        _ledger.ApplyAll(_ledger.Decide(command, Ledgers.Now).Records);
        return state with { Image = _ledger.Image };
    }

    /// <param name="Replicas">The first one leads at first.</param>
    public sealed record Bounds(int[] Replicas, int MinInSync, int Writes, int Kills, int Rollbacks);

    private readonly record struct Record(int Id, int Epoch);

    private sealed record Disk(ImmutableArray<Record> Log, BrokerStamp Stamp);

    private sealed record Node(int Id, Disk Disk)
    {
        public bool IsUp { get; init; } = true;

        public int Starts { get; init; }

        public bool MustStamp { get; init; } = true;
    }

    private sealed record State(ClusterImage Image, ImmutableArray<Node> Nodes)
    {
        public Disk? Other { get; init; }

        public Age Age { get; init; }

        public ImmutableArray<Record> Written { get; init; } = [];

        public ImmutableArray<Record> Acknowledged { get; init; } = [];

        public int Kills { get; init; }

        public int Rollbacks { get; init; }

        public ImmutableArray<string> History { get; init; } = [];

        public PartitionImage Partition => Image.Find("t")!.Partitions[0];

        /// <summary>Null if there is none, or if its process has ended.</summary>
        public Node? Leader => Partition.Leader > 0 && Nodes[Partition.Leader - 1] is { IsUp: true } leader ? leader : null;

        public State With(Node node) => this with { Nodes = Nodes.SetItem(node.Id - 1, node) };

        /// <summary>Equal for states with the same future. Of epochs and stamps, only the order matters.</summary>
        public string Key()
        {
            var (partition, remembered, key) = (Partition, Image.Stamps.GetValueOrDefault(1), new StringBuilder());
            Add(partition.Leader + 1, Kills, Rollbacks, (int)Age, Bits(Acknowledged));
            for (var i = 0; i < Written.Length; i++)
            {
                Flags(Written[i].Epoch == (i + 1 < Written.Length ? Written[i + 1].Epoch : partition.LeaderChanges));
            }

            foreach (var node in Nodes)
            {
                Flags(node.IsUp, node is { Id: 1, MustStamp: true }, Image.IsActive(node.Id), partition.InSync.Contains(node.Id));
                Flags(partition.Eligible.Contains(node.Id), partition.LastKnownEligible.Contains(node.Id));
                Add(Bits(node.Disk.Log));
            }

            Flags(remembered == default, remembered.Run == RunOf(1, Nodes[0].Starts), Other?.Stamp.Run == Nodes[0].Disk.Stamp.Run);
            foreach (var disk in Other is null ? [Nodes[0].Disk] : (Disk[])[Nodes[0].Disk, Other])
            {
                Add(Bits(disk.Log), disk.Stamp.Counter.CompareTo(remembered.Counter) + 1);
                Flags(disk.Stamp.Run == remembered.Run, disk.Stamp.Run == RunOf(1, Nodes[0].Starts));
            }

            return key.ToString();

            static int Bits(ImmutableArray<Record> records) => records.Sum(static record => 1 << record.Id);

            void Add(params ReadOnlySpan<int> values)
            {
                foreach (var value in values)
                {
                    key.Append((char)value);
                }
            }

            void Flags(params ReadOnlySpan<bool> values)
            {
                foreach (var value in values)
                {
                    key.Append(value ? '1' : '0');
                }
            }
        }
    }
}
