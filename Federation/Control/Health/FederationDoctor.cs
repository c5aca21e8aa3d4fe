using Federation.Control.Measurements;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Health;

/// <summary>Puts the findings of the health checks together with what the doctors of all regions find about usage. It needs no control quorum. Thread-safe.</summary>
/// <param name="examine">Runs the health checks from a region.</param>
public sealed class FederationDoctor(IFederationView ledger, ControlOptions options, Func<RegionId, CancellationToken, Task<IReadOnlyList<FindingResource>>> examine)
{
    /// <summary>The health checks ask all clusters. Requests share their result for this long, so that tenants and consoles cannot keep the brokers busy.</summary>
    private static readonly TimeSpan HealthAge = TimeSpan.FromSeconds(2);

    private readonly Dictionary<RegionId, Task<(Instant At, IReadOnlyList<Finding> Findings)>> _health = [];

    /// <summary>The findings that an audience may see.</summary>
    /// <param name="seenFrom">The region that got the request.</param>
    public async Task<DoctorReport> ExamineAsync(RegionId seenFrom, Audience audience, CancellationToken cancel)
    {
        var health = HealthAsync(seenFrom);
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.Examine(audience), cancel).ConfigureAwait(false);
        var findings = Doctor.OfHealth((await health.WaitAsync(cancel).ConfigureAwait(false)).Findings, audience, ledger.Image)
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

    private static Finding Read(FindingResource finding) =>
        new(finding.Code, Kernel.Choice.Find<Severity>(finding.Severity) ?? Severity.Critical, new(finding.Subject.Kind, finding.Subject.Name), finding.Evidence, finding.Remedy)
        {
            Region = finding.Region, Partitions = finding.Partitions, More = finding.More, IsLikely = finding.Code == FindingKind.GroupCrashLoop.Code,
        };

    private Task<(Instant At, IReadOnlyList<Finding> Findings)> HealthAsync(RegionId seenFrom)
    {
        lock (_health)
        {
            return _health.GetValueOrDefault(seenFrom) is { } last && (!last.IsCompleted || (last.IsCompletedSuccessfully && options.Clock.Monotonic - last.Result.At < HealthAge))
                ? last
                : _health[seenFrom] = Task.Run(RunAsync);
        }

        // Several requests wait for it, so none of them cancels it. Its calls have time limits.
        async Task<(Instant, IReadOnlyList<Finding>)> RunAsync()
        {
            var findings = await examine(seenFrom, CancellationToken.None).ConfigureAwait(false);
            return (options.Clock.Monotonic, [.. findings.Select(Read)]);
        }
    }
}
