// Applications of a region write single records over HTTP, and read them as server-sent events.
//
//   ./fed up
//   dotnet run Loadtests/nbomber/http.cs -- --rate 500 --seconds 60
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

const string Name = "http";
var (options, target, rest) = await LoadScript.BeginAsync(args);
await using IScenario load = RecordApiScenario.Http(target, options);
var paced = new PacedIterations(load, options);

var records = Scenario.Create(Name, async context =>
    {
        foreach (var result in await paced.RunAsync(isMeasured: context.ScenarioInfo.ScenarioOperation == ScenarioOperation.Bombing))
        {
            await Step.Run(result.Step, context, () => Task.FromResult(result.Error is null
                ? Response.Ok(sizeBytes: result.Bytes, customLatencyMs: result.Milliseconds)
                : Response.Fail(statusCode: result.Error, customLatencyMs: result.Milliseconds)));
        }
    })
    .WithInit(_ => load.StartAsync(CancellationToken.None))
    .WithWarmUpDuration(TimeSpan.FromSeconds(Math.Clamp(options.WarmUpSeconds, 1, options.Seconds)))
    .WithLoadSimulations(Simulation.Inject(rate: options.Rate, interval: TimeSpan.FromSeconds(1), during: TimeSpan.FromSeconds(options.Seconds)))
    .WithThresholds(
        Threshold.Create(RecordApiScenario.Produce, step => step.Ok.Latency.Percent99 < 10),
        Threshold.Create(RecordApiScenario.Produce, step => step.Fail.Request.Count == 0),
        Threshold.Create(RecordApiScenario.EndToEnd, step => step.Ok.Latency.Percent99 < 50),
        Threshold.Create(RecordApiScenario.EndToEnd, step => step.Fail.Request.Count == 0));

var figures = NBomberRunner.RegisterScenarios(records)
    .WithTestSuite("federation")
    .WithTestName(Name)
    .WithReportFormats(ReportFormat.Html, ReportFormat.Md)
    .Run(rest);

// A run that was cut short passes most thresholds, so the number of iterations counts too.
return figures.Thresholds.Any(t => t.IsFailed) || figures.ScenarioStats.Get(Name).Ok.Request.Count == 0 || !paced.IsComplete ? 1 : 0;
