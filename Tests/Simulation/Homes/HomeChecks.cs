using Broker.Node.Partitions;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire.Records;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Homes;

/// <summary>
/// The rules for a topic whose home moves; see docs/internals/tests.md. N1: leader epochs and the names of forks never repeat. N2: every
/// acknowledged record is in the log, in a fork
/// or in an open loss report. N3: every replica follows again, and a home that is behind a mirror accepts no writes. N4: a new home has the records of all reachable mirrors.
/// N6: nothing stays stuck, and the advice works. H2: a partition has one home at a time. What brokers accept, acknowledge and store is compared with what the ledger says.
/// </summary>
internal sealed class HomeChecks(HomeSimulation world, SimulatedTopic subject)
{
    // The last comparison of a removed mirror is at most this long before its deletion.
    private const int ComparisonMs = 2_500;

    private readonly List<Acknowledged> _acknowledged = [];
    private readonly List<HomeChange> _changes = [new(Epoch: 1, subject.Image.Home, IsFailover: false, IsAutomatic: false, AtMs: 0) { Start = [] }];
    private readonly Dictionary<(int Partition, int LeaderEpoch), (RegionId Region, int Disk)> _writers = [];

    // The disks on which a broker has left out leader epochs.
    private readonly HashSet<(RegionId Region, int Disk)> _skipped = [];
    private readonly Dictionary<int, long> _expired = [];

    // Batches of which no disk had a copy after one was replaced.
    private readonly HashSet<long> _destroyed = [];
    private readonly List<RegionId> _replaced = [];

    // Batches that the last replaced disk lacks, although its region has acknowledged them and another region has them. They show that the disk is old.
    private List<Acknowledged> _lacked = [];

    // Regions whose removal as lost has closed a loss report about them, with the fencing epoch at that time. Later batches are not covered by --accept-loss.
    private readonly Dictionary<RegionId, long> _accepted = [];

    // Those of them that have not returned and set their records aside since.
    private readonly HashSet<RegionId> _abandoned = [];

    // The removed mirrors that may have been compared with the last replaced disk before it was replaced.
    private List<RegionId> _compared = [];
    private FederatedTopic _before = subject.Image;
    private long _replacedMs = long.MinValue;
    private RegionId? _emptiedHome;
    private bool _isLedgerRestored;
    private bool _hasOldDisk;
    private bool _hasRemovedRegion;
    private bool _hasAddedMirror;
    private bool _hasUnknownMirror;
    private bool _hasEpochGoneBack;
    private bool _hasOldHomeDiverged;
    private long _fencedEpoch;

    /// <summary>Batches that were acknowledged.</summary>
    public int Written => _acknowledged.Count;

    public int Moves => _changes.Skip(1).Count(static change => !change.IsFailover);

    public int Failovers => _changes.Count(static change => change is { IsFailover: true, IsAutomatic: false });

    public int AutomaticFailovers => _changes.Count(static change => change.IsAutomatic);

    /// <summary>Acknowledged batches that are only in forks at the end.</summary>
    public int Forked { get; private set; }

    /// <summary>No disk and no ledger has gone back. Otherwise an earlier home may accept writes for some time, and the ledger may not know all records.</summary>
    private bool IsHistoryIntact => _replaced.Count == 0 && !_isLedgerRestored;

    public void LedgerRestored() => _isLedgerRestored = true;

    public void EpochsSkipped(RegionBroker broker)
    {
        world.Events.Add("leader epochs left out");
        _skipped.Add((broker.Id, broker.Disks));
    }

    /// <summary>A broker's cleaner has removed records.</summary>
    /// <param name="known">The topic in the broker's copy of the ledger, which may be behind.</param>
    public void Compacted(FederatedTopic? known) => _hasUnknownMirror |= subject.Image.Mirrors.Any(region => known?.IsIn(region) != true);

    /// <summary>The home has deleted the records before an offset.</summary>
    public void Expired(int partition, long offset) => _expired[partition] = Math.Max(offset, _expired.GetValueOrDefault(partition));

