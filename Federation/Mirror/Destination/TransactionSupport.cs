using System.Net;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Destination;

/// <summary>
/// Finds out whether all brokers of the local cluster keep track of transactions. Until then, its mirrors must not get records of open or aborted transactions: an older
/// broker would show them, also after its upgrade. Thread-safe.
/// </summary>
internal sealed class TransactionSupport(IReadOnlyList<DnsEndPoint> bootstrap, string clientId, Clock clock) : IAsyncDisposable
{
    private const string Feature = "transaction.version";
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(1);

    private readonly BootstrapBrokers _brokers = new(bootstrap, clientId);
    private volatile bool _isKnown;

    /// <summary>False also if the cluster does not answer. Once true, it stays true, because older brokers cannot join such a cluster.</summary>
    public async Task<bool> AskAsync(CancellationToken cancel)
    {
        for (var i = 0; i < bootstrap.Count && !_isKnown; i++)
        {
            var broker = _brokers.Current;
            try
            {
                var question = new ApiVersionsRequest { ClientSoftwareName = "federation-mirror", ClientSoftwareVersion = "1" };
                using var reply = await broker.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(question, cancel: cancel).ConfigureAwait(false);
                return _isKnown |= reply.Message.FinalizedFeatures.Exists(static feature => feature is { Name: Feature, MaxVersionLevel: > 0 });
            }
            catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
            {
                _brokers.AskAnother(broker);
            }
        }

        return _isKnown;
    }

    /// <summary>Returns when <see cref="AskAsync"/> is true.</summary>
    public async Task WaitAsync(CancellationToken cancel)
    {
        do
        {
            await Task.Delay(AskAgainAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
        while (!await AskAsync(cancel).ConfigureAwait(false));
    }

    public ValueTask DisposeAsync() => _brokers.DisposeAsync();
}
