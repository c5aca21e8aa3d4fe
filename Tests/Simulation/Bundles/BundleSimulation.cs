using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire.Records;

namespace Tests.Simulation.Bundles;

/// <summary>Bugs in the code that the simulation replaces. They show which of its steps the guarantee needs.</summary>
internal enum BundleHostBug
{
    None,

    /// <summary>Commit markers are written before the transaction is in the commit log.</summary>
    MarkersBeforeRecord,

    /// <summary>A coordinator completes a commit although the bundle has had another home since.</summary>
    ReturnNotNoticed,

    /// <summary>Partitions tell a former coordinator about the producer's next transaction.</summary>
    OldCoordinatorAnswered,

    /// <summary>With rpo.max=0, a commit does not wait until another region has its input.</summary>
    InputNotAwaited,
}

/// <summary>
/// A bundle in two or three regions, with a chain of two transformations and with transfers. Each partition is mirrored with its own lag, while the bundle is moved, homes are lost,
/// and control crashes after any call. With <see cref="HasIncidents"/>, disks and the ledger also come back empty or old. The rules B1 to B7 are checked whenever a move has ended.
/// </summary>
internal sealed class BundleSimulation(ulong seed) : SimulatedWorld(seed)
{
    public const string Group = "demo.app-group";
    public const string CommitLogName = "demo." + CommitLog.NamePrefix + "app-";

    private const string Tenant = "demo";
    private const int FaultsMs = 25_000;
    private static readonly string[] Topics = ["orders", "app-middle", "app-results", "app-accounts"];

    private readonly FederationLedger _ledger = new();
    private readonly List<ModelRegion> _regions = [];
    private readonly List<(Action[] Regions, FederationImage Ledger)> _backups = [];
    private int _lastId;
    private double _crashes;
    private bool _hasFailedOver;
    private bool _isIncomplete;

    public CutBug CutBug { get; init; }

    public BundleHostBug HostBug { get; init; }

    public bool HasIncidents { get; init; }

    /// <summary>A region has lost records. So have its transactions, and it may have compacted records that no other region has any more.</summary>
    public bool HasLostDisk { get; private set; }

    /// <summary>How often something has happened.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>What has happened, if a test wants to know it.</summary>
    public List<string>? History { get; init; }

    public List<ModelTransaction> Transactions { get; } = [];

    /// <summary>All topics have rpo.max=0.</summary>
    public bool HasRpo { get; private set; }

    /// <summary>Which part of control's calls seems to fail.</summary>
    public double CallFailures { get; private set; }

    /// <summary>The longest pause of a client between two transactions.</summary>
    public int ThinkMs { get; private set; }

    public bool IsStopping { get; private set; }

    public FederationImage Image => _ledger.Image;

    public FederatedTopic Log => Image.Topics[CommitLogName];

    public bool IsSettled => Image.Topics.Values.All(static topic => topic.Move is null);

    public Now Now => new(default(Instant) + TimeSpan.FromMilliseconds(NowMs), Clock.GetUtcNow().ToUnixTimeMilliseconds());

    public ModelRegion this[RegionId region] => _regions.First(known => known.Id == region);

    public int NextId() => ++_lastId;

    public void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    public void Note(string what) => History?.Add($"{NowMs,6} {what}");

    /// <summary>The history, and the logs of all regions.</summary>
    public string Describe() => string.Join('\n', (History ?? []).Concat(_regions.SelectMany(static region => region.Cluster.Topics.Values.SelectMany(topic =>
        topic.Logs.Select((log, index) => $"{region.Id} {topic.Name}-{index}, mirror of {topic.Source ?? "none"} in epoch {topic.FencingEpoch}: {log}")))));

    /// <summary>The time of a request within a cluster: mostly short.</summary>
    public int Delay() => 1 + Random.Next(Random.Chance(0.02) ? 1000 : 15);

    /// <summary>Runs steps that yield their pauses in milliseconds.</summary>
    /// <param name="isAlive">They end as soon as this is false.</param>
    public void Spawn(IEnumerable<int> steps, Func<bool>? isAlive = null)
    {
        var running = steps.GetEnumerator();
        After(0, Continue);

        void Continue()
        {
            if (isAlive?.Invoke() != false && running.MoveNext())
            {
                After(running.Current, Continue);
            }
        }
    }

