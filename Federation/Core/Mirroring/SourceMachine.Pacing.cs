using Federation.Core.Links;
using Kernel.Machines;
using Protocol.Wire.Records;

namespace Federation.Core.Mirroring;

// Keeps the stream within its part of the link's bandwidth limit. The pacer decides, and this changes the fetch sessions.
public sealed partial class SourceMachine
{
    private LinkPacer? _pacer;

    /// <summary>The bytes per second that each tenant needs; infinite for one whose records wait. Empty while the link has no limit.</summary>
    public IReadOnlyDictionary<string, double> Demands(Now now) => _pacer?.Demands(now.Monotonic) ?? [];

    private void OnRate(LinkRate? rate)
    {
        if (rate is not null)
        {
            (_pacer ??= new(rate, _now)).Change(rate);
            return;
        }

        foreach (var partition in _pacer?.Partitions.ToList() ?? [])
        {
            _pacer!.Remove(partition);
            Refetch(partition);
        }

        _pacer = null;
    }

    // Returns whether the batches may be pushed now. Otherwise they are read again in the partition's turn.
    private bool Pace(SourcePartition partition, BatchPayload payload, long readTo)
    {
        if (_pacer is not { } pacer)
        {
            return true;
        }

        var (bytes, end) = (payload.Range.WholeBytes, Math.Max(partition.HighWatermark, readTo));
        var isAdmitted = pacer.Admit(partition, bytes);
        var bytesPerOffset = (double)bytes / (readTo - payload.Range.BaseOffset);
        var batches = new RecordBatchReader(payload.Bytes.Span);
        pacer.Plan(partition, ((end - readTo) * bytesPerOffset) + (isAdmitted ? 0 : bytes), batches.MoveNext() ? batches.Current.Length : bytes, end);
        return isAdmitted;
    }

    private void GiveTurns()
    {
        while (_pacer?.NextTurn() is { } partition)
        {
            Refetch(partition);
        }
    }

    // Also if its offset is the one that the session has, because its limit has changed.
    private void Refetch(SourcePartition partition)
    {
        Place(partition);
        _brokers[partition.Leader].Changed.Add(partition);
    }
}
