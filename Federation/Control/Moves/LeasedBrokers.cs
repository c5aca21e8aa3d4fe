using System.Net;
using Federation.Control.Clusters;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>The brokers of a region's cluster. For topics with automatic failover, they accept writes only while they have a lease.</summary>
public interface ILeasedBrokers
{
    /// <summary>
    /// Reads the clock of each broker, then renews the region's lease, and then tells the brokers to accept writes until the lease ends. A broker that does not
    /// answer gets no lease. Throws <see cref="IOException"/> when none answers, or when one refuses the lease.
    /// </summary>
    /// <param name="renew">Renews the region's lease, and returns the ids of the topics that it is for.</param>
    /// <param name="duration">How long the lease lasts, from the time at which the clocks were read.</param>
    Task GrantAsync(Func<Task<IReadOnlyList<Guid>>> renew, TimeSpan duration, CancellationToken cancel);
}

/// <inheritdoc cref="ILeasedBrokers"/>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class LeasedBrokers(ClusterAddress cluster, Clock clock, ReadOnlyMemory<byte> secret) : ILeasedBrokers
{
    // Brokers answer from memory. If one broker does not answer, the other brokers must still get their lease in time.
    private static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(800);
    private readonly byte[] _proof = LinkProof.Of(secret.Span, ApiKey.GrantLease);
    private readonly ClusterConnector _connector = ControlClients.For(cluster, clock, Limit);

    /// <summary>For a cluster that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public LeasedBrokers(IReadOnlyList<DnsEndPoint> bootstrap, Clock clock, ReadOnlyMemory<byte> secret)
        : this(ClusterAddress.OfProcess(bootstrap), clock, secret)
    {
    }

    /// <summary>For brokers that do not ask for the federation's secret.</summary>
    public LeasedBrokers(IReadOnlyList<DnsEndPoint> bootstrap, Clock clock)
        : this(bootstrap, clock, default)
    {
    }

    public async Task GrantAsync(Func<Task<IReadOnlyList<Guid>>> renew, TimeSpan duration, CancellationToken cancel)
    {
        var addresses = await FindAsync(cancel).ConfigureAwait(false);
        var calls = _connector.Open();
        await using (calls.ConfigureAwait(false))
        {
            var brokers = (await Task.WhenAll(addresses.Select(broker => ReadClockAsync(calls.To(broker), cancel))).ConfigureAwait(false))
                .OfType<Broker>().ToList();
            if (brokers.Count == 0)
            {
                throw new IOException("no broker of the cluster answers");
            }

            var topics = await renew().ConfigureAwait(false);
            var answers = await Task.WhenAll(brokers.Select(broker => AskAsync(
                broker.Connection,
                new() { Incarnation = broker.Start.Incarnation, ValidUntil = broker.Start.Clock + duration.Ticks, Topics = [.. topics], Proof = _proof },
                cancel))).ConfigureAwait(false);
            if (Array.Exists(answers, static answer => answer is { ErrorCode: not 0 }))
            {
                throw new IOException("a broker refuses the lease, because it was started with the secret of another federation");
            }
        }
    }

    /// <summary>The cluster's brokers. If this fails, the next attempt asks another one.</summary>
    internal async Task<IReadOnlyList<DnsEndPoint>> FindAsync(CancellationToken cancel) =>
        (await _connector.UseAsync(calls => calls.LayoutAsync([], cancel)).ConfigureAwait(false)).Brokers;

    /// <summary>Null if the broker does not answer.</summary>
    private static async Task<Broker?> ReadClockAsync(ClusterConnection broker, CancellationToken cancel) =>
        await AskAsync(broker, new(), cancel).ConfigureAwait(false) is { } start ? new(broker, start) : null;

    /// <summary>A broker's answer; null if it fails or takes too long.</summary>
    private static async Task<GrantLeaseResponse?> AskAsync(ClusterConnection broker, GrantLeaseRequest request, CancellationToken cancel)
    {
        try
        {
            using var reply = await broker.CallAsync<GrantLeaseRequest, GrantLeaseResponse>(request, maxVersion: 0, cancel: cancel).ConfigureAwait(false);
            return reply.Message;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <param name="Start">The broker's answer before the region's lease was renewed.</param>
    private sealed record Broker(ClusterConnection Connection, GrantLeaseResponse Start);
}
