using System.Diagnostics;
using System.Net;

namespace Tests.Harness;

/// <summary>An S3 server for tests: SeaweedFS on loopback, with a dummy credential and one bucket. Skips the test if `weed` is not installed.</summary>
internal sealed class SeaweedServer : IAsyncDisposable
{
    public const string Bucket = "records";
    public const string AccessKey = "test";
    public const string SecretKey = "dummy-secret";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private readonly string _program = RealParts.Program("weed");
    private readonly string _folder = Directory.CreateTempSubdirectory("fed-weed-").FullName;
    private readonly int _first = Ports.Block(8);
    private Process? _process;

    private SeaweedServer() => Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");

    public Uri Endpoint => new($"http://127.0.0.1:{_first + 3}");

    /// <summary>The filer serves the objects of the bucket without signatures, so tests can change them behind the brokers' backs.</summary>
    public Uri Files => new($"http://127.0.0.1:{_first + 2}/buckets/{Bucket}/");

    public static async Task<SeaweedServer> StartAsync()
    {
        var server = new SeaweedServer();
        try
        {
            await File.WriteAllTextAsync(
                Path.Combine(server._folder, "s3.json"),
                $$"""{"identities":[{"name":"test","credentials":[{"accessKey":"{{AccessKey}}","secretKey":"{{SecretKey}}"}],"actions":["Admin","Read","Write","List"]}]}""");
            await server.StartAgainAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Kills the process. Its data stays.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync();
            process.Dispose();
        }
    }

    /// <summary>Returns when the server stores objects.</summary>
    public async Task StartAgainAsync()
    {
        string[] parts = ["master", "volume", "filer", "s3"];
        string[] arguments =
        [
            "server", $"-dir={_folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.port.iceberg=0", $"-s3.config={Path.Combine(_folder, "s3.json")}",
            "-master.peers=none", "-master.electionTimeout=500ms", "-master.heartbeatInterval=100ms",
            "-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0", "-master.telemetry=false",
            .. parts.SelectMany((part, i) => new[] { $"-{part}.port={_first + i}", $"-{part}.port.grpc={_first + 4 + i}" }),
        ];
        var process = _process = Process.Start(new ProcessStartInfo(_program, arguments) { WorkingDirectory = _folder, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var last = "";
        process.ErrorDataReceived += (_, line) => last = line.Data ?? last;
        process.BeginErrorReadLine();
        process.BeginOutputReadLine();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Limit };
        for (var waited = Stopwatch.StartNew(); !await IsReadyAsync(http); await Task.Delay(100))
        {
            if (process.HasExited || waited.Elapsed > Limit)
            {
                throw new InvalidOperationException($"SeaweedFS does not start: {last}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>The first file also creates the bucket.</summary>
    private async Task<bool> IsReadyAsync(HttpClient http)
    {
        try
        {
            using var refused = await http.GetAsync(Endpoint);
            using var content = new ByteArrayContent(new byte[4096]);
            using var stored = await http.PutAsync(new Uri(Files, "ready"), content);
            return refused.StatusCode == HttpStatusCode.Forbidden && stored.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
