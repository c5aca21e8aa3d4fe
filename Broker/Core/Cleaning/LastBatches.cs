using Broker.Core.Append;
using Protocol.Wire.Records;

namespace Broker.Core.Cleaning;

/// <summary>
/// Finds the batches from which a new replica learns the sequences and epochs of the known producers: the last batch and the last marker of each. Only the segments of
/// the pass count, because later ones may be lost in a failover.
/// </summary>
public sealed class LastBatches
{
    // The last offset in the whole log, and the last one that the scan has seen; -1 if it has seen none.
    private readonly Dictionary<(long ProducerId, bool IsControl), (long InLog, long Seen)> _last = [];
    private long _scannedTo;

    /// <param name="firstDirtyOffset">The scan begins here.</param>
    public LastBatches(IEnumerable<ActiveProducer> producers, long firstDirtyOffset)
    {
        _scannedTo = firstDirtyOffset;
        foreach (var producer in producers)
        {
            _last[(producer.ProducerId, false)] = (producer.LastOffset, -1);
            _last[(producer.ProducerId, true)] = (producer.MarkerOffset, -1);
        }
    }

    /// <summary>Adds the next dirty batch.</summary>
    public void Add(RecordBatchHeader header)
    {
        _scannedTo = header.NextOffset;
        if (_last.TryGetValue((header.ProducerId, header.IsControl), out var last))
        {
            _last[(header.ProducerId, header.IsControl)] = (last.InLog, header.LastOffset);
        }
    }

    /// <summary>Whether a batch may be such a last one. If a producer has batches after the dirty ones and none among them, that holds for all its clean batches.</summary>
    public bool MayContain(RecordBatchHeader header) => _last.TryGetValue((header.ProducerId, header.IsControl), out var last)
        && (last.InLog < _scannedTo ? header.LastOffset == last.InLog : header.LastOffset >= last.Seen);
}
