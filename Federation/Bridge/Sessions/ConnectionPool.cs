using Hosting;
using Kernel.Machines;

namespace Federation.Bridge.Sessions;

/// <summary>
/// The connections of one session. Writes share one. A reader needs one of its own, because answers keep their order, and a fetch waits for records. Each
/// counts against the tenant's quota for connections. Thread-safe.
/// </summary>
/// <param name="open">Opens a connection. Throws <see cref="ProblemException"/>, as the members here do.</param>
internal sealed class ConnectionPool(Func<Task<GatewayConnection>> open, Clock clock)
{
    private readonly Lock _gate = new();
    private readonly Stack<Lease> _idle = [];
    private Lease? _shared;
    private Task? _opening;

    /// <summary>Whether the pool has no connection, apart from those of readers.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _shared is null && _idle.Count == 0;
            }
        }
    }

    /// <summary>Adds a connection that nothing uses.</summary>
    public void Add(GatewayConnection connection) => new Lease(this, connection).Dispose();

    /// <summary>A connection that others use too. Dispose the lease once.</summary>
    public async ValueTask<Lease> ShareAsync()
    {
        for (var attempt = 0; ; attempt++)
        {
            Task opening;
            lock (_gate)
            {
                if (_shared is { IsUsable: false } old)
                {
                    _shared = null;
                    CloseIfUnused(old);
                }

                // The pause after a reader's fetch is for its quota, and must not delay writes.
                _shared ??= _idle.TryPeek(out var last) && last.Connection.ThrottledFor == TimeSpan.Zero ? TakeIdle() : null;
                if (_shared is { } shared)
                {
                    shared.Users++;
                    return shared;
                }

                if (attempt > 1)
                {
                    throw ProblemKind.Unavailable.Error("the gateway closes new connections");
                }

                opening = _opening is { IsCompleted: false } ? _opening : _opening = Task.Run(OpenSharedAsync);
            }

            await opening.ConfigureAwait(false);
        }
    }

    /// <summary>A connection for one user alone. Dispose the lease once.</summary>
    public async ValueTask<Lease> TakeAsync()
    {
        lock (_gate)
        {
            var lease = TakeIdle();
            if (lease is null && _shared is { Users: 0, IsUsable: true } shared && shared.Connection.ThrottledFor == TimeSpan.Zero)
            {
                (lease, _shared) = (shared, null);
            }

            if (lease is not null)
            {
                lease.Users++;
                return lease;
            }
        }

        return new(this, await open().ConfigureAwait(false));
    }

    /// <summary>Closes the connections that were not used for this time.</summary>
    public void CloseIdle(TimeSpan unused)
    {
        lock (_gate)
        {
            var now = clock.Monotonic;
            var all = _idle.Reverse().ToList();
            _idle.Clear();
            foreach (var lease in all.Where(Keeps))
            {
                _idle.Push(lease);
            }

            _shared = _shared is { } shared && Keeps(shared) ? shared : null;

            // A new connection would not be throttled.
            bool Keeps(Lease lease)
            {
                var keeps = lease.Users > 0 || (lease.IsUsable && (now - lease.LastUsed < unused || (unused > TimeSpan.Zero && lease.Connection.ThrottledFor > TimeSpan.Zero)));
                if (!keeps)
                {
                    lease.Connection.Dispose();
                }

                return keeps;
            }
        }
    }

    private static void CloseIfUnused(Lease lease)
    {
        if (lease.Users == 0)
        {
            lease.Connection.Dispose();
        }
    }

    private Lease? TakeIdle()
    {
        while (_idle.TryPop(out var lease))
        {
            if (lease.IsUsable)
            {
                return lease;
            }

            lease.Connection.Dispose();
        }

        return null;
    }

    private async Task OpenSharedAsync()
    {
        var lease = new Lease(this, await open().ConfigureAwait(false));
        lock (_gate)
        {
            _shared ??= lease;
            Return(lease);
        }
    }

    private void Return(Lease lease)
    {
        lock (_gate)
        {
            lease.Users--;
            lease.LastUsed = clock.Monotonic;
            if (lease == _shared)
            {
                return;
            }

            if (lease is { Users: 0, IsUsable: true })
            {
                _idle.Push(lease);
            }
            else
            {
                CloseIfUnused(lease);
            }
        }
    }

    /// <summary>The right to use a connection. A new one has one user.</summary>
    public sealed class Lease(ConnectionPool pool, GatewayConnection connection) : IDisposable
    {
        private bool _isDiscarded;

        public GatewayConnection Connection => connection;

        internal int Users { get; set; } = 1;

        internal Instant LastUsed { get; set; }

        internal bool IsUsable => !_isDiscarded && connection.IsOpen && !connection.IsExpiring;

        /// <summary>Closes the connection instead of returning it, because the gateway has state for it.</summary>
        public void Discard()
        {
            _isDiscarded = true;
            Dispose();
        }

        public void Dispose() => pool.Return(this);
    }
}