    public void DiskReplaced(RegionBroker broker)
    {
        _emptiedHome = IsHistoryIntact && subject.ReplicaIn(broker) is null && subject.Image is { Move: null } topic && topic.Home == broker.Id ? broker.Id : null;
        _replaced.Add(broker.Id);
        _hasOldDisk |= subject.ReplicaIn(broker)?.Partitions.Any(static log => log.LogEndOffset > 0) == true;
        _replacedMs = world.NowMs;
        _compared = [.. subject.Image.Replicas().Except(subject.Image.Mirrors)];
        if (_emptiedHome is { } emptied)
        {
            _accepted.Remove(emptied);
        }

        subject.Consumers[broker.Region].Restart();
        var stored = ValuesOf(world.Brokers.SelectMany(static other => other.Partitions.Topics)).ToHashSet();
        _destroyed.UnionWith(_acknowledged.Select(static batch => batch.Value).Where(value => !stored.Contains(value)));
        var own = ValuesOf(broker.Partitions.Topics).ToHashSet();
        _lacked = _acknowledged.FindAll(batch => batch.Region == broker.Id && stored.Contains(batch.Value) && !own.Contains(batch.Value));
    }

    /// <summary>A region is about to delete its replica, because the mirror was removed. Only a disk that is lost just then may have had the other copy of a batch.</summary>
    public void DeletesReplica(RegionBroker broker)
    {
        var replica = subject.ReplicaIn(broker)!;
        world.Events.Add("removed mirror deleted");
        world.Note($"{broker} deletes its replica of {replica.Name}");
        Invariant.Require("N2", subject.IsDeleted || _isLedgerRestored || !subject.Image.IsIn(broker.Id), $"{broker.Id} deletes its replica, and the ledger says that it has one");
        var lost = OnlyIn([replica]);
        Invariant.Require(
            "N2",
            lost.Count == 0 || subject.IsDeleted || (_replacedMs > world.NowMs - ComparisonMs && _compared.Contains(broker.Id)),
            $"{broker.Id} deletes the only copy of {lost.FirstOrDefault()}");
        _destroyed.UnionWith(lost.Select(static batch => batch.Value));
        subject.Consumers[broker.Region].Restart();
    }

    /// <summary>A region that is not lost was removed, so operators switch its machines off.</summary>
    public void Leaves(RegionBroker broker)
    {
        var lost = OnlyIn([.. broker.Partitions.Topics]);
        Invariant.Require("N2", lost.Count == 0 || !IsHistoryIntact, $"{broker.Id} is removed with the only copy of {lost.FirstOrDefault()}");
    }

    /// <summary>The control ledger has changed the topic.</summary>
    /// <param name="record">The change; null if the ledger was restored.</param>
    public void Changed(FederationRecord? record)
    {
        var topic = subject.Image;
        world.Note($"ledger: {record?.GetType().Name} {topic.Move?.Cause}: {HomeSimulation.Describe(topic)}");
        if (record is FederationRecord.EpochRaised || (record is FederationRecord.HomeMoved && topic.Move is { IsFailover: true, AtRisk: null }))
        {
            world.Events.Add($"repair with {record.GetType().Name}");
            Invariant.Require("N3", !IsHistoryIntact, $"no data were lost, but the topic is repaired because {topic.Move!.Cause}");
        }

        if (record is FederationRecord.RegionRemoved removed)
        {
            RegionRemoved(new(removed.Region));
        }

        if (record is FederationRecord.ReplicaRejoined rejoined)
        {
            _abandoned.Remove(new(rejoined.Region));
        }

        _hasAddedMirror |= topic.Mirrors.Any(region => !_before.IsIn(region));
        _before = topic;
        if (record is FederationRecord.ForkMissing)
        {
            world.Events.Add("fork lost");
        }

        if (record is FederationRecord.HomeMoved moved)
        {
            Moved(topic, moved);
        }
        else if (record is FederationRecord.HomeFenced && topic.Move is { Phase: MovePhase.Draining })
        {
            _fencedEpoch = topic.FencingEpoch;
        }

        if (topic.Move is { Phase: MovePhase.Promoting, FencedEnds: { IsEmpty: false } start } && _changes[^1] is { Start: null } change)
        {
            change.Start = [.. start];
            CheckGathered(change);
        }

        var forks = topic.Forks.Where(static fork => fork.Ranges.Count > 0).ToList();
        _hasOldHomeDiverged |= _hasEpochGoneBack && record is FederationRecord.ForkKept;
        Invariant.Require("N1", forks.DistinctBy(static fork => fork.Topic).Count() == forks.Count, $"two forks have the same name: {HomeSimulation.Describe(topic)}");
        CheckReports(_acknowledged);
    }

