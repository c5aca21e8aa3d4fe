using System.CommandLine;
using System.CommandLine.Completions;

namespace Federation.Cli;

/// <summary>`fed completion`: a script with which a shell completes commands, options, and the values of options that have a fixed set of them.</summary>
internal static class CompletionCommand
{
    private const string Zsh = "zsh";

    // This makes the functions for bash available in zsh.
    private const string ForZsh = "(( $+functions[compdef] )) || { autoload -U compinit && compinit; }\nautoload -U +X bashcompinit && bashcompinit\n";

    public static Command Build()
    {
        var shell = new Argument<string>("shell") { Description = "The shell that reads the script" };
        shell.OneOf("bash", Zsh);
        return new Command("completion", "Prints a script that completes commands and options in bash or zsh: source <(fed completion bash)") { shell }.Runs((parsed, _) =>
        {
            parsed.InvocationConfiguration.Output.Write((parsed.GetValue(shell) == Zsh ? ForZsh : "") + Script(parsed.RootCommandResult.Command));
            return Task.FromResult(ExitCode.Ok);
        });
    }

    /// <summary>The script for bash. Its variables have names that are not special in zsh, as `path`, `commands` and `options` are.</summary>
    private static string Script(Command root)
    {
        var commands = WithSubcommands(root).ToList();
        var options = commands.SelectMany(static command => command.Options).GroupBy(static option => option.Name).Where(static same => !same.Any(IsFlag));
        return $$"""
            _fed() {
            local now=${COMP_WORDS[COMP_CWORD]} last=${COMP_WORDS[COMP_CWORD-1]} at={{root.Name}} names flags i
            COMPREPLY=()
            for ((i = 1; i < COMP_CWORD; i++)); do
            case "$at ${COMP_WORDS[i]}" in
            {{string.Join('\n', commands.Skip(1).Select(Position))}}
            esac
            done
            case "$last" in
            {{string.Join('\n', options.Select(Values))}}
            esac
            case "$at" in
            {{string.Join('\n', commands.Select(Words))}}
            esac
            [[ $now == -* ]] && names=$flags
            COMPREPLY=($(compgen -W "$names" -- "$now"))
            }
            complete -o default -F _fed fed

            """;
    }

    private static IEnumerable<Command> WithSubcommands(Command command) => command.Subcommands.SelectMany(WithSubcommands).Prepend(command);

    /// <summary>Whether an option takes no value.</summary>
    private static bool IsFlag(Option option) => option.ValueType == typeof(bool) || option.Arity.MaximumNumberOfValues == 0;

    /// <summary>Finds a command by its names, after those of the commands before it.</summary>
    private static string Position(Command command)
    {
        var path = CommandTree.PathOf(command);
        var parent = path[..^command.Name.Length];
        return $"{string.Join('|', command.Aliases.Prepend(command.Name).Select(name => $"\"{parent}{name}\""))}) at=\"{path}\" ;;";
    }

    /// <summary>The values of an option. For others, the shell completes the names of files.</summary>
    private static string Values(IGrouping<string, Option> same)
    {
        var names = string.Join('|', same.SelectMany(static option => option.Aliases.Prepend(option.Name)).Distinct());
        var values = string.Join(' ', same.SelectMany(static option => option.GetCompletions(CompletionContext.Empty)).Select(static item => item.Label).Distinct());
        return $"{names}) COMPREPLY=($(compgen -W \"{values}\" -- \"$now\")); return ;;";
    }

    /// <summary>What may follow a command.</summary>
    private static string Words(Command command)
    {
        var names = command.Subcommands.Select(static below => below.Name)
            .Concat(command.Arguments.SelectMany(static argument => argument.GetCompletions(CompletionContext.Empty)).Select(static item => item.Label));
        var flags = CommandTree.OptionsOf(command).Select(static option => option.Name);
        return $"\"{CommandTree.PathOf(command)}\") names=\"{string.Join(' ', names)}\" flags=\"{string.Join(' ', flags)}\" ;;";
    }
}