    /// <summary>Whether rpo.max=0 still keeps a home from acknowledging the records before an offset.</summary>
    public bool AwaitsMirror(ModelRegion home, string topic, int index, long end) => HasRpo && home.Cluster[topic] is { Source: null } or { IsHandingOver: true }
        && !(Log.Home == home.Id && _regions.Exists(mirror => mirror != home && !Image.Topics[topic].IsCutDue(mirror.Id) && mirror.Cluster[topic].Logs[index].End >= end));

    public FederationReply Execute(FederationCommand command)
    {
        var wasMoving = Image.Topics.TryGetValue(CommitLogName, out var log) && log.Move is { IsCancelled: false, Phase: MovePhase.Promoting };
        var decision = _ledger.Decide(command, Now);
        foreach (var record in decision.Records)
        {
            _ledger.Apply(record);
            History?.Add($"{NowMs,6} {record}");
        }

        if (wasMoving && Log.Move is null)
        {
            Count(Log.LastMove!.IsFailover ? "failovers" : "moves");
            Check(isQuiet: false);
        }

        _regions.FindAll(region => region.IsUp && !region.IsLost && decision.Records.Count > 0).ForEach(region => region.Later(1 + Random.Next(30), () => region.Step()));
        return decision.Reply;
    }

    /// <summary>A new home has found no cut. That is possible only if it has not caught up since a disk was lost, and nothing is promised then.</summary>
    public void NoteIncomplete()
    {
        Invariant.Require("B1", HasLostDisk, "the new home finds no cut, although no disk was lost");
        Count("homes without a cut");
        _isIncomplete = true;
    }

    /// <summary>During a move, any call may be the last one before a crash, or before the new home is lost too.</summary>
    public void AfterCall(ModelRegion region)
    {
        if (Log.Move is not null && Random.Chance(_crashes))
        {
            region.Crash();
            After(100 + Random.Next(300), region.Start);
            Count("crashes");
        }
        else if (Log.Move is not null && Log.Home == region.Id && Random.Chance(_crashes / 3))
        {
            FailOver();
        }
    }

    public void Run()
    {
        Create();
        RunUntil(1000);
        if (HasIncidents)
        {
            Spawn(BackUp());
            Spawn(MakeIncidents());
        }

        Spawn(Produce());
        for (var i = 0; i < 2; i++)
        {
            Spawn(new ModelClient(this, $"demo.app-first-{i}", new("demo.orders", i), "demo.app-middle").Supervise());
            Spawn(new ModelClient(this, $"demo.app-second-{i}", new("demo.app-middle", i), "demo.app-results").Supervise());
            Spawn(new ModelClient(this, $"demo.app-transfer-{i}", null, "demo.app-accounts").Supervise());
        }

        (_crashes, CallFailures) = (Random.Next(3) * 0.005, Random.Next(2) * 0.003);
        Spawn(Disturb());
        RunUntil(FaultsMs);
        (IsStopping, _crashes, CallFailures) = (true, 0, 0);
        RunUntil(FaultsMs + (HasIncidents ? 60_000 : 30_000));
        Invariant.Require("B7", IsSettled && Image.Topics.Values.All(static topic => topic.Cuts.IsEmpty), $"a move does not end: {string.Join("; ", _regions.Select(static r => r.Warning))}");
        Check(isQuiet: true);
        var commits = this[Log.Home].Cluster[CommitLogName].Logs[0];
        Invariant.Require("B7", commits.End - commits.Start <= 3, $"the commit log still has the offsets {commits.Start} to {commits.End}: {this[Log.Home].Warning}");
    }

    protected override SimulatedProcess? ProcessAt(int address) => null;

