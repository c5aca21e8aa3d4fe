using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Broker.Node.Tiering;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Tiering;

/// <summary>One run: a tiered partition on one or three brokers, with a producer, readers, and <see cref="TieringFaults"/>. Then the faults end, and everything is read.</summary>
internal sealed class TieringSimulation : SimulatedWorld
{
    public static readonly Guid TopicId = new("38383838-3838-3838-3838-383838383838");
    public static readonly RemoteLogId LogId = new(TopicId, 0, 0);

    private const int FaultsForMs = 14_000;

    private readonly TieringFaults _faults;
    private readonly int _pageSegments;
    private readonly long _upgradeMs;

    // No log start above this offset was ever asked for.
    private long _allowedStart;
    private bool _produces = true;

    public TieringSimulation(ulong seed, TierBug bug = TierBug.None)
        : base(seed)
    {
        (Bug, Time, Store) = (bug, new(Clock), new(this));
        Brokers = [.. Enumerable.Range(0, Random.Chance(0.25) ? 1 : 3).Select(id => new TieredBroker(this, id))];
        Controller = new(this, NodeList.Of(Brokers.Select(static broker => broker.Id)));
        CacheBytes = Random.Chance(0.3) ? 6_000 : 1_000_000;
        Settings = new()
        {
            SegmentBytes = 400 + Random.Next(1_200),
            SegmentAge = TimeSpan.FromSeconds(2 + Random.Next(30)),
            IndexIntervalBytes = 200,
            FileDeleteDelay = TimeSpan.FromSeconds(1),
            RetentionAge = Random.Chance(0.2) ? TimeSpan.FromSeconds(5 + Random.Next(15)) : null,
            RetentionBytes = Random.Chance(0.4) ? 2_000 + Random.Next(8_000) : null,
            AllowsUncleanLeader = Brokers.Length > 1 && Random.Chance(0.2),
            Remote = new(0, Uploads: true, Random.Chance(0.3) ? TimeSpan.FromSeconds(2) : null, Random.Next(3) * 900),
        };
        _faults = new(this);
        (_pageSegments, _upgradeMs) = (1 + Random.Next(5), Random.Chance(0.3) ? Random.Next(FaultsForMs) : 0);
        Store.Deleting = CheckDeletion;
    }

    /// <summary>Null until the cluster's feature level rises.</summary>
    public int? PageSegments => NowMs >= _upgradeMs ? _pageSegments : null;

    public TierBug Bug { get; }

    public SkippingClock Time { get; }

    public SimulatedStore Store { get; }

    public TieredBroker[] Brokers { get; }

    public ModelController Controller { get; }

    public LogSettings Settings { get; }

    public long CacheBytes { get; }

    public TrueLog Truth { get; } = new();

    public ErrorLog Errors { get; } = new();

    /// <summary>How often each kind of action and fault has happened.</summary>
    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets a line for each of them.</summary>
    public Action<string>? Trace { get; init; }

    /// <summary>The store's manifest; null if it is missing or damaged.</summary>
    public RemoteManifest? Manifest =>
        Root?.TryJoin(name => RemoteFormat.TryReadPage(Store.Objects.GetValueOrDefault(RemoteKeys.Page(LogId, name))?.Content, name));

    private ManifestRoot? Root => RemoteFormat.TryReadRoot(Store.Objects.GetValueOrDefault(RemoteKeys.Manifest(LogId))?.Content ?? []);