    /// <summary>A broker has appended a producer's batch to its log.</summary>
    /// <param name="epoch">The fencing epoch under which the broker accepts writes.</param>
    public void Accept(RegionBroker broker, Partition log, long epoch, long offset)
    {
        var name = broker.Id;
        var isKnown = _writers.TryGetValue((log.Index, log.LeaderEpoch), out var writer);
        Invariant.Require("N1", !isKnown || writer.Region == name, $"{name} writes partition {log.Index} in leader epoch {log.LeaderEpoch}, as {writer.Region} did");
        if (!IsHistoryIntact && writer != (name, broker.Disks))
        {
            CheckNewEpoch(broker, log);
        }

        _writers[(log.Index, log.LeaderEpoch)] = (name, broker.Disks);
        if (!IsHistoryIntact)
        {
            CheckNotBehind(broker, log, epoch, offset);
            return;
        }

        world.Bundle?.Accept(broker, subject, epoch);
        var home = _changes.FindLast(change => change.Epoch <= epoch)!;
        Invariant.Require("H2", home.Home == name, $"{name} accepts a batch in fencing epoch {epoch}, and the home is {home.Home}");
        Invariant.Require("H2", epoch != _fencedEpoch, $"{name} accepts a batch at offset {offset} in fencing epoch {epoch}, after it has reported its end offset");
        var start = home.Start?.ElementAtOrDefault(log.Index);
        Invariant.Require("N2", start <= offset, $"{name} accepts a batch at offset {offset}, and the ledger says that its own records begin at {start}");

        // If an operator fails over a home that cannot be reached, the old home accepts writes until it learns of the failover. They are kept in a fork.
        Invariant.Require(
            "H2",
            Successor(name, epoch) is null or { IsFailover: true, IsAutomatic: false },
            $"{name} accepts a batch in fencing epoch {epoch}, and the home is now {Successor(name, epoch)}");
    }

    /// <summary>A broker acknowledges a batch.</summary>
    /// <param name="epoch">The fencing epoch under which the broker accepted it.</param>
    public void Acknowledge(int region, long epoch, int partition, long offset, long value)
    {
        var batch = new Acknowledged(HomeSimulation.Regions[region], epoch, partition, offset, value);
        _acknowledged.Add(batch);
        if (IsHistoryIntact && Successor(batch.Region, epoch) is { IsFailover: true } successor)
        {
            // Control waits until the home's lease has ended. So the home has no records that control does not know of.
            Invariant.Require("H2", !successor.IsAutomatic, $"{batch.Region} acknowledges {batch}, and the home is now {successor}");
            CheckReports([batch]);
        }
    }