    private void Create()
    {
        (HasRpo, ThinkMs) = (Random.Chance(0.25), Random.Chance(0.5) ? 300 : 2000);
        _regions.AddRange(new[] { "eu", "us", "ap" }.Take(2 + Random.Next(2)).Select(name => new ModelRegion(this, name)));
        List<string> mirrors = [.. _regions.Skip(1).Select(static region => region.Id.Name)];
        var configs = HasRpo ? new Dictionary<string, string> { ["rpo.max"] = "0" } : [];
        _regions.ForEach(region => Execute(new FederationCommand.JoinRegion(region.Id)));
        Array.ForEach(Topics, name => Execute(new FederationCommand.CreateTopic(Tenant, name, 2, "eu", mirrors, configs)));
        var created = Execute(new FederationCommand.CreateBundle(Tenant, "app", "app-", ["orders"], "eu", mirrors));
        Invariant.Require("B7", created.Error == FederationError.None, $"{created.Message}");
        foreach (var topic in Image.Topics.Values)
        {
            var id = Random.NextGuid();
            Execute(new FederationCommand.NoteHome(Tenant, topic.Name, id));
            foreach (var region in _regions)
            {
                region.Cluster.Topics[id] = new(topic.ClusterName, id, topic.Partitions, region.Id == topic.Home ? null : "eu");
                for (var index = 0; index < topic.Partitions; index++)
                {
                    Spawn(Mirror(region, topic.ClusterName, index));
                }
            }
        }

        _backups.Add(([.. _regions.Select(EmptyDisk)], Image));
        _regions.ForEach(static region => region.Start());

        static Action EmptyDisk(ModelRegion region) => region.BackUp() + (() => region.Cluster.Topics.Values.ToList().ForEach(static topic => (topic.Exists, topic.Source) = (false, "")));
    }

    /// <summary>Copies one partition, and now and then falls behind.</summary>
    private IEnumerable<int> Mirror(ModelRegion region, string name, int index)
    {
        var (own, stalls) = (region.Cluster[name], Random.Next(3) * 0.02);
        while (true)
        {
            var topic = Image.Topics[name];
            if (topic.Home != region.Id && !topic.IsCutDue(region.Id) && own.Source is not null && own.FencingEpoch <= topic.FencingEpoch && !region.IsLost
                && this[topic.Home] is { IsLost: false } home && home.Cluster[name] is { Exists: true } source && !own.Logs[index].DiffersFrom(source.Logs[index]))
            {
                var (from, to) = (source.Logs[index], own.Logs[index]);
                if (!own.Exists)
                {
                    (own.Exists, own.Source, own.FencingEpoch) = (true, home.Id.Name, topic.FencingEpoch);
                }

                to.RaiseStart(from.Start);
                for (var left = 1 + Random.Next(60); left > 0 && to.End < from.End; left--)
                {
                    to.Copy(from[to.End]);
                }
            }

            yield return IsStopping ? 500 : 1 + Random.Next(NowMs > 1000 && Random.Chance(stalls) ? 6000 : 200);
        }
    }

    /// <summary>Writes the chain's input without transactions, in each region that accepts it.</summary>
    private IEnumerable<int> Produce()
    {
        while (!IsStopping)
        {
            foreach (var region in _regions.Where(static region => region.AcceptsWrites(region.Cluster["demo.orders"])))
            {
                var batch = new RecordBatchBuilder();
                batch.Append(NextId(), NullableBytes.Null, NullableBytes.Null);
                region.Cluster["demo.orders"].Logs[Random.Next(2)].Write(batch.Build());
            }

            yield return Random.Next(ThinkMs);
        }
    }

    private IEnumerable<int> Disturb()
    {
        while (!IsStopping)
        {
            switch (Random.Next(12))
            {
                case 0 or 1:
                    FailOver();
                    break;
                case 2 or 3:
                    Execute(new FederationCommand.MoveTopic(Tenant, Log.Name, Log.Mirrors[Random.Next(Log.Mirrors.Length)].Name));
                    break;
                case 4:
                    Execute(new FederationCommand.CancelMove(Tenant, Log.Name));
                    break;
                default:
                    this[Log.Home].Coordinator.Elect();
                    break;
            }

            yield return Random.Next(1500);
        }
    }

    private IEnumerable<int> BackUp()
    {
        while (!IsStopping)
        {
            _backups.Add(([.. _regions.Select(static region => region.BackUp())], Image));
            yield return 2000;
        }
    }

