using System.Text.Json;
using Confluent.Kafka;
using Federation.Standalone;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.Verification;

/// <summary>`fed mirror verify`.</summary>
public sealed class VerifyCommandTests : IDisposable
{
    private const string Columns = "TENANT\tTOPIC\tFROM\tTO\tSTATE\tEQUAL\tBEHIND\tERROR\n";
    private readonly string _folder = Directory.CreateTempSubdirectory("verify-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_byte_that_has_changed_on_the_disk_of_a_mirror_is_found()
    {
        var offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
        var regions = Up.UpRegions.Of(new Up.UpOptions { Regions = [new("eu"), new("us")], DataFolder = _folder, PortOffset = offset });
        await using var federation = await FederationHost.StartAsync(new() { DataFolder = _folder, Regions = regions }, NullLoggerFactory.Instance, CancellationToken.None);
        var url = $"http://127.0.0.1:{8080 + offset}";
        Assert.Equal(0, (await RunAsync("topic create orders --partitions 1 --home eu --mirror us", url)).Code);
        using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = $"127.0.0.1:{9092 + offset}", LingerMs = 0 }).Build())
        {
            for (var i = 0; i < 5; i++)
            {
                await producer.ProduceAsync("orders", new() { Value = $"record-{i}" }, CancellationToken.None);
            }
        }

        var equal = (0, Columns + "demo\torders\teu\tus\tequal\t5\t0\t\n");
        await Wait.UntilAsync(async () => await RunAsync("mirror verify orders", url) == equal, "the mirror does not become equal");
        Assert.Equal(3, (await RunAsync("mirror verify odrers", url)).Code);
        Assert.Equal(0, (await RunAsync("status --check", url)).Code);

        var segment = Directory.GetFiles(Path.Combine(_folder, "us", "logs", "demo.orders-0"), "*.log").Single();
        await using (var file = new FileStream(segment, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete))
        {
            var bytes = new byte[4096];
            file.Position = bytes.AsSpan(0, await file.ReadAsync(bytes, CancellationToken.None)).IndexOf("record-3"u8);
            file.WriteByte((byte)'R');
        }

        Assert.Equal((9, Columns + "demo\torders\teu\tus\tdiffers\t3\t0\tpartition 0: the batch at offset 3 is damaged in us\n"), await RunAsync("mirror verify orders", url));
    }

    [Theory]
    [InlineData("", "equal", 0, "equal\t100\t4")]
    [InlineData("", "failed", 7, "failed\t100\t4")]
    [InlineData(" --max-mb 1", "equal", 8, "incomplete\t30\t4")]
    public async Task An_incomplete_partition_is_continued_within_the_limits(string options, string then, int code, string row)
    {
        var begun = new VerifiedPartition("demo", "t", "eu", "us", 0, "incomplete", 10, 40, 110, 4, 0, 1_000_000, null);
        await using var server = await Fed.ServerAsync(200, "application/json", "");
        server.Handler = http => http.Response.WriteAsJsonAsync(
            new VerifyResult([server.Requests.Count == 1 ? begun : begun with { State = then, From = 40, Next = 110 }]), VerifyJson.Default.VerifyResult);
        Assert.Equal((code, $"{Columns}demo\tt\teu\tus\t{row}\t\n"), await RunAsync($"mirror verify{options}", $"{server.Url}"));
        Assert.All(
            server.Requests.Skip(1),
            static request => Assert.Equal([new VerifyRange("demo", "t", "us", 0, 40, 110)], JsonSerializer.Deserialize(request.Body, VerifyJson.Default.VerifyBody)!.Ranges!));
    }

    private static async Task<(int Code, string Output)> RunAsync(string command, string url)
    {
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", [.. command.Split(' '), "--url", url]);
        return (run.Code, run.Output.ReplaceLineEndings("\n"));
    }
}
