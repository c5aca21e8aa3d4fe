using Federation.Clusters;
using Federation.Core.Homes;
using Hosting;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Destination;

/// <summary>
/// Finds out whether mirrors on the local cluster may get records of open and aborted transactions. Those on Apache Kafka would show
/// them. Thread-safe.
/// </summary>
internal sealed class TransactionSupport(ClusterAddress cluster, string clientId, Clock clock)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(1);

    private readonly KindProbe _kind = new(cluster, clientId, clock.Provider);

    /// <summary>False also if the cluster does not answer.</summary>
    public async Task<bool> AskAsync(CancellationToken cancel)
    {
        try
        {
            return await _kind.AskAsync(cancel).ConfigureAwait(false) == ClusterKind.Federation;
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return false;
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
}
