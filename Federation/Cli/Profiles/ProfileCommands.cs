using System.CommandLine;

namespace Federation.Cli.Profiles;

/// <summary>A profile as it is printed: without its token.</summary>
internal sealed record ProfileView(string Name, bool Current, ProfileRegion[] Regions, string? Tenant, string? Authority, string SignIn);

/// <summary>`fed profile …`.</summary>
internal static class ProfileCommands
{
    private const int MaxNameChars = 64;

    private static readonly Argument<string> Name = new("name") { Description = "The profile" };

    private static readonly Argument<string?> OptionalName = new("name")
    {
        Description = "The profile (default: the one in use)", Arity = ArgumentArity.ZeroOrOne,
    };

    public static Command Build() => new("profile", "Saves the addresses of a federation's regions, your sign-in and a default tenant")
    {
        ProfileOptions.AddTo(new("create", "Creates a profile. Without --region, asks the region at --url for the others") { Name })
            .Runs(CreateAsync),
        ProfileOptions.AddTo(new("set", "Changes a profile. An empty value removes a setting") { OptionalName, ProfileOptions.Discover })
            .Runs(SetAsync),
        Local(new("use", $"Chooses the profile of the next commands. `{ProfileFile.None}` chooses no profile") { Name }, Use),
        Local(new("list", "All profiles"), List),
        Local(new("show", "One profile, without its token") { OptionalName }, Show),
        Local(new("delete", "Deletes a profile, with its token") { Name }, Delete),
    };

    private static Command Local(Command command, Action<ParseResult, Invocation> action) => command.Runs((parsed, _) =>
    {
        action(parsed, Invocation.Of(parsed));
        return Task.FromResult(ExitCode.Ok);
    });

    private static async Task<int> CreateAsync(ParseResult parsed, CancellationToken cancel)
    {
        var (run, name) = (Invocation.Of(parsed), parsed.GetValue(Name)!);
        if (name is "" or ProfileFile.None or { Length: > MaxNameChars } || !name.All(
            static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.'))
        {
            throw new CliException(
                $"a profile's name has 1 to {MaxNameChars} letters, digits, dots, hyphens and underscores, and is not {ProfileFile.None}",
                ExitCode.Usage);
        }

        var profile = await ProfileOptions.ApplyAsync(parsed, before: null, cancel).ConfigureAwait(false);
        run.Store.Change(file => file.Profiles.ContainsKey(name)
            ? throw new CliException($"the profile {name} exists. `fed profile set {name}` changes it", ExitCode.Conflict)
            : file.With(name, profile));
        var use = Print(parsed, name).Current ? "Commands use it from now on" : $"`fed profile use {name}` chooses it";
        run.Say($"the profile is saved in {run.Store.FileName}. {use}");
        return ExitCode.Ok;
    }

    private static async Task<int> SetAsync(ParseResult parsed, CancellationToken cancel)
    {
        var run = Invocation.Of(parsed);
        var name = NameOf(parsed, run);
        var profile = await ProfileOptions.ApplyAsync(parsed, run.Store.Read().Find(name), cancel).ConfigureAwait(false);
        run.Store.Change(file => file.With(name, profile));
        Print(parsed, name);
        return ExitCode.Ok;
    }

    private static void Use(ParseResult parsed, Invocation run)
    {
        var name = parsed.GetValue(Name) is not ProfileFile.None and var named ? named : null;
        run.Store.Change(file => (name is null ? file : file.With(name, file.Find(name))) with { Current = name });
        run.Say(name is null ? "commands use no profile" : $"commands use the profile {name}");
        foreach (var variable in (string[])["FED_PROFILE", "FED_URL", "FED_TENANT", "FED_TOKEN", "FED_TOKEN_FILE"])
        {
            if (run.Variable(variable) is not null)
            {
                run.Say($"{variable} is set, and takes precedence");
            }
        }
    }

    private static void Delete(ParseResult parsed, Invocation run)
    {
        var name = parsed.GetValue(Name)!;
        run.Store.Read().Find(name);
        run.Store.Change(file => file.Without(name));
        run.Say($"the profile {name} is deleted");
    }

    private static void List(ParseResult parsed, Invocation run)
    {
        var file = run.Store.Read();
        ProfileView[] all = [.. file.Profiles.Keys.Order(StringComparer.Ordinal).Select(name => ViewOf(run, file, name))];
        var rows = all.Select(static one => new[]
        {
            one.Name, one.Current ? "yes" : "no", string.Join(',', one.Regions.Select(static at => at.Name ?? at.Url).Distinct()),
            one.Tenant ?? "-", one.SignIn,
        });
        string[] columns = ["NAME", "IN USE", "REGIONS", "DEFAULT TENANT", "SIGN-IN"];
        Output.Print(all, ProfileJson.Default.ProfileViewArray, CommandTree.FormatOf(parsed), columns, rows, run.Output);
        Output.SayIfEmpty(parsed, all, "There are no profiles. `fed profile create NAME --url ADDRESS` creates one.");
    }

    private static void Show(ParseResult parsed, Invocation run) => Print(parsed, NameOf(parsed, run));

    private static ProfileView Print(ParseResult parsed, string name)
    {
        var run = Invocation.Of(parsed);
        var view = ViewOf(run, run.Store.Read(), name);
        string[][] rows =
        [
            ["name", name], .. view.Regions.Select(static region => new[] { "region", $"{region}" }),
            ["tenant", view.Tenant ?? "-"], ["authority", view.Authority ?? "-"], ["sign-in", view.SignIn],
        ];
        Output.Print(view, ProfileJson.Default.ProfileView, CommandTree.FormatOf(parsed), ["FIELD", "VALUE"], rows, run.Output);
        return view;
    }

    private static string NameOf(ParseResult parsed, Invocation run) =>
        parsed.GetValue(OptionalName) ?? run.NamedProfile ?? run.Store.Read().Current
        ?? throw new CliException("no profile is in use, so name one. See `fed profile list`.", ExitCode.Usage);

    private static ProfileView ViewOf(Invocation run, ProfileFile file, string name)
    {
        var profile = file.Find(name);
        var signIn = profile switch
        {
            { Token: not null } => "a saved token",
            { TokenFile: { } path } => $"the token in {path}",
            { Certificate: { } path } => $"the certificate in {path}",
            _ => "none",
        };
        return new(name, name == (run.NamedProfile ?? file.Current), profile.Regions, profile.Tenant, profile.Authority, signIn);
    }
}
