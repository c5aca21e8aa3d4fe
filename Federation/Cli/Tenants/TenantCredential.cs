using System.CommandLine;
using System.Text.RegularExpressions;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>The credential in --credential or FED_CREDENTIAL: JSON, or a configuration for librdkafka.</summary>
/// <param name="Issued">Null for a configuration.</param>
/// <param name="Settings">Empty for JSON.</param>
/// <param name="Registries">The addresses of the tenant's registries, the default one first. Older files have none.</param>
internal sealed partial record TenantCredential(
    string FileName, IssuedCredential? Issued, Dictionary<string, string> Settings, string[] Registries)
{
    public const string Variable = "FED_CREDENTIAL";

    public static Option<string?> Option { get; } = new(TenantUsages.Credential)
    {
        Description = "A file with a tenant's credential, as `fed credential create -o json` or `fed tenant create` prints it "
            + $"(or {Variable})",
    };

    /// <summary>name:password; null if the configuration has none.</summary>
    public string? User => Issued is null ? UserIn(Settings) : $"{Issued.Username}:{Issued.Password}";

    /// <summary>CA certificates as PEM.</summary>
    public string? Authority => Issued?.Ca ?? AuthorityIn(Settings);

    public string? Tenant => Issued?.Tenant ?? TenantOf(User);

    /// <summary>Null if the user has named none. Throws <see cref="CliException"/>, also if it is not one of the tenant.</summary>
    public static async Task<TenantCredential?> ReadAsync(ParseResult parsed, string? tenant, CancellationToken cancel)
    {
        if (FileOf(parsed) is not { } file)
        {
            return null;
        }

        var credential = Parse(await CredentialFile.ReadTextAsync(file, cancel).ConfigureAwait(false), $"{file}");
        Check($"the credential in {file.Name}", credential.Tenant, tenant);
        return credential;
    }

    public static FileInfo? FileOf(ParseResult parsed) => (parsed.GetValue(Option) ?? Invocation.Of(parsed).Variable(Variable)) switch
    {
        null => null,
        "" => throw new CliException("--credential needs the name of a file", ExitCode.Usage),
        var name => new(name),
    };

    /// <summary>Refuses a credential of another tenant than the wanted one, unless that is null.</summary>
    public static void Check(string what, string? owner, string? wanted)
    {
        if (wanted is not null && wanted != owner)
        {
            var whose = owner is null ? "an unknown tenant" : $"tenant {owner}";
            throw new CliException($"{what} is one of {whose}, not of {wanted}", ExitCode.Usage);
        }
    }

    /// <summary>The tenant in TENANT.NAME:PASSWORD.</summary>
    public static string? TenantOf(string? user) => user?.Split(':')[0].Split('.') is [var tenant, _, ..] ? tenant : null;

    public static string? UserIn(Dictionary<string, string> settings) =>
        settings.TryGetValue("sasl.username", out var name) ? $"{name}:{settings.GetValueOrDefault("sasl.password")}" : null;

    public static string? AuthorityIn(Dictionary<string, string> settings) => settings.GetValueOrDefault("ssl.ca.pem")
        ?? (settings.TryGetValue("ssl.ca.location", out var file) && File.Exists(file) ? File.ReadAllText(file) : null);

    /// <summary>Reads lines of name=value. The message for a wrong line never has its text, which may be a password.</summary>
    public static Dictionary<string, string> SettingsIn(string[] lines, Func<int, string> problemAt)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (index, line) in lines.Select(static line => line.Trim()).Index().Where(static at => at.Item is not ("" or ['#', ..])))
        {
            var parts = line.Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 }, _] pair ? pair
                : throw new CliException(problemAt(index + 1), ExitCode.Usage);
            settings[parts[0]] = parts[1];
        }

        return settings;
    }

    /// <param name="region">Null for the default one.</param>
    public string? RegistryIn(string? region) => Issued?.Registries?.GetValueOrDefault(region ?? "") ?? Registries.FirstOrDefault();

    /// <summary>Whether the file has the host of an address, which may then see the password.</summary>
    public bool Knows(Uri address)
    {
        var gateways = Issued is null ? Settings["bootstrap.servers"] : string.Join(',', Issued.Bootstrap.Values);
        return gateways.Split(',').Select(static gateway => $"http://{gateway.Trim()}").Concat(Registries).Any(text =>
            Uri.TryCreate(text, UriKind.Absolute, out var own) && (own.Host == address.Host || (own.IsLoopback && address.IsLoopback)));
    }

    private static TenantCredential Parse(string text, string file)
    {
        if (text.TrimStart().StartsWith('{'))
        {
            var issued = CredentialFile.Parse(text);
            var registries = (issued.Registries ?? []).OrderBy(one => one.Key != issued.DefaultRegion);
            return new(file, issued, [], [.. registries.Select(static one => one.Value)]);
        }

        const string Expected = "--credential takes what `fed credential create … -o json` prints, or a configuration for librdkafka";
        var settings = SettingsIn(text.Split('\n'), line => $"{file}, line {line}: {Expected}");
        return settings.ContainsKey("bootstrap.servers") && !settings.ContainsKey("sasl.jaas.config")
            ? new(file, null, settings, [.. RegistryComment().Matches(text).Select(static found => found.Groups[1].Value)])
            : throw new CliException($"{file}: {Expected}", ExitCode.Usage);
    }

    /// <summary>librdkafka refuses the settings of a registry, so `fed tenant create` writes them into comments.</summary>
    [GeneratedRegex(@"^# schema registry[^:\n]*: schema\.registry\.url=([^\s,]+)", RegexOptions.Multiline)]
    private static partial Regex RegistryComment();
}
