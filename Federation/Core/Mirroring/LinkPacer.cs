using Federation.Core.Links;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>
/// Decides whose records go next, and keeps one stream within its <see cref="LinkRate"/>. The records of a tenant within its share go at
/// once. All other partitions wait for a turn, which tenants get in proportion to their shares (start-time fair queueing). The rate pays
/// for the first kind first, so a backlog never delays it. No records are held: a partition is read when its turn has come.
/// </summary>
/// <param name="rate">Null if the link has no limit. Then all tenants have the same share.</param>
internal sealed class LinkPacer(LinkRate? rate, Instant start)
{
    // A turn is this much of the tenant's share, at most.
    private const double TurnSeconds = 0.25;
    private const double MinTurnBytes = 4 * 1024;

    // A batch of Kafka's default size goes at once, however small the tenant's share is.
    private const double SmallBytes = 16 * 1024;

    // Demands are a little higher than the traffic, so that a burst is paid back.
    private const double Headroom = 1.1;

    // Otherwise turns would add up while the destination gives no credits, and be used all at once.
    private static readonly TimeSpan TurnLimit = TimeSpan.FromSeconds(2);

    // A tenant still counts as waiting between two turns.
    private static readonly TimeSpan WaitMemory = TimeSpan.FromMilliseconds(500);

    // Its shares only weigh the turns.
    private static readonly LinkRate Unlimited = new(long.MaxValue, 0, 0, FairShare: 16 * 1024 * 1024, new Dictionary<string, double>());

    private readonly Dictionary<string, Tenant> _tenants = new(StringComparer.Ordinal);
    private readonly Dictionary<SourcePartition, Turn> _turns = [];
    private readonly SortedSet<Tenant> _waiting = new(Comparer<Tenant>.Create(static (a, b) => a.Tag != b.Tag ? a.Tag.CompareTo(b.Tag) : string.CompareOrdinal(a.Name, b.Name)));
    private LinkRate _rate = rate ?? Unlimited;
    private Instant _now = start;

    // The bytes that may be sent at once, and in turns. Both can be negative.
    private double _direct = rate?.BurstBytes ?? 0;
    private double _inTurns;

    // The tag of the last turn.
    private double _virtualTime;

    public bool HasLimit { get; } = rate is not null;

    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>When the next turn is due; null if no partition waits.</summary>
    public Instant? Deadline => !HasWaiting ? null
        : !HasLimit ? _now
        : _now + TimeSpan.FromSeconds(Math.Clamp((_rate.BurstBytes - _direct - _inTurns) / Math.Max(1, _rate.BytesPerSecond), 0, 60) + 0.001);

    /// <summary>The partitions that wait for a turn, or have one.</summary>
    public IEnumerable<SourcePartition> Partitions => _turns.Keys;

    /// <summary>Adds the bytes for the time that has passed. Call it before all other methods that change something.</summary>
    public void Advance(Instant now)
    {
        _direct += _rate.BytesPerSecond * (now - _now).TotalSeconds;
        _inTurns = Math.Min(_inTurns + Math.Max(0, _direct - _rate.BurstBytes), Math.Max(MinTurnBytes, _rate.BytesPerSecond * TurnSeconds));
        _direct = Math.Min(_direct, _rate.BurstBytes);
        _now = now;
    }

    public void Change(LinkRate next)
    {
        if (next.Limit != _rate.Limit)
        {
            // A turn at a much higher limit could take hours to pay back.
            (_direct, _inTurns) = (next.BurstBytes, 0);
        }

        _rate = next;
        _direct = Math.Min(_direct, next.BurstBytes);
    }

    /// <summary>The bytes per second that each tenant needs; infinite for one whose records wait.</summary>
    public Dictionary<string, double> Demands(Instant now) => !HasLimit ? [] : _tenants.Values
        .Select(tenant => (tenant.Name, Demand: tenant.Queue.Count > 0 || now - tenant.WaitedAt < WaitMemory
            ? double.PositiveInfinity : Headroom * tenant.Traffic.At(now)))
        .Where(static tenant => tenant.Demand >= 1).ToDictionary(static tenant => tenant.Name, static tenant => tenant.Demand, StringComparer.Ordinal);

    /// <summary>Whether batches may be pushed now. If so, they are paid for.</summary>
    /// <param name="isCurrent">They are the partition's last ones.</param>
    public bool Admit(SourcePartition partition, int bytes, bool isCurrent = false)
    {
        if (!HasLimit)
        {
            _turns.GetValueOrDefault(partition)?.Bytes -= bytes;
            return true;
        }

        var tenant = TenantOf(partition);
        var share = ShareOf(tenant);
        var own = Math.Min(share, tenant.Own + (share * (_now - tenant.SentAt).TotalSeconds));
        if (_turns.TryGetValue(partition, out var turn) && _now - turn.Since <= TurnLimit)
        {
            turn.Bytes -= bytes;
        }
        else if (_waiting.Count == 0 && _inTurns >= bytes)
        {
            _turns.Remove(partition);
            _inTurns -= bytes;
        }
        else if (tenant.Queue.Count == 0 && Math.Min(own, _direct) is > 0 and var free && bytes <= Math.Max(SmallBytes, free))
        {
            _turns.Remove(partition);
            _direct -= bytes;
        }
        else if (isCurrent && MayOvertake(tenant, bytes))
        {
            // The tenant's backlogs pay for it, with later turns.
            _turns.Remove(partition);
            _direct -= bytes;
            tenant.Overtaking.Add(bytes, _now);
            Postpone(tenant, bytes);
        }
        else
        {
            _turns.Remove(partition);
            return false;
        }

        (tenant.Own, tenant.SentAt) = (Math.Max(-share, own - bytes), _now);
        tenant.Traffic.Add(bytes, _now);
        return true;
    }

