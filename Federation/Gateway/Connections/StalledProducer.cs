using Protocol.Wire;

namespace Federation.Gateway.Connections;

/// <summary>
/// Notices that a transactional producer on librdkafka hangs after its tenant's move. The move closes its connections, so it bootstraps
/// again. Version 2.16 then waits for its former connection to the group's coordinator, without a timeout, until another connection
/// changes its state. So the gateway closes this one, once. One for each connection. Thread-safe.
/// </summary>
/// <param name="close">Has the connection closed if <see cref="IsStalled"/>.</param>
internal sealed class StalledProducer(TimeProvider time, Action close)
{
    /// <summary>The client looks for the coordinator again only after it has waited a second.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private volatile bool _isWatched;
    private volatile bool _isStalled;
    private object? _waiting;

    public bool IsStalled => _isStalled;

    /// <summary>Takes a request of the client. The task ends when the request is no longer watched.</summary>
    /// <param name="isFormer">The request has a producer id from before the move.</param>
    public async Task WatchAsync(ApiKey api, bool isFormer, CancellationToken closed)
    {
        _isWatched |= isFormer;
        if (api == ApiKey.EndTxn)
        {
            Volatile.Write(ref _waiting, null);
        }
        else if (api == ApiKey.AddOffsetsToTxn && _isWatched)
        {
            // The first offsets with the new id are the last ones that can hang.
            var request = new object();
            _isWatched = isFormer;
            Volatile.Write(ref _waiting, request);
            await Task.Delay(Timeout, time, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Volatile.Read(ref _waiting) == request && !closed.IsCancellationRequested)
            {
                _isStalled = true;
                close();
            }
        }
    }
}