    /// <summary>All faults are over, and the regions have had time to agree.</summary>
    /// <param name="saved">The batches that an operator has saved, because the advice said so.</param>
    public void Settled(HashSet<long> saved)
    {
        if (subject.IsForgotten)
        {
            CheckReplaced(saved);
            return;
        }

        var topic = subject.Image;
        Invariant.Require("N6", topic is { Move: null, Cuts.IsEmpty: true }, $"the topic is stuck: {HomeSimulation.Describe(topic)}");
        Invariant.Require(
            "H2", world.Brokers.All(broker => subject.ReplicaIn(broker) is { Mirror: null } == (broker.Id == topic.Home)), $"{topic.Home} is not the only region that accepts writes");
        var home = subject.ReplicaIn(world.BrokerOf(topic.Home))!;
        var values = ValuesOf([home]);
        var present = values.ToHashSet();

        // A producer that failed sends its last batch again as another producer.
        Invariant.Require(
            "P8",
            !IsHistoryIntact || _expired.Count > 0 || values.Count <= present.Count + subject.Producers.Sum(static producer => producer.Failures),
            $"only {present.Count} of the log's {values.Count} batches are different");

        // A restored ledger has forgotten later forks and mirrors. Their topics remain.
        var known = topic.Forks.Select(fork => world.BrokerOf(fork.Region).Partitions.FindTopic(fork.ClusterNameOf(topic.Tenant))).OfType<Topic>();
        var others = world.Brokers.SelectMany(broker => broker.Partitions.Topics.Where(copy => copy.Id != subject.Id || !topic.IsIn(broker.Id)));
        var kept = ValuesOf(_isLedgerRestored ? others : known).Concat(_isLedgerRestored ? saved : []).ToHashSet();
        foreach (var batch in _acknowledged.Where(batch => !present.Contains(batch.Value) && !IsExpired(batch) && !_destroyed.Contains(batch.Value)))
        {
            Invariant.Require("N2", kept.Contains(batch.Value), $"{batch} is neither in the log of {topic.Home} nor in a fork that the ledger knows");
            Forked++;
        }

        foreach (var region in topic.Mirrors)
        {
            var mirror = subject.ReplicaIn(world.BrokerOf(region));
            Invariant.Require("N3", home.Partitions.All(log => IsSame(log, mirror?.Find(log.Index))), $"the log of {region} is not that of {topic.Home}");
        }

        CheckLatestValues(topic);
        foreach (var former in topic.FormerMirrors)
        {
            Invariant.Require(
                "N6", former.State == FormerMirrorState.Deleted && subject.ReplicaIn(world.BrokerOf(former.Region)) is null, $"{former.Region} still has its removed mirror, which is {former.State}");
        }

        foreach (var fork in topic.Forks)
        {
            Invariant.Require(
                "N2", fork.Waiting().All(range => world.BrokerOf(fork.Region).ReadFork(fork.IdOf(topic), range) is not null), $"{fork.Region} has lost {fork.Topic}, and no report says so");
        }

        CheckOpenReports(topic, present);

        // If a home has continued with old leader epochs, consumers cannot tell its records from those that they replace. CheckNewEpoch limits when it may.
        if (!_hasOldHomeDiverged)
        {
            Array.ForEach(subject.Consumers, static consumer => consumer.Settled());
        }
    }

    /// <summary>An operator has reconciled all forks that were not lost with a disk.</summary>
    public void AdviceFollowed()
    {
        var topic = subject.Image;
        var present = ValuesOf([subject.ReplicaIn(world.BrokerOf(topic.Home))!]).ToHashSet();
        foreach (var fork in topic.Forks.Where(static fork => fork.Ranges.Count > 0))
        {
            Invariant.Require(
                "N6", fork.State == ForkState.Reconciled || (fork.Missing.Count > 0 && _replaced.Contains(fork.Region)), $"{fork.Topic} is {fork.State} after the advice");
        }

        foreach (var batch in _acknowledged.Where(batch => IsHistoryIntact && !IsExpired(batch)))
        {
            Invariant.Require("N6", present.Contains(batch.Value), $"{batch} is missing although all forks are reconciled");
        }
    }

    public List<long> ValuesOf(IEnumerable<Topic> topics)
    {
        var values = new List<long>();
        foreach (var log in topics.SelectMany(static topic => topic.Partitions))
        {
            var walk = new RecordBatchReader(world.Uncompacted(log));
            while (walk.MoveNext())
            {
                values.Add(ClusterChecks.ValueOf(walk.Current));
            }
        }

        return values;
    }

    /// <summary>Whether two logs end at the same offset with the same batches. One of them may have deleted more.</summary>
    private bool IsSame(Partition log, Partition? other) => other?.LogEndOffset == log.LogEndOffset
        && (ReadAll(log), ReadAll(other)) is var (first, second) && (first.AsSpan().EndsWith(second) || second.AsSpan().EndsWith(first));

    private byte[] ReadAll(Partition log) => world.Compaction?.Restore(log, ClusterChecks.ReadAll(log)) ?? ClusterChecks.ReadAll(log);

