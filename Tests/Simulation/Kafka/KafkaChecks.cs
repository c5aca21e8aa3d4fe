using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Wire.Records;

namespace Tests.Simulation.Kafka;

/// <summary>A record where a client has written it.</summary>
/// <param name="Failovers">How many failovers had begun before it was written.</param>
internal sealed record Written(int Region, int Partition, ModelEntry Entry, int Failovers);

/// <summary>The rules N1 to N6 for replicas on Apache Kafka. N5 needs no check: no log is ever truncated, and one that is created again has another id.</summary>
internal sealed class KafkaChecks(KafkaSimulation world)
{
    private readonly Dictionary<long, Written> _stored = [];
    private readonly List<Written> _acknowledged = [];

    // The records of forks that an operator has saved, and the logs that have had other writers than links and their home's producers.
    private readonly HashSet<long> _saved = [];
    private readonly HashSet<ModelLog> _disturbed = [];
    private readonly HashSet<(long Value, long Offset)> _shifted = [];
    private long _values;
    private (int Region, long AtMs, long[] Ends)[] _mirrors = [];

    public int Moves { get; private set; }

    public int Failovers { get; private set; }

    public int Count => _acknowledged.Count;

    public int Saved => _saved.Count;

    public long NextValue() => ++_values;

    /// <summary>A client's records were appended.</summary>
    public List<Written> Stored(KafkaModel model, int partition, IEnumerable<ModelEntry> entries)
    {
        var region = Array.FindIndex(world.Clusters, cluster => cluster.Model == model);
        if (world.Topic.Home != KafkaSimulation.Regions[region] || world.Topic.Move is { Phase: MovePhase.Draining })
        {
            _disturbed.Add(model.Find(KafkaSimulation.Name, partition)!);
        }

        var written = entries.Select(entry => new Written(region, partition, entry, Failovers)).ToList();
        written.ForEach(one => _stored.Add(one.Entry.Value, one));
        return written;
    }

    public void Acknowledged(IEnumerable<Written> records) => _acknowledged.AddRange(records);

    /// <summary>A link or a new home has appended. Unless a client has written to the log, each record has its offset, whatever was delayed or repeated.</summary>
    public void Appended(KafkaModel model, ModelLog log, IReadOnlyList<ModelEntry> entries)
    {
        // A late request may follow the writes of a new home, before or without the marker that fences it.
        if (world.Clusters[Array.IndexOf(KafkaSimulation.Regions, world.Topic.Home)].Model == model && world.Topic.LastFailover > 0)
        {
            _disturbed.Add(log);
        }

        foreach (var entry in entries.Where(static entry => entry.Value != 0))
        {
            var original = _stored[entry.Value].Entry;
            Invariant.Require("N3", original.IsVisible && original.Transaction is not { IsCommitted: null }, $"record {entry.Value} is copied, but not committed");

            // A late batch of a lost home may follow the new home's marker. The mirror then differs, and its link has to notice that.
            var isLost = _stored[entry.Value] is var written && written.Failovers < Failovers && !IsAtHome(written);
            if (entry.Offset != original.Offset && !IsDisturbed(log) && !isLost)
            {
                // A client's write has shifted the record in a mirror that has become the home since.
                Invariant.Require(
                    "N3", _shifted.Contains((entry.Value, entry.Offset)), $"record {entry.Value} of offset {original.Offset} has got offset {entry.Offset}");
            }
            else if (entry.Offset != original.Offset)
            {
                _shifted.Add((entry.Value, entry.Offset));
            }
        }
    }

    /// <summary>A link believes that its mirror has these records.</summary>
    public void Acknowledged(KafkaNode node, MirrorEffect.Append append)
    {
        var log = world.Clusters[node.Region].Model.Find(append.Topic, append.Partition);
        foreach (var batch in RebuiltBatches.Split(append.Payloads.Select(static payload => payload.Bytes)))
        {
            using var record = new RecordReader(batch.Span);
            while (!new RecordBatchHeader(batch.Span).IsControl && record.MoveNext())
            {
                var (offset, value) = (record.Offset, System.Buffers.Binary.BinaryPrimitives.ReadInt64BigEndian(record.Value.Span));
                Invariant.Require(
                    "N3", offset < append.CompleteFrom || log?.Entries.Find(entry => entry.Offset == offset) is not { } found || found.Value == value || node.World.Clusters[node.Region].Deletions > 0,
                    $"{node} has not noticed that record {value} is not at offset {offset}");
            }
        }
    }

    /// <summary>The ledger has changed.</summary>
    public void Changed(FederatedTopic before, FederatedTopic after, FederationRecord record)
    {
        Invariant.Require("N1", after.Forks.Where(static fork => fork.Ranges.Count > 0).CountBy(static fork => fork.Topic).All(static name => name.Value == 1), "two forks have the same name");
        if (record is FederationRecord.HomeMoved moved)
        {
            (Moves, Failovers) = (Moves + (moved.IsFailover ? 0 : 1), Failovers + (moved.IsFailover ? 1 : 0));
            _mirrors = [.. after.Mirrors.Where(region => region != before.Home && after.CutOf(region) is null && before.Move is not { IsFailover: true })
                .Select(region => Array.IndexOf(KafkaSimulation.Regions, region)).Where(region => world.LogsOf(region).All(log => !IsDisturbed(log)))
                .Select(region => (region, world.NowMs, world.LogsOf(region).Select(static log => log.Entries.Find(static entry => entry is { Transaction: not null, IsMarker: false })?.Offset ?? log.End).ToArray()))];
        }

        if (record is FederationRecord.MoveEnded && before.Move is { IsCancelled: false })
        {
            var isComplete = world.HomeLogs.All(log => !world.HasStrays.Contains(log)) && !world.IsLossy && after.KafkaReplicas.All(static replica => !replica.IsFilling);
            foreach (var (region, _, ends) in _mirrors.Where(mirror => isComplete && before.Move.IsFailover && world.DisturbedUntilMs[mirror.Region] < mirror.AtMs - 2_000))
            {
                Invariant.Require("N4", !ends.Where((end, i) => after.HomeStart.ElementAtOrDefault(i) < end).Any(), $"{after.Home} lacks records that region {region} has");
            }

            CheckAcknowledged(after);
        }
    }

