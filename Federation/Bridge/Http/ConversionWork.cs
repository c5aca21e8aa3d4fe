using Kernel.Machines;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Http;

/// <summary>
/// The work that one request may cause by converting records with schemas. Quotas count bytes, but a schema can make two bytes take milliseconds. When it is used up, a write
/// is refused, a page ends, and a stream waits. One owner.
/// </summary>
internal sealed class ConversionWork(BridgeOptions options)
{
    private Instant _since = options.Clock.Monotonic;

    public ConversionBudget Budget { get; private set; } = new(options.ConversionSteps);

    /// <summary>Throws <see cref="ProblemException"/> if no further record may be converted.</summary>
    public void Check()
    {
        if (Budget.IsUsedUp)
        {
            throw ProblemKind.TooLarge.Error("with their schemas, the records before this one need all the work that a request may cause; send fewer records in each request");
        }
    }

    /// <summary>For a stream that has used up its budget: waits until the budget's period is over, and begins the next one.</summary>
    public async Task RenewAsync(CancellationToken cancel)
    {
        if (options.ConversionPeriod - (options.Clock.Monotonic - _since) is { Ticks: > 0 } rest)
        {
            await Task.Delay(rest, options.Clock.Provider, cancel).ConfigureAwait(false);
        }

        (Budget, _since) = (new(options.ConversionSteps), options.Clock.Monotonic);
    }
}

/// <summary>The right to convert records with schemas. Dispose it once.</summary>
internal readonly struct ConversionTurn(SemaphoreSlim? turns) : IDisposable
{
    public void Dispose() => turns?.Release();
}
