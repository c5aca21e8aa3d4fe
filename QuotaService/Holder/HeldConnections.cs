using Kernel.Machines;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;

namespace QuotaService.Holder;

/// <summary>
/// The open connections to the gateways of one process, by tenant and by application, and the process's parts of the quotas for them. The parts come from
/// <see cref="ConnectionAllocator"/>. Without a quota service, the process applies the whole quotas alone. Thread-safe.
/// </summary>
public sealed class HeldConnections
{
    /// <summary>The time between two requests while no client waits. The allocator forgets a process after some seconds without one.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly Dictionary<QuotaEntity, long> _open = [];

    // The parts by the last answer.
    private readonly Dictionary<QuotaEntity, long> _parts = [];

    // For how many connections there was no room since the last request.
    private readonly Dictionary<QuotaEntity, long> _lacking = [];

    // The part of every quota that the process may use without an answer, from 0 to 1.
    private double _alone = 1;
    private Instant? _askedAt;
    private volatile bool _isCutOff;

    /// <summary>Whether the allocator answers. Then there may soon be room for a connection that was not counted.</summary>
    public bool IsShared
    {
        get
        {
            lock (_gate)
            {
                return _alone == 0;
            }
        }
    }

    /// <summary>Whether the last request to the allocator failed. Then a connection can be refused although the quota is not used up.</summary>
    public bool IsCutOff
    {
        get => _isCutOff;
        set => _isCutOff = value;
    }

    /// <summary>Counts a new connection. If there is no room for it, does not count it, and returns the limit that was reached and how much this process uses of it.</summary>
    public (QuotaEntity Entity, long Open, long Limit)? Open(QuotaTable limits, string tenant, string principal)
    {
        principal = QuotaEntity.Shorten(principal);
        lock (_gate)
        {
            (QuotaEntity Entity, long Open, long Limit)? reached = null;
            foreach (var key in limits.BucketsOf(tenant, principal, "", QuotaDimension.Connections))
            {
                var open = _open.GetValueOrDefault(key.Entity);
                if (limits.LimitOf(key) is { } limit && open >= PartOf(key.Entity, (long)limit.Rate))
                {
                    _lacking[key.Entity] = _lacking.GetValueOrDefault(key.Entity) + 1;
                    reached ??= (key.Entity, open, (long)limit.Rate);
                }
            }

            if (reached is null)
            {
                Add(new(tenant), 1);
                Add(new(tenant, principal), 1);
            }

            return reached;
        }
    }

    /// <summary>A connection that was counted is closed.</summary>
    public void Close(string tenant, string principal)
    {
        principal = QuotaEntity.Shorten(principal);
        lock (_gate)
        {
            Add(new(tenant), -1);
            Add(new(tenant, principal), -1);
        }
    }

    /// <summary>All tenants and applications with open connections, and how many they have.</summary>
    public IReadOnlyList<KeyValuePair<QuotaEntity, long>> All()
    {
        lock (_gate)
        {
            return [.. _open];
        }
    }

    /// <summary>What to report to the allocator now, for all entities with a limit. Empty if no request is due.</summary>
    public IReadOnlyList<ConnectionUse> Ask(QuotaTable limits, Instant now)
    {
        lock (_gate)
        {
            if (_lacking.Count == 0 && _askedAt is { } askedAt && now - askedAt < Interval)
            {
                return [];
            }

            _askedAt = now;
            var uses = new List<ConnectionUse>();
            foreach (var entity in _open.Keys.Union(_lacking.Keys).Where(entity => limits.LimitOf(new QuotaKey(entity, QuotaDimension.Connections)) is not null))
            {
                var open = _open.GetValueOrDefault(entity);
                uses.Add(new(entity, Math.Max(open, _parts.GetValueOrDefault(entity)), open + _lacking.GetValueOrDefault(entity)));
            }

            // The allocator gives the parts that are not reported to other processes.
            foreach (var entity in _parts.Keys.Except(uses.Select(static use => use.Entity)).ToList())
            {
                _parts.Remove(entity);
            }

            _lacking.Clear();
            return uses;
        }
    }

    /// <summary>Processes the answer to the last request that was not empty.</summary>
    /// <param name="parts">Empty: the allocator does not divide these quotas.</param>
    public void Answer(IReadOnlyList<ConnectionPart> parts)
    {
        lock (_gate)
        {
            _alone = parts.Count > 0 ? 0 : 1;
            foreach (var (entity, part) in parts)
            {
                _parts[entity] = part;
            }
        }
    }

    /// <summary>The allocator has been unreachable for some time. From now on, the process may use a part of every quota, or what it already has if that is more.</summary>
    /// <param name="part">From 0 to 1.</param>
    public void UseAlone(double part)
    {
        lock (_gate)
        {
            _alone = part;
        }
    }

    private long PartOf(QuotaEntity entity, long limit) =>
        Math.Min(limit, Math.Max(_parts.GetValueOrDefault(entity), _alone > 0 ? Math.Max(1, (long)(limit * _alone)) : 0));

    private void Add(QuotaEntity entity, long change)
    {
        if (_open.GetValueOrDefault(entity) + change is > 0 and var open)
        {
            _open[entity] = open;
        }
        else
        {
            _open.Remove(entity);
        }
    }
}
