using System.CommandLine;
using Confluent.Kafka;
using Federation.Cli.Records.Passes;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Kernel;
using Protocol.Contracts.Control;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>Which gateway and which schema registry `fed produce` and `fed consume` use, and as whom.</summary>
internal sealed class GatewayAccess : IDisposable
{
    private static readonly Option<string?> RegionOption = new("--region", "-r")
    {
        Description = "The region to connect to (default: the credential's default region, or the one at --url)",
        CustomParser = RegionNames.Read,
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
    private readonly TenantCredential? _credential;

    private GatewayAccess(
        ParseResult parsed, ClientConfig config, string? region, Dictionary<string, string> overrides, TenantCredential? credential,
        OperatorPass? pass = null)
    {
        (Config, Region, Timeout, _overrides) = (config, region, TimeoutOf(parsed), overrides);
        (Run, _credential, Place) = (Invocation.Of(parsed), credential, region ?? pass?.Address.Authority ?? config.BootstrapServers);
        Tenant = parsed.GetValue(OperatorPass.Tenant);
        Http = pass is null ? null : new(pass.NewHandler(), pass.Address, Timeout);
        var all = Settings(new());
        _registry = new(() => pass?.OpenRegistry()
            ?? RegistryAccess.OpenAs(parsed, TenantCredential.UserIn(all), TenantCredential.AuthorityIn(all),
                credential?.RegistryIn(region)));
        Schemas = new((method, path, body, cancel) => _registry.Value.CallAsync(method, path, body, cancel), TimeProvider.System);
    }

    /// <summary>Null if the user has named an address.</summary>
    public string? Region { get; }

    /// <summary>The region or the address, for messages.</summary>
    public string Place { get; }

    /// <summary>For an operator with a pass; null for all others, who use Kafka's protocol.</summary>
    public RecordsClient? Http { get; }

    public Invocation Run { get; }

    /// <summary>The tenant that the user has named; null if there is none.</summary>
    public string? Tenant { get; }

    public TimeSpan Timeout { get; }

    /// <summary>The tenant's schemas. The registry is not contacted before one is needed.</summary>
    public SchemaCatalog Schemas { get; }

    private ClientConfig Config { get; }

    public static void AddTo(Command command)
    {
        OperatorPass.AddTo(command);
        foreach (var option in new Option[] { RegionOption, Bootstrap, Properties, TimeoutOption, RegistryAccess.Address })
        {
            command.Add(option);
        }
    }

    /// <summary>Finds the gateway's address. Only without a credential and without an address, it asks the control API. Throws <see cref="CliException"/>.</summary>
    /// <param name="needsGateway">False for a dry run, which may need the registry only.</param>
    public static async Task<GatewayAccess> OpenAsync(ParseResult parsed, bool needsGateway, CancellationToken cancel)
    {
        var (region, bootstrap) = (parsed.GetValue(RegionOption), parsed.GetValue(Bootstrap));
        var overrides = TenantCredential.SettingsIn(parsed.GetValue(Properties) ?? [], static _ => "-X takes name=value");
        var config = new ClientConfig();
        if (region is not null && bootstrap is not null)
        {
            throw new CliException("--region and --bootstrap both say where to connect: use one of them", ExitCode.Usage);
        }

        var tenant = parsed.GetValue(OperatorPass.Tenant);
        var credential = await TenantCredential.ReadAsync(parsed, tenant, cancel).ConfigureAwait(false);
        if (credential is not null)
        {
            (config, region) = ConfigOf(credential, region, parsed.InvocationConfiguration.Error);
        }
        else if (tenant is not null)
        {
            if (bootstrap is not null || overrides.Count > 0 || parsed.GetResult(ConsumeCommand.Group) is not null)
            {
                throw new CliException(
                    $"an operator reaches the records of {tenant} over HTTP. --bootstrap, -X and --group need --credential",
                    ExitCode.Usage);
            }

            var pass = await OperatorPass.OpenAsync(parsed, region, isRegional: needsGateway, cancel).ConfigureAwait(false);
            return new(parsed, config, region, overrides, credential: null, pass);
        }
        else if (bootstrap is null && needsGateway)
        {
            (config.BootstrapServers, region) = await FindOpenListenerAsync(Invocation.Of(parsed), region, cancel).ConfigureAwait(false);
        }

        if (bootstrap is not null)
        {
            (config.BootstrapServers, region) = (bootstrap, null);
        }

        return new(parsed, config, region, overrides, credential);
    }

    /// <summary>The names of the regions, as far as the user can know them.</summary>
    public async Task<string[]> RegionsAsync(CancellationToken cancel)
    {
        if (_credential is not null)
        {
            return [.. _credential.Issued?.Bootstrap.Keys
                ?? throw new CliException("--all-regions needs a credential in JSON, which names the regions", ExitCode.Usage)];
        }

        using var control = Run.OpenControl();
        var (status, _) = await control.SendAsync(RegionCalls.Status(), cancel).ConfigureAwait(false);
        return [.. status.Regions.Select(static region => region.Name)];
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
        Http?.Dispose();
        if (_registry.IsValueCreated)
        {
            _registry.Value.Dispose();
        }
    }

    private static TimeSpan TimeoutOf(ParseResult parsed) => (parsed.GetValue(TimeoutOption) ?? 60) is >= 1 and <= 86_400 and var seconds ? TimeSpan.FromSeconds(seconds)
        : throw new CliException("--timeout must be between 1s and 1d", ExitCode.Usage);

    private static (ClientConfig Config, string? Region) ConfigOf(TenantCredential credential, string? region, TextWriter messages)
    {
        if (credential.Issued is { } issued)
        {
            region = CredentialFile.RegionOf(issued, region, messages);
            return (CredentialClients.ConfigOf(issued, region), region);
        }

        return region is null ? (new(credential.Settings), null) : throw new CliException(
            $"{credential.FileName} has the address of one region: for another one, use --bootstrap, or a credential in JSON",
            ExitCode.Usage);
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
            return found.Kafka.Length > 0 ? (found.Kafka, name) : throw new CliException(
                $"clients need a credential in region {name}: {WithCredential}. Operators use --tenant", ExitCode.Usage);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Denied)
        {
            throw new CliException($"{e.Message.TrimEnd('.')}. A tenant needs no operator's token: {WithCredential}", e.ExitCode);
        }
    }
}
