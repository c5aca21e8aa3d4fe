using Federation.Gateway.Apis;
using Federation.Gateway.Grants;
using Protocol.Transport;

namespace Federation.Gateway.Connections;

/// <summary>
/// Keeps a connection's <see cref="FetchGather"/> between its fetches. A fetch takes it away while it runs. So a second fetch at the same time finds no session, and begins
/// with nothing. Thread-safe.
/// </summary>
/// <param name="memory">What the tenant's connections may keep together.</param>
internal sealed class FetchState(FrameMemory memory)
{
    /// <summary>About the size of the objects and table entries for one partition.</summary>
    private const int BytesPerPartition = 350;

    private readonly Lock _gate = new();
    private FetchGather? _kept;
    private long _keptBytes;
    private bool _isClosed;

    /// <inheritdoc cref="Core.Fetching.ClientFetches.FailedTopics"/>
    public (string Name, Guid Id)[] FailedTopics { get; private set; } = [];

    /// <summary>How the last fetch was translated.</summary>
    public Translation? Translation { get; private set; }

    public SkippedMarkers Markers => LazyInitializer.EnsureInitialized(ref field, static () => new());

    /// <summary>Whether the state of the last fetch could not be kept.</summary>
    public bool WasDropped { get; private set; }

    /// <summary>Removes and returns what the last fetch has left. The caller has to keep it again, or to dispose it.</summary>
    public FetchGather? Take()
    {
        lock (_gate)
        {
            var kept = _kept;
            memory.Give(_keptBytes);
            (_kept, _keptBytes) = (null, 0);
            return kept;
        }
    }

    /// <summary>Keeps the state for the next fetch. False if the tenant has no memory for it, or the client is gone; the caller then disposes it.</summary>
    public bool TryKeep(FetchGather gather)
    {
        var bytes = (long)gather.Fetches.Count * BytesPerPartition;
        lock (_gate)
        {
            WasDropped = _isClosed || _kept is not null || !memory.CanEverTake(bytes) || !memory.TryTake(bytes);
            if (WasDropped)
            {
                return false;
            }

            (_kept, _keptBytes, FailedTopics, Translation) = (gather, bytes, gather.Fetches.FailedTopics(), gather.Translation);
            return true;
        }
    }

    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        Take()?.Dispose();
    }
}
