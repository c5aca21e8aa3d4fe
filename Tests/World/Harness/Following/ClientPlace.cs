using Protocol.Contracts.Control;

namespace Tests.World.Harness;

/// <summary>Where a tenant's clients run, and the region whose addresses they are given.</summary>
/// <param name="Within">A command that starts a program there; empty for the test's own network.</param>
internal sealed record ClientPlace(IssuedCredential Credential, string Region, params string[] Within)
{
    public string Bootstrap => Credential.Bootstrap[Region];

    /// <summary>Also the addresses of the standby, as `fed client-config` prints them.</summary>
    public string BothRegions => $"{Bootstrap},{Credential.Bootstrap["us"]}";

    /// <summary>Writes what `fed client-config` prints for a standby, and further settings, to a new file. Returns its path.</summary>
    public string WriteSettings(string folder, string kind, params string[] more)
    {
        var path = Path.Combine(folder, $"{Guid.NewGuid():N}");
        File.WriteAllText($"{path}.pem", Credential.Ca);
        var printed = ClientConfigs.Write(kind, Credential with { Standby = new("eu", "us") }, Bootstrap, $"{path}.pem");
        File.WriteAllLines(path, [printed, $"bootstrap.servers={Bootstrap}", .. more]);
        return path;
    }

    /// <summary>Returns a program's lines; fails on a non-zero exit.</summary>
    public async Task<string[]> RunAsync(params string[] command) =>
        (await Run.AsyncOk("env", [.. Within, .. command])).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The committed records of a topic. Those of one partition are in their order.</summary>
    public async Task<List<(string Partition, string Key, string Value)>> ReadAsync(string folder, string topic)
    {
        var settings = WriteSettings(folder, "librdkafka", "fetch.wait.max.ms=10");
        var lines = await RunAsync(RealParts.Program("kcat"), "-F", settings, "-m", "120", "-C", "-t", topic, "-eq", "-f", @"%p %k %s\n");
        return [.. lines.Select(static line => line.Split(' ')).Select(static words => (words[0], words[1], words[2]))];
    }
}
