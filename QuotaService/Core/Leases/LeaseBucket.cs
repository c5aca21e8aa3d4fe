using QuotaService.Core.Quotas;

namespace QuotaService.Core.Leases;

/// <summary>
/// One token bucket in a region's store. It leases tokens to holders: gateways and the service's own nodes. Tokens that a holder has not spent count against
/// the burst, so all holders together admit at most Rate·Δ + Burst in every window Δ. A holder that cannot reach the store may use its share of the rate; the
/// store withholds that share from the others. Shares are parts of the region's rate, so they are right whenever the rate changes. The script in Redis
/// (QuotaService/Service/Store/lease.lua) does the same calculation step by step. Not thread-safe.
/// </summary>
public sealed partial class LeaseBucket(LeaseTimes times)
{
    /// <summary>The part of the rate that all idle holders together keep.</summary>
    public const double IdlePart = 0.005;

    private readonly List<Holder> _holders = [];
    private readonly double _lease = times.Lease.TotalMicroseconds * 1.02;
    private readonly double _silence = times.Silence.TotalMicroseconds;
    private readonly double _fallback = times.Fallback.TotalMicroseconds * 1.02;
    private readonly double _savings = times.Savings.TotalSeconds;
    private double _tokens;
    private double _at;

    // After the store lost its state, the bucket fills only with the shares that returning holders report: the other holders may still be using theirs.
    private double _learnsUntil;
    private double _learned;

    /// <summary>Tokens that no holder has. Negative if holders admitted more than they had.</summary>
    public double Tokens => _tokens;

    /// <summary>Processes one request.</summary>
    /// <param name="limit">The region's current part of the quota.</param>
    /// <param name="now">The store's clock, in microseconds. It may jump.</param>
    public LeaseAnswer Take(BucketLimit limit, in LeaseAsk ask, long now)
    {
        var isNew = _at == 0;
        Advance(limit, ask.Slowest, now);
        var index = IndexOf(ask.Holder);
        if (index >= 0 && IsRestarted(_holders[index], ask.Incarnation, now))
        {
            // The tokens and the share of the holder's old process are void.
            _holders.RemoveAt(index);
            index = -1;
        }

        var holder = index >= 0 ? _holders[index] : Register(ask, isNew, now);
        if (ask.Incarnation < holder.Incarnation || ask.Sequence <= holder.Sequence)
        {
            return new(LeaseStatus.Outdated, ask.Sequence, (long)holder.Total, holder.Share, _tokens, Pace(holder, limit.Rate), limit.Rate);
        }

        if (ask.Answered == 0)
        {
            holder.Heard = now;
        }
        else if (holder.Sequence > 0 && ask.Answered >= holder.Sequence)
        {
            holder.Heard = holder.Seen;
        }

        // Grants whose answer was lost return to the bucket, as unspent tokens do. But after the end of the lease, the store has already replaced them. And the holder
        // may have taken savings from its share instead. Grants that the store forgot may have been spent.
        var unheard = holder.Total - ask.Known;
        var saved = now < holder.Heard + _silence ? 0 : Part(holder, limit.Rate) * SavingsOf(limit);
        _tokens += Math.Min(unheard + ask.Returned, Math.Max(0, holder.Held - saved));
        holder.Total = ask.Known;
        var held = (double)ask.Held;
        if (held < 0)
        {
            _tokens += held;
            holder.Total -= held;
            held = 0;
        }

        // Charge what the holder spent from its share while the store did not withhold it, for example because the store had lost its state. The unused part of a
        // withheld share is not returned, because the bucket may have been full at that time. But the holder may report its use later, if this request was delayed.
        var alone = holder.Share * Math.Max(0, now - holder.Heard - _silence) / 1_000_000;
        var unused = holder.Withheld - (ask.Minted - holder.Minted);
        _tokens += limit.Rate * Math.Min(0, unused);
        holder.Minted = ask.Minted;
        holder.Withheld = Math.Min(Math.Max(0, unused), alone);
        holder.Held = held;
        Limit(limit);
        var grant = Math.Floor(Math.Min(ask.Wanted - held, _tokens));
        if (grant > 0)
        {
            _tokens -= grant;
            holder.Total += grant;
            held += grant;
        }

        holder.Held = held;
        holder.Sequence = ask.Sequence;
        holder.Seen = now;
        holder.IsBusy = ask.IsBusy;

        // A holder's share grows only while the holder cannot be using it, and only as far as its savings from the share, and all that the other holders may have, fit into
        // the burst. The store keeps a larger old share until the holder confirms the smaller one, because this answer may be lost.
        var most = now < holder.Heard + _silence ? Math.Max(ask.Share, (limit.Burst - HeldElsewhere(limit, holder)) / SavingsOf(limit)) : ask.Share;
        var share = Math.Min(ShareOf(holder, limit.Rate), most);
        holder.Share = Math.Max(share, ask.Share);
        return new(LeaseStatus.Taken, ask.Sequence, (long)holder.Total, share, _tokens, Pace(holder, limit.Rate), limit.Rate);
    }

    /// <summary>
    /// Whether a holder's process has ended and another one has begun. Incarnations come from the wall clock. If that went back before the restart, the new incarnation
    /// is lower. A delayed request of the old process has a lower one too, but then the new process has asked lately.
    /// </summary>
    private bool IsRestarted(Holder known, long incarnation, double now) =>
        incarnation > known.Incarnation || (incarnation < known.Incarnation && now >= known.Seen + _lease);

    private int IndexOf(string name) => _holders.FindIndex(h => h.Name == name);