    /// <summary>Ends a partition's turn, if it has one, and lets it wait for the next.</summary>
    /// <param name="backlogBytes">About how much the partition has that was not pushed.</param>
    /// <param name="batchBytes">About how large its next batch is.</param>
    public void Queue(SourcePartition partition, double backlogBytes, int batchBytes)
    {
        Remove(partition);
        var tenant = TenantOf(partition);
        if (tenant.Queue.Count == 0)
        {
            // A tenant keeps a little credit, because it does not wait while its only partition is read.
            tenant.Tag = Math.Max(tenant.Tag, _virtualTime - (2 * TurnSeconds));
            _waiting.Add(tenant);
        }

        _turns.Add(
            partition, new() { Place = tenant.Queue.AddLast(partition), Bytes = backlogBytes, BatchBytes = batchBytes, Since = _now });
    }

    /// <summary>Gives the next turn, which is one read of a partition; null if no turn is due.</summary>
    /// <param name="maxBytes">The largest turn, unless one batch is larger.</param>
    public BacklogTurn? NextTurn(int maxBytes)
    {
        if ((HasLimit && _inTurns <= 0) || _waiting.Min is not { } tenant)
        {
            return null;
        }

        var partition = tenant.Queue.First!.Value;
        var turn = _turns[partition];
        Dequeue(tenant, turn);
        tenant.WaitedAt = _now > turn.Since ? _now : tenant.WaitedAt;
        _virtualTime = Math.Max(_virtualTime, tenant.Tag);
        var most = Math.Min(maxBytes, Math.Max(MinTurnBytes, ShareOf(tenant) * TurnSeconds));
        (turn.Bytes, turn.Since) = (Math.Max(turn.BatchBytes, Math.Min(turn.Bytes, most)), _now);
        Charge(tenant, turn.Bytes);
        return new(partition, (int)Math.Max(turn.Bytes, MinTurnBytes));
    }

    /// <summary>Ends a partition's wait or its turn. The turn then costs what it has used.</summary>
    public void Remove(SourcePartition partition)
    {
        if (!_turns.Remove(partition, out var turn))
        {
            return;
        }

        if (turn.Place is null)
        {
            Charge(TenantOf(partition), -turn.Bytes);
        }
        else
        {
            Dequeue(TenantOf(partition), turn);
        }
    }

    private void Dequeue(Tenant tenant, Turn turn)
    {
        tenant.Queue.Remove(turn.Place!);
        turn.Place = null;
        if (tenant.Queue.Count == 0)
        {
            _waiting.Remove(tenant);
        }
    }

    /// <summary>Current records may overtake their tenant's backlogs with half of its share. They leave others half of a burst.</summary>
    private bool MayOvertake(Tenant tenant, int bytes) =>
        Math.Min((ShareOf(tenant) / 2) - tenant.Overtaking.At(_now), _direct - (_rate.BurstBytes / 2)) is > 0 and var free
        && bytes <= Math.Max(SmallBytes, free);

    private void Charge(Tenant tenant, double bytes)
    {
        _inTurns -= bytes;
        Postpone(tenant, bytes);
    }

    private void Postpone(Tenant tenant, double bytes)
    {
        var isWaiting = _waiting.Remove(tenant);
        tenant.Tag += bytes / ShareOf(tenant);
        if (isWaiting)
        {
            _waiting.Add(tenant);
        }
    }

    private double ShareOf(Tenant tenant) => Math.Max(1, _rate.Shares.GetValueOrDefault(tenant.Name, _rate.FairShare));

    private Tenant TenantOf(SourcePartition partition) =>
        _tenants.GetValueOrDefault(partition.Topic.Tenant) ?? (_tenants[partition.Topic.Tenant] = new(partition.Topic.Tenant) { SentAt = _now });

    private sealed class Tenant(string name)
    {
        public string Name => name;

        /// <summary>The partitions that wait for a turn.</summary>
        public LinkedList<SourcePartition> Queue { get; } = new();

        /// <summary>The seconds of its share that its turns have used. The tenant with the lowest tag is next.</summary>
        public double Tag { get; set; }

        /// <summary>The bytes that it had left of its share after the last push; at most those of one second.</summary>
        public double Own { get; set; } = double.PositiveInfinity;

        /// <summary>Its bytes per second.</summary>
        public RecentBytes Traffic { get; } = new(seconds: 1);

        /// <summary>Those of them that have overtaken its backlogs.</summary>
        public RecentBytes Overtaking { get; } = new(seconds: 1);

        public Instant SentAt { get; set; }

        /// <summary>When it last got a turn for which it had to wait.</summary>
        public Instant? WaitedAt { get; set; }
    }

    private sealed class Turn
    {
        /// <summary>Its place in the tenant's queue; null once the turn has come.</summary>
        public LinkedListNode<SourcePartition>? Place { get; set; }

        /// <summary>While it waits, the backlog. Then, what is left of the turn.</summary>
        public double Bytes { get; set; }

        public int BatchBytes { get; init; }

        /// <summary>When the wait, or else the turn, began.</summary>
        public Instant Since { get; set; }
    }
}
