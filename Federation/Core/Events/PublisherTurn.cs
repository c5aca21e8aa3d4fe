using Kernel.Machines;

namespace Federation.Core.Events;

/// <summary>
/// Decides which events one control node publishes. Each node begins with the oldest waiting event, and sends the next one when the message broker has confirmed it. So if
/// several nodes publish at once, events arrive more than once, but the first arrivals are in order. Pure. Not thread-safe.
/// </summary>
public sealed class PublisherTurn
{
    /// <summary>How long the oldest event waits before other nodes than the first publisher send it. That one may not reach the message broker.</summary>
    public static readonly TimeSpan TakeOverAfter = TimeSpan.FromSeconds(15);

    private const int MaxBatch = 100;
    private (Guid Id, Instant Since)? _oldest;
    private bool _hasTakenOver;
    private Guid? _lastSent;

    /// <summary>The events to send now, in this order.</summary>
    /// <param name="isFirst">Whether this node is the <see cref="EventRules.FirstPublisher"/>.</param>
    public IReadOnlyList<FederationEvent> Next(EventOutbox outbox, bool isFirst, Instant now)
    {
        if (outbox.Waiting is not [var oldest, ..])
        {
            Pause();
            return [];
        }

        _oldest = _oldest?.Id == oldest.Id ? _oldest : (oldest.Id, now);
        _hasTakenOver |= now - _oldest!.Value.Since >= TakeOverAfter;

        // A node that cannot reach the ledger must not send the same events again and again.
        var start = Unconfirmed(outbox) is { } sent ? outbox.Waiting.IndexOf(sent) + 1 : 0;
        return isFirst || _hasTakenOver ? [.. outbox.Waiting.Skip(start).Take(MaxBatch)] : [];
    }

    /// <summary>The message broker has confirmed an event.</summary>
    public void NoteSent(FederationEvent sent) => _lastSent = sent.Id;

    /// <summary>The last event that this node has sent, if the ledger still has it.</summary>
    public FederationEvent? Unconfirmed(EventOutbox outbox) => outbox.Waiting.FirstOrDefault(waiting => waiting.Id == _lastSent);

    /// <summary>This node cannot publish. When it can again, the first publisher gets its time again.</summary>
    public void Pause() => (_oldest, _hasTakenOver) = (null, false);
}
