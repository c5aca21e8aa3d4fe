using System.Net;
using Hosting;
using Protocol.Transport.Clusters;

namespace Federation.Control.Clusters;

/// <summary>
/// Finds out whether any broker of a cluster answers. The time limits of a request add up over the brokers that it tries and the requests before it, and one fixed limit would be
/// too short for a large cluster. So a slow request goes on only while the cluster answers. Thread-safe.
/// </summary>
internal sealed class ClusterPing(ClusterAddress cluster, Clock clock)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(4);

    /// <summary>How long a request runs before each ping.</summary>
    private static readonly TimeSpan PingAfter = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a broker before the next one is asked, too.</summary>
    private static readonly TimeSpan AskNextAfter = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private Task<(string? Problem, bool IsLate)>? _shared;

    /// <summary>Why no broker answers; null if one does.</summary>
    public async Task<string?> WhySilentAsync(CancellationToken cancel) => (await PingAsync(cancel).ConfigureAwait(false)).Problem;

    /// <summary>Runs a request. If no broker answers meanwhile, cancels it and throws <see cref="IOException"/>.</summary>
    public async Task<T> WhileItAnswersAsync<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancel)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var running = request(end.Token);
        if (running.IsCompleted)
        {
            return await running.ConfigureAwait(false);
        }

        var watching = WatchAsync(end);
        try
        {
            return await running.ConfigureAwait(false);
        }
        catch (Exception e) when (end.IsCancellationRequested && !cancel.IsCancellationRequested)
        {
            throw new IOException($"No broker of the cluster answers ({await watching.ConfigureAwait(false)}).", e);
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await ((Task)watching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Cancels a request when a ping gets no answer, and returns the reason. If brokers refuse connections, the request notices that by itself.</summary>
    private async Task<string?> WatchAsync(CancellationTokenSource request)
    {
        while (true)
        {
            await Task.Delay(PingAfter, clock.Provider, request.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (request.IsCancellationRequested)
            {
                return null;
            }

            if (await SharedPingAsync().WaitAsync(request.Token).ConfigureAwait(false) is (var problem, IsLate: true))
            {
                await request.CancelAsync().ConfigureAwait(false);
                return problem;
            }
        }
    }

    /// <summary>When a cluster is slow, thousands of requests may wait. A connection for each of them would make it slower.</summary>
    private Task<(string? Problem, bool IsLate)> SharedPingAsync()
    {
        lock (_gate)
        {
            return _shared is { IsCompleted: false } running ? running : _shared = Task.Run(() => PingAsync(CancellationToken.None));
        }
    }

    private async Task<(string? Problem, bool IsLate)> PingAsync(CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return (cluster.Bootstrap.Count == 0 ? "no broker of it is known"
                : await FirstAnswer.OfAsync(cluster.Bootstrap, AskAsync, static _ => { }, AskNextAfter, both.Token).ConfigureAwait(false), false);
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return late.IsCancellationRequested ? ($"no answer from {cluster} within {Limit.TotalSeconds:0} s", true) : (e.Message, false);
        }
    }

    private Task<string?> AskAsync(DnsEndPoint broker, CancellationToken cancel) => ControlClients.For(cluster.At(broker), clock).UseAsync<string?>(async calls =>
    {
        await calls.MetadataAsync(Array.Empty<string>(), cancel).ConfigureAwait(false);
        return null;
    });
}
