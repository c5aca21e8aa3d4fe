using System.CommandLine;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed client-config`: a client's configuration for a credential, ready to be pasted.</summary>
internal static class ClientConfigCommand
{
    public static Command Build()
    {
        var kind = new Option<string>("--for") { Description = $"The client that the configuration is for: {string.Join(", ", ClientConfigs.Names)}", Required = true };
        kind.OneOf([.. ClientConfigs.Names]);
        var region = new Option<string?>("--region") { Description = "The region whose bootstrap address is used (default: the credential's defaultRegion)", CustomParser = RegionNames.Read };
        var standby = new Option<string?>("--standby")
        {
            Description = "The region of `fed clients standby`, or none. Adds its addresses and short timeouts (default: the credential's)",
            CustomParser = RegionNames.Read,
        };
        var zone = new Option<string?>("--zone") { Description = "The client's availability zone. Adds a client id that names it" };
        var caFile = new Option<string>("--ca-file")
        {
            Description = "With TLS: the file to write the CA certificate to. Java does not need it",
            DefaultValueFactory = _ => "ca.pem",
        };
        var file = new Argument<FileInfo?>("file")
        {
            Description = "The output of `fed credential create … -o json` (default: standard input)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var tenant = new Option<string?>("--tenant") { Description = "Refuse a credential of another tenant" };
        var command = new Command("client-config", "Prints a Kafka client's configuration for a new credential")
        {
            kind, region, standby, zone, caFile, tenant, TenantCredential.Option, file,
        };
        return command.Runs(async (parsed, cancel) =>
        {
            if (parsed.GetValue(zone) is { } name && ZoneNetworks.WhyInvalidName(name) is { } why)
            {
                throw new CliException($"--zone: {why}", ExitCode.Usage);
            }

            var credential = CredentialFile.Parse(await ReadAsync(parsed, parsed.GetValue(file), cancel).ConfigureAwait(false));
            TenantCredential.Check("the credential", credential.Tenant, parsed.GetValue(tenant));
            var chosen = CredentialFile.RegionOf(credential, parsed.GetValue(region), parsed.InvocationConfiguration.Error);
            credential = WithStandby(credential, chosen, parsed.GetValue(standby), parsed.InvocationConfiguration.Error);
            if (credential.Standby is { } rule && rule.To == chosen)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"fed: {Explain(credential, rule)}");
            }

            var bootstrap = credential.Bootstrap[chosen];
            await PrintAsync(parsed.GetValue(kind)!, credential, bootstrap, parsed.GetValue(caFile)!, parsed.GetValue(zone), cancel)
                .ConfigureAwait(false);
            return ExitCode.Ok;
        });
    }

    /// <summary>Explains that the standby region sends this credential's clients to their usual region.</summary>
    internal static string Explain(IssuedCredential credential, StandbyRegions rule) =>
        $"{rule.To} is the standby of {credential.Username}, and sends its clients to {rule.From} until a failover. An application "
        + $"of {rule.To} needs its own credential: `fed credential create NAME --tenant {credential.Tenant} --region {rule.To}`";

    /// <summary>A credential in a pipe precedes FED_CREDENTIAL.</summary>
    private static async Task<string> ReadAsync(ParseResult parsed, FileInfo? file, CancellationToken cancel)
    {
        var hasOption = parsed.GetValue(TenantCredential.Option) is not null;
        if (file is not null && hasOption)
        {
            throw new CliException("the argument and --credential both name a credential: use one of them", ExitCode.Usage);
        }

        if (file is null && !hasOption && Console.IsInputRedirected
            && await CredentialFile.ReadTextAsync(null, cancel).ConfigureAwait(false) is [_, ..] piped)
        {
            return piped;
        }

        var named = file ?? TenantCredential.FileOf(parsed) ?? throw new CliException(
            "pass the credential: fed credential create NAME --tenant TENANT -o json | fed client-config --for java", ExitCode.Usage);
        if (file is null && !hasOption)
        {
            Invocation.Of(parsed).Say($"this is the credential in {TenantCredential.Variable}, {named}");
        }

        return await CredentialFile.ReadTextAsync(named, cancel).ConfigureAwait(false);
    }

    /// <summary>Applies --standby. The file may be older than the rule, and this command asks no server.</summary>
    internal static IssuedCredential WithStandby(IssuedCredential credential, string region, string? standby, TextWriter messages)
    {
        if (standby is null or "none")
        {
            return standby is null ? credential : credential with { Standby = null };
        }

        if (CredentialFile.RegionOf(credential, standby, messages) == region)
        {
            throw new CliException($"{region} cannot be its own standby; name the clients' usual region with --region", ExitCode.Usage);
        }

        messages.WriteLine(
            $"fed: use this only after `fed clients standby {standby} --tenant {credential.Tenant} --region {region}`. "
            + "Without that rule, a group can run in both regions");
        return credential with { Standby = new(region, standby) };
    }

    /// <summary>Prints the configuration. If the client reads the CA certificate from a file, saves it to <paramref name="caFile"/> first.</summary>
    internal static async Task PrintAsync(
        string kind, IssuedCredential credential, string bootstrap, string caFile, string? zone, CancellationToken cancel)
    {
        var path = Path.GetFullPath(caFile);
        if (ClientConfigs.NeedsCaFile(kind, credential))
        {
            await File.WriteAllTextAsync(path, credential.Ca, cancel).ConfigureAwait(false);
            Output.Say($"the CA certificate is in {path}");
        }

        Console.Out.Write(ClientConfigs.Write(kind, credential, bootstrap, path, zone));
    }

    /// <summary>
    /// The region that a credential names. One of an older version names none, and has it first. Tools that store JSON may reorder its members, so the user is told.
    /// </summary>
    internal static string DefaultRegionOf(IssuedCredential credential, TextWriter messages)
    {
        var region = credential.DefaultRegion ?? credential.Bootstrap.Keys.FirstOrDefault() ?? "";
        if (credential is { DefaultRegion: null, Bootstrap.Count: > 1 })
        {
            messages.WriteLine($"fed: the credential names no defaultRegion, so this configuration is for its first region, {region}. --region chooses another one");
        }

        return region;
    }
}
