using System.Text.Json;
using Tests.Simulation.Federated;
using Tests.Simulation.Federated.Scenarios;

/// <summary>
/// The entry point of a <see cref="SimulatorProcess"/>; .NET requires this name, without a namespace. It reads one scenario from each line
/// of its input, and prints one result.
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        // Each start of a control node would compile the handlers of all routes again.
        AppContext.SetSwitch("System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported", false);
        HttpClient.DefaultProxy = new System.Net.WebProxy();
        Environment.SetEnvironmentVariable("FED_TOKEN", MachineConfig.Token);
        var results = Console.Out;
        while (Console.ReadLine() is { } line)
        {
            var before = Environment.CpuUsage.TotalTime;
            var result = FederationRun.Simulate(JsonSerializer.Deserialize<Scenario>(line)!);
            results.WriteLine(JsonSerializer.Serialize(result with { ProcessorTime = Environment.CpuUsage.TotalTime - before }));
        }

        Environment.Exit(0);
    }
}
