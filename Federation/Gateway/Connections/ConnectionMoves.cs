using Federation.Core.Clients;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Gateway.Connections;

/// <summary>What the moves of a connection's tenant between the region's clusters mean for its requests. Thread-safe.</summary>
internal sealed class ConnectionMoves(GatewayOptions options, RegionId region, string tenant)
{
    private readonly string _key = MovedTenant.KeyOf(region, tenant);
    private volatile Tuple<ClientRouting, Arrival>? _shifted;

    /// <summary>It stays the same, because the connection is closed when the tenant gets another cluster.</summary>
    public Arrival Arrival { get; } = options.Directory?.Image.MovesOf(region, tenant)?.Arrival ?? Arrival.None;

    /// <inheritdoc cref="TenantMove.IsHeld"/>
    public bool IsHeld => Move?.IsHeld() == true;

    /// <inheritdoc cref="TenantMove.IsDraining"/>
    public bool IsDraining => Move?.IsDraining() == true;

    /// <inheritdoc cref="TenantMove.ReadsPausedUntilMs"/>
    public bool AreReadsPaused => Move is { } move && move.ReadsPausedUntilMs > options.Clock.WallMs;

    private TenantMove? Move => options.Directory?.Image.MovedTenants.TryGetValue(_key, out var known) == true ? known.Move : null;

    /// <summary><see cref="Arrival"/> with the further shift of leader epochs for clients from other regions.</summary>
    public Arrival ArrivalOf(ClientRouting? routing)
    {
        if (routing is null)
        {
            return Arrival;
        }

        if (_shifted is not { } known || !ReferenceEquals(known.Item1, routing))
        {
            var shift = Math.Min(int.MaxValue, Arrival.EpochShift + routing.ShiftOf(region.Name));
            _shifted = known = new(routing, Arrival with { EpochShift = (int)shift });
        }

        return known.Item2;
    }

    /// <summary>Returns when a change of the ledger has ended a condition, after a time, or when the client is gone.</summary>
    public async ValueTask WhileAsync(Func<ConnectionMoves, bool> applies, TimeSpan limit, CancellationToken closed)
    {
        if (!applies(this))
        {
            return;
        }

        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void Check() => _ = applies(this) || over.TrySetResult();
        options.Directory!.Changed += Check;
        Check();
        await over.Task.WaitAsync(limit, options.Clock.Provider, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        options.Directory.Changed -= Check;
    }
}