    /// <summary>
    /// K1, in every region. The cleaners wait for all regions that the ledger names, so only what is behind its back may cost a key: see
    /// docs/reference/compaction.md.
    /// </summary>
    private void CheckLatestValues(FederatedTopic topic)
    {
        var mayMissTombstones = _hasOldDisk || _isLedgerRestored || _hasRemovedRegion || _hasUnknownMirror;
        var mayLoseReplacements = mayMissTombstones || !IsHistoryIntact || _hasAddedMirror;
        foreach (var region in topic.Mirrors.Add(topic.Home))
        {
            foreach (var log in subject.ReplicaIn(world.BrokerOf(region))!.Partitions)
            {
                world.Compaction?.CheckLatest(log, $"{region}", mayMissTombstones, mayLoseReplacements);
            }
        }
    }

    private bool IsExpired(Acknowledged batch) => batch.Offset < _expired.GetValueOrDefault(batch.Partition);

    private bool IsAccepted(Acknowledged batch) => batch.Epoch <= _accepted.GetValueOrDefault(batch.Region);

    /// <summary>The acknowledged batches that no other topic on any broker has.</summary>
    private List<Acknowledged> OnlyIn(Topic[] topics)
    {
        var only = ValuesOf(topics).Except(ValuesOf(world.Brokers.SelectMany(static other => other.Partitions.Topics).Except(topics))).ToHashSet();
        return _acknowledged.FindAll(batch => only.Contains(batch.Value) && !IsExpired(batch));
    }

    private void RegionRemoved(RegionId region)
    {
        _hasRemovedRegion = true;

        // A failover that has not ended no longer copies from it.
        _changes[^1].Mirrored.RemoveAll(mirror => mirror.Region == region);
        if (LossRules.Open(_before).Any(report => report.Home!.Region == region))
        {
            world.Events.Add("loss accepted by the removal of a region");
            _accepted[region] = _before.FencingEpoch;
            _abandoned.Add(region);
        }
    }

    private bool IsUndisturbed(RegionId region, long sinceMs) => !world.IsLossy && world.DisturbedUntilMs[world.BrokerOf(region).Region] < sinceMs;

    private void Moved(FederatedTopic topic, FederationRecord.HomeMoved moved)
    {
        var before = world.BrokerOf(_changes[^1].Home);
        var mirrors = topic.Replicas()
            .Where(region => region != topic.Move!.From && topic.CutOf(region) is null && topic.FormerMirrorIn(region) is not { State: FormerMirrorState.Deleting });
        _changes.Add(new(moved.FencingEpoch, topic.Home, moved.IsFailover, IsAutomatic: moved is { Cause: not null, AtRisk: not null }, world.NowMs)
        {
            Mirrored = [.. mirrors.SelectMany(region => (subject.ReplicaIn(world.BrokerOf(region))?.Partitions ?? []).Select(log => (region, log.Index, log.HighWatermark)))],
        });
        if (!IsHistoryIntact)
        {
            return;
        }

        foreach (var end in moved.AtRisk?.Gateways?.Ends ?? [])
        {
            world.Events.Add("failover with acknowledgements known to gateways");
            Invariant.Require(
                "N2",
                _acknowledged.Exists(batch => (batch.Region, batch.Partition, batch.Offset) == (before.Id, end.Partition, end.Offset - 1)),
                $"the evidence for the failover says that {before.Id} had acknowledged a batch at offset {end.Offset - 1}, and it had not");
        }

        Invariant.Require(
            "H2",
            moved.Cause is null || !before.IsUp || subject.ReplicaIn(before) is not { Mirror: null, Partitions: [{ IsWritable: true }, ..] },
            $"control gives {moved.Home} the topic, and {before.Id} would still accept writes");
    }

    private void CheckGathered(HomeChange change)
    {
        // With rpo.max, the new home also waits for mirrors that start again.
        var sinceMs = change.AtMs + (world.HasRpo ? 8_000 : 0);
        foreach (var (region, partition, end) in change.Mirrored.Where(mirror => change.IsFailover && IsHistoryIntact && IsUndisturbed(mirror.Region, sinceMs)))
        {
            var start = change.Start!.ElementAtOrDefault(partition);
            Invariant.Require("N4", start >= end, $"{change.Home} begins partition {partition} at offset {start}, and {region} has it up to {end}");
        }
    }

