using System.Collections.Concurrent;
using System.Net;
using Federation.Core.Recovery;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Clusters;

/// <summary>
/// Keeps clients away from Apache Kafka while its disks may be old: it would give new records the offsets of lost ones, and consumers would
/// skip them. Our brokers wait by themselves. A rollback ends all connections, so a broker needs no further check for as long as one
/// connection to it lasts. Thread-safe.
/// </summary>
/// <param name="name">The cluster's name, for the log.</param>
/// <param name="remembered">Returns what the ledger has now.</param>
internal sealed class StampGate(string name, ClusterAddress cluster, Func<RememberedStamps> remembered, Clock clock, ILogger logger)
    : IAsyncDisposable
{
    /// <summary>How long clients wait for stamps that cannot be read. One offline partition must not stop the others.</summary>
    public static readonly TimeSpan UnreadableLimit = TimeSpan.FromSeconds(10);

    private const string ClientId = "federation-stamps";

    private readonly ClusterConnector _connector = new(cluster, ClientId, clock.Provider) { AsksAllBrokers = true };
    private readonly ConcurrentDictionary<DnsEndPoint, Witness> _witnesses = new();
    private volatile bool _isDisposed;
    private string? _logged;

    /// <summary>
    /// Why a client must not use a connection that it has just got to a broker; null if it may. Fails as a call to that broker does.
    /// </summary>
    public async ValueTask<string?> WhyClosedAsync(DnsEndPoint broker, CancellationToken cancel)
    {
        if (!remembered().IsOnKafka)
        {
            return null;
        }

        var witness = _witnesses.GetOrAdd(broker, static _ => new());
        await witness.Turn.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            var why = _isDisposed ? "this process stops" : await CheckAsync(broker, witness).ConfigureAwait(false);
            if (Interlocked.Exchange(ref _logged, why) != why && why is not null)
            {
                logger.LogWarning("clients wait for cluster {Cluster}: {Reason}", name, why);
            }

            return why;
        }
        finally
        {
            witness.Turn.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        foreach (var witness in _witnesses.Values)
        {
            await witness.Turn.WaitAsync().ConfigureAwait(false);
            await witness.CloseAsync().ConfigureAwait(false);
            witness.Turn.Release();
        }
    }

    private async Task<string?> CheckAsync(DnsEndPoint broker, Witness witness)
    {
        using var limit = new CancellationTokenSource(ClusterConnection.QueryLimit, clock.Provider);
        if (!await witness.AnswersAsync(limit.Token).ConfigureAwait(false))
        {
            await witness.CloseAsync().ConfigureAwait(false);
            witness.Client = await FrameClient.ConnectAsync(broker.Host, broker.Port, cluster.OptionsFor(ClientId), limit.Token)
                .ConfigureAwait(false);
            (witness.Since, witness.HasPassed) = (clock.Monotonic, false);
        }

        var stamps = remembered();
        if (stamps.Unlisted is not null)
        {
            return "its disks are old, and the members of its groups have not been removed yet";
        }

        var hasStamps = witness.HasPassed ? true : await HasAsync(stamps, limit.Token).ConfigureAwait(false);
        witness.HasPassed = hasStamps ?? clock.Monotonic - witness.Since >= UnreadableLimit;
        return witness.HasPassed ? null
            : hasStamps is null ? "its stamps cannot be read yet"
            : "it lacks its last stamp, and the control ledger has not recorded that yet";
    }

    private async Task<bool?> HasAsync(RememberedStamps stamps, CancellationToken cancel)
    {
        try
        {
            return await _connector.UseAsync(calls => StampLog.HasAsync(calls, stamps.Stamps, cancel)).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return null;
        }
    }

    /// <summary>The connection that shows that a broker has not restarted.</summary>
    private sealed class Witness
    {
        /// <summary>Guards the other members.</summary>
        public SemaphoreSlim Turn { get; } = new(1, 1);

        public FrameClient? Client { get; set; }

        /// <summary>When the connection was made.</summary>
        public Instant Since { get; set; }

        public bool HasPassed { get; set; }

        /// <summary>Only an answer shows that the connection lasts, because a machine that crashes closes none.</summary>
        public async Task<bool> AnswersAsync(CancellationToken cancel)
        {
            if (Client is null)
            {
                return false;
            }

            try
            {
                using var reply = await Client.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, cancel).ConfigureAwait(false);
                return true;
            }
            catch (Exception e) when (BrokerFailure.Is(e))
            {
                return false;
            }
        }

        public async Task CloseAsync()
        {
            await (Client?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
            Client = null;
        }
    }
}