    /// <summary>An operator reads a fork before it is discarded.</summary>
    public void Save(TopicFork fork) => _saved.UnionWith(_stored.Values.Where(record => IsIn(fork, record)).Select(static record => record.Entry.Value));

    /// <summary>An operator reads a whole replica before it is deleted by hand.</summary>
    public void Save(int region) => _saved.UnionWith(world.LogsOf(region).SelectMany(static log => log.Entries).Select(static entry => entry.Value));

    /// <summary>A replica is being deleted.</summary>
    public void Deleting(ModelTopic topic)
    {
        var values = topic.Logs.SelectMany(static log => log.Entries).Select(static entry => entry.Value).ToHashSet();
        var lost = _acknowledged.Find(record => values.Contains(record.Entry.Value) && !_saved.Contains(record.Entry.Value) && !IsAtHome(record)
            && !Enumerable.Range(0, world.Clusters.Length).SelectMany(world.LogsOf).Except(topic.Logs).Any(log => log.Entries.Exists(entry => entry.Value == record.Entry.Value)));
        Invariant.Require("N2", lost is null, $"the only copy of {lost} is deleted");
    }

    /// <summary>Every acknowledged record is in the home's log, in a fork, or in an open loss report. Without a failover, it is in the log.</summary>
    public void CheckAcknowledged(FederatedTopic topic)
    {
        var reports = LossRules.Open(topic);
        foreach (var record in _acknowledged.Where(record => !IsAtHome(record)))
        {
            Invariant.Require("N2", Failovers > 0, $"a planned move has lost {record}");

            // What a cut-off gateway writes to a region that follows again is found when its link stops.
            // If the new home has a record that a client has written to a mirror, only the comparison with the old home shows where they differ.
            var isLate = (record.Failovers > 0 && world.LogsOf(record.Region).Any(log => _disturbed.Contains(log) && log.Entries.Contains(record.Entry)))
                || world.HasStrays.Count > 0;
            Invariant.Require(
                "N2",
                _saved.Contains(record.Entry.Value) || topic.Forks.Any(fork => fork.State != ForkState.Discarded && IsIn(fork, record)) || (isLate && !world.IsEnding)
                    || reports.Any(report => report.Ranges.Any(range => range.Partition == record.Partition && range.From <= record.Entry.Offset)),
                $"{record} is missing without a report");
        }
    }

    /// <summary>After the faults and the operator's steps, all regions have the home's records.</summary>
    public void CheckMirrors()
    {
        foreach (var region in world.Topic.Mirrors.Select(mirror => Array.IndexOf(KafkaSimulation.Regions, mirror)))
        {
            Invariant.Require("N3", world.LogsOf(region).Select(static log => log.End).SequenceEqual(world.HomeLogs.Select(static log => log.End)), $"region {region} does not follow");
            foreach (var (home, mirror) in world.HomeLogs.Zip(world.LogsOf(region)))
            {
                // A client's record in a gap, or in a log that is compacted, may be found only by a comparison of the whole logs.
                var (from, ours) = (Math.Max(home.Start, mirror.Start), mirror.Visible.ToDictionary(static entry => entry.Offset));
                var differing = home.Visible.FirstOrDefault(entry =>
                    entry.Offset >= from && !world.Removed.Contains(entry.Value)
                    && (ours.GetValueOrDefault(entry.Offset) is not { } same || (same.Value, same.Timestamp) != (entry.Value, entry.Timestamp)));
                Invariant.Require("N3", differing is null || IsDisturbed(mirror) || IsDisturbed(home), $"region {region} lacks {differing}");
                Invariant.Require("N3", ours.Values.All(static entry => entry.Value != 0), $"consumers in region {region} see empty records");
            }
        }
    }

    private bool IsDisturbed(ModelLog log) => _disturbed.Contains(log) || world.HasStrays.Contains(log);

    private bool IsIn(TopicFork fork, Written record) =>
        world.LogsOf(Array.IndexOf(KafkaSimulation.Regions, fork.Region)).ElementAtOrDefault(record.Partition) is { } log
        && fork.Ranges.Any(range => range.Partition == record.Partition && log.Entries.Exists(entry => entry.Value == record.Entry.Value && entry.Offset >= range.From && entry.Offset < range.To));

    /// <summary>Also if retention or compaction has removed it.</summary>
    private bool IsAtHome(Written record) => world.Removed.Contains(record.Entry.Value)
        || world.HomeLogs.ElementAtOrDefault(record.Partition) is { } log
            && (record.Entry.Offset < log.Start || log.Entries.Exists(entry => entry.Value == record.Entry.Value && entry.Offset == record.Entry.Offset));
}
