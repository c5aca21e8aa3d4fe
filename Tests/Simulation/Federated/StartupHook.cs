using System.Text.Json;
using Tests.Simulation.Federated;

/// <summary>
/// The entry point of a <see cref="SimulatorProcess"/>; .NET requires this name, without a namespace. It reads one order from each line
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
            results.WriteLine(JsonSerializer.Serialize(FederationRun.Simulate(JsonSerializer.Deserialize<RunOrder>(line)!)));
        }

        Environment.Exit(0);
    }
}
