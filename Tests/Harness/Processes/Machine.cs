using System.Text;
using System.Text.Json.Nodes;

namespace Tests.Harness;

/// <summary>The listeners of a <see cref="Machine"/>. Each has a port, whether or not the machine has its role.</summary>
internal enum ListenerKind
{
    /// <summary>Kafka clients of the tenant demo, without credentials.</summary>
    Clients,

    /// <summary>Kafka clients of all tenants, with credentials.</summary>
    Tenants,
    Http,
    Peers,
    Api,
    Broker,
    Link,
    Registry,
    Quota,
    Metrics,
}

/// <summary>
/// One machine of a <see cref="TestFederation"/>: a `fed run` process with its ports and its disk. It can be killed, frozen and started again, and its disk can be
/// emptied, or put back to an earlier state.
/// </summary>
internal sealed class Machine
{
    private readonly string _folder;
    private readonly HashSet<string> _roles;
    private readonly Func<Machine, IEnumerable<(string Path, JsonNode? Value)>> _describe;
    private readonly Dictionary<ListenerKind, int> _ports = Enum.GetValues<ListenerKind>().ToDictionary(static listener => listener, static _ => Ports.Free());
    private readonly StringBuilder _earlierOutput = new();
    private ServerProcess? _process;
    private int _savedDisks;

    /// <param name="describe">Returns the settings that depend on other machines. It is called for each start.</param>
    internal Machine(string folder, string region, int number, string roles, Func<Machine, IEnumerable<(string Path, JsonNode? Value)>> describe)
    {
        (Region, Number, _describe) = (region, number, describe);
        _roles = [.. roles.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        _folder = Directory.CreateDirectory(Path.Combine(folder, Name)).FullName;
    }

    public string Region { get; }

    /// <summary>Its number in the region, from 1. This is also the id of its broker or controller.</summary>
    public int Number { get; }

    /// <summary>Its setting `node`.</summary>
    public string Name => Number == 1 ? Region : $"{Region}-{Number}";

    public IReadOnlySet<string> Roles => _roles;

    /// <summary>Its setting `broker.cluster`; null if it does not belong to a further cluster.</summary>
    public string? Cluster { get; init; }

    /// <summary>Its setting `data`.</summary>
    public string DataFolder => Path.Combine(_folder, "data");

    /// <summary>Its configuration, as written at the last start.</summary>
    public string ConfigFile => Path.Combine(_folder, "region.yaml");

    /// <summary>Settings for the next start, by their paths, such as `quota.store`. They replace those of the harness.</summary>
    public Dictionary<string, JsonNode?> Settings { get; } = [];

    /// <summary>Environment variables for the next start.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>The folder with the programs of another release, for the next start. Null: the programs of this build.</summary>
    public string? Programs { get; set; }

    /// <summary>The network over which other regions reach its link, from the next start on. Null: they connect directly.</summary>
    public LinkNetwork? Network { get; set; }

    public bool IsRunning => _process is { HasExited: false };

    public int ProcessId => _process!.Id;

    /// <summary>Its HTTP address. Without the role http, this is the address of its metrics.</summary>
    public string Url => $"http://{Address(Has("http") ? ListenerKind.Http : ListenerKind.Metrics)}";

    /// <summary>Everything that it has printed, also before it was killed.</summary>
    public string Output
    {
        get
        {
            lock (_earlierOutput)
            {
                return $"-- {Name}\n{_earlierOutput}{_process}";
            }
        }
    }

    public bool Has(string role) => _roles.Contains(role);

    public int Port(ListenerKind listener) => _ports[listener];

    public string Address(ListenerKind listener) => $"127.0.0.1:{Port(listener)}";

    /// <summary>Starts the process on the disk as it is. Returns when the process is ready.</summary>
    public Task StartAsync()
    {
        Launch();
        return _process!.UntilReadyAsync(Url);
    }

    /// <summary>Starts the process, and does not wait until it is ready.</summary>
    public void Launch()
    {
        if (_process is not null)
        {
            throw new InvalidOperationException($"{Name} was started, and neither killed nor stopped");
        }

        var config = new JsonObject();
        foreach (var (path, value) in _describe(this).Concat(Settings.Select(static setting => (setting.Key, setting.Value?.DeepClone()))))
        {
            Set(config, path, value);
        }

        // JSON is YAML.
        File.WriteAllText(ConfigFile, config.ToString());
        _process = new(Path.Combine(Programs ?? "", "Federation.Standalone.dll"), ["run", "--config", ConfigFile], Variables);
    }

    /// <summary>kill -9. Does nothing if the process does not run.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            await process.DisposeAsync();
            lock (_earlierOutput)
            {
                _earlierOutput.Append(process.ToString());
                _process = null;
            }
        }
    }

    /// <summary>SIGTERM. Returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        var code = await _process!.StopAsync();
        await KillAsync();
        return code;
    }

    /// <summary>The process does nothing until it is thawed.</summary>
    public void Freeze() => _process!.Freeze();

    public void Thaw() => _process!.Thaw();

    /// <summary>Gives it new ports for the next start, except those that the configurations of other machines name.</summary>
    public void ChangePorts()
    {
        foreach (var listener in Enum.GetValues<ListenerKind>().Except([ListenerKind.Peers]))
        {
            _ports[listener] = Ports.Free();
        }
    }

    /// <summary>Empties the disk. The process must not run.</summary>
    public void Wipe()
    {
        RequireEnded();
        Directory.Delete(DataFolder, recursive: true);
    }

    /// <summary>Copies the disk, and returns the copy for <see cref="RestoreDisk"/>. The process must not run.</summary>
    public string SaveDisk()
    {
        RequireEnded();
        var copy = Path.Combine(_folder, $"saved-{++_savedDisks}");
        Copy(DataFolder, copy);
        return copy;
    }

    /// <summary>Replaces the disk by an earlier copy. The process must not run.</summary>
    public void RestoreDisk(string saved)
    {
        Wipe();
        Copy(saved, DataFolder);
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var folder in Directory.GetDirectories(from))
        {
            Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
        }

        foreach (var file in Directory.GetFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    /// <summary>A broker's properties have dots in their names, so the path ends at `properties`.</summary>
    private static void Set(JsonObject section, string path, JsonNode? value)
    {
        var names = path.Split('.', path.StartsWith("broker.properties.", StringComparison.Ordinal) ? 3 : int.MaxValue);
        foreach (var name in names[..^1])
        {
            section = (section[name] ??= new JsonObject()).AsObject();
        }

        section[names[^1]] = value;
    }

    private void RequireEnded()
    {
        if (_process is not null)
        {
            throw new InvalidOperationException($"kill or stop {Name} before you change its disk");
        }
    }
}
