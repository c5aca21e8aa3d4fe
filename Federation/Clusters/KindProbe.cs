using Federation.Core.Homes;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Clusters;

/// <summary>Finds out which brokers a cluster has, and remembers it. Thread-safe.</summary>
public sealed class KindProbe(ClusterAddress cluster, string clientId, TimeProvider time)
{
    // Apache Kafka logs an error for each question. But operators may replace it with Federation's brokers at the same addresses.
    private static readonly TimeSpan KafkaValidFor = TimeSpan.FromMinutes(10);

    // How long to wait for a broker before the next one is asked, too.
    private static readonly TimeSpan AskNextAfter = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private volatile Answer? _last;
    private Task<ClusterKind>? _probing;

    /// <summary>Throws <see cref="IOException"/> if no broker answers.</summary>
    public async Task<ClusterKind> AskAsync(CancellationToken cancel)
    {
        if (_last is { } last && (last.Kind == ClusterKind.Federation || time.GetElapsedTime(last.At) < KafkaValidFor))
        {
            return last.Kind;
        }

        // In a failover, the procedures of many topics ask at the same time.
        Task<ClusterKind> probing;
        lock (_gate)
        {
            probing = _probing is { IsCompleted: false } running ? running : _probing = ProbeAsync();
        }

        return await probing.WaitAsync(cancel).ConfigureAwait(false);
    }

    private async Task<ClusterKind> ProbeAsync()
    {
        using var late = new CancellationTokenSource(ClusterConnection.QueryLimit, time);
        try
        {
            var kind = await FirstAnswer.OfAsync(cluster.Bootstrap, AskAsync, static _ => { }, AskNextAfter, late.Token)
                .ConfigureAwait(false);
            _last = new(kind, time.GetTimestamp());
            return kind;
        }
        catch (Exception e) when (BrokerFailure.Is(e) && e is not IOException)
        {
            throw new IOException(late.IsCancellationRequested ? $"no broker of {cluster} answered within {ClusterConnection.QueryLimit.TotalSeconds:0} s" : $"{cluster}: {e.Message}", e);
        }
    }

    private async Task<ClusterKind> AskAsync(System.Net.DnsEndPoint broker, CancellationToken cancel)
    {
        if (await MirrorSupport.AskAsync(cluster, broker, clientId, cancel).ConfigureAwait(false))
        {
            return ClusterKind.Federation;
        }

        // One of Federation's brokers that is stopping closes connections too, but then answers no further request.
        var connection = cluster.Connect(broker, clientId, hasFixedVersions: true, time: time);
        await using (connection.ConfigureAwait(false))
        {
            using var reply = await connection.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0, cancel: cancel).ConfigureAwait(false);
            return ClusterKind.ApacheKafka;
        }
    }

    private sealed record Answer(ClusterKind Kind, long At);
}
