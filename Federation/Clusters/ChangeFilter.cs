using Federation.Core.Homes;

namespace Federation.Clusters;

/// <summary>Passes on some of the ledger's changes. It follows the ledger only while it has handlers, so it needs no disposing. Thread-safe.</summary>
/// <param name="read">Returns the present image.</param>
/// <param name="differ">Whether handlers have to learn of the second image if they know the first.</param>
internal sealed class ChangeFilter(IFederationView ledger, Func<FederationImage> read, Func<FederationImage, FederationImage, bool> differ)
{
    private readonly Lock _gate = new();
    private volatile Action? _handlers;
    private FederationImage _announced = FederationImage.Empty;

    public void Add(Action? handler)
    {
        lock (_gate)
        {
            if (_handlers is null && handler is not null)
            {
                ledger.Changed += OnChanged;
                Volatile.Write(ref _announced, read());
            }

            _handlers += handler;
        }
    }

    public void Remove(Action? handler)
    {
        lock (_gate)
        {
            if ((_handlers -= handler) is null)
            {
                ledger.Changed -= OnChanged;
            }
        }
    }

    private void OnChanged()
    {
        var image = read();
        if (differ(Interlocked.Exchange(ref _announced, image), image))
        {
            _handlers?.Invoke();
        }
    }
}
