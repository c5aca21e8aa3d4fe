using Loadtests.Load;
using Loadtests.Scenarios;
using Protocol.Transport;
using Protocol.Wire.Messages;

namespace Loadtests.Bench;

/// <summary>Connections of many clients.</summary>
internal static class ManyConnections
{
    /// <summary>How many clients connect at the same time.</summary>
    private const int AtOnce = 16;

    private const short MetadataVersion = 12;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Opens a connection to each of the listeners. Returns when all clients have signed in and received an answer that a broker had to give: behind a gateway, each
    /// client then has its connection to the broker. Throws <see cref="LoadException"/> if that takes too long.
    /// </summary>
    public static async Task<FrameClient[]> OpenAsync(IReadOnlyList<Listener> listeners)
    {
        var clients = new FrameClient[listeners.Count];
        using var late = new CancellationTokenSource(Limit);
        try
        {
            await Parallel.ForAsync(0, clients.Length, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = late.Token }, async (i, cancel) =>
            {
                clients[i] = await ClientSettings.ConnectAsync(listeners[i], cancel).ConfigureAwait(false);
                var version = await clients[i].NegotiateAsync<MetadataRequest>(maxVersion: MetadataVersion, cancel: cancel).ConfigureAwait(false);
                using var answer = await clients[i].CallAsync<MetadataRequest, MetadataResponse>(
                    new() { Topics = [], AllowAutoTopicCreation = false }, version, cancel).ConfigureAwait(false);
            }).ConfigureAwait(false);
            return clients;
        }
        catch (OperationCanceledException e) when (late.IsCancellationRequested)
        {
            throw new LoadException($"{listeners.Count} clients could not connect within {Limit.TotalSeconds:0} s", e);
        }
    }

    public static async Task CloseAsync(IEnumerable<FrameClient> clients)
    {
        foreach (var client in clients)
        {
            await client.DisposeAsync().ConfigureAwait(false);
        }
    }
}
