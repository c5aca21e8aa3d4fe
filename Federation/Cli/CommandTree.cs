using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Federation.Cli.Machines;
using Federation.Cli.Records;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>All commands of `fed`, as a noun and a verb.</summary>
internal static class CommandTree
{
    public static readonly Option<string?> Url = new("--url")
    {
        Description = $"HTTP address of a region (or FED_URL; default: the profile's, or {HttpAddress.Default})",
        Recursive = true,
    };

    public static readonly Option<string?> ProfileOption = new("--profile")
    {
        Description = "The profile with the regions and the sign-in, or none (or FED_PROFILE; default: that of `fed profile use`)",
        Recursive = true,
    };

    private static readonly Option<string> Format = new("--output", "-o")
    {
        Description = "table or json",
        Recursive = true,
        DefaultValueFactory = _ => Output.Table,
    };

    // Options and arguments initialise themselves during the first parse. Tests run several threads, so a lock protects that.
    private static readonly Lock Parsing = new();
    private static Command? _root;

    private static Command Build()
    {
        Format.OneOf(Output.Table, Output.Json);

        // Not a RootCommand: its name is that of the program file, which users do not type.
        return new Command("fed", $"Federation's command line. {ExitCode.Help}")
        {
            new HelpOption { Action = new HelpWithExamples() },
            new VersionOption(),
            Url,
            ProfileOption,
            Format,
            OtherProgram("up", "Runs several regions in one process, for development and tests: fed up --help"),
            OtherProgram("run", "Runs a region, or some of its roles, on a machine: fed run --help"),
            OtherProgram("control", "Shows, saves and recovers the control ledger: fed control --help"),
            OtherProgram("load", "Runs load tests: fed load --help"),
            Demo.DemoCommand.Build(),
            TopicCommands.Build(),
            ProduceCommand.Build(),
            ConsumeCommand.Build(),
            BundleCommands.Build(),
            MirrorCommands.Build(),
            RegionCommands.Build(),
            ClusterCommands.Build(),
            TenantCommands.Build(),
            CredentialCommands.Build(),
            AclCommands.Build(),
            PolicyCommands.Build(),
            ClientConfigCommand.Build(),
            Clients.ClientCommands.Build(),
            MoveCommands.BuildFailover(),
            FailbackCommand.Build(),
            MoveCommands.BuildList(),
            Drills.DrillCommands.Build(),
            RestoreCommand.Build(),
            GroupCommands.Build(),
            DeadLetterCommands.Build(),
            QuotaCommands.Build(),
            ApplyCommand.Build(),
            ExportTenantsCommand.Build(),
            SchemaCommands.Build(),
            StatusCommand.Build(),
            DoctorCommand.Build(),
            TrafficCommands.BuildTraffic(),
            TrafficCommands.BuildUsage(),
            Capacity.CapacityCommand.Build(),
            InitCommand.Build(),
            CertCommand.Build(),
            Profiles.ProfileCommands.Build(),
            OperatorCommand.Build(),
            SignOn.SignInCommands.Build(),
            SignOn.LoginCommands.BuildLogin(),
            SignOn.LoginCommands.BuildLogout(),
            AccessCommands.BuildWhoAmI(),
            AccessCommands.BuildAudit(),
            CompletionCommand.Build(),
        };
    }

    /// <summary>A command of another program. The script `fed` starts that program if the command is the first word, so here it is only for the help.</summary>
    private static Command OtherProgram(string name, string description) => new Command(name, description) { TreatUnmatchedTokensAsErrors = false }
        .Runs((_, _) => throw new CliException($"`fed {name}` is another program: write all options after `fed {name}`", ExitCode.Usage));

    /// <summary>Runs a command line and returns the program's exit code.</summary>
    /// <param name="variables">The environment; null for that of the process.</param>
    public static async Task<int> RunAsync(
        string[] args, InvocationConfiguration? configuration = null, Func<string, string?>? variables = null)
    {
        configuration ??= new();
        string[] words;
        try
        {
            words = WordsOf(ResponseFiles.Expand(args, static start => Parse(WordsOf(start))));
            var typed = Parse(words);
            words = new TenantNaming(typed, new(typed, configuration, variables)).Complete(words);
        }
        catch (Exception e) when (e is CliException or InvalidDataException or IOException or UnauthorizedAccessException)
        {
            await configuration.Error.WriteLineAsync($"fed: {e.Message}").ConfigureAwait(false);
            return (e as CliException)?.ExitCode ?? ExitCode.Usage;
        }

        var parsed = Parse(words);
        if (UsageErrors.Find(parsed, words) is { Count: > 0 } errors)
        {
            await configuration.Error.WriteLineAsync(string.Join(Environment.NewLine, errors)).ConfigureAwait(false);
            return ExitCode.Usage;
        }

        if (parsed.Action is ParseErrorAction)
        {
            // Only the command is missing, so the help is the answer.
            await Parse([.. words, "--help"]).InvokeAsync(configuration).ConfigureAwait(false);
            return ExitCode.Usage;
        }

        var code = await parsed.InvokeAsync(new Invocation(parsed, configuration, variables)).ConfigureAwait(false);
        return parsed.Errors.Count > 0 ? ExitCode.Usage : code;
    }

