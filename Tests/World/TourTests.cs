using System.Text.RegularExpressions;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Types the `sh` blocks of the README and then of the tour into a terminal, against one `fed up`. Each command has to succeed. If a block
/// without a language follows, the commands have to print its lines. Times may differ, and `[…]` stands for any text.
/// </summary>
public sealed partial class TourTests
{
    private static readonly string[] Documents = ["README.md", "docs/start/tour.md"];

    [Fact]
    public async Task The_commands_of_the_README_and_the_tour_print_what_these_show()
    {
        RealParts.Need(OperatingSystem.IsLinux(), "Linux");
        RealParts.Program("script");
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        foreach (var document in Documents)
        {
            var text = await File.ReadAllTextAsync(Path.Combine(SourceTree.Root, document));
            var steps = Step().Matches(text);
            Assert.Equal(text.Split("```sh").Length - 1, steps.Count);
            Assert.Equal("./fed up\n", steps[0].Groups["commands"].Value);
            foreach (var step in steps.Skip(1))
            {
                var shown = step.Groups["output"] is { Success: true } output ? output.Value : "[…]";
                await RunAsync(federation, step.Groups["commands"].Value.TrimEnd().Split('\n'), shown);
            }
        }

        Assert.Equal(0, await federation.StopAsync());
    }

    private static async Task RunAsync(FederationProcess federation, string[] commands, string shown)
    {
        var (before, last) = ("", "");
        foreach (var command in commands[..^1])
        {
            before += await TypeAsync(federation, command);
        }

        var parts = Normalize(shown).Split("[…]", StringSplitOptions.TrimEntries).Select(Regex.Escape);
        var expected = new Regex($"^{string.Join(".*", parts)}$");
        string Difference() => $"{string.Join('\n', commands)}\nprinted\n{before}{last}\nand not\n{shown}\n{federation.Output}";

        // A test types faster than a reader, so it may look before a change has reached the other region.
        await Wait.UntilAsync(
            async () =>
            {
                last = await TypeAsync(federation, commands[^1]);
                var isShown = expected.IsMatch(Normalize(before + last));
                Assert.True(isShown || OnlyReads().IsMatch(commands[^1]), Difference());
                return isShown;
            },
            TimeSpan.FromMinutes(1),
            Difference);
    }

    /// <summary>Returns what a terminal shows. `fed` prints other tables into a pipe.</summary>
    private static async Task<string> TypeAsync(FederationProcess federation, string command)
    {
        var line = $"stty cols 160; {command.Replace("./fed ", "dotnet \"$PROGRAM\" ", StringComparison.Ordinal)}";
        var variables = new Dictionary<string, string>
        {
            ["PROGRAM"] = Run.Fed, ["FED_URL"] = federation.Url("eu"), ["SHELL"] = "/bin/sh", ["TERM"] = "dumb", ["NO_COLOR"] = "1",
        };
        var printed = await Run.AsyncOk("script", ["--quiet", "--return", "--command", line, "/dev/null"], input: "", variables);

        // Text after a carriage return replaces the line, which is how a progress bar disappears.
        return string.Join('\n', printed.Split('\n').Select(static each => each.TrimEnd('\r').Split('\r')[^1]));
    }

    private static string Normalize(string text) => Blanks().Replace(Time().Replace(text, "TIME"), " ").Trim();

    [GeneratedRegex(@"^```sh\n(?<commands>.*?)^```\n(\n*```\n(?<output>.*?)^```\n)?", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Step();

    [GeneratedRegex(@"^\./fed (status|moves|failover plan|\w+ (describe|list)|consume(?!.*--group))")]
    private static partial Regex OnlyReads();

    [GeneratedRegex(@"\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\b\d[\d.]* ?(ms|s)\b")]
    private static partial Regex Time();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
