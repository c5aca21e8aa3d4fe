namespace Loadtests.Scenarios;

/// <summary>The scenarios by the names that `fed load` takes.</summary>
internal static class ScenarioList
{
    private static readonly (string Name, string Does, Func<LoadTarget, LoadOptions, IScenario> Make)[] All =
    [
        ("produce", "write through the gateway of a region", static (target, options) => new ProduceScenario(target, options)),
        ("read", "write in one region, read there and in another one", static (target, options) => new ReadElsewhereScenario(target, options)),
        ("http", "write single records over HTTP, and read them as server-sent events", RecordApiScenario.Http),
        ("grpc", "write single records over gRPC, and read them as a stream", RecordApiScenario.Grpc),
        ("neighbour", "write at a steady pace beside a tenant that asks for ten times its quota", static (target, options) => new NeighbourScenario(target, options)),
        ("quota", "ask for three times the quota of 2 MB/s", static (target, options) => new QuotaScenario(target, options)),
        ("region-loss", "write and read in a region while another one is lost", static (target, options) => new RegionLossScenario(target, options)),
    ];

    /// <summary>A line for each, for help texts.</summary>
    public static string Help { get; } = string.Join('\n', All.Select(s => $"  {s.Name,-12}{s.Does}"));

    /// <summary>Returns what creates a scenario. Throws <see cref="LoadException"/> for a name that is not in the list.</summary>
    public static Func<LoadTarget, LoadOptions, IScenario> Find(string name) =>
        Array.Find(All, s => s.Name == name).Make
            ?? throw new LoadException($"there is no scenario '{name}'; there are {string.Join(", ", All.Select(s => s.Name))}");
}
