using Federation.Control.Clients;
using Federation.Control.Measurements;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Health;

/// <summary>Puts the findings of the health checks together with what the doctors of all regions find about usage. It needs no control quorum. Thread-safe.</summary>
/// <param name="examine">Runs the health checks, and returns their findings without a summary.</param>
public sealed class FederationDoctor(IFederationView ledger, ControlOptions options, Func<CancellationToken, Task<IReadOnlyList<Finding>>> examine)
{
    /// <summary>The health checks ask all clusters. Requests share their result for this long, so that tenants and consoles cannot keep the brokers busy.</summary>
    private static readonly TimeSpan HealthAge = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<(Instant At, IReadOnlyList<Finding> Findings)>? _health;

    /// <summary>The findings that an audience may see.</summary>
    public async Task<DoctorReport> ExamineAsync(Audience audience, CancellationToken cancel)
    {
        var health = HealthAsync();
        var clients = new ClientSurvey(ledger, options.PeerOf).ExamineAsync(audience, cancel);
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.Examine(audience), cancel).ConfigureAwait(false);
        var readings = regions.Answers.SelectMany(static one => one.Answer.Readings.Select(reading => (one.Region, reading)));
        var findings = FindingSummary.Of(Doctor.OfHealth((await health.WaitAsync(cancel).ConfigureAwait(false)).Findings, audience, ledger.Image))
            .Concat(FindingSummary.Of(ReadingChecks.Join(readings)))
            .Concat(FindingSummary.Of(await clients.ConfigureAwait(false)))
            .Concat(Doctor.Join(regions.Answers.SelectMany(static region => region.Answer.Findings.Select(finding => finding.In(new(region.Region))))));
        return new([.. findings.OrderByDescending(static finding => finding.Severity).Select(Describe)], regions.Unknown);
    }

    private static DoctorFinding Describe(Finding finding)
    {
        var (tenant, name) = finding.Subject.Split();
        return new(
            finding.Code, finding.Severity.ToString().ToLowerInvariant(), finding.IsLikely ? "likely" : "measured", finding.Region, tenant, new(finding.Subject.Kind, name),
            finding.Evidence, finding.Remedy, finding.Partitions, finding.More);
    }

    private Task<(Instant At, IReadOnlyList<Finding> Findings)> HealthAsync()
    {
        lock (_gate)
        {
            return _health is { } last && (!last.IsCompleted || (last.IsCompletedSuccessfully && options.Clock.Monotonic - last.Result.At < HealthAge))
                ? last
                : _health = Task.Run(RunAsync);
        }

        // Several requests wait for it, so none of them cancels it. Its calls have time limits.
        async Task<(Instant, IReadOnlyList<Finding>)> RunAsync()
        {
            var findings = await examine(CancellationToken.None).ConfigureAwait(false);
            return (options.Clock.Monotonic, findings);
        }
    }
}
