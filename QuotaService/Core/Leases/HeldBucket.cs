using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kernel.Machines;
using QuotaService.Core.Quotas;

namespace QuotaService.Core.Leases;

/// <summary>
/// A holder's side of one bucket: the tokens that the store has leased to it. Any thread takes tokens, with one atomic subtraction. One owner renews the lease
/// with <see cref="Ask"/> and <see cref="Answer"/>. The store has debited every token before it is spent here. While the store is unreachable, the bucket uses
/// the holder's share of the region's rate, which the store withholds for it.
/// </summary>
public sealed partial class HeldBucket
{
    private const double Safety = 0.98;
    private static readonly TimeSpan Chunk = TimeSpan.FromMilliseconds(50);

    private readonly string _holder;
    private readonly long _incarnation;
    private readonly LeaseTimes _times;
    private Cell _cell;

    // Written by the owner, read by the threads that take tokens.
    private BucketLimit _limit;
    private double _share;
    private double _left;
    private long _leftAt;
    private double _pace;
    private double _rate;
    private double _soon;
    private bool _hasAnswer;
    private long _expected;
    private long _throttledMs;
    private volatile bool _isEnded;

    private long _known;
    private long _seenBalance;
    private double _slowest;
    private Instant _seenAt;
    private Instant _usedAt;
    private Instant _expires = new(long.MaxValue);
    private Instant _minted;
    private Instant _mintEnd;
    private double _fraction;
    private Instant _notBefore;
    private double _mintedInAll;

    // The times of the oldest and the newest request without an answer.
    private Instant? _unansweredSince;
    private Instant _askedAt;
    private double _askedShare;
    private bool _askedBusy;
    private bool _answeredBusy;

    // Whether clients needed tokens at the time of the newest request.
    private bool _askedNeeded;

    // Whether clients had to wait before the newest request.
    private bool _isLacking;
    private long _asked;
    private long _answered;

    // The last request that the store has answered.
    private long _heard;

    public HeldBucket(string holder, long incarnation, BucketLimit limit, LeaseTimes times, Instant now)
    {
        _holder = holder;
        _incarnation = incarnation;
        _limit = limit;
        _times = times;
        _leftAt = now.Ticks;
        _seenAt = _usedAt = _neededAt = _minted = _mintEnd = now;
        _askedAt = new Instant(now.Ticks - times.IdleContact.Ticks);
    }

    /// <summary>What the bucket limits.</summary>
    public QuotaKey Key { get; init; }

    /// <summary>Unspent tokens. Negative if more was admitted than the bucket had.</summary>
    public long Balance => Volatile.Read(ref _cell.Balance);

    /// <summary>The limit of the whole quota, which all holders share. The owner sets it.</summary>
    public BucketLimit Limit
    {
        get => _limit;
        set => _limit = value;
    }

    /// <summary>Units per second that this holder spent over the last seconds.</summary>
    public double Used { get; private set; }

    /// <summary>Units per second that this holder spends now.</summary>
    public double Demand { get; private set; }

    /// <summary>Whether clients had to wait lately, and the store had no tokens left.</summary>
    public bool IsShort { get; private set; }

    /// <summary>Whether the bucket was removed, because it was not used for some time. A caller that has kept a reference must look it up again.</summary>
    public bool IsEnded => _isEnded;

