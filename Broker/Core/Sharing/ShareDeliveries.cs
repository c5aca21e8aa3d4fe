using Kernel;
using Kernel.Machines;

namespace Broker.Core.Sharing;

/// <summary>
/// Decides which records of a partition a member gets, and what becomes of them when a delivery ends. Part of a <see cref="SharePartition"/>. A consumer that dies takes all its
/// records with it. So that only the one which kills it reaches the delivery limit, abandoned records are delivered in small portions for the last attempt but one, and every record
/// is alone in its last attempt.
/// </summary>
internal sealed class ShareDeliveries(RecordWindow window)
{
    private const int SmallPortion = 16;

    public RecordWindow Window => window;

    /// <summary>The first records that can be acquired again; null if the next ones are new.</summary>
    public Stretch? FirstAvailable => window.Stretches.Where(static stretch => stretch.CanBeAcquired).Cast<Stretch?>().FirstOrDefault();

    /// <summary>When the first lock expires.</summary>
    public Instant? FirstExpiry => window.Stretches.Min(static stretch => stretch.Lock?.Until);

    /// <summary>Whether the records' next or present delivery needs the group's turn. See <see cref="ShareCall.WantsTurn"/>.</summary>
    public static bool NeedsTurn(Stretch stretch, ShareSettings settings) => stretch.State == RecordState.Abandoned && IsLastAttempt(stretch, settings);

    /// <summary>The last attempts of abandoned records that are under way.</summary>
    public IEnumerable<RecordLock> LastAttempts(ShareSettings settings)
        => window.Stretches.Where(stretch => stretch.Lock is not null && NeedsTurn(stretch, settings)).Select(static stretch => stretch.Lock!);

    /// <summary>Locks records of batches that were read from an offset on. Offsets between the batches, and batches that are not deliverable, are done.</summary>
    /// <param name="maxRecords">If <paramref name="isStrict"/> is false, the last batch is acquired whole.</param>
    public List<AcquiredRecords> Acquire(long from, IReadOnlyList<LoggedBatch> batches, RecordLock held, int maxRecords, bool isStrict, ShareSettings settings)
    {
        var (changes, acquired) = (new List<(long, long, Func<Stretch, Stretch>)>(), new List<AcquiredRecords>());
        var (end, left, room, next, portion) = (window.End, (long)maxRecords, settings.MaxInFlight - window.InFlight, from, (int?)null);
        foreach (var batch in batches.Where(batch => batch.Last >= from))
        {
            var first = Math.Max(batch.First, next);
            if ((batch.IsDeliverable ? first - 1 : batch.Last) is var skipped && skipped >= next)
            {
                changes.Add((next, skipped, static stretch => stretch.CanBeAcquired ? stretch.AsDone() : stretch));
                next = skipped + 1;
            }

            Stretch[] fresh = batch.Last >= Math.Max(end, next) ? [new(Math.Max(end, next), batch.Last)] : [];
            foreach (var stretch in batch.IsDeliverable ? window.Within(next, batch.Last).Where(static s => s.CanBeAcquired).Concat(fresh) : [])
            {
                // Records with different portions are not delivered together.
                var (isNew, own) = (stretch.First >= end, PortionOf(stretch, settings));
                left = portion is null ? Math.Min(left, own) : own == portion ? left : 0;
                portion ??= own;
                var count = left <= 0 || (isNew && room <= 0) ? 0 : Math.Min(stretch.Count, isStrict || own < int.MaxValue ? left : long.MaxValue);
                count = isNew ? Math.Min(count, Math.Max(0, Limits.MaxShareRecordsInFlight - (settings.MaxInFlight - room))) : count;
                if (count > 0)
                {
                    changes.Add((stretch.First, stretch.First + count - 1, s => s with { Lock = held }));
                    Add(acquired, new(stretch.First, stretch.First + count - 1, (short)(stretch.Deliveries + 1)));
                    (left, room, next) = (left - count, room - (isNew ? count : 0), stretch.First + count);
                }

                if (count < stretch.Count)
                {
                    return Finish();
                }
            }

            next = batch.Last + 1;
        }

        return Finish();

        List<AcquiredRecords> Finish()
        {
            window.Extend(next);
            window.Change(changes);
            return acquired;
        }
    }

    /// <summary>Returns false, and changes nothing, unless the member holds all the records. As in Kafka, records before the start offset may be acknowledged again.</summary>
    public bool TryAcknowledge(IReadOnlyList<Acknowledgement> acknowledgements, RecordLock renewed, ShareSettings settings)
    {
        bool IsHeld(Stretch stretch) => stretch.Lock is { } held && (held.Member == renewed.Member || settings.Bug == ShareBug.AnyMemberAcknowledges);

        if (!acknowledgements.All(ack => ack.Last < window.End && window.Within(ack.First, ack.Last).All(IsHeld) && (ack.Type != AcknowledgeType.Renew || ack.First >= window.Start)))
        {
            return false;
        }

        window.Change(acknowledgements.Select(ack => (ack.First, ack.Last, (Func<Stretch, Stretch>)(stretch => ack.Type switch
        {
            AcknowledgeType.Renew => stretch with { Lock = renewed },
            AcknowledgeType.Release => End(stretch, RecordState.Available, settings),
            AcknowledgeType.Reject => End(stretch, RecordState.Rejected, settings),
            _ => stretch.AsDone(),
        }))));
        return true;
    }

    /// <summary>Ends deliveries that got no answer. Returns whether there were any.</summary>
    public bool Abandon(Func<RecordLock, bool> isOver, ShareSettings settings)
    {
        bool IsOver(Stretch stretch) => stretch.Lock is { } held && isOver(held);

        if (!window.Stretches.Any(IsOver))
        {
            return false;
        }

        window.Change(stretch => IsOver(stretch) ? End(stretch, RecordState.Abandoned, settings) : stretch);
        return true;
    }

    private static bool IsLastAttempt(Stretch stretch, ShareSettings settings)
        => stretch.Deliveries > 0 && stretch.Deliveries + 1 >= settings.DeliveryLimit && settings.Bug != ShareBug.LastAttemptInBatch;

    private static int PortionOf(Stretch stretch, ShareSettings settings) => IsLastAttempt(stretch, settings) ? 1
        : stretch.State == RecordState.Abandoned && stretch.Deliveries + 2 == settings.DeliveryLimit ? SmallPortion
        : int.MaxValue;

    private static Stretch End(Stretch stretch, RecordState state, ShareSettings settings)
    {
        var deliveries = (short)(stretch.Deliveries + 1);
        var ended = new Stretch(stretch.First, stretch.Last, state != RecordState.Rejected && deliveries >= settings.DeliveryLimit ? RecordState.Exhausted : state, deliveries);
        return settings.Drops(ended.State) ? ended.AsDone() : ended;
    }

    private static void Add(List<AcquiredRecords> acquired, AcquiredRecords next)
    {
        if (acquired.Count > 0 && acquired[^1].Last + 1 == next.First && acquired[^1].DeliveryCount == next.DeliveryCount)
        {
            acquired[^1] = acquired[^1] with { Last = next.Last };
        }
        else
        {
            acquired.Add(next);
        }
    }
}
