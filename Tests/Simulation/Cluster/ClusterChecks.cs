using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Protocol.Wire.Records;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Cluster;

/// <summary>The rules for a whole cluster, as producers, consumers and groups see it.</summary>
internal sealed class ClusterChecks(ClusterSimulation world)
{
    private readonly Dictionary<(int Partition, long Offset), long> _read = [];
    private readonly Dictionary<(int Partition, long Offset), long> _acknowledged = [];
    private readonly Dictionary<long, (int Partition, long Offset)> _offsets = [];
    private readonly Dictionary<(string Topic, int Partition), SortedList<int, long>> _exposed = [];

    /// <summary>Batches that were acknowledged with acks=all.</summary>
    public int Acknowledged => _acknowledged.Count;

    /// <summary>Batches that a consumer has read.</summary>
    public int Consumed => _read.Count;

    /// <summary>The number that a producer wrote into the batch.</summary>
    public static long ValueOf(ReadOnlySpan<byte> batch)
    {
        using var records = new RecordReader(batch);
        Invariant.Require("P10", RecordBatch.HasValidCrc(batch) && records.MoveNext(), $"the batch at offset {new RecordBatchHeader(batch).BaseOffset} is damaged");
        return BitConverter.ToInt64(records.Value.Span);
    }

    public static void MetadataChanged(ClusterImage image)
    {
        foreach (var topic in image.Topics.Values)
        {
            foreach (var partition in topic.Partitions)
            {
                Invariant.Require(
                    "P5", partition.Leader < 0 || partition.InSync.Contains(partition.Leader), $"broker {partition.Leader} leads a partition of {topic.Name} and is not in the ISR");
            }
        }
    }

    /// <summary>A leader tells a consumer its high watermark.</summary>
    public void Exposed(SimulatedBroker leader, Partition partition, long highWatermark)
    {
        var key = (partition.Topic.Name, partition.Index);
        if (!_exposed.TryGetValue(key, out var exposed))
        {
            _exposed.Add(key, exposed = []);
        }

        foreach (var (epoch, known) in exposed)
        {
            Invariant.Require(
                "P1",
                epoch > partition.AssignedEpoch || highWatermark >= known,
                $"{leader} says that {partition.Name} is committed up to {highWatermark} in epoch {partition.AssignedEpoch}, consumers saw {known} in epoch {epoch}");
        }

        exposed[partition.AssignedEpoch] = highWatermark;
    }

    /// <summary>A consumer has read a batch. All consumers read the same records.</summary>
    public void Consume(int partition, ReadOnlySpan<byte> batch)
    {
        var (key, value) = ((partition, new RecordBatchHeader(batch).BaseOffset), ValueOf(world.Compaction?.Original(partition, batch.ToArray()) ?? batch));
        Invariant.Require("P4", _read.TryAdd(key, value) || _read[key] == value, $"consumers read batches {value} and {_read[key]} at (partition, offset) {key}");
    }

    /// <summary>A producer was told that its batch is committed (acks=all).</summary>
    public void Acknowledge(int partition, long offset, long value)
    {
        var key = (partition, offset);
        Invariant.Require("P8", _offsets.TryAdd(value, key) || _offsets[value] == key, $"batch {value} was acknowledged at (partition, offset) {_offsets[value]} and {key}");
        Invariant.Require("P7", _acknowledged.TryAdd(key, value) || _acknowledged[key] == value, $"batches {value} and {_acknowledged[key]} were acknowledged at {key}");
    }

    /// <summary>All faults are over and the brokers have had time to catch up: nothing is lost, all replicas are equal, and all are in the ISR.</summary>
    public void Settled()
    {
        foreach (var topic in world.Controller.Image.Topics.Values)
        {
            for (var index = 0; index < topic.PartitionCount; index++)
            {
                var state = topic.Partitions[index];
                Invariant.Require("A1", state.Leader >= 0, $"{topic.Name}-{index} has no leader although all brokers are up");
                Invariant.Require("A3", state.InSync.Count == state.Replicas.Count, $"the ISR of {topic.Name}-{index} is {state.InSync}, the replicas are {state.Replicas}");
                var leader = world.Brokers[state.Leader].Partitions.Find(topic.Id, index)!;
                var log = Uncompacted(leader);
                foreach (var id in state.Replicas)
                {
                    var replica = world.Brokers[id].Partitions.Find(topic.Id, index)!;
                    Invariant.Require(
                        "A3",
                        (replica.LogEndOffset, replica.HighWatermark) == (leader.LogEndOffset, leader.LogEndOffset),
                        $"{replica.Name} on broker {id} ends at {replica.LogEndOffset} and is committed up to {replica.HighWatermark}, the leader's log ends at {leader.LogEndOffset}");
                    Invariant.Require("P4", log.AsSpan().SequenceEqual(Uncompacted(replica)), $"{replica.Name} differs between brokers {id} and {state.Leader}");
                    world.Compaction?.CheckLatest(replica, $"broker {id}", mayMissTombstones: world.HasOldDisk);
                }

                Invariant.Require(
                    "P3", topic.Mirror is null || leader.LogEndOffset >= world.Link.End, $"the mirror ends at {leader.LogEndOffset}, and has acknowledged up to {world.Link.End}");
                if (topic.Name == ClusterSimulation.Records)
                {
                    CheckRecords(index, log);
                }
            }
        }
    }

    /// <summary>All batches of a log.</summary>
    public static byte[] ReadAll(Partition partition) => ReadUntil(partition, partition.LogEndOffset);

    /// <summary>The batches of a log that are committed.</summary>
    public static byte[] ReadCommitted(Partition partition) => ReadUntil(partition, partition.HighWatermark);

    private static byte[] ReadUntil(Partition partition, long end)
    {
        var log = new List<byte>();
        for (var offset = partition.LogStartOffset; offset < end;)
        {
            var batches = StorageTrace.Read(partition, offset);
            log.AddRange(batches);
            var walk = new RecordBatchReader(batches);
            while (walk.MoveNext())
            {
                offset = walk.Header.NextOffset;
            }
        }

        return [.. log];
    }

    private byte[] Uncompacted(Partition log) => world.Compaction?.Restore(log, ReadAll(log)) ?? ReadAll(log);

    private void CheckRecords(int partition, byte[] log)
    {
        var values = new Dictionary<(int Partition, long Offset), long>();
        var sequences = new Dictionary<long, int>();
        var walk = new RecordBatchReader(log);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            values.Add((partition, header.BaseOffset), ValueOf(walk.Current));
            if (header.HasProducerId)
            {
                var expected = sequences.GetValueOrDefault(header.ProducerId);
                Invariant.Require("P8", header.BaseSequence == expected, $"producer {header.ProducerId} has sequence {header.BaseSequence} at {header.BaseOffset}, not {expected}");
                sequences[header.ProducerId] = header.LastSequence + 1;
            }
        }

        foreach (var (key, value) in _acknowledged.Concat(_read).Where(known => known.Key.Partition == partition))
        {
            Invariant.Require("P3", values.GetValueOrDefault(key, -1) == value, $"batch {value}, which was acknowledged or read at (partition, offset) {key}, is lost");
        }
    }
}
