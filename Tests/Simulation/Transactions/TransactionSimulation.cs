using Broker.Core.Transactions;
using Kernel.Ids;

namespace Tests.Simulation.Transactions;

/// <summary>
/// Applications transfer amounts in transactions while messages are lost, repeated and delayed, coordinators and leaders change, and producers crash, pause and are
/// replaced. Then the faults end, later the producers stop, and the rules T1 to T7 are checked. Each seed chooses its own kinds and rates of faults.
/// </summary>
internal sealed class TransactionSimulation : SimulatedWorld
{
    private const int FaultsForMs = 6000;
    private const int RecoveryMs = 1500;
    private const int CallTimeoutMs = 300;
    private const int LongestDelayMs = 1200;

    private readonly Dictionary<string, List<TransferringProducer>> _instances = new() { ["a.first"] = [], ["b.second"] = [] };
    private readonly List<SimulatedShard> _shards = [];
    private readonly TransactionSettings _settings;
    private readonly TransactionBug _bug;
    private readonly double _version2;
    private readonly int _faultEveryMs;
    private double _longDelays;
    private double _pauses;
    private long _producerIds = 100;
    private bool _isOver;

    /// <param name="verifies">See <see cref="SimulatedPartition"/>.</param>
    public TransactionSimulation(ulong seed, TransactionBug bug = TransactionBug.None, bool verifies = true)
        : base(seed)
    {
        _bug = bug;
        (Loss, Repeats, _longDelays, _pauses) = (Rate(0.05), Rate(0.3), Rate(0.03), Rate(0.02));
        (MaxDelayMs, TimeoutMs, _faultEveryMs, _version2) = (1 + Random.Next(8), 500 + Random.Next(1500), 100 + Random.Next(700), Random.Next(3) / 2.0);
        _settings = Random.Chance(0.3) ? new() { IdExpirationMs = 400, ExpirationCheckInterval = TimeSpan.FromMilliseconds(200) } : new();
        Accounts = [.. Enumerable.Range(0, 3).Select(index => new SimulatedPartition(this, index, hasOffsets: false, verifies))];
        Offsets = new SimulatedPartition(this, Accounts.Count, hasOffsets: true, verifies);

        // Some ids are about to run out of epochs.
        Log = new StateLog(this, [.. _instances.Keys.Where(_ => Random.Chance(0.5)).Select(id => new TransactionRecord(
            id, new(new(NextProducerId(), (short)(ProducerSession.MaxEpoch - Random.Next(12))), TimeoutMs, TransactionState.Empty, Clock.GetUtcNow().ToUnixTimeMilliseconds())))]);

        double Rate(double highest) => Random.Chance(0.3) ? 0 : highest * Random.NextDouble();
    }

    public StateLog Log { get; }

    public IReadOnlyList<SimulatedPartition> Accounts { get; }

    public SimulatedPartition Offsets { get; }

    /// <summary>The timeout of all transactions.</summary>
    public int TimeoutMs { get; }

    public List<Transfer> Transfers { get; } = [];

    /// <summary>For each producer id, the highest epoch that InitProducerId has returned to a producer.</summary>
    public Dictionary<long, short> GrantedEpochs { get; } = [];

    public void Run()
    {
        _shards.Add(new SimulatedShard(this, _settings, _bug));
        Supervise();
        for (var atMs = Random.Next(_faultEveryMs); atMs < FaultsForMs; atMs += 1 + Random.Next(2 * _faultEveryMs))
        {
            At(atMs, CauseFault);
        }

        RunUntil(FaultsForMs);
        (Loss, Repeats, _longDelays, _pauses) = (0, 0, 0, 0);
        Cuts.Clear();
        _shards.SkipLast(1).ToList().ForEach(shard => shard.Stop(isCrash: false));
        RunUntil(NowMs + (2 * LongestDelayMs));
        var before = Transfers.Count;
        RunUntil(NowMs + RecoveryMs);
        foreach (var id in _instances.Keys)
        {
            var later = Transfers.Skip(before).Where(t => t.Application == id).ToList();
            Invariant.Require("A1", later.Exists(t => t.IsCommitted), $"{id} commits none of its {later.Count} transfers after the faults");
        }

        // The producers leave their transactions open, perhaps to a coordinator that has never heard from them.
        _isOver = true;
        _instances.Values.SelectMany(all => all).ToList().ForEach(instance => instance.HasStopped = true);
        RunUntil(NowMs + Random.Next(30));
        if (Random.Chance(0.5))
        {
            ChangeCoordinator(0);
        }

        RunUntil(NowMs + TimeoutMs + 5000);
        Check();
    }

    /// <summary>Whether a producer gives up or makes a mistake now. After the faults it does not, so that it has to commit.</summary>
    public bool FaultHappens(double chance) => NowMs < FaultsForMs && Random.Chance(chance);

    public long NextProducerId() => ++_producerIds;

