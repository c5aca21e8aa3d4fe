namespace QuotaService.Core.Leases;

/// <summary>
/// Durations that lease holders and the store must agree on. They are not points in time, so clocks may differ. Holders stop 2 % earlier and the store 2 %
/// later, so clocks may also run at different speeds.
/// </summary>
public sealed record LeaseTimes
{
    /// <summary>The times that production uses.</summary>
    public static readonly LeaseTimes Default = new();

    /// <summary>When the store has been unreachable for this long, a holder destroys its unspent tokens.</summary>
    public TimeSpan Lease { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// When the store has been unreachable for this long, a holder uses its share of the rate, and the store withholds that share from the others. The store learns
    /// with a holder's next request that an answer has arrived, so this must be longer than two times <see cref="Contact"/>, also on a busy machine.
    /// </summary>
    public TimeSpan Silence { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>How long the quota service waits for the store's answer. Meanwhile holders use their shares.</summary>
    public TimeSpan StoreTimeout { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long a holder may use its share. If a holder crashes, its share stays unused for this long, unless it restarts with the same name. If the store is unreachable
    /// for longer, the quota service gives all gateways of the region equal shares.
    /// </summary>
    public TimeSpan Fallback { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>How much of its share a holder may save up while the store is unreachable. It may always save up one unit.</summary>
    public TimeSpan Savings { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a holder waits for an answer before it asks again. The quota service answers within 300 ms, also if the store does not.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMilliseconds(350);

    /// <summary>The longest time between two requests of an active holder.</summary>
    public TimeSpan Contact { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The time between two requests of an idle holder.</summary>
    public TimeSpan IdleContact { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>After this long without use, a holder returns its tokens and keeps only a small share.</summary>
    public TimeSpan Idle { get; init; } = TimeSpan.FromSeconds(1);
}
