using System.CommandLine;
using Confluent.Kafka;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Kernel;
using Protocol.Contracts.Control;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>Which gateway and which schema registry `fed produce` and `fed consume` use, and as whom.</summary>
internal sealed class GatewayAccess : IDisposable
{
    private const string CredentialVariable = "FED_CREDENTIAL";

    private static readonly Option<string?> RegionOption = new("--region", "-r")
    {
        Description = "The region to connect to (default: the credential's default region, or the one at --url)",
        CustomParser = RegionNames.Read,
    };

    private static readonly Option<string?> Credential = new("--credential")
    {
        Description = $"A file with a tenant's credential, as `fed credential create -o json` or `fed tenant create` prints it (or {CredentialVariable}; default: tenant demo)",
    };

    private static readonly Option<string?> Bootstrap = new("--bootstrap", "-b") { Description = "host:port of gateways, instead of the region's address" };
    private static readonly Option<string[]> Properties = new("--property", "-X") { Description = "A setting of librdkafka, such as compression.type=zstd; repeatable" };

    private static readonly Option<long?> TimeoutOption = new("--timeout")
    {
        Description = "How long to retry while the topic is unavailable (default: 60s)",
        CustomParser = NumberOption.ReadSeconds,
    };

    private readonly Dictionary<string, string> _overrides;
    private readonly Lazy<RegistryClient> _registry;

    private GatewayAccess(ParseResult parsed, ClientConfig config, string? region, Dictionary<string, string> overrides)
    {
        (Config, Region, Timeout, _overrides) = (config, region, TimeoutOf(parsed), overrides);
        var all = Settings(new());
        var user = all.TryGetValue("sasl.username", out var name) ? $"{name}:{all.GetValueOrDefault("sasl.password")}" : null;
        _registry = new(() => RegistryAccess.OpenAs(parsed, user, all.GetValueOrDefault("ssl.ca.pem") ?? ReadIfAny(all.GetValueOrDefault("ssl.ca.location"))));
        Schemas = new((method, path, body, cancel) => _registry.Value.CallAsync(method, path, body, cancel), TimeProvider.System);

        static string? ReadIfAny(string? file) => File.Exists(file) ? File.ReadAllText(file) : null;
    }

    /// <summary>Null if the user has named an address.</summary>
    public string? Region { get; }

    /// <summary>The region or the address, for messages.</summary>
    public string Place => Region ?? Config.BootstrapServers;

    public TimeSpan Timeout { get; }

    /// <summary>The tenant's schemas. The registry is not contacted before one is needed.</summary>
    public SchemaCatalog Schemas { get; }

    private ClientConfig Config { get; }

    public static void AddTo(Command command)
    {
        foreach (var option in new Option[] { RegionOption, Credential, Bootstrap, Properties, TimeoutOption, RegistryAccess.Address })
        {
            command.Add(option);
        }
    }

    /// <summary>Finds the gateway's address. Only without a credential and without an address, it asks the control API. Throws <see cref="CliException"/>.</summary>
    /// <param name="needsGateway">False for a dry run, which may need the registry only.</param>
    public static async Task<GatewayAccess> OpenAsync(ParseResult parsed, bool needsGateway, CancellationToken cancel)
    {
        var (region, bootstrap) = (parsed.GetValue(RegionOption), parsed.GetValue(Bootstrap));
        var overrides = SettingsIn(parsed.GetValue(Properties) ?? [], static _ => "-X takes name=value");
        var config = new ClientConfig();
        if (region is not null && bootstrap is not null)
        {
            throw new CliException("--region and --bootstrap both say where to connect: use one of them", ExitCode.Usage);
        }

        if ((parsed.GetValue(Credential) ?? Environment.GetEnvironmentVariable(CredentialVariable)) is { Length: > 0 } file)
        {
            var text = await CredentialFile.ReadTextAsync(new(file), cancel).ConfigureAwait(false);
            (config, region) = ConfigIn(text, file, region, parsed.InvocationConfiguration.Error);
        }
        else if (parsed.GetValue(Credential) is not null)
        {
            throw new CliException("--credential needs the name of a file", ExitCode.Usage);
        }
        else if (bootstrap is null && needsGateway)
        {
            (config.BootstrapServers, region) = await FindOpenListenerAsync(Invocation.Of(parsed), region, cancel).ConfigureAwait(false);
        }

        if (bootstrap is not null)
        {
            (config.BootstrapServers, region) = (bootstrap, null);
        }

        return new(parsed, config, region, overrides);
    }