    public int NextCommitDelayMs() => 1 + Random.Next(Random.Chance(_longDelays) ? CallTimeoutMs : 4 * MaxDelayMs);

    public int NextPauseMs() => Random.Next(Random.Chance(_pauses) ? 2 * LongestDelayMs : 15);

    public SimulatedPartition PartitionOf(TopicPartition name) => Accounts.ElementAtOrDefault(name.Partition) ?? Offsets;

    /// <summary>Sends a request. The caller continues once: with the first answer, or with null after a timeout.</summary>
    /// <param name="mayRepeat">Whether the network may deliver the request twice.</param>
    public void Call<T>(int from, int to, bool mayRepeat, Action<Action<T?>> handle, Action<T?> then)
    {
        var (isDelivered, isOver) = (false, false);
        After(CallTimeoutMs, () => Finish(default));
        Send(from, to, () => After(Random.Chance(_longDelays) ? Random.Next(LongestDelayMs) : 0, () =>
        {
            if (mayRepeat || !isDelivered)
            {
                isDelivered = true;
                handle(answer => Send(to, from, () => Finish(answer)));
            }
        }));

        void Finish(T? answer)
        {
            if (!isOver)
            {
                isOver = true;
                then(answer);
            }
        }
    }

    /// <summary>Calls the coordinator. While its predecessor still runs, stale metadata can lead there.</summary>
    public void AskCoordinator(int from, TransactionCommand command, bool mayRepeat, Transfer? ended, Action<TransactionReply?> then)
    {
        var shard = _shards is [.., { HasStopped: false } deposed, _] && Random.Chance(0.3) ? deposed : _shards[^1];
        Call<TransactionReply>(from, shard.Address, mayRepeat, answer => shard.Submit(command, answer, ended), then);
    }

    protected override SimulatedProcess? ProcessAt(int address) => null;

    /// <summary>Starts an instance for each application whose newest one has stopped.</summary>
    private void Supervise()
    {
        if (_isOver)
        {
            return;
        }

        _instances.Where(application => application.Value is [] or [.., { HasStopped: true }]).ToList().ForEach(application => StartInstance(application.Key));
        After(100, Supervise);
    }

    private void StartInstance(string id)
    {
        var instance = new TransferringProducer(this, id, Random.Chance(_version2));
        _instances[id].Add(instance);
        instance.Init();
    }

    private void ChangeCoordinator(int stopAfterMs)
    {
        var (old, isCrash) = (_shards[^1], Random.Chance(0.5));
        After(stopAfterMs, () => old.Stop(isCrash));
        _shards.Add(new SimulatedShard(this, _settings, _bug));
    }

    private void CauseFault()
    {
        var id = _instances.Keys.ElementAt(Random.Next(_instances.Count));
        var partition = PartitionOf(new("", Random.Next(Accounts.Count + 1)));
        switch (Random.Next(7))
        {
            case 0:
                ChangeCoordinator(0);
                break;
            case 1:
                ChangeCoordinator(Random.Next(1500));
                break;
            case 2 or 3:
                partition.ChangeLeader();
                break;
            case 4:
                _instances[id][^1].HasStopped = true;
                break;
            case 5:
                // The old instance continues as a zombie.
                StartInstance(id);
                break;
            default:
                var cut = Random.Chance(0.5) ? (_shards[^1].Address, partition.Address) : (partition.Address, _shards[^1].Address);
                Cuts.Add(cut);
                After(Random.Next(1000), () => Cuts.Remove(cut));
                break;
        }
    }

    private void Check()
    {
        Invariant.Require("T6", !_shards[^1].OpenIds.Any(), $"the transactions of {string.Join(", ", _shards[^1].OpenIds)} have not ended");
        foreach (var partition in Accounts.Append(Offsets))
        {
            Invariant.Require("T6", partition.IsStable, $"a transaction hangs in {partition.Name}");
        }

        foreach (var transfer in Transfers)
        {
            Invariant.Require("T1", transfer.PartsRead == (transfer.IsCommitted ? Transfer.Parts : 0), $"{transfer.PartsRead} parts of {transfer} were read");
            Invariant.Require("T1", !(transfer.IsCommitted && transfer.IsReportedAborted), $"{transfer} is reported as aborted, but is committed");
        }

        foreach (var id in _instances.Keys)
        {
            var inputs = Transfers.Where(t => t.Application == id && t.IsCommitted).Select(t => t.Input).Order().ToList();
            Invariant.Require(
                "T5", Offsets.OffsetOf(id) is { } offset && inputs.SequenceEqual(Enumerable.Range(0, offset)),
                $"{id} is at offset {Offsets.OffsetOf(id)}, and has outputs for {string.Join(' ', inputs)}");
        }

        Invariant.Require("T7", Accounts.Sum(account => account.Balance) == 0, "the sum of the accounts has changed");
    }
}
