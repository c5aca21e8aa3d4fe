using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Kernel.Machines;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Sharing;

/// <summary>A broker's answer to a share fetch, with the tenant's names.</summary>
/// <param name="At">When it came. The locks of its records have begun then.</param>
/// <param name="Granted">The shared topics that the tenant had when the broker was asked.</param>
internal sealed record FetchedPart(int NodeId, UpstreamReply<ShareFetchResponse> Reply, Instant At, AttachedTopics Granted);

/// <summary>
/// The answers of brokers that wait for a client's next share fetch. Unlike those to other fetches, they cannot be dropped and fetched again: their records are locked.
/// Thread-safe.
/// </summary>
internal sealed class FetchedRecords
{
    private readonly Lock _gate = new();
    private readonly Queue<FetchedPart> _parts = new();
    private bool _isClosed;

    public void Add(FetchedPart part)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _parts.Enqueue(part);
                return;
            }
        }

        part.Reply.Dispose();
    }

    /// <summary>Takes the oldest answer, which the caller disposes; null if there is none.</summary>
    public FetchedPart? Take()
    {
        lock (_gate)
        {
            return _parts.TryDequeue(out var part) ? part : null;
        }
    }

    /// <summary>Drops all answers, also later ones.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        while (Take() is { } part)
        {
            part.Reply.Dispose();
        }
    }
}
