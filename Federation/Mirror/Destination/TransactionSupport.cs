using Federation.Clusters;
using Federation.Core.Homes;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Destination;

/// <summary>
/// Finds out whether all brokers of the local cluster keep track of transactions. Until then, its mirrors must not get records of open or aborted transactions: an older
/// broker would show them, also after its upgrade. Mirrors on Apache Kafka never get them. Thread-safe.
/// </summary>
internal sealed class TransactionSupport(ClusterAddress cluster, string clientId, Clock clock) : IAsyncDisposable
{
    private const string Feature = "transaction.version";
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(1);

    private readonly ClusterClient _client = new(cluster, clientId, limit: ClusterConnection.QueryLimit);
    private readonly KindProbe _kind = new(cluster, clientId, clock.Provider);
    private volatile bool _isKnown;

    /// <summary>False also if the cluster does not answer. Once true, it stays true, because older brokers cannot join such a cluster.</summary>
    public async Task<bool> AskAsync(CancellationToken cancel)
    {
        if (_isKnown)
        {
            return true;
        }

        try
        {
            if (await _kind.AskAsync(cancel).ConfigureAwait(false) == ClusterKind.ApacheKafka)
            {
                return false;
            }

            var question = new ApiVersionsRequest { ClientSoftwareName = "federation-mirror", ClientSoftwareVersion = "1" };
            var answer = await _client.WithAnyBrokerAsync(() => _client.AskAsync<ApiVersionsRequest, ApiVersionsResponse>(question, short.MaxValue, cancel))
                .ConfigureAwait(false);
            return _isKnown |= answer.FinalizedFeatures.Exists(static feature => feature is { Name: Feature, MaxVersionLevel: > 0 });
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return _isKnown;
        }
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

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
