using System.Collections.Concurrent;
using Kernel;
using Protocol.Transport;

namespace Federation.Bridge.Sessions;

/// <summary>The sessions of a bridge. It keeps each one while it is used, so that a request need not sign in. The bridge owns it. Thread-safe.</summary>
internal sealed class SessionPool : IDisposable
{
    /// <summary>So many sign-ins of one address run at the same time. A failed one is answered late, so this limits how fast passwords can be guessed.</summary>
    private const int SignInsAtOnce = 8;

    /// <summary>Addresses share this many limits, so that no table grows with their number.</summary>
    private const int AddressGroups = 256;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(5);

    private readonly BridgeServices _services;
    private readonly ConcurrentDictionary<Caller, Session> _sessions = new();
    private readonly ConcurrentDictionary<Caller, Lazy<Task>> _opening = new();
    private readonly ConcurrentDictionary<string, TenantShare> _shares = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim[] _signIns = [.. Enumerable.Range(0, AddressGroups).Select(static _ => new SemaphoreSlim(SignInsAtOnce))];
    private readonly FrameMemory _memory;
    private readonly FrameMemory _calls;
    private readonly FrameMemory _polls;
    private readonly ITimer _sweep;

    public SessionPool(BridgeServices services)
    {
        _services = services;
        _memory = new(2 * services.Options.TenantBytes);
        (_calls, _polls) = (new(2 * CallBytes), new(services.Options.TenantBytes));
        _sweep = services.Options.Clock.Provider.CreateTimer(_ => Sweep(IdleTime), null, SweepInterval, SweepInterval);
    }

    public int Count => _sessions.Count;

    /// <summary>The memory that requests have reserved.</summary>
    public long UsedBytes => _memory.Used;

    /// <summary>However large the process is, one tenant's open requests leave a quarter of the connections to the others.</summary>
    private long CallBytes => Math.Min(_services.Options.TenantBytes, Session.BytesPerCall * (Limits.MaxFrontDoorConnections * 3L / 4));

    /// <summary>The caller's session, for one request. Throws <see cref="ProblemException"/> if the caller cannot sign in.</summary>
    public async ValueTask<Session> EnterAsync(Caller caller)
    {
        while (true)
        {
            if (_sessions.TryGetValue(caller, out var session))
            {
                if (session.TryEnter())
                {
                    return session;
                }

                _sessions.TryRemove(KeyValuePair.Create(caller, session));
            }

            var opening = _opening.GetOrAdd(caller, static (key, pool) => new(() => pool.OpenAsync(key)), this);
            try
            {
                await opening.Value.ConfigureAwait(false);
            }
            finally
            {
                _opening.TryRemove(KeyValuePair.Create(caller, opening));
            }
        }
    }

    public void Dispose()
    {
        _sweep.Dispose();
        Sweep(TimeSpan.Zero);
    }

    private async Task OpenAsync(Caller caller)
    {
        if (_sessions.ContainsKey(caller))
        {
            return;
        }

        var first = await ConnectAsync(caller).ConfigureAwait(false);
        var tenant = first.Status.Tenant!;
        var bytes = _services.Options.TenantBytes;
        var share = _shares.GetOrAdd(tenant, _ => new(tenant, new(bytes, _memory), new(CallBytes, _calls), new(bytes / 2, _polls)));

        // One tenant cannot take all sessions.
        if (share.Sessions >= Limits.MaxBridgeSessions / 2 || (share.Sessions > 0 && _sessions.Count >= Limits.MaxBridgeSessions))
        {
            first.Dispose();
            throw ProblemKind.Unavailable.Error($"this gateway serves {share.Sessions} combinations of a credential and an address for tenant {tenant}, and accepts no more");
        }

        share.CountSession(1);
        _sessions[caller] = new(caller, first, new(() => ConnectAsync(caller), _services.Options.Clock), share, _services);
    }

    private async Task<GatewayConnection> ConnectAsync(Caller caller)
    {
        var turn = _signIns[(uint)caller.Address.GetHashCode() % AddressGroups];
        if (!await turn.WaitAsync(_services.Options.RetryTime).ConfigureAwait(false))
        {
            throw ProblemKind.Unavailable.Error("too many clients are signing in");
        }

        try
        {
            return await GatewayConnection.OpenAsync(caller, _services.Options).ConfigureAwait(false);
        }
        finally
        {
            turn.Release();
        }
    }

    private void Sweep(TimeSpan unused)
    {
        foreach (var entry in _sessions)
        {
            var session = entry.Value;
            session.Connections.CloseIdle(unused);
            if (session.Connections.IsEmpty && session.TryEnd())
            {
                _sessions.TryRemove(entry);

                // A request may have opened a connection after the check.
                session.Connections.CloseIdle(TimeSpan.Zero);
                if (session.Share.CountSession(-1) == 0)
                {
                    _shares.TryRemove(KeyValuePair.Create(session.Tenant, session.Share));
                }
            }
        }
    }
}
