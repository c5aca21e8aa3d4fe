using Hosting;
using Kernel.Ids;

namespace Federation.Gateway.Http;

/// <summary>Counts what a front door does. Written from any thread, read by whoever scrapes.</summary>
internal sealed class FrontDoorMetrics
{
    private const int Classes = 6;
    private readonly long[] _registry = new long[Classes];
    private readonly long[] _control = new long[Classes];
    private long _registryUnavailable;
    private long _controlUnavailable;
    private long _stoodIn;
    private long _triedAgain;
    private long _probeRounds;

    public void Answered(bool isRegistry, int status) =>
        Interlocked.Increment(ref (isRegistry ? _registry : _control)[Math.Clamp(status / 100, 0, Classes - 1)]);

    /// <summary>Nothing behind the door could take the request.</summary>
    public void Unavailable(bool isRegistry)
    {
        if (isRegistry)
        {
            Interlocked.Increment(ref _registryUnavailable);
        }
        else
        {
            Interlocked.Increment(ref _controlUnavailable);
        }
    }

    /// <summary>Another region's registry answered.</summary>
    public void StoodIn() => Interlocked.Increment(ref _stoodIn);

    /// <summary>A request was sent on to the next registry after one had failed.</summary>
    public void TriedAgain() => Interlocked.Increment(ref _triedAgain);

    /// <summary>Every registry was asked how it is, and what they said counts.</summary>
    public void Probed() => Interlocked.Increment(ref _probeRounds);

    /// <param name="registries">The registries of the region table, and whether requests may go to them.</param>
    public void Write(TextWriter writer, string labels, IReadOnlyList<(RegionId Region, bool IsHealthy)> registries)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Begin("federation_frontdoor_requests_total", "counter", "HTTP requests by the service that was asked for and class of status.");
        for (var i = 1; i < Classes; i++)
        {
            metrics.Sample(Interlocked.Read(ref _control[i]), ("route", RegionRoutes.Control), ("status", $"{i}xx"));
            metrics.Sample(Interlocked.Read(ref _registry[i]), ("route", RegionRoutes.Registry), ("status", $"{i}xx"));
        }

        metrics.Begin("federation_frontdoor_unavailable_total", "counter", "Requests for which no service behind the HTTP endpoint was available.");
        metrics.Sample(Interlocked.Read(ref _controlUnavailable), ("route", RegionRoutes.Control));
        metrics.Sample(Interlocked.Read(ref _registryUnavailable), ("route", RegionRoutes.Registry));
        metrics.Write("federation_frontdoor_failovers_total", "counter", "Requests that another region's schema registry answered.", Interlocked.Read(ref _stoodIn));
        metrics.Write("federation_frontdoor_retries_total", "counter", "Requests sent on to the next schema registry after one had failed.", Interlocked.Read(ref _triedAgain));
        metrics.Write("federation_frontdoor_probe_rounds_total", "counter", "Rounds in which every schema registry was asked how it is.", Interlocked.Read(ref _probeRounds));
        metrics.Begin("federation_frontdoor_registry_healthy", "gauge", "1 when requests may go to that region's schema registry.");
        foreach (var (region, isHealthy) in registries)
        {
            metrics.Sample(isHealthy ? 1 : 0, ("registry", region.Name));
        }
    }
}
