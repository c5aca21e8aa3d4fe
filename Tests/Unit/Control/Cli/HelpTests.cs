using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Federation.Cli;
using Federation.Standalone.Up;

namespace Tests.Unit.Cli;

/// <summary>The help of `fed`, and the commands in it and in the documents.</summary>
public sealed partial class HelpTests
{
    [Fact]
    public async Task The_help_of_a_command_ends_with_its_examples()
    {
        var run = await Fed.RunAsync("topic", "alter", "--help");
        Assert.Equal(0, run.Code);
        Assert.EndsWith(
            "Examples:\n  fed topic alter flights --config retention.ms=30d --delete-config retention.bytes\n"
                + "  fed topic alter flights --partitions 12\n  fed topic alter flights --failover auto\n  fed topic alter flights --mirror ap\n\n",
            run.Output,
            StringComparison.Ordinal);
        Assert.Equal(run, await Fed.RunAsync("help", "topic", "alter"));
    }

    [Fact]
    public async Task Without_a_command_fed_lists_all_of_them()
    {
        var run = await Fed.RunAsync();
        Assert.Equal((2, ""), (run.Code, run.Errors));
        Assert.All(["up", "run", "control", "load", "topic", "completion"], command => Assert.Matches($"\n  {command}[ ,]", run.Output));
        Assert.Matches(@"\nMonitor and troubleshoot:\n  status ", run.Output);
    }

    [Fact]
    public void Examples_can_run() => Assert.All(Examples.All, static example => Assert.Empty(ErrorsIn(example)));

    [Fact]
    public void Commands_in_documents_can_run()
    {
        var root = Root();
        var manual = Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories);
        string[] documents = [Path.Combine(root, "README.md"), Path.Combine(root, "CONTRIBUTING.md"), .. manual];
        var commands = documents.SelectMany(static document => ShellBlock().Matches(File.ReadAllText(document))).SelectMany(static block => Command().Matches(block.Value))
            .Select(static match => match.Value).ToList();
        Assert.NotEmpty(commands);
        Assert.All(commands, static command => Assert.Empty(ErrorsIn(command)));

        // An interactive zsh refuses a pattern that matches no file.
        Assert.All(commands, static command => Assert.DoesNotMatch(UnquotedPattern(), command));
    }

    /// <summary>The errors in a command, without its redirection.</summary>
    private static IReadOnlyList<string> ErrorsIn(string line)
    {
        var words = CommandLineParser.SplitCommandLine(line).Skip(1).TakeWhile(static word => word is not (">" or "|")).ToArray();
        return words is ["up" or "run" or "control", ..] ? [.. UpCommand.Parse(words).Errors.Select(static error => error.Message)] : CommandTree.ErrorsIn(words);
    }

    [GeneratedRegex("^ *```sh$.*?^ *```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ShellBlock();

    [GeneratedRegex(@"(?<=^ *(\./)?)fed (?!load ).*$", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex("""^[^"'#]*(["'][^"']*["'][^"'#]*)*[*?]""")]
    private static partial Regex UnquotedPattern();

    private static string Root()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Federation.sln")))
        {
            folder = Path.GetDirectoryName(folder) ?? throw new InvalidOperationException("no folder above this assembly has Federation.sln");
        }

        return folder;
    }
}