    /// <summary>All settings of a client. The user's override the command's own.</summary>
    public Dictionary<string, string> Settings(ClientConfig own)
    {
        // With a log level above 0, librdkafka would repeat on standard error what the commands say themselves.
        var all = new Dictionary<string, string>(StringComparer.Ordinal) { ["client.id"] = "fed", ["log_level"] = "0", ["allow.auto.create.topics"] = "false" };
        foreach (var (name, value) in own.Concat(Config).Concat(_overrides))
        {
            all[name] = value;
        }

        return all;
    }

    public void Dispose()
    {
        if (_registry.IsValueCreated)
        {
            _registry.Value.Dispose();
        }
    }

    private static TimeSpan TimeoutOf(ParseResult parsed) => (parsed.GetValue(TimeoutOption) ?? 60) is >= 1 and <= 86_400 and var seconds ? TimeSpan.FromSeconds(seconds)
        : throw new CliException("--timeout must be between 1s and 1d", ExitCode.Usage);

    /// <summary>Reads a credential in JSON, or a configuration of librdkafka.</summary>
    private static (ClientConfig Config, string? Region) ConfigIn(string text, string file, string? region, TextWriter messages)
    {
        if (text.TrimStart().StartsWith('{'))
        {
            var credential = CredentialFile.Parse(text);
            region = CredentialFile.RegionOf(credential, region, messages);
            return (CredentialClients.ConfigOf(credential, region), region);
        }

        const string Expected = "--credential takes what `fed credential create … -o json` prints, or a configuration for librdkafka";
        var settings = SettingsIn(text.Split('\n'), line => $"{file}, line {line}: {Expected}");
        return !settings.ContainsKey("bootstrap.servers") || settings.ContainsKey("sasl.jaas.config") ? throw new CliException($"{file}: {Expected}", ExitCode.Usage)
            : region is not null ? throw new CliException($"{file} has the address of one region: for another one, use --bootstrap, or a credential in JSON", ExitCode.Usage)
            : (new(settings), null);
    }

    /// <summary>Reads lines of name=value. The message for a wrong line never has its text, which may be a password.</summary>
    private static Dictionary<string, string> SettingsIn(string[] lines, Func<int, string> problemAt)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (index, line) in lines.Select(static line => line.Trim()).Index().Where(static line => line.Item is not ("" or ['#', ..])))
        {
            var parts = line.Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 }, _] pair ? pair : throw new CliException(problemAt(index + 1), ExitCode.Usage);
            settings[parts[0]] = parts[1];
        }

        return settings;
    }

    private static async Task<(string Bootstrap, string Region)> FindOpenListenerAsync(
        Invocation run, string? name, CancellationToken cancel)
    {
        const string WithCredential = "`fed credential create NAME --tenant TENANT -o json > FILE` writes a credential, and --credential FILE uses it";
        var address = await run.Regions.ChooseAsync(isRegional: name is null, cancel).ConfigureAwait(false);
        using var control = run.OpenControl();
        try
        {
            var regions = (await control.SendAsync(RegionCalls.List().Regional(name is null), cancel).ConfigureAwait(false)).Value.Regions;
            var own = Array.Find(regions, region => Uri.TryCreate(region.Http, UriKind.Absolute, out var http) && http.Authority == address.Authority)?.Name;
            name ??= own ?? (await control.SendAsync(RegionCalls.Status().Regional(), cancel).ConfigureAwait(false)).Value.SeenFrom;
            var found = Array.Find(regions, region => region.Name == name)
                ?? throw new CliException($"there is no region {name}{Spelling.Hint(name, [.. regions.Select(static region => region.Name)])}", ExitCode.NotFound);
            return found.Kafka.Length > 0 ? (found.Kafka, name) : throw new CliException($"clients need a credential in region {name}: {WithCredential}", ExitCode.Usage);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Denied)
        {
            throw new CliException($"{e.Message.TrimEnd('.')}. A tenant needs no operator's token: {WithCredential}", e.ExitCode);
        }
    }
}
