using Broker.Core.Fetching;
using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Homes;

/// <summary>
/// A consumer that reads a topic's first partition in one region. Like librdkafka and the Java client, it checks its position only when the leader epoch changes (KIP-320).
/// N5: it neither skips records nor keeps removed ones.
/// </summary>
internal sealed class RegionConsumer(SimulatedTopic topic, RegionBroker broker)
{
    private const int MaxPauseMs = 1_000;
    private const double CommitChance = 0.1;

    private readonly WatchedPartition _fetch = new() { Session = new(reusesPartitions: false), MaxBytes = int.MaxValue, CurrentLeaderEpoch = 0 };
    private readonly List<Batch> _read = [];

    // The leader epoch of its position; -1 if it has none.
    private int _lastEpoch = -1;

    // Retention has deleted records before this offset that it had not read.
    private long _from;

    /// <summary>The batches that it has read, without those that it knows to be removed.</summary>
    public IReadOnlyList<Batch> Read => _read;

    /// <summary>The next offset to read.</summary>
    public long Position => _fetch.FetchOffset;

    /// <summary>Reads at intervals from now on, until the topic is deleted.</summary>
    public void Poll()
    {
        var world = broker.World;
        if (topic.IsDeleted)
        {
            return;
        }

        world.After(1 + world.Random.Next(MaxPauseMs), Poll);
        if (Fetch() is not null && world.Random.Chance(CommitChance))
        {
            world.Commits.Add(topic, broker.Region, Position);
        }
    }

    /// <summary>The application starts again, and reads from the beginning.</summary>
    public void Restart()
    {
        _read.Clear();
        (_fetch.FetchOffset, _fetch.CurrentLeaderEpoch, _lastEpoch, _from) = (0, 0, -1, 0);
    }

    /// <summary>Reads all that it can. Returns the partition; null if the region does not serve it.</summary>
    public Partition? Fetch()
    {
        if (!broker.IsRunning || topic.ReplicaIn(broker)?.Find(0) is not { } log)
        {
            return null;
        }

        _fetch.Found = log;
        while (FetchOnce(log))
        {
        }

        return log;
    }

    /// <summary>The regions have agreed. So the consumer has exactly the records that the log has.</summary>
    public void Settled()
    {
        if (Fetch() is { } log)
        {
            var start = Math.Max(_from, log.LogStartOffset);
            var stored = BatchesOf(ClusterChecks.ReadCommitted(log), withEmpty: false).FindAll(batch => batch.Offset >= start);
            var read = _read.FindAll(batch => batch.Offset >= start);
            if (broker.World.Compaction is not null)
            {
                // It has also read batches that are compacted now.
                var compacted = BatchesOf(broker.World.Uncompacted(log)).Except(stored).ToHashSet();
                read.RemoveAll(compacted.Contains);
            }

            Invariant.Require(
                "N5",
                stored.SequenceEqual(read),
                $"the consumer in {broker.Id} has skipped {stored.Except(read).FirstOrDefault()} or kept {read.Except(stored).FirstOrDefault()}; its last error is {_fetch.Error}");
        }
    }

    /// <param name="withEmpty">Whether to include the batches whose records compaction has all removed.</param>
    private List<Batch> BatchesOf(ReadOnlySpan<byte> records, bool withEmpty = true)
    {
        var batches = new List<Batch>();
        var walk = new RecordBatchReader(records);
        while (walk.MoveNext())
        {
            if (!withEmpty && walk.Header.RecordCount == 0)
            {
                continue;
            }

            var value = ClusterChecks.ValueOf(broker.World.Compaction?.Original(partition: 0, walk.Current.ToArray()) ?? walk.Current);
            batches.Add(new(walk.Header.BaseOffset, walk.Header.NextOffset, walk.Header.PartitionLeaderEpoch, value));
        }

        return batches;
    }

    /// <summary>Returns whether the next fetch may get more.</summary>
    private bool FetchOnce(Partition log)
    {
        var budget = new FetchBudget(int.MaxValue, int.MaxValue);
        PartitionFetch.Read(_fetch, ref budget, version: 11);
        if (_fetch.Error == ErrorCode.FencedLeaderEpoch)
        {
            _fetch.CurrentLeaderEpoch = log.AnnouncedEpoch;
            CheckPosition(log);
            return true;
        }

        if (_fetch.Error == ErrorCode.OffsetOutOfRange)
        {
            Invariant.Require("N5", Position < log.LogStartOffset || _lastEpoch < 0, $"the consumer in {broker.Id} gets OFFSET_OUT_OF_RANGE at offset {Position}");
            (_fetch.FetchOffset, _from, _lastEpoch) = (log.LogStartOffset, log.LogStartOffset, log.EpochAt(log.LogStartOffset));
            return true;
        }

        if (_fetch.Records.LengthBytes == 0)
        {
            return false;
        }

        using var records = _fetch.Records.External!;
        var bytes = new byte[records.LengthBytes];
        records.CopyTo(0, bytes);
        _read.AddRange(BatchesOf(bytes));
        (_fetch.FetchOffset, _lastEpoch) = (_read[^1].Next, _read[^1].LeaderEpoch);
        return true;
    }

    /// <summary>Asks where the epoch of its last record ends, and goes back to there.</summary>
    private void CheckPosition(Partition log)
    {
        if (_lastEpoch < 0)
        {
            return;
        }

        var (epoch, end) = log.EndOfEpoch(_lastEpoch);
        Invariant.Require("N5", end >= 0, $"{broker.Id} cannot tell its consumer where leader epoch {_lastEpoch} ends");
        if (end < Position)
        {
            broker.World.Events.Add("consumer notices a truncation");
            _read.RemoveAll(batch => batch.Next > end);
            (_fetch.FetchOffset, _from, _lastEpoch) = (end, Math.Min(_from, end), epoch);
        }
    }

    /// <param name="Next">The offset after the batch.</param>
    internal sealed record Batch(long Offset, long Next, int LeaderEpoch, long Value);
}
