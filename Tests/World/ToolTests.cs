using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>`fed` as a .NET tool, which needs no clone of the repository.</summary>
public sealed class ToolTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("tool-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_package_installs_a_program_that_runs_a_region_its_commands_and_load_tests()
    {
        // The folder of the tests has the name of the configuration in which everything was built.
        var configuration = Path.GetFileName(Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory));
        var installed = Path.Combine(_folder, "installed");
        await Run.AsyncOk("dotnet", ["pack", Path.Combine(SourceTree.Root, "Federation", "Tool"), "-c", configuration, "--no-build", "-o", _folder]);
        await Run.AsyncOk("dotnet", ["tool", "install", "Federation.Tool", "--tool-path", installed, "--source", _folder]);
        var program = Assert.Single(Directory.GetFiles(installed, "Federation.Tool.dll", SearchOption.AllDirectories));

        var offset = Ports.Offset([9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080]);
        var url = $"http://127.0.0.1:{8080 + offset}";
        await using var region = new ServerProcess(program, ["up", "--regions", "eu", "--data", Path.Combine(_folder, "data"), "--port-offset", $"{offset}"]);
        await region.UntilReadyAsync(url);
        Assert.Contains("flights", await Run.AsyncOk("dotnet", [program, "topic", "create", "flights", "--home", "eu", "--url", url]), StringComparison.Ordinal);

        // The package has only this machine's build of the Kafka client.
        Assert.InRange(Directory.GetFiles(Path.GetDirectoryName(program)!, "*librdkafka.*", SearchOption.AllDirectories).Length, 1, 2);
        var report = await Run.AsyncOk("dotnet", [program, "load", "produce", "--rate", "20", "--seconds", "1", "--warmup", "0", "--partitions", "1", "--ignore-timing", "--url", url]);
        Assert.Matches(@"\nproduce +20\.0 +0 ", report);
        Assert.Equal(0, await region.StopAsync());
    }
}