    private Holder Register(in LeaseAsk ask, bool isNew, long now)
    {
        if (ask.Known > 0 || ask.Share > 0)
        {
            // The holder has used this bucket before, but the bucket does not know the holder: the store lost its state, or the holder was silent for too long.
            _tokens -= Math.Max(0, ask.Held);
            if (isNew)
            {
                _learnsUntil = now + _fallback;
            }

            _learned += ask.Share;
        }

        var holder = new Holder(ask.Holder, ask.Incarnation)
        {
            Total = ask.Known, Minted = ask.Minted, Seen = now, Share = ask.Share,
        };
        _holders.Add(holder);
        return holder;
    }

    /// <summary>Updates the bucket to the current time: adds the refill, minus what unreachable holders may have spent from their shares.</summary>
    /// <param name="slowest">See <see cref="LeaseAsk.Slowest"/>. Without it, a region whose part has just grown would get the larger part for the past too.</param>
    private void Advance(BucketLimit limit, double slowest, double now)
    {
        if (_at == 0)
        {
            _at = now;
        }

        if (now < _at)
        {
            // The clock went back, which may happen when another server takes over. There is no refill for the unknown time.
            _at = now;
            _learnsUntil = Math.Min(_learnsUntil, now + _fallback);
            foreach (var holder in _holders)
            {
                holder.Seen = Math.Min(holder.Seen, now);
                holder.Heard = 0;
            }
        }

        var rate = slowest > 0 ? Math.Min(limit.Rate, slowest) : limit.Rate;
        var seconds = Usable * (now - _at) / 1_000_000;
        foreach (var holder in _holders)
        {
            var alone = Math.Min(now, holder.Seen + _fallback) - Math.Max(_at, holder.Heard + _silence);
            if (alone > 0)
            {
                seconds -= Part(holder, limit.Rate) * alone / 1_000_000;
                holder.Withheld += holder.Share * alone / 1_000_000;
            }
        }

        _tokens += rate * seconds;
        _at = now;
        Limit(limit);
        for (var i = _holders.Count - 1; i >= 0; i--)
        {
            if (now >= _holders[i].Seen + _fallback)
            {
                _holders.RemoveAt(i);
            }
            else if (now >= _holders[i].Seen + _lease)
            {
                _holders[i].Held = 0;
            }
        }
    }

    /// <summary>Tokens here and at the holders together never exceed the burst.</summary>
    /// <remarks>If the region's part has shrunk, the holders may have more than its burst. They drop the excess when they learn the new rate, so it is no debt.</remarks>
    private void Limit(BucketLimit limit) => _tokens = Math.Min(_tokens, Math.Max(0, limit.Burst - HeldElsewhere(limit)));

    /// <summary>The most that holders may have now, or may save until they reach the store again.</summary>
    private double HeldElsewhere(BucketLimit limit, Holder? except = null)
    {
        var savings = SavingsOf(limit);

        // Holders that the store has forgotten may have savings too.
        var elsewhere = (1 - Usable) * savings;
        foreach (var holder in _holders)
        {
            // A holder that cannot reach the store takes from its share until it has its savings, including the tokens that it still holds.
            elsewhere += holder == except ? 0 : Math.Max(holder.Held, Part(holder, limit.Rate) * savings);
        }

        return elsewhere;
    }

    /// <summary>How much all holders together may save up from their shares.</summary>
    private double SavingsOf(BucketLimit limit) => limit.Rate * Math.Min(_savings, limit.Burst / (2 * limit.Rate));

    /// <summary>The holder's share as a part of the rate. The release of 2026-12-23 has stored it in units per second.</summary>
    private static double Part(Holder holder, double rate) => holder.Share > 1 ? holder.Share / rate : holder.Share;

    /// <summary>The part of the rate that this bucket may give out.</summary>
    private double Usable => _at < _learnsUntil ? Math.Min(1, _learned) : 1;

    private double Pace(Holder holder, double rate)
    {
        var busy = 1;
        foreach (var other in _holders)
        {
            busy += other != holder && other.IsBusy ? 1 : 0;
        }

        return rate / busy;
    }

    /// <summary>An equal share for each active holder, limited by what the other holders still have.</summary>
    private double ShareOf(Holder holder, double rate)
    {
        double others = 0;
        var alike = 0;
        foreach (var other in _holders)
        {
            if (other != holder)
            {
                others += Part(other, rate);
            }

            alike += other.IsBusy == holder.IsBusy ? 1 : 0;
        }

        var part = holder.IsBusy ? 1 - IdlePart : IdlePart;
        return Math.Max(0, Math.Min(Usable * part / alike, Usable - others));
    }

    private sealed class Holder(string name, long incarnation)
    {
        public string Name { get; } = name;
        public long Incarnation { get; } = incarnation;
        public long Sequence { get; set; }
        public double Total { get; set; }
        public double Held { get; set; }
        public double Seen { get; set; }

        /// <summary>When the store sent the newest answer that the holder has surely received. The holder may use its share some time after that.</summary>
        public double Heard { get; set; }

        /// <summary>The largest share of the rate that the holder may have received, from 0 to 1. See <see cref="Part"/> for higher values.</summary>
        public double Share { get; set; }

        /// <summary>The total that the holder took from its share, by its last report, in seconds of the rate.</summary>
        public double Minted { get; set; }

        /// <summary>What was withheld for the holder since then, in seconds of the rate.</summary>
        public double Withheld { get; set; }

        public bool IsBusy { get; set; }
    }
}