    /// <summary>Whether one of the buckets has ended.</summary>
    public static bool HaveEnded(HeldBucket[] buckets)
    {
        foreach (var bucket in buckets)
        {
            if (bucket._isEnded)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the store may have tokens that this holder has not requested yet.</summary>
    public bool MayGrow => !Volatile.Read(ref _hasAnswer) || Volatile.Read(ref _left) >= 1;

    /// <summary>Whether a lease may cover an amount by some time. If not, a caller gains nothing by waiting for one.</summary>
    public bool MayCover(long amount, Instant at) => MayGrow && amount <= _limit.Burst && (!Volatile.Read(ref _hasAnswer) || Remaining(at) >= amount);

    /// <summary>Takes the whole amount or nothing.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryTake(long amount)
    {
        if (Interlocked.Add(ref _cell.Balance, -amount) >= 0)
        {
            return true;
        }

        Interlocked.Add(ref _cell.Balance, amount);
        return false;
    }

    /// <summary>
    /// Takes the whole amount in advance or nothing. Possible only while this holder has not had any tokens, and at most what it can expect in half a second. After some minutes
    /// without use, the store begins with an empty bucket. Callers that cannot pause would then be refused, although nothing of the quota is used.
    /// </summary>
    public bool TryTakeInAdvance(long amount)
    {
        // The store's first answer sets the pace. The known total rises when the store grants tokens, or charges what was taken in advance.
        var pace = Volatile.Read(ref _pace);
        if (pace <= 0 || Volatile.Read(ref _left) < 0 || Volatile.Read(ref _known) > 0)
        {
            return false;
        }

        if (Interlocked.Add(ref _cell.Balance, -amount) >= -Math.Max(1, pace / 2))
        {
            return true;
        }

        Interlocked.Add(ref _cell.Balance, amount);
        return false;
    }

    /// <summary>
    /// Takes tokens for a request that was already admitted. Returns the balance. If it is negative, <see cref="WaitFor"/> returns how long the client must
    /// pause.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long Take(long amount) => Interlocked.Add(ref _cell.Balance, -amount);

    /// <summary>Returns tokens that were taken but not used.</summary>
    public void GiveBack(long amount) => Interlocked.Add(ref _cell.Balance, amount);

    /// <summary>The total time that clients were told to pause because of this bucket, in milliseconds.</summary>
    public long ThrottledMs => Interlocked.Read(ref _throttledMs);

    /// <summary>Adds a pause that a client was told to make.</summary>
    public void Throttled(TimeSpan pause) => Interlocked.Add(ref _throttledMs, (long)pause.TotalMilliseconds);

    /// <summary>
    /// Notes how much one request needs, so that the next lease is large enough for it. No lease is ever larger than the burst. A request for more would only keep all
    /// tokens from the other holders, so it is not noted.
    /// </summary>
    public void Expect(long amount)
    {
        if (amount > Volatile.Read(ref _expected) && amount <= _limit.Burst)
        {
            Volatile.Write(ref _expected, amount);
        }
    }

    /// <summary>
    /// How long it takes until a negative balance is paid off, including what other holders took in advance, as far as this holder knows. Zero if the balance
    /// is not negative.
    /// </summary>
    public TimeSpan WaitFor(long balance, Instant now)
    {
        if (balance >= 0)
        {
            return TimeSpan.Zero;
        }

        // The store's balance grows with the region's whole rate, for all holders together.
        var rate = Math.Max(Rate, 0.001);
        var left = Volatile.Read(ref _left) + (rate * Math.Max(0, (now - new Instant(Volatile.Read(ref _leftAt))).TotalSeconds));

        // Tokens at a store that cannot be reached pay for nothing. If they counted, each holder would let its clients run up a debt of one burst.
        left = _usesShare ? Math.Min(0, left) : left;

        // A region that needed little gets more of the limit as soon as its clients wait.
        var soon = Math.Max(rate, Volatile.Read(ref _soon));
        var pace = Volatile.Read(ref _pace) is > 0 and var known ? known * soon / rate : soon;
        var seconds = left >= 0
            ? Math.Max(0, -balance - Math.Min(left, _limit.Burst)) / pace
            : (-left / soon) + (-balance / pace);
        return TimeSpan.FromSeconds(Math.Min(seconds, 3600));
    }

    /// <summary>How long clients have to wait until there are tokens again, here or at the store. Zero if there are some, or if no client waits for them.</summary>
    public TimeSpan WaitForTokens(Instant now) => _areClientsWaiting || Balance < 0 ? WaitFor(Math.Min(-1, Balance), now) : TimeSpan.Zero;

    /// <summary>How much the region can use at once now, as far as this holder knows: its own tokens, and those that the store had lately.</summary>
    public long Remaining(Instant now)
    {
        var age = now - new Instant(Volatile.Read(ref _leftAt));
        var left = age < _times.Lease ? Volatile.Read(ref _left) + (Rate * Math.Max(0, age.TotalSeconds)) : 0;
        return (long)Math.Clamp(Balance + left, 0, _limit.Burst);
    }

    /// <summary>
    /// Ends the bucket if it was not used for some time. A bucket with a debt stays, because the store would forget the debt. The owner calls this.
    /// </summary>
    internal bool TryEnd(Instant now, TimeSpan kept)
    {
        if (now - _usedAt < kept)
        {
            return false;
        }

        // The debt is paid once the refill since the last answer or the last use, whichever is later, covers it.
        var since = new Instant(Math.Max(_leftAt, _usedAt.Ticks));
        return _isEnded = _left + Math.Min(0, Balance) + (Rate * (now - since).TotalSeconds) >= 0;
    }

    /// <summary>The next request to the store; null if none is needed, or if an answer is still expected. The owner calls this every few milliseconds.</summary>
    /// <param name="sequence">Must be higher than in all earlier calls.</param>
    public LeaseAsk? Ask(long sequence, Instant now)
    {
        Mint(now);
        Measure(now);
        if (Volatile.Read(ref _expected) > 0)
        {
            _usedAt = now;
        }

        Expire(now);
        NoteNeed(now);
        if (_unansweredSince is not null && now < _askedAt + _times.Patience)
        {
            return null;
        }

        var balance = Balance;
        var isBusy = IsBusy(now);
        var wanted = isBusy ? Wanted() : 0;

        // The store withholds the old, larger share until this holder confirms the smaller one. A holder that has become idle returns its tokens at once. When clients have
        // stopped, the quota service must know it at once, because another region may need this region's part.
        var isNeeded = Demand > 0 || _areClientsWaiting;
        var isDue = (_askedNeeded && !isNeeded) || now - _askedAt >= (isBusy || _askedBusy || _askedShare != _share ? _times.Contact : _times.IdleContact);
        if (!isDue && (now < _notBefore || balance >= Math.Max(wanted / 2, Volatile.Read(ref _expected))))
        {
            return null;
        }

        var expected = Interlocked.Exchange(ref _expected, 0);
        _isLacking = expected > 0 || balance < 0;
        wanted = Math.Max(wanted, expected);
        var returned = isBusy ? 0 : ReturnUnspent();
        _asked = sequence;
        _askedAt = now;
        _askedShare = _share;
        _askedBusy = isBusy;
        _askedNeeded = isNeeded;
        _unansweredSince ??= now;
        return new LeaseAsk(_holder, _incarnation, sequence, _known, Balance, wanted, returned, _share, _mintedInAll, isBusy, _slowest) { Answered = _heard };
    }

    /// <summary>Processes an answer. One that is older than the last one changes nothing: the last one already includes its grants.</summary>
    public void Answer(in LeaseAnswer answer, Instant now)
    {
        if (answer.Sequence <= _answered || answer.Sequence > _asked || _unansweredSince is not { } since)
        {
            return;
        }

        _answered = answer.Sequence;
        _unansweredSince = answer.Sequence == _asked ? null : since;
        _answeredBusy = _askedBusy;
        Adapt(answer);
        IsShort = _isLacking && (answer.Status == LeaseStatus.Unavailable ? Balance : answer.Left) < 1;
        if (answer.Status != LeaseStatus.Taken)
        {
            _notBefore = now + _times.Contact;
            if (answer is { Status: LeaseStatus.Unavailable, Share: > 0 })
            {
                UseShareWithoutStore(answer.Share, now);
            }

            return;
        }

        _heard = answer.Sequence;
        _slowest = answer.Rate;

        // Negative if the store took a grant back, because its answer came later than the next request.
        var granted = answer.Total - _known;
        _known = answer.Total;
        if (granted != 0)
        {
            Interlocked.Add(ref _cell.Balance, granted);
            _seenBalance += granted;
        }

        Volatile.Write(ref _share, answer.Share);
        Volatile.Write(ref _left, answer.Left);
        Volatile.Write(ref _leftAt, now.Ticks);
        Volatile.Write(ref _pace, answer.Pace);
        Volatile.Write(ref _hasAnswer, true);
        _expires = since + (_times.Lease * Safety);
        _usesShare = false;

        // If the store fails now, the region's rate first pays for what clients took in advance.
        var debt = TimeSpan.FromSeconds(Math.Clamp(-answer.Left / Math.Max(Rate, 0.001), 0, _times.Fallback.TotalSeconds));
        _minted = now + (_times.Silence / Safety) + debt;
        _mintEnd = since + (_times.Fallback * Safety);

        // If the store has no tokens, ask again when it will have some, not at every tick.
        var wait = answer.Left >= 1 ? 0 : (1 - answer.Left) / Math.Max(1, Rate);
        _notBefore = now + TimeSpan.FromSeconds(Math.Min(wait, _times.Contact.TotalSeconds));
    }

    /// <summary>Whether clients use the bucket, or pause until its debt is paid.</summary>
    private bool IsBusy(Instant now) => now - _usedAt < _times.Idle || Balance < 0;

    /// <summary>The rate at which the store's bucket fills: the region's part of the limit.</summary>
    private double Rate => Volatile.Read(ref _rate) is > 0 and var rate ? rate : _limit.Rate;

    /// <summary>Takes over the region's present part of the limit. If it has shrunk, so has the part of the burst that this holder may keep.</summary>
    private void Adapt(in LeaseAnswer answer)
    {
        if (answer.Rate < _rate && Balance is > 0 and var balance)
        {
            var excess = balance - (long)(balance * (answer.Rate / _rate));
            Interlocked.Add(ref _cell.Balance, -excess);
            _seenBalance -= excess;
        }

        _slowest = Math.Min(_slowest, answer.Rate);
        Volatile.Write(ref _rate, answer.Rate);
        Volatile.Write(ref _soon, answer.Soon);
    }

    private long ReturnUnspent()
    {
        var unspent = Balance;
        if (unspent <= 0)
        {
            return 0;
        }

        // Tokens that another thread takes right now are charged with the next request.
        Interlocked.Add(ref _cell.Balance, -unspent);
        _seenBalance -= unspent;
        return unspent;
    }

    /// <summary>The amount for the next 50 ms, and a part of the burst, so that one large request needs no pause while the quota is not used up.</summary>
    private long Wanted()
    {
        var part = _hasAnswer ? Math.Min(1, _pace / Math.Max(_limit.Rate, 0.001)) : 1;
        var chunk = Math.Max(Demand * Chunk.TotalSeconds, _limit.Burst * part / 2);
        return (long)Math.Ceiling(Math.Clamp(chunk, 1, Math.Max(1, _limit.Burst)));
    }

    private void Expire(Instant now)
    {
        if (now < _expires)
        {
            return;
        }

        _expires = new(long.MaxValue);
        var balance = Balance;
        if (balance > 0)
        {
            Interlocked.Add(ref _cell.Balance, -balance);
            _seenBalance -= balance;
        }
    }

    // On separate cache lines, because every request writes it.
    [StructLayout(LayoutKind.Explicit, Size = 192)]
    private struct Cell
    {
        [FieldOffset(64)]
        public long Balance;
    }
}
