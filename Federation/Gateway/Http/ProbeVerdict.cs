using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.Model;

namespace Federation.Gateway.Http;

/// <summary>
/// Decides from the answers of <c>/health</c> which registries take part: one good answer is enough to come in, several failures in a row take
/// one out. A good answer also ends what <see cref="ConnectVerdict"/> held against the registry, for it is newer.
/// </summary>
internal sealed partial class ProbeVerdict(IDestinationHealthUpdater health, FrontDoorMetrics metrics, FrontDoorOptions options) : IActiveHealthCheckPolicy
{
    public const string PolicyName = "registry-probes";

    private readonly ConditionalWeakTable<DestinationState, Failures> _failures = [];

    private readonly ILogger _logger = options.CreateLogger();

    public string Name => PolicyName;

    public void ProbingCompleted(ClusterState cluster, IReadOnlyList<DestinationProbingResult> probingResults)
    {
        var verdicts = new NewActiveDestinationHealth[probingResults.Count];
        for (var i = 0; i < verdicts.Length; i++)
        {
            var result = probingResults[i];
            verdicts[i] = new NewActiveDestinationHealth(result.Destination, Judge(result));
            if (verdicts[i].NewActiveHealth == DestinationHealth.Healthy)
            {
                health.SetPassive(cluster, result.Destination, DestinationHealth.Healthy, TimeSpan.Zero);
            }
        }

        health.SetActive(cluster, verdicts);
        metrics.Probed();
    }

    private DestinationHealth Judge(DestinationProbingResult result)
    {
        var before = result.Destination.Health.Active;
        if (result.Response is { IsSuccessStatusCode: true })
        {
            _failures.Remove(result.Destination);
            if (before != DestinationHealth.Healthy)
            {
                LogWell(_logger, result.Destination.DestinationId);
            }

            return DestinationHealth.Healthy;
        }

        var failures = _failures.GetValue(result.Destination, static _ => new());
        if (Interlocked.Increment(ref failures.Count) < options.ProbeFailures)
        {
            return before;
        }

        if (options.IsStarted() && !Interlocked.Exchange(ref failures.IsLogged, true))
        {
            var reason = result.Response is { } answer ? $"it answers {(int)answer.StatusCode}" : result.Exception?.Message;
            LogUnwell(_logger, result.Destination.DestinationId, reason);
        }

        return DestinationHealth.Unhealthy;
    }

    [LoggerMessage(10, LogLevel.Information, "the schema registry of {Registry} is well")]
    private static partial void LogWell(ILogger logger, string registry);

    [LoggerMessage(11, LogLevel.Warning, "the schema registry of {Registry} is out: {Reason}")]
    private static partial void LogUnwell(ILogger logger, string registry, string? reason);

    /// <summary>A registry's failures in a row. Its probes may end at the same time.</summary>
    private sealed class Failures
    {
        public int Count;
        public bool IsLogged;
    }
}