    private long WallMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run()
    {
        // Otherwise the production code would continue on other threads after an await.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            Array.ForEach(Brokers, static broker => broker.Start());
            UseLog();
            WatchFindings();
            _faults.Begin();
            RunUntil(FaultsForMs);
            _faults.End();
            CheckAll();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    public void Count(string what, TieredBroker? broker = null)
    {
        Counts[what] = Counts.GetValueOrDefault(what) + 1;
        Trace?.Invoke($"{NowMs} {what}{(broker is null ? "" : $" on {broker.Id}")}. {this}");
    }

    public void OnCrash(TieredBroker broker) => _faults.OnCrash(broker);

    /// <inheritdoc cref="TieringFaults.Write"/>
    public void Write(Partition partition, Action write) => _faults.Write(partition, write);

    /// <summary>Call this whenever a broker may have committed records.</summary>
    public void Observe(TieredBroker broker)
    {
        if (!broker.IsUp || broker.Partition is not { IsLeader: true } leader)
        {
            return;
        }

        Truth.Extend(leader);
        if (leader.LogStartOffset > _allowedStart || _faults.MayLoseRecords)
        {
            Allow(leader);
        }

        // A crash within a cut that removes all records can leave the newest ones, until the cut is repeated.
        var goneBefore = Math.Min(leader.LogStartOffset, _faults.CutAt ?? long.MaxValue);
        Invariant.Require("S2", goneBefore <= _allowedStart, $"records before {goneBefore} are gone, but only those before {_allowedStart} have expired. {this}");
    }

    /// <summary>Notes what may have expired by now. Call this before the true log loses records.</summary>
    public void Allow(Partition leader)
    {
        var uncommittedBytes = Math.Max(0, leader.LogEndOffset - Truth.End) * TrueLog.MaxRecordBytes;
        _allowedStart = Math.Max(_allowedStart, Truth.ExpiredBefore(_allowedStart, Settings.RetentionBytes - uncommittedBytes, WallMs - (long?)Settings.RetentionAge?.TotalMilliseconds));
    }

    public override string ToString() => $"True end {Truth.End}; store {Manifest?.StartOffset}-{Manifest?.EndOffset} by {Manifest?.Owner.Term.LeaderEpoch}; ISR {Controller.State.InSync}; {string.Join("; ", (object[])Brokers)}";

    protected override SimulatedProcess? ProcessAt(int address) => Brokers[address];

    /// <summary>A repair would hide a wrong deletion.</summary>
    private void CheckDeletion(IReadOnlyList<string> keys)
    {
        var needed = (Manifest?.Segments ?? []).Where(segment => segment.EndOffset > _allowedStart)
            .Select(static segment => RemoteKeys.Records(LogId, segment.Name))
            .Concat((Root?.Pages ?? []).Select(static name => RemoteKeys.Page(LogId, name)));
        Invariant.Require("S2", !needed.Any(keys.Contains), $"an object that the manifest names is deleted. {this}");
        if (keys.Any(static key => RemoteKeys.PageOf(LogId, key) is not null))
        {
            Count("deleted page");
        }
    }

    /// <summary>An operator puts a manifest back when a leader reports it.</summary>
    private void WatchFindings() => After(1_500, () =>
    {
        if (Brokers.Any(static broker => broker.IsUp && broker.Partition.History.Tier?.Machine.Obstacle == ManifestRules.Lost))
        {
            Count("manifest put back");
            Store.PutBack(RemoteKeys.Manifest(LogId));
            Root?.Pages.ToList().ForEach(page => Store.PutBack(RemoteKeys.Page(LogId, page)));
        }

        WatchFindings();
    });

    private void UseLog() => After(1 + Random.Next(120), () =>
    {
        if (_produces && Controller.Leader is { Partition: var leader } && !_faults.IsCutting)
        {
            _faults.Append(leader, Truth.NewBatch(Random, WallMs), _allowedStart);
            Allow(leader);
            if (Random.Chance(0.5) && leader is { IsCaughtUp: true, LogStartOffset: var start, HighWatermark: var end } && start < end)
            {
                Read(leader, start + Random.Next((int)(end - start)));
            }
        }

        UseLog();
    });

    private void Read(Partition leader, long offset)
    {
        var readsCommitted = Random.Chance(0.6);

        // The first read usually only begins a download.
        ReadNow();
        After(150, ReadNow);
        if (leader.Topic.Mirror is null && Random.Chance(0.01))
        {
            _allowedStart = Math.Max(_allowedStart, offset);
            leader.DeleteRecordsBefore(offset);
        }

        void ReadNow()
        {
            if (Controller.Leader?.Partition == leader && leader.IsCaughtUp && !_faults.IsCutting)
            {
                Truth.Check(leader.Read(offset, Random.Next(600), Random.Chance(0.8), readsCommitted), offset, readsCommitted);
            }
        }
    }

    private void CheckAll()
    {
        // A truncation within the history needs the manifest.
        if (_faults.IsCutting)
        {
            SkipToManifestCheck();
        }

        Await("S4", () => !_faults.IsCutting && Controller.Leader is { Partition.IsCaughtUp: true } && !_faults.MayLoseRecords, "no leader accepts writes");

        // A mirror whose store has records after its end leaves them there until its link brings records with their offsets.
        Await("S4", () => Controller.Topic.Mirror is null || !(Manifest?.EndOffset > Truth.End), "the mirror does not reach the end of its store");
        _produces = false;
        SkipToManifestCheck();
        foreach (var broker in Brokers)
        {
            Await("S4", () => Controller.State.InSync.Count == Brokers.Length, "a replica does not join the ISR");
            Controller.Elect(broker.Id, Controller.State.InSync);
            Await("S4", () => Controller.Leader is { Partition: { IsCaughtUp: true } leader } && leader.HighWatermark == leader.LogEndOffset, "the leader does not catch up");
            Invariant.Require("S2", broker.Partition.LogEndOffset == Truth.End, $"committed records are missing. {this}");
            ReadAll(broker.Partition);
        }

        var localBytes = Settings.Remote!.LocalBytes + Settings.SegmentBytes;
        Await("S4", () => Brokers.All(broker => broker.Partition.SizeBytes <= localBytes + Settings.SegmentBytes), "local segments are not deleted");
        RunUntil(NowMs + 4_000);
        Time.Skip(TimeSpan.FromDays(8));
        Await("S5", () => Manifest is { Abandoned.IsEmpty: true } manifest
            && Store.Objects.Count == 1 + manifest.Pages.Length + (2 * manifest.Segments.Length)
            && manifest.Names.All(name => Store.Objects.ContainsKey(RemoteKeys.Records(LogId, name))), "the store does not have exactly the manifest's objects");
        var isPaged = Root!.Rest.Segments.Length < _pageSegments || Root.Pages.Length >= ManifestPage.MaxNewPerWrite;
        Invariant.Require("S5", isPaged, $"the root has segments that fill a page. {this}");
        DeleteTopic();
        Invariant.Require("S1", Errors.First is null, $"a broker has logged an error: {Errors.First}");
    }

    /// <summary>Only then does an idle leader notice a damaged manifest.</summary>
    private void SkipToManifestCheck()
    {
        RunUntil(NowMs + 1_000);
        if (Manifest is null)
        {
            Time.Skip(TimeSpan.FromMinutes(15));
        }
    }

    private void ReadAll(Partition leader)
    {
        var offset = 0L;
        Await("S4", () =>
        {
            for (var before = -1L; offset > before;)
            {
                before = offset = Math.Max(offset, leader.LogStartOffset);
                var readsCommitted = offset < leader.LastStableOffset;
                offset = Truth.Check(leader.Read(offset, 1_000, minOneBatch: true, readsCommitted), offset, readsCommitted);
            }

            return offset == Truth.End;
        }, "the log cannot be read");

        var (start, timeMs) = (leader.LogStartOffset, Truth.MaxTime(0) - Random.Next(FaultsForMs));
        var byTime = Search(() => RemoteTimeSearch.FindAsync(leader, timeMs, CancellationToken.None));
        var max = Search(() => RemoteTimeSearch.FindMaxAsync(leader, CancellationToken.None));
        if (leader.LogStartOffset == start)
        {
            var expected = Truth.FindByTime(timeMs, start, Truth.End);
            Invariant.Require("S1", byTime?.Offset == expected, $"the search for {timeMs} finds {byTime} instead of {expected}");
            Invariant.Require("S1", (max?.TimestampMs ?? -1) >= Truth.MaxTime(start) || leader.Commits.End.MaxTimestamp < 0, $"{max} has not the largest timestamp");
        }
    }

    /// <summary>A search fails at a damaged object, and the client repeats it.</summary>
    private OffsetAtTime? Search(Func<Task<OffsetAtTime?>> begin)
    {
        var search = begin();
        Await("S4", () => (search = search.Exception?.InnerException is DamagedSegmentException ? begin() : search).IsCompleted, "a search by time does not end");
        return search.GetAwaiter().GetResult();
    }

    private void DeleteTopic()
    {
        var (ledger, records) = (new ClusterLedger(), new List<ClusterRecord>());
        RemoteGenerations.Retire(TopicId, 0, records);
        records.ForEach(ledger.Apply);
        Array.ForEach(Brokers, static broker => broker.PausedUntilMs = long.MaxValue);
        RunUntil(NowMs + 100);
        Store.Deleting = null;
        var deletion = RetiredObjects.DeleteAsync(Store.For(static completion => completion()), ledger.Image, CancellationToken.None);
        Await("S5", () => deletion.IsCompletedSuccessfully && Store.Objects.Count == 0, "objects of the deleted topic are left");
    }

    private void Await(string rule, Func<bool> condition, string otherwise)
    {
        for (var endMs = NowMs + 120_000; !condition(); RunUntil(NowMs + 50))
        {
            Invariant.Require(rule, NowMs < endMs, $"{otherwise}. {this}");
        }
    }

    /// <summary>The brokers' clock. It can skip hours in which nothing happens.</summary>
    internal sealed class SkippingClock(SimulatedClock clock) : TimeProvider
    {
        private long _skippedMs;

        public override long TimestampFrequency => 1000;

        public void Skip(TimeSpan time) => _skippedMs += (long)time.TotalMilliseconds;

        public override long GetTimestamp() => clock.NowMs + _skippedMs;

        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow().AddMilliseconds(_skippedMs);
    }
}