    /// <summary>The advice has left another topic with this name. That one must work, and the advice must not have destroyed a batch of this one.</summary>
    private void CheckReplaced(HashSet<long> saved)
    {
        var other = world.Control.Image.Topics[subject.Image.ClusterName];
        Invariant.Require(
            "N6",
            other is { Move: null, Cuts.IsEmpty: true } && other.Mirrors.Add(other.Home).All(region =>
                world.BrokerOf(region).Partitions.FindTopic(other.HomeId!.Value) is { } replica && (replica.Mirror is null) == (region == other.Home)),
            $"the ledger has a topic that the clusters lack: {HomeSimulation.Describe(other)}");
        var kept = ValuesOf(world.Brokers.SelectMany(static broker => broker.Partitions.Topics)).Concat(saved).Concat(_destroyed).ToHashSet();
        var lost = _acknowledged.Find(batch => !kept.Contains(batch.Value) && !IsExpired(batch));
        Invariant.Require("N6", lost is null, $"the advice has destroyed {lost}");
    }

    /// <summary>
    /// A disk begins to write in a leader epoch. It must be above those that the mirrors have from the home, unless the home has left out epochs after its backup too, or has
    /// got another fencing epoch since. Nothing shows the home which epochs only its lost disk had.
    /// </summary>
    private void CheckNewEpoch(RegionBroker broker, Partition log)
    {
        _hasEpochGoneBack |= broker.Disks > 0 && _writers.Keys.Any(used => used.Partition == log.Index && used.LeaderEpoch >= log.LeaderEpoch);
        if (_replaced is not [var only] || only != broker.Id || _isLedgerRestored || _skipped.Contains((only, broker.Disks - 1))
            || Math.Max(1, log.Topic.Image.HomeEpoch) != subject.Image.FencingEpoch)
        {
            return;
        }

        foreach (var region in broker.Ledger.Image.Topics.GetValueOrDefault(subject.Image.ClusterName) is { } known && known.HomeId == subject.Id ? known.Mirrors.Remove(only) : [])
        {
            var epoch = subject.ReplicaIn(world.BrokerOf(region))?.Find(log.Index) is { LogEndOffset: > 0 } mirror ? mirror.EpochAt(mirror.LogEndOffset - 1) : -1;
            Invariant.Require("N1", epoch < log.LeaderEpoch, $"{only} writes partition {log.Index} in leader epoch {log.LeaderEpoch}, and {region} has records of epoch {epoch}");
        }
    }

    /// <summary>The home cannot know of mirrors that have not answered since it has started.</summary>
    private void CheckNotBehind(RegionBroker broker, Partition log, long epoch, long offset)
    {
        var start = _changes.FindLast(change => change.Epoch <= epoch)!.Start?.ElementAtOrDefault(log.Index) ?? 0;
        Invariant.Require("N3", _isLedgerRestored || start <= offset, $"{broker.Id} accepts a batch at offset {offset} of partition {log.Index}, and became the home at {start}");
        if (_replaced is [var only] && only == broker.Id && !_isLedgerRestored && subject.Image is { Move: null, LastFailover: 0 } topic && topic.Home == broker.Id)
        {
            var known = broker.Ledger.Image.Topics.GetValueOrDefault(topic.ClusterName);
            foreach (var region in topic.Mirrors.Where(region => IsUndisturbed(region, broker.StartedMs) && known?.IsIn(region) == true))
            {
                Invariant.Require("N3", EndIn(region) <= offset, $"{broker.Id} accepts a batch at offset {offset} of partition {log.Index}, and {region} has it up to {EndIn(region)}");
            }

            Invariant.Require(
                "N3",
                !world.HasRpo || known?.HomeId != subject.Id || topic.Mirrors.Any(region => EndIn(region) <= offset),
                $"with rpo.max=0, {broker.Id} accepts a batch at offset {offset} of partition {log.Index}, and all mirrors have more");
        }

        long EndIn(RegionId region) => subject.ReplicaIn(world.BrokerOf(region))?.Find(log.Index)?.HighWatermark ?? 0;
    }

