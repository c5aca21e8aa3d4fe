using System.CommandLine;
using Federation.Cli;
using Federation.Standalone.Up;
using Loadtests.Scenarios;

namespace Tests.Unit.Manual;

/// <summary>Writes the commands of the three programs behind `fed` as Markdown.</summary>
internal static class CommandReference
{
    public static string Write(ReferencePage page)
    {
        var root = CommandTree.Parse([]).CommandResult.Command;
        var servers = UpCommand.Parse([]).CommandResult.Command.Subcommands;
        var commands = servers.UnionBy(root.Subcommands, static command => command.Name).Where(static command => !command.Hidden)
            .OrderBy(static command => command.Name, StringComparer.Ordinal).ToList();
        var index = string.Join(",\n", commands.Select(static command => $"[{command.Name}](#fed-{command.Name})"));
        return $"\n{index}\n{string.Concat(commands.Select(command => Section(page, command, "##")))}";
    }

    private static string Section(ReferencePage page, Command command, string level)
    {
        var path = CommandTree.PathOf(command);
        var text = $"\n{level} {path}\n";
        if (path == "fed load")
        {
            return $"{text}\n```\n{LoadCommand.HelpText.ReplaceLineEndings("\n")}\n```\n";
        }

        text += $"\n{ReferencePage.Escape(command.Description ?? "").TrimEnd('.')}.\n";
        var rows = command.Arguments.Where(static argument => !argument.Hidden).Select(RowOf)
            .Concat(command.Options.Where(static option => !option.Hidden).Select(RowOf)).ToList();
        if (rows.Count > 0)
        {
            text += page.Table(["argument or option", "default", "meaning"], rows);
        }

        var examples = Examples.For(command).Except(command.Subcommands.SelectMany(Examples.For)).ToList();
        if (examples.Count > 0)
        {
            text += $"\n```sh\n{string.Join('\n', examples)}\n```\n";
        }

        return text + string.Concat(command.Subcommands.Where(static sub => !sub.Hidden).Select(sub => Section(page, sub, "###")));
    }

    private static string?[] RowOf(Argument argument) =>
    [
        $"`{argument.Name.ToUpperInvariant()}{(argument.Arity.MaximumNumberOfValues > 1 ? "…" : "")}`",
        DefaultOf(argument.HasDefaultValue ? argument.GetDefaultValue() : null, argument.Arity.MinimumNumberOfValues > 0),
        argument.Description ?? "",
    ];

    private static string?[] RowOf(Option option)
    {
        // The page must not depend on the environment in which it is generated.
        var isFromVariable = option.Description?.Contains("FED_", StringComparison.Ordinal) == true;
        var value = option.ValueType == typeof(bool) ? "" : " VALUE";
        return
        [
            $"`{string.Join(", ", option.Aliases.Prepend(option.Name))}{value}`",
            DefaultOf(option.HasDefaultValue && !isFromVariable ? option.GetDefaultValue() : null, option.Required),
            option.Description ?? "",
        ];
    }

    private static string DefaultOf(object? value, bool isRequired) => value switch
    {
        null or false or "" => isRequired ? "required" : "",
        string[] values => DefaultOf(string.Join(',', values), isRequired),
        _ => FormattableString.Invariant($"`{value}`"),
    };
}