    /// <summary>What is wrong with a command line; empty if it can run.</summary>
    internal static IReadOnlyList<string> ErrorsIn(string[] args)
    {
        try
        {
            var words = new TenantNaming(Parse(WordsOf(args)), run: null).Complete(WordsOf(args));
            return UsageErrors.Find(Parse(words), words);
        }
        catch (CliException e)
        {
            return [e.Message];
        }
    }

    /// <summary>The command as users type it, for example `fed topic create`.</summary>
    public static string PathOf(Command command) => command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{PathOf(parent)} {command.Name}" : command.Name;

    /// <summary>The options that a command takes, with those that all commands have.</summary>
    public static IEnumerable<Option> OptionsOf(Command command) => command.Options.Where(static option => !option.Hidden)
        .Concat(command.Parents.OfType<Command>().Take(1).SelectMany(OptionsOf).Where(static option => option.Recursive));

    /// <summary>The HTTP address of the region in use.</summary>
    public static string UrlOf(ParseResult parsed) => Invocation.Of(parsed).Regions.Address.OriginalString;

    /// <summary>The word after an option, also if the command line has errors; null if there is none.</summary>
    public static string? TextOf(ParseResult parsed, Option option) =>
        parsed.GetResult(option)?.Tokens is [var word, ..] ? word.Value : null;

    /// <summary>table or json.</summary>
    public static string FormatOf(ParseResult parsed) => parsed.GetValue(Format)!;

    internal static ParseResult Parse(string[] words)
    {
        lock (Parsing)
        {
            return (_root ??= TenantUsages.AddOptions(Build())).Parse(words, CommandWords.Parser);
        }
    }

    /// <summary>
    /// The words to parse. For the parser, `fed help topic` and `fed version` are options. In kcat's `-K:`, the colon is the option's value; the parser would drop it,
    /// and take the next word.
    /// </summary>
    private static string[] WordsOf(string[] args) => CommandWords.WithoutComment(args) switch
    {
        ["help", .. var command] => [.. command, "--help"],
        ["version"] => ["--version"],
        var words => [.. words.SelectMany(static word => word is "-K:" or "-K=" ? [word[..2], word[2..]] : new[] { word })],
    };

    /// <summary>Sets a command's action, which gets a client for the region's address. Errors are printed in one line.</summary>
    public static Command Does(this Command command, Func<ControlClient, ParseResult, string, CancellationToken, Task<int>> action) =>
        command.Runs(async (parsed, cancel) =>
        {
            using var client = Invocation.Of(parsed).OpenControl();
            try
            {
                var code = await action(client, parsed, parsed.GetValue(Format)!, cancel).ConfigureAwait(false);
                foreach (var warning in client.Warnings.Distinct())
                {
                    await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: warning: {warning}").ConfigureAwait(false);
                }

                if (client.Unconfirmed is { } regions)
                {
                    await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {UnconfirmedAccess.Describe(regions)}").ConfigureAwait(false);
                }

                return code;
            }
            catch (CliException e) when (e.ExitCode == ExitCode.NotFound && ListFor(parsed.CommandResult.Command) is { } list)
            {
                throw new CliException($"{e.Message.TrimEnd('.')}. See `{list}`.", e.ExitCode);
            }
        });

    /// <summary>Sets a command's action. Errors are printed in one line.</summary>
    public static Command Runs(this Command command, Func<ParseResult, CancellationToken, Task<int>> action)
    {
        command.SetAction(async (parsed, cancel) =>
        {
            try
            {
                return await action(parsed, cancel).ConfigureAwait(false);
            }
            catch (CliException e)
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {e.Message}").ConfigureAwait(false);
                return e.ExitCode;
            }
            catch (InvalidDataException e)
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {e.Message}").ConfigureAwait(false);
                return ExitCode.Usage;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A file that the user named cannot be read or written.
                await parsed.InvocationConfiguration.Error.WriteLineAsync($"fed: {e.Message}").ConfigureAwait(false);
                return ExitCode.Error;
            }
            catch (OperationCanceledException)
            {
                return ExitCode.Error;
            }
        });
        return command;
    }

    /// <summary>The command that lists the possible names for a command, as `fed topic list` for `fed topic delete`; null if there is none.</summary>
    private static string? ListFor(Command command) =>
        command.Name is not ("create" or "import") && command.Arguments.Any(static argument => argument.Name == "name")
        && command.Parents.OfType<Command>().FirstOrDefault() is { } group && group.Subcommands.Any(static sibling => sibling.Name == "list")
            ? $"{PathOf(group)} list"
            : null;
}