    /// <summary>Up to four incidents, which overlap with each other and with the moves and failovers.</summary>
    private IEnumerable<int> MakeIncidents()
    {
        var isLedgerRestored = false;
        for (var left = 1 + Random.Next(4); left > 0; left--)
        {
            yield return 500 + Random.Next(5000);
            var (region, backup) = (Random.Chance(0.5) ? this[Log.Home] : _regions[Random.Next(_regions.Count)], _backups[1 + Random.Next(_backups.Count - 1)]);
            var incident = Random.Next(4);
            if (incident == 0 && !isLedgerRestored)
            {
                Count("old ledgers");
                Note($"the ledger is restored from backup {_backups.IndexOf(backup)}");
                (isLedgerRestored, _hasFailedOver, HasLostDisk) = (true, true, true);
                _ledger.Return(RepairRules.AfterRestore(backup.Ledger));
                _regions.ForEach(Restart);
                continue;
            }

            // If all regions lost their disks, there would be no topics left to check.
            var isEmpty = incident == 1 && !HasLostDisk;
            Count(isEmpty ? "empty disks" : "old disks");
            Note($"{region.Id} is restored from backup {(isEmpty ? 0 : _backups.IndexOf(backup))}");
            HasLostDisk = true;
            (isEmpty ? _backups[0] : backup).Regions[_regions.IndexOf(region)]();
            Restart(region);
        }

        void Restart(ModelRegion region)
        {
            region.Crash();
            After(1 + Random.Next(2000), region.Start);
        }
    }

    private void FailOver()
    {
        // With rpo.max=0, one other region has each record. So only one may be lost at a time.
        var (lost, next) = (this[Log.Home], this[Log.Mirrors[Random.Next(Log.Mirrors.Length)]]);
        if (lost.IsLost || next.IsLost || (HasRpo && (Log.Move is { IsFailover: true } || Image.Topics.Values.Any(static topic => !topic.Cuts.IsEmpty)))
            || Execute(new FederationCommand.FailOverTopic(Tenant, Log.Name, lost.Id.Name, next.Id.Name, new([], SilentMs: -1))).Error != FederationError.None)
        {
            return;
        }

        (lost.IsLost, _hasFailedOver) = (true, true);
        lost.Crash();
        After(500 + Random.Next(6000), () =>
        {
            Note($"{lost.Id} returns");
            lost.IsLost = false;
            lost.Start();
        });
    }

    /// <param name="isQuiet">The clients have stopped. Otherwise, a move has just ended, and they have not started again.</param>
    private void Check(bool isQuiet)
    {
        // Some members accept writes before the ledger ends the move, and a disk may have been replaced meanwhile.
        var cluster = this[Log.Home].Cluster;
        if (_isIncomplete || (!isQuiet && (this[Log.Home].IsHeld || Transactions.Exists(transaction => transaction.Home == (Log.Home, Log.HomeSince)))))
        {
            return;
        }

        Count("checks");
        var logs = cluster.Topics.Values.Where(static topic => topic.Name != CommitLogName).SelectMany(static topic => topic.Logs).ToList();
        var present = logs.SelectMany(static log => log.ReadCommitted(0)).Select(static record => record.Id).ToHashSet();
        Invariant.Require("B1", logs.TrueForAll(static log => log.Stable == log.End), "the home has an open transaction");
        var offsets = new Dictionary<TopicPartition, long>();
        var consumed = new HashSet<int>();
        foreach (var transaction in Transactions)
        {
            var count = transaction.Written.Count(present.Contains);
            Invariant.Require("B1", count == 0 || (count == transaction.Written.Count && transaction.IsEnded), $"the home has {count} of the records {string.Join(", ", transaction.Written)}");
            Invariant.Require("B4", count > 0 || !transaction.IsAcknowledged || (_hasFailedOver && !HasRpo) || HasLostDisk, $"the acknowledged records {string.Join(", ", transaction.Written)} are lost");
            transaction.IsAcknowledged &= count > 0;
            if (count == 0)
            {
                continue;
            }

            Invariant.Require("B2", transaction.Read.TrueForAll(present.Contains), $"the home has record {transaction.Written[0]}, and lacks one that it was computed from");
            if (transaction.Consumed is var (input, offset))
            {
                Invariant.Require("B3", transaction.Read.TrueForAll(consumed.Add), $"a record of {input} was consumed twice");
                offsets[input] = Math.Max(offset, offsets.GetValueOrDefault(input));
            }
        }

        foreach (var input in Topics.SelectMany(static name => new TopicPartition[] { new($"{Tenant}.{name}", 0), new($"{Tenant}.{name}", 1) }))
        {
            var stored = cluster.Groups.FindOffset(Group, input.Topic, input.Partition)?.Offset ?? 0;
            Invariant.Require("B3", stored == offsets.GetValueOrDefault(input), $"the group is at {stored} in {input}, and its transactions at {offsets.GetValueOrDefault(input)}");
        }

        // A lost home acknowledges transactions until it has returned.
        _hasFailedOver = !isQuiet && Image.Topics.Values.Any(static topic => !topic.Cuts.IsEmpty);
    }
}
