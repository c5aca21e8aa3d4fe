using Federation.Bridge.Writing;
using Hosting;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Sessions;

/// <summary>
/// The Kafka client of one <see cref="Caller"/>, with its connections and its producers. When a credential is revoked, the gateway closes the connections, and no new one can
/// sign in. A request gets the session from <see cref="SessionPool.EnterAsync"/>, and disposes it once. Thread-safe.
/// </summary>
internal sealed class Session : IDisposable
{
    /// <summary>About what an open request takes in the server, with its connection and its buffers.</summary>
    public const int BytesPerCall = 64 * 1024;

    private const int Ended = -1;

    /// <summary>A request waits at most this long for the end of a pause that a quota has caused. Otherwise it is refused.</summary>
    private static readonly TimeSpan MaxThrottleWait = TimeSpan.FromSeconds(1);

    private readonly TenantShare _share;
    private int _requests;

    public Session(Caller caller, GatewayConnection first, ConnectionPool connections, TenantShare share, BridgeServices services)
    {
        (Caller, Connections, _share, Services) = (caller, connections, share, services);
        (Tenant, Principal) = (first.Status.Tenant!, first.Status.Principal!);
        Writers = new(this);
        connections.Add(first);
    }

    public Caller Caller { get; }

    public string Tenant { get; }

    public string Principal { get; }

    /// <summary>The id of the tenant's cluster; null until a request has needed it.</summary>
    public string? ClusterId { get; set; }

    public BridgeServices Services { get; }

    public Clock Clock => Services.Options.Clock;

    public ConnectionPool Connections { get; }

    public TopicWriters Writers { get; }

    public TenantShare Share => _share;

    /// <summary>Throws <see cref="ProblemException"/> if a request on this connection would wait long because of a quota.</summary>
    public static void RefuseIfThrottled(GatewayConnection connection)
    {
        if (connection.ThrottledFor is var pause && pause > MaxThrottleWait)
        {
            throw new ProblemException(Throttled(connection, pause));
        }
    }

    public static Problem Throttled(GatewayConnection connection, TimeSpan pause) => ProblemKind.Throttled.Because(
        $"tenant {connection.Status.Tenant} has exceeded a quota; repeat the request in {Math.Max(1, Math.Ceiling(pause.TotalSeconds))} s. `fed quota why {connection.Status.Tenant}` shows more") with
    {
        RetryAfter = pause,
    };

    /// <summary>The tenant's schemas, as far as the caller may use them. Throws <see cref="ProblemException"/> if its credential is no longer valid.</summary>
    public async ValueTask<SchemaCatalog> SchemasAsync()
    {
        // The registry trusts the gateway's word for the caller, so the gateway must still accept it.
        using var lease = await Connections.ShareAsync().ConfigureAwait(false);
        var address = Services.Options.HasHostAcls(Tenant) ? Caller.Address : null;
        return _share.SchemasOf(Caller.IsAnonymous ? null : Principal, address, Services);
    }

    /// <summary>Memory for a request. Dispose it when the request ends.</summary>
    public Allowance NewAllowance() => new(_share.Memory, Clock);

    /// <summary>Counts a request until the result is disposed. Throws <see cref="ProblemException"/> if the tenant has too many.</summary>
    /// <param name="bodyBytes">The size of its body, a part of which the server receives while the request waits.</param>
    public Allowance OpenCall(long bodyBytes)
    {
        var memory = new Allowance(_share.Calls, Clock);
        return memory.TryResize(BytesPerCall + Math.Min(bodyBytes, Kernel.Limits.MaxHttpReadAheadBytes)) ? memory
            : throw ProblemKind.Unavailable.Error($"tenant {Tenant} has too many open requests and streams at this gateway");
    }

    /// <summary>Reserves memory for the answer to a fetch. Throws <see cref="ProblemException"/>.</summary>
    /// <returns>The memory, and whether the fetch may wait for records. If not, the reader pauses after an empty answer.</returns>
    public async ValueTask<(Allowance Memory, bool MayWait)> ReserveFetchAsync(
        GatewayConnection connection, int maxBytes, CancellationToken cancel)
    {
        // A reader above its quota must not hold memory during the pause.
        if (connection.ThrottledFor is { Ticks: > 0 } pause)
        {
            await Task.Delay(pause, Clock.Provider, cancel).ConfigureAwait(false);
        }

        // Brokers return a whole batch, however little is asked for.
        var (poll, bytes) = (new Allowance(_share.Polls, Clock), Math.Max(maxBytes, Reading.ReadOptions.DefaultMaxBytes));
        if (poll.TryResize(bytes))
        {
            return (poll, true);
        }

        var memory = NewAllowance();
        await memory.ResizeAsync(2L * bytes, cancel).ConfigureAwait(false);
        return (memory, false);
    }

    /// <summary>The time for which a request that cannot be served is repeated.</summary>
    public Attempts NewAttempts() => new(Clock, Services.Options.RetryTime);

    /// <summary>Sends short requests, and repeats them while the brokers are unavailable. Throws <see cref="ProblemException"/>.</summary>
    /// <param name="isPatient">Whether the client waits if it has exceeded a quota, as in a stream.</param>
    /// <param name="isForWriting">Whether to use the connection of the writes. Other requests take their own, so that a quota for writing does not delay them.</param>
    public async Task<T> AskAsync<T>(Func<GatewayConnection, Task<T>> ask, CancellationToken cancel, bool isPatient = false, bool isForWriting = false)
    {
        var attempts = NewAttempts();
        while (true)
        {
            try
            {
                using var lease = await (isForWriting ? Connections.ShareAsync() : Connections.TakeAsync()).ConfigureAwait(false);
                if (!isPatient)
                {
                    RefuseIfThrottled(lease.Connection);
                }

                return await ask(lease.Connection).ConfigureAwait(false);
            }
            catch (ProblemException e) when (attempts.Allows(e.Problem))
            {
                await attempts.PauseAsync(cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Counts a request. Returns false if the session has ended.</summary>
    public bool TryEnter()
    {
        for (var requests = Volatile.Read(ref _requests); requests != Ended; requests = Volatile.Read(ref _requests))
        {
            if (Interlocked.CompareExchange(ref _requests, requests + 1, requests) == requests)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Ends the session, unless a request uses it.</summary>
    public bool TryEnd() => Interlocked.CompareExchange(ref _requests, Ended, 0) == 0;

    /// <summary>A request has ended.</summary>
    public void Dispose() => Interlocked.Decrement(ref _requests);
}