    /// <summary>At any time, acknowledged batches that the home lacks are in a fork or in an open report, however many moves ago they were left out.</summary>
    private void CheckReports(IReadOnlyList<Acknowledged> batches)
    {
        if (!IsHistoryIntact || subject is not { IsDeleted: false, Image: { Move: null } topic } || subject.ReplicaIn(world.BrokerOf(topic.Home)) is not { } home)
        {
            return;
        }

        var (present, reports) = (ValuesOf([home]).ToHashSet(), LossRules.Open(topic));
        foreach (var batch in batches.Where(batch => !present.Contains(batch.Value) && !IsExpired(batch) && !(_abandoned.Contains(batch.Region) && IsAccepted(batch))))
        {
            // Without a fence or a return, the lost home may have more records than is known.
            Invariant.Require(
                "N2",
                topic.Forks.Any(fork => fork.Ranges.Any(range => batch.IsIn(range, hasEnd: true))) || reports.Any(report =>
                    batch.Partition >= topic.HomeStart.Length || report.Ranges.Any(range => batch.IsIn(range, report.Evidence is LossEvidence.Fence or LossEvidence.Return))),
                $"{batch} is missing in {topic.Home}, and the open reports say: {string.Join("; ", reports.Select(static report => string.Join(", ", report.Ranges)))}");
        }
    }

    /// <summary>All regions have returned. So a report is open only if data were lost.</summary>
    /// <param name="present">The batches in the home's log.</param>
    private void CheckOpenReports(FederatedTopic topic, HashSet<long> present)
    {
        var open = LossRules.Open(topic).Select(static report => report.Home!.Region).Distinct().ToList();
        Invariant.Require("N2", !IsHistoryIntact || open.Count == 0, $"all regions have returned, but the reports about {string.Join(", ", open)} are open");
        Invariant.Require("N2", _emptiedHome is not { } emptied || _isLedgerRestored || open.Concat(_accepted.Keys).Contains(emptied), $"{_emptiedHome} has lost its disk as the home, and no report says so");

        // Batches may be destroyed without a report only if nothing shows that the disk is old. A second old disk, or an old ledger, can take that evidence away.
        var proof = _lacked.Find(batch => present.Contains(batch.Value) && !IsExpired(batch)
            && (Successor(batch.Region, batch.Epoch) is not { } next || batch.Offset < next.Start?.ElementAtOrDefault(batch.Partition)));
        if (proof is not null && _replaced.Count == 1 && !_isLedgerRestored
            && _acknowledged.Find(batch => batch.Region == proof.Region && _destroyed.Contains(batch.Value) && !present.Contains(batch.Value) && !IsExpired(batch) && !IsAccepted(batch)) is { } lost)
        {
            world.Events.Add("batches destroyed with a visibly old disk");
            Invariant.Require("N2", open.Count > 0, $"{lost} is lost, and no report says so, although the disk visibly lacked {proof}");
        }
    }

    /// <summary>The next home after an epoch; null if there is none.</summary>
    private HomeChange? Successor(RegionId home, long epoch) => _changes.Find(change => change.Epoch > epoch && change.Home != home);

    /// <param name="Epoch">The fencing epoch under which a region accepted the batch.</param>
    private sealed record Acknowledged(RegionId Region, long Epoch, int Partition, long Offset, long Value)
    {
        public bool IsIn(OffsetRange range, bool hasEnd) => range.Partition == Partition && range.From <= Offset && (!hasEnd || Offset < range.To);

        public override string ToString() => $"batch {Value} at offset {Offset} of partition {Partition}, accepted by {Region} in fencing epoch {Epoch}";
    }

    /// <summary>A region becomes the home.</summary>
    private sealed record HomeChange(long Epoch, RegionId Home, bool IsFailover, bool IsAutomatic, long AtMs)
    {
        /// <summary>The offsets from which the new home writes itself; null before they are known.</summary>
        public long[]? Start { get; set; }

        /// <summary>What the other mirrors had at the change.</summary>
        public List<(RegionId Region, int Partition, long End)> Mirrored { get; init; } = [];
    }
}
