using System.CommandLine;
using System.Net;
using Federation.Cli.Profiles;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli.SignOn;

/// <summary>`fed login` and `fed logout`: a sign-in at an identity provider, which the profile keeps.</summary>
internal static class LoginCommands
{
    /// <summary>Some providers compare the port of a redirect address too, so it is not random.</summary>
    private const int DefaultPort = 18400;

    private static readonly Option<string?> Provider = new("--provider") { Description = "The identity provider, if there are several" };

    private static readonly Option<bool> Browser = new("--browser")
    {
        Description = "Use a browser on this machine and a redirect to 127.0.0.1, instead of the device flow",
    };

    private static readonly Option<int> Port = new("--port")
    {
        Description = "The port for that redirect", DefaultValueFactory = _ => DefaultPort, CustomParser = NumberOption.Read,
    };

    public static Command BuildLogin() =>
        new Command("login", "Signs in at the identity provider, and saves that in the profile") { Provider, Browser, Port }
            .Does(LogInAsync);

    public static Command BuildLogout() => new Command("logout", "Ends the profile's sign-in in all regions").Runs(LogOutAsync);

    private static async Task<int> LogInAsync(ControlClient client, ParseResult parsed, string format, CancellationToken cancel)
    {
        var (run, port, redirects) = (Invocation.Of(parsed), parsed.GetValue(Port), parsed.GetValue(Browser));
        if (port is < 1 or > IPEndPoint.MaxPort || (port != DefaultPort && !redirects))
        {
            throw new CliException($"--port takes 1 to {IPEndPoint.MaxPort}, and needs --browser", ExitCode.Usage);
        }

        var provider = await ProviderAsync(client, parsed.GetValue(Provider), cancel).ConfigureAwait(false);
        var flows = new LoginFlows(client, provider, run.Error, TimeProvider.System);
        var result = await (redirects ? flows.WithRedirectAsync(port, cancel) : flows.WithDeviceAsync(cancel)).ConfigureAwait(false);
        if (result is not { Token: { } token, SignIn: { } signIn })
        {
            throw new CliException($"{client.Address} has answered without a sign-in", ExitCode.Error);
        }

        var name = await SaveAsync(run, client.Address, token, cancel).ConfigureAwait(false);
        if (format == Output.Json)
        {
            Output.PrintJson(signIn, SignOnJson.Default.SignInResource, run.Output);
        }

        run.Say($"signed in as {TerminalText.Of(signIn.Operator)} until {signIn.Expires:u}, in the profile {name}");
        if (name != (run.NamedProfile ?? run.Store.Read().Current))
        {
            run.Say($"`fed profile use {name}` chooses that profile");
        }

        if (OperatorToken.IsIn(run.Variable))
        {
            run.Say("FED_TOKEN, FED_TOKEN_FILE or FED_CERTIFICATE is set, and takes precedence over the sign-in");
        }

        return ExitCode.Ok;
    }

    private static async Task<string> ProviderAsync(ControlClient client, string? named, CancellationToken cancel)
    {
        var known = (await client.TryGetAsync(SignOnCalls.Providers(), cancel).ConfigureAwait(false))?.Providers ?? [];
        if (known.Length == 0)
        {
            throw new CliException($"{client.Address} has no single sign-on: see docs/reference/single-sign-on.md", ExitCode.NotFound);
        }

        return Array.FindAll(known, provider => provider == (named ?? provider)) is [var only]
            ? only
            : throw new CliException($"--provider takes one of {TerminalText.Of(string.Join(", ", known))}", ExitCode.Usage);
    }

    /// <summary>Saves a token in the profile that has the address, or else in a new one. Returns the profile's name.</summary>
    private static async Task<string> SaveAsync(Invocation run, Uri address, string token, CancellationToken cancel)
    {
        var (url, profiles) = (address.AbsoluteUri.TrimEnd('/'), run.Store.Read().Profiles);
        var name = run.ProfileName ?? profiles.FirstOrDefault(one => one.Value.Has(url)).Key
            ?? Enumerable.Range(2, profiles.Count).Select(number => $"{address.Host}-{number}").Prepend(address.Host)
                .First(free => !profiles.ContainsKey(free));
        var authority = run.Variable("FED_AUTHORITY") is { } path ? Path.GetFullPath(path) : null;
        var profile = profiles.GetValueOrDefault(name) ?? new() { Regions = [new(null, url)], Authority = authority };
        profile = profile with { Token = token };
        try
        {
            // A region names the others only to operators, so a profile that was created before the sign-in lacks them.
            if (profile.Regions is [{ Name: null }])
            {
                profile = await ProfileOptions.DiscoverAsync(run, profile, cancel).ConfigureAwait(false);
            }
        }
        catch (CliException e)
        {
            run.Say($"the other regions are not known: {e.Message}. `fed profile set --discover` adds them");
        }

        run.Store.Change(file => file.With(name, profile));
        return name;
    }

    /// <summary>The profile forgets the token in any case, so that its token file applies again even without a quorum.</summary>
    private static async Task<int> LogOutAsync(ParseResult parsed, CancellationToken cancel)
    {
        var run = Invocation.Of(parsed);
        if (run is not { ProfileName: { } name, Profile.Token: { } token })
        {
            throw new CliException("the profile in use has no sign-in. See `fed profile list`.", ExitCode.NotFound);
        }

        using var client = run.OpenControl(new("Bearer", token));
        run.Store.Change(file => file.With(name, file.Find(name) with { Token = null }));
        try
        {
            var (_, code) = await client.SendAsync(SignOnCalls.SignOut(), cancel).ConfigureAwait(false);
            run.Say(client.Unconfirmed is { } regions ? UnconfirmedAccess.Describe(regions) : "signed out");
            return code;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            run.Say("the sign-in had ended already");
            return ExitCode.Ok;
        }
        catch (CliException e)
        {
            throw new CliException($"the token is removed from the profile, but its sign-in could not be ended: {e.Message}", e.ExitCode);
        }
    }
}
