using System.CommandLine;
using System.Net.Http.Headers;
using Federation.Cli.Profiles;

namespace Federation.Cli;

/// <summary>One run of `fed`: which regions it asks, and as whom. Options come first, then the environment, then the profile.</summary>
internal sealed class Invocation : InvocationConfiguration
{
    private readonly Func<string, string?> _variables;
    private readonly Lazy<(string? Name, Profile? Profile)> _chosen;
    private readonly ParseResult _parsed;
    private RegionChoice? _regions;

    /// <param name="variables">The environment; null for that of the process.</param>
    public Invocation(ParseResult parsed, InvocationConfiguration streams, Func<string, string?>? variables = null)
    {
        (Output, Error, ProcessTerminationTimeout) = (streams.Output, streams.Error, streams.ProcessTerminationTimeout);
        EnableDefaultExceptionHandler = streams.EnableDefaultExceptionHandler;
        (_parsed, _variables, _chosen) = (parsed, variables ?? Environment.GetEnvironmentVariable, new(Choose));
    }

    public ProfileStore Store => new(Variable("FED_PROFILE_FILE") ?? ProfileStore.DefaultPath);

    /// <summary>Null if there is none, and if the command goes to an address outside it.</summary>
    public Profile? Profile => _chosen.Value.Profile;

    public string? ProfileName => _chosen.Value.Name;

    /// <summary>The name in --profile or FED_PROFILE; null without them.</summary>
    public string? NamedProfile => CommandTree.TextOf(_parsed, CommandTree.ProfileOption) ?? Variable("FED_PROFILE");

    /// <summary>The address in --url or FED_URL; null without them.</summary>
    public string? NamedUrl => CommandTree.TextOf(_parsed, CommandTree.Url) ?? Variable("FED_URL");

    /// <summary>An address that the user has named is the only one.</summary>
    public RegionChoice Regions => _regions ??=
        Among(Profile is { } profile && NamedUrl is null ? profile.Regions : [new(null, NamedUrl ?? HttpAddress.Default)]);

    public static Invocation Of(ParseResult parsed) =>
        parsed.InvocationConfiguration as Invocation ?? new(parsed, parsed.InvocationConfiguration);

    /// <summary>A variable of the environment; null if it is empty.</summary>
    public string? Variable(string name) => _variables(name) is { Length: > 0 } value ? value : null;

    /// <summary>A variable of <see cref="OperatorToken"/>, or what the profile has in its place.</summary>
    public string? Setting(string name) => SettingOf(Profile, name);

    public string? SettingOf(Profile? profile, string name) => Variable(name) ?? name switch
    {
        "FED_AUTHORITY" => profile?.Authority,
        "FED_TOKEN" when !OperatorToken.IsIn(Variable) => profile?.Token,
        "FED_TOKEN_FILE" when !OperatorToken.IsIn(Variable) => profile?.TokenFile,
        "FED_CERTIFICATE" => profile?.Certificate,
        "FED_KEY" when Variable("FED_CERTIFICATE") is null => profile?.Key,
        _ => null,
    };

    /// <inheritdoc cref="ControlClient"/>
    public ControlClient OpenControl(AuthenticationHeaderValue? credential = null, string? authority = null) =>
        new(Regions.Address, credential, authority, Setting) { Regions = Regions };

    /// <param name="regions">Addresses of the profile.</param>
    public RegionChoice Among(ProfileRegion[] regions) => new(regions, ProbeAsync, Say);

    public void Say(string text) => Error.WriteLine($"fed: {text}");

    private async Task<string?> ProbeAsync(Uri address, TimeSpan timeout, CancellationToken cancel)
    {
        using var client = new ControlClient(address, settings: Setting);
        return await client.ProbeAsync(timeout, cancel).ConfigureAwait(false);
    }

    private (string?, Profile?) Choose()
    {
        var file = NamedProfile == ProfileFile.None ? null : Store.Read();
        if (file is null || (NamedProfile ?? file.Current) is not { } name)
        {
            return default;
        }

        var profile = file.Find(name);
        if (NamedUrl is not { } url || profile.Has(url))
        {
            return (name, profile);
        }

        // The address may be one of another federation, which must get neither the token nor the tenant.
        return CommandTree.TextOf(_parsed, CommandTree.ProfileOption) is null ? default : throw new CliException(
            $"{url}, from --url or FED_URL, is not an address of the profile {name}: leave out one of them", ExitCode.Usage);
    }
}
