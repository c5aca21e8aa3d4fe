using Broker.Core.Append;
using Broker.Core.Replication;
using Protocol.Wire.Records;

namespace Tests.Simulation.Bundles;

/// <summary>A partition whose batches have one record each, with the brokers' <see cref="ProducerStates"/>. A record's timestamp is its id.</summary>
internal sealed class ModelLog
{
    // Null where a mirror has left out deleted records.
    private readonly List<byte[]?> _batches = [];

    public ProducerStates Producers { get; } = new(TimeSpan.FromDays(1));

    public LeaderEpochs Epochs { get; } = new();

    /// <summary>The epoch of the batches that this region writes.</summary>
    public int LeaderEpoch { get; set; }

    public long Start { get; set; }

    public long End => _batches.Count;

    public long Stable => Math.Min(End, Producers.FirstUnstableOffset);

    /// <summary>The highest offset up to which the cleaner was allowed to work.</summary>
    public long CleanableEnd { get; set; }

    public byte[] this[long offset] => _batches[(int)offset]!;

    public IEnumerable<ActiveProducer> Open => Producers.Describe().Where(static producer => producer.OpenTransactionOffset >= 0);

    public ActiveProducer? Find(long producerId) => Producers.Describe().Where(producer => producer.ProducerId == producerId).Cast<ActiveProducer?>().FirstOrDefault();

    /// <summary>Gives a new batch its offset.</summary>
    public void Write(byte[] batch)
    {
        RecordBatch.PatchOffsets(batch, End, LeaderEpoch);
        Copy(batch);
    }

    public void Copy(byte[] batch)
    {
        Producers.Apply(ProducerBatch.Of(batch), End, nowMs: 0);
        Epochs.Assign(new RecordBatchHeader(batch).PartitionLeaderEpoch, End);
        _batches.Add(batch);
        Producers.OnHighWatermark(End);
    }

    /// <summary>Follows a source that has deleted the records before an offset.</summary>
    public void RaiseStart(long offset)
    {
        _batches.AddRange(new byte[]?[Math.Max(0, offset - End)]);
        Start = Math.Max(Start, offset);
    }

    public void Truncate(long offset) => Load(_batches[..(int)Math.Min(offset, End)], Math.Min(Start, offset));

    /// <summary>Returns what brings the present state back.</summary>
    public Action BackUp()
    {
        var (batches, start, cleanableEnd, leaderEpoch) = (_batches.ToList(), Start, CleanableEnd, LeaderEpoch);
        return () =>
        {
            Load(batches, start);
            (CleanableEnd, LeaderEpoch) = (cleanableEnd, leaderEpoch);
        };
    }

    /// <summary>Whether this log has a batch that its source has replaced. The link compares only the last one.</summary>
    public bool DiffersFrom(ModelLog source) => End > source.End || (End > Math.Max(Start, source.Start) && !this[End - 1].AsSpan().SequenceEqual(source[End - 1]));

    /// <summary>Some batches from an offset on.</summary>
    public (byte[] Records, long From) Read(long offset, int count) =>
        offset < Start ? ([], Start) : ([.. _batches.Skip((int)offset).Take(count).SelectMany(static batch => batch!)], offset);

    /// <summary>What a consumer with isolation.level=read_committed gets from an offset on.</summary>
    public IEnumerable<(long Offset, int Id)> ReadCommitted(long from)
    {
        var (stable, aborted) = (Stable, Producers.Aborted.Find(from, End).Recent);
        for (var offset = from; offset < stable; offset++)
        {
            var batch = ProducerBatch.Of(new RecordBatchHeader(this[offset]));
            if (!batch.IsControl && !aborted.Exists(other => other.ProducerId == batch.ProducerId && other.FirstOffset <= offset && offset < other.MarkerOffset))
            {
                yield return (offset, (int)batch.MaxTimestamp);
            }
        }
    }

    public override string ToString() => string.Join(' ', _batches.Skip((int)Start).Select(static batch => Describe(batch!)));

    private static string Describe(byte[] batch)
    {
        var header = new RecordBatchHeader(batch);
        var what = TransactionMarker.TryRead(batch, out var marker) ? marker.IsCommit ? "commit" : "abort" : $"{header.MaxTimestamp}";
        return $"{header.BaseOffset}:{what}({header.ProducerId}/{header.ProducerEpoch}, {header.PartitionLeaderEpoch >> 16})";
    }

    private void Load(List<byte[]?> batches, long start)
    {
        _batches.Clear();
        Producers.Clear();
        Epochs.Clear();
        Start = start;
        foreach (var batch in batches)
        {
            if (batch is null)
            {
                _batches.Add(null);
            }
            else
            {
                Copy(batch);
            }
        }
    }
}
