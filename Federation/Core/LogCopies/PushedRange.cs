using Federation.Core.ClusterCalls;
using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Federation.Core.LogCopies;

/// <summary>The batches that a <see cref="ReadAheadMachine"/> keeps for one range, and the read that waits for them.</summary>
/// <param name="from">Where the pushes begin.</param>
internal sealed class PushedRange(LogRange range, long from)
{
    private readonly Queue<MirrorInput.BatchesPushed> _pushes = new();
    private (long Start, long End)? _source;
    private long? _asked;

    // The last answer keeps its credits until the next read, because it is in memory until it has been appended.
    private long _lentBytes;

    public LogRange Range => range;

    public uint Session { get; set; }

    public long PushedTo { get; private set; } = from;

    public bool IsWhole => PushedTo >= range.To;

    public void Ask(long offset, Outbox<MirrorEffect> outbox)
    {
        _asked = offset;
        Serve(outbox);
    }

    public void Add(MirrorInput.BatchesPushed push, Outbox<MirrorEffect> outbox)
    {
        _pushes.Enqueue(push);
        PushedTo = push.Payload.Range.NextOffset;
        Observe(new(push.Handle, push.Partition, push.CommittedEnd, push.LogStart), outbox);
    }

    public void Observe(SourceEnd source, Outbox<MirrorEffect> outbox)
    {
        _source = (source.LogStart, source.CommittedEnd);
        Serve(outbox);
    }

    /// <summary>Frees the batches, and answers a waiting read with null.</summary>
    public void End(Outbox<MirrorEffect> outbox)
    {
        FreeBefore(long.MaxValue, outbox);
        if (_asked is not null)
        {
            outbox.Add(new MirrorEffect.AnswerRead(range, null));
        }
    }

    private void Serve(Outbox<MirrorEffect> outbox)
    {
        if (_asked is not { } offset)
        {
            return;
        }

        FreeBefore(offset, outbox);
        if (_pushes.Count > 0 || offset < _source?.Start || offset >= _source?.End)
        {
            _asked = null;
            outbox.Add(new MirrorEffect.AnswerRead(range, TakeFrom(offset, outbox)));
        }
    }

    /// <summary>Joins the pushes up to the first offset that the source has skipped; null if it has skipped this one.</summary>
    private byte[]? TakeFrom(long offset, Outbox<MirrorEffect> outbox)
    {
        var taken = new List<BatchPayload>();
        while (_pushes.TryPeek(out var next) && next.FromOffset <= offset
            && (taken.Count == 0 || _lentBytes + next.Payload.Bytes.Length <= TopicLogs.MaxReadBytes))
        {
            taken.Add(_pushes.Dequeue().Payload);
            (offset, _lentBytes) = (next.Payload.Range.NextOffset, _lentBytes + next.Payload.Bytes.Length);
        }

        var (joined, at) = (new byte[_lentBytes], 0);
        foreach (var payload in taken)
        {
            payload.Bytes.CopyTo(joined.AsMemory(at));
            at += payload.Bytes.Length;
            outbox.Add(new MirrorEffect.Release(payload));
        }

        return taken.Count == 0 ? null : joined;
    }

    private void FreeBefore(long offset, Outbox<MirrorEffect> outbox)
    {
        while (_pushes.TryPeek(out var old) && old.Payload.Range.NextOffset <= offset)
        {
            _lentBytes += old.Payload.Bytes.Length;
            outbox.Add(new MirrorEffect.Release(_pushes.Dequeue().Payload));
        }

        if (_lentBytes > 0)
        {
            outbox.Add(new MirrorEffect.SendCredits(_lentBytes));
            _lentBytes = 0;
        }
    }
}
