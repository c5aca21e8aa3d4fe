// Applications write and read in a region while another one is lost.
//
//   docker compose -f compose.regions.yml up -d --build
//   export FED_TOKEN=development
//   dotnet run Loadtests/nbomber/region-loss.cs -- --rate 500 --seconds 60 --lose 'docker compose -f compose.regions.yml stop us-east us-east-2 us-east-3' --region eu-west --other us-east
//
// Options are those of `fed load`, which runs the same scenario without NBomber, except for --report.
// NBomber writes reports of its own. Its options, such as --license and --config, may follow.
// NBomber is free for personal use. Any use within an organisation needs its paid licence: https://nbomber.com/pricing
#:package NBomber
#:project ../Loadtests.csproj
#:property PublishAot=false
#:property ServerGarbageCollection=true
#:property ConcurrentGarbageCollection=true

using Loadtests.Scenarios;
using NBomber.Contracts;
using NBomber.Contracts.Stats;
using NBomber.CSharp;

const string Name = "region-loss";
var (options, target, rest) = await LoadScript.BeginAsync(args);
await using IScenario load = new RegionLossScenario(target, options);
var paced = new PacedIterations(load, options);

IReadOnlyList<Finding> findings = [];
var loss = Scenario.Create(Name, async context =>
    {
        foreach (var result in await paced.RunAsync(isMeasured: context.ScenarioInfo.ScenarioOperation == ScenarioOperation.Bombing))
        {
            await Step.Run(result.Step, context, () => Task.FromResult(result.Error is null
                ? Response.Ok(sizeBytes: result.Bytes, customLatencyMs: result.Milliseconds)
                : Response.Fail(statusCode: result.Error, customLatencyMs: result.Milliseconds)));
        }
    })
    .WithInit(_ => load.StartAsync(CancellationToken.None))
    .WithClean(_ =>
    {
        findings = load.Findings();
        return Task.CompletedTask;
    })
    .WithWarmUpDuration(TimeSpan.FromSeconds(Math.Clamp(options.WarmUpSeconds, 1, options.Seconds)))
    .WithMaxFailCount(int.MaxValue) // By default, NBomber ends the run after 5,000 failures.
    .WithLoadSimulations(Simulation.Inject(rate: options.Rate, interval: TimeSpan.FromSeconds(1), during: TimeSpan.FromSeconds(options.Seconds)))
    .WithThresholds(
        Threshold.Create(RegionLossScenario.Produce, step => step.Ok.Latency.Percent99 < 10),
        Threshold.Create(RegionLossScenario.EndToEnd, step => step.Ok.Latency.Percent99 < 50),
        Threshold.Create(RegionLossScenario.ProduceAfter, step => step.Ok.Latency.Percent99 < 10),
        Threshold.Create(RegionLossScenario.EndToEndAfter, step => step.Ok.Latency.Percent99 < 50),
        Threshold.Create(all => all.Fail.Request.Count == 0));

var figures = NBomberRunner.RegisterScenarios(loss)
    .WithTestSuite("federation")
    .WithTestName(Name)
    .WithReportFormats(ReportFormat.Html, ReportFormat.Md)
    .Run(rest);

foreach (var finding in findings)
{
    Console.WriteLine($"{finding.Name}: {finding.Value:0.##} {finding.Unit}, {(finding.IsKept ? "as promised" : "NOT as promised")}");
}

// A run that was cut short passes most thresholds, so the number of iterations counts too.
return figures.Thresholds.Any(t => t.IsFailed) || findings.Count == 0 || findings.Any(f => !f.IsKept) || figures.ScenarioStats.Get(Name).Ok.Request.Count == 0 || !paced.IsComplete ? 1 : 0;
