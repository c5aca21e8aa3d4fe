using System.Net;

namespace Protocol.Transport.Clusters;

/// <summary>
/// The bootstrap brokers of a cluster that needs <see cref="BrokerAccess.OfProcess"/>. Uses one broker until it fails, then the next. Thread-safe. Kept for programs
/// that were written before <see cref="ClusterClient"/>.
/// </summary>
/// <param name="hasFixedVersions">See <see cref="ClusterConnection"/>.</param>
/// <param name="time">The clock for time limits; null: the system's.</param>
internal sealed class BootstrapBrokers(IReadOnlyList<DnsEndPoint> addresses, string clientId, bool hasFixedVersions = false, TimeProvider? time = null) : IAsyncDisposable
{
    private readonly ClusterClient _client =
        new ClusterConnector(ClusterAddress.OfProcess(addresses), clientId, time) { Limit = ClusterConnection.QueryLimit, HasFixedVersions = hasFixedVersions }.Open();

    /// <summary>The broker to use now.</summary>
    public ClusterConnection Current => _client.Any;

    /// <summary>Switches to the next broker after this one failed.</summary>
    public void AskAnother(ClusterConnection failed) => _client.AskAnother(failed.Broker);

    /// <summary>Closes all connections. Requests that wait for an answer fail.</summary>
    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
