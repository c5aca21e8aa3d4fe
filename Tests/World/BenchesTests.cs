using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Benches that start a region of their own, with little load. They leave nothing behind.</summary>
public sealed class BenchesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("benches-").FullName;

    private static string Program => Path.Combine(AppContext.BaseDirectory, "Loadtests.dll");

    /// <summary>The benches keep their files in this test's folder.</summary>
    private Dictionary<string, string> Variables => new() { ["TMPDIR"] = _folder };

    private string[] Remains => Directory.GetDirectories(_folder, "federation-bench-*");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("gateway --rounds 1 --seconds 0.5 --connections 20", "| gateway, TLS and SCRAM |", Explicit = true)]
    [InlineData("protocols --rounds 1 --seconds 0.3 --warmup 0.3", "| gRPC, `Produce` |", Explicit = true)]
    [InlineData("tenants --rounds 1 --seconds 0.5 --tenants 3 --topics 2", "| Metadata for all topics of a tenant, p50 / p99 |", Explicit = true)]
    [InlineData("costs --rows connections,registry --schemas 100 --rounds 1 --seconds 0.3 --warmup 0", "| further lookups |", Explicit = true)]
    [InlineData("registry --schemas 10 --rounds 1 --seconds 0.5 --warmup 0.1 --connections 2", "| 10 | compatibility check |")]
    public async Task A_bench_prints_its_figures(string arguments, string row)
    {
        var ended = await Run.AsyncToEnd("dotnet", [Program, .. arguments.Split(' ')], Run.Limit, environment: Variables);
        Assert.True(ended.ExitCode == 0, ended.Errors);
        var figures = Assert.Single(ended.Output.Split('\n'), line => line.StartsWith(row, StringComparison.Ordinal));
        Assert.DoesNotContain("–", figures, StringComparison.Ordinal);
        Assert.DoesNotContain("NaN", figures, StringComparison.Ordinal);
        Assert.Empty(Remains);
    }

    [Fact(Explicit = true)]
    public async Task A_bench_fails_if_a_row_was_not_measured()
    {
        var ended = await Run.AsyncToEnd("dotnet", [Program, "costs", "--rows", "produce", "--peers", _folder], Run.Limit, environment: Variables);
        Assert.Equal(1, ended.ExitCode);
        Assert.Contains("| produce | **not measured**", ended.Output, StringComparison.Ordinal);
        Assert.Empty(Remains);
    }

    [Fact(Explicit = true)]
    public async Task Mirrors_are_measured_at_a_distance()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess && File.Exists("/dev/net/tun"), "needs root and tun devices");
        static string[] Namespaces() => Directory.Exists("/run/netns") ? Directory.GetFiles("/run/netns", "federation-bench-*") : [];

        var before = Namespaces();
        string[] arguments = [Program, "distance", "--columns", "30:0.1", "--mb", "5", "--seconds", "1"];
        var ended = await Run.AsyncToEnd("dotnet", arguments, TimeSpan.FromMinutes(5), environment: Variables);
        Assert.True(ended.ExitCode == 0, ended.Errors);
        var rows = ended.Output.Trim().Split('\n');
        Assert.Equal(("| round trip | 30 ms, 0.1 % loss |", 10), (rows[0], rows.Length));
        Assert.All(rows[2..], static row => Assert.Matches(@"\| [\d./ ]+ \|$", row));
        Assert.Empty(Remains);
        Assert.Empty(Namespaces().Except(before));
    }

    [Fact]
    public async Task An_interrupted_bench_ends_its_region()
    {
        var start = new ProcessStartInfo("dotnet", [Program, "tenants"]) { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        using var bench = Process.Start(start)!;
        try
        {
            IPEndPoint? broker = null;
            await Wait.UntilAsync(async () => (broker ??= FindBroker()) is { } address && await AcceptsAsync(address), () => "the region does not start");
            Signal.End(bench);
            await bench.WaitForExitAsync().WaitAsync(Wait.Limit);
            Assert.Equal(130, bench.ExitCode);
            Assert.Empty(Remains);
            Assert.False(await AcceptsAsync(broker!));
        }
        finally
        {
            if (!bench.HasExited)
            {
                bench.Kill(entireProcessTree: true);
            }
        }
    }

    private static async Task<bool> AcceptsAsync(IPEndPoint address)
    {
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>The first address in the region's configuration; null while there is no configuration.</summary>
    private IPEndPoint? FindBroker()
    {
        var configurations = Remains.SelectMany(static folder => Directory.GetFiles(folder, "*.yaml")).Select(static file => File.ReadAllText(file));
        return configurations.FirstOrDefault(static text => text.Contains("quota:", StringComparison.Ordinal)) is { } configuration
            ? IPEndPoint.Parse(configuration.Split("bind: ")[1].Split(' ')[0])
            : null;
    }
}
