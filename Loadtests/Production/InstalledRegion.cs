using System.Diagnostics;
using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Costs;
using Loadtests.Scenarios;
using Protocol.Contracts.Control;

namespace Loadtests.Production;

/// <summary>A region of three machines as `fed init` writes it, on three loopback addresses. Dispose removes all of it.</summary>
internal sealed class InstalledRegion(ProductionOptions options) : IAsyncDisposable
{
    public const int Machines = 3;
    private const string Region = "eu";
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly Started _started = new();
    private readonly List<ServerProcess> _servers = [];

    public IEnumerable<int> Pids => _servers.Select(static server => server.Pid);

    /// <summary>It is deleted in the end.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("federation-bench-").FullName;

    public IEnumerable<Uri> MetricsAddresses =>
        Enumerable.Range(1, Machines).Select(machine => new Uri($"http://127.0.0.{machine}:{9464 + options.PortOffset}/metrics"));

    /// <summary>The folder with the first machine's certificate, its key and the authority.</summary>
    public string Certificates => Path.Combine(Files, Region);

    private string Files => Path.Combine(Folder, "machines");

    private string Authority => Path.Combine(Files, "authority.pem");

    /// <summary>Writes configurations and certificates.</summary>
    public Task InitAsync() => FedAsync($"init --region {Region}=127.0.0.1,127.0.0.2,127.0.0.3 --port-offset {options.PortOffset}");

    /// <summary>Starts the machines, and returns where a new tenant connects. Throws <see cref="LoadException"/>.</summary>
    /// <param name="brokerSettings">Lines that the section `broker` gets in addition.</param>
    public async Task<Place> StartAsync(params string[] brokerSettings)
    {
        const string Section = "\nbroker:\n";
        var changed = Section + string.Concat(brokerSettings.Select(static line => $"  {line}\n"));
        foreach (var file in Directory.GetFiles(Files, "region.yaml", SearchOption.AllDirectories))
        {
            var text = File.ReadAllText(file);
            if (!text.Contains(Section, StringComparison.Ordinal))
            {
                throw new LoadException($"{file} has no section `broker`");
            }

            File.WriteAllText(file, text.Replace(Section, changed, StringComparison.Ordinal));
            _servers.Add(_started.Add(static () => new ServerProcess([])));
            _servers[^1].Launch(CommandOf("Federation.Standalone", "run", Path.GetDirectoryName(file)!));
        }

        await UntilHealthyAsync().ConfigureAwait(false);
        await FedAsync("tenant create bench").ConfigureAwait(false);
        var issued = await FedAsync("credential create load --tenant bench -o json").ConfigureAwait(false);
        var user = JsonSerializer.Deserialize<IssuedCredential>(issued, JsonSerializerOptions.Web)!;
        return new("Federation", new(user.Bootstrap[Region], user.Username, user.Password, Authority));
    }

    public async ValueTask DisposeAsync()
    {
        await _started.DisposeAsync().ConfigureAwait(false);
        Directory.Delete(Folder, recursive: true);
    }

    private async Task UntilHealthyAsync()
    {
        for (var since = Stopwatch.StartNew(); ;)
        {
            await Task.Delay(TimeSpan.FromSeconds(3)).ConfigureAwait(false);
            if (_servers.Find(static server => server.HasEnded) is { } ended)
            {
                throw new LoadException($"`fed run` has ended:\n{ended.LastLines()}");
            }

            try
            {
                await FedAsync("status --check").ConfigureAwait(false);
                return;
            }
            catch (LoadException) when (since.Elapsed < Timeout)
            {
                // The machines are still starting.
            }
        }
    }

    private Task<string> FedAsync(string command)
    {
        var start = CommandOf("Federation.Cli", command, Folder);
        start.Environment["FED_URL"] = $"https://127.0.0.1:{8443 + options.PortOffset}";
        start.Environment["FED_TOKEN_FILE"] = Path.Combine(Files, "operator.token");
        start.Environment["FED_AUTHORITY"] = Authority;
        return _started.Add(() => new Command($"`fed {command}`", start)).EndAsync(Timeout);
    }

    private ProcessStartInfo CommandOf(string built, string command, string folder)
    {
        var (program, words) = (options.Program ?? BuiltPrograms.Find(built), command.Split(' '));
        ProcessStartInfo start = Path.GetExtension(program) == ".dll" ? new("dotnet", [program, .. words]) : new(program, words);
        start.WorkingDirectory = folder;

        // The caller's variables may name the data or the token of a real installation.
        foreach (var name in start.Environment.Keys.Where(static name => name.StartsWith("FED_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        return start;
    }
}
