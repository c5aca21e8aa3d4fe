using Tests.Unit.Cli;

namespace Tests.Unit.Health;

/// <summary>What `fed status` prints below its table, and how it ends.</summary>
public sealed class StatusCommandTests
{
    private const string Finding = """
        {"code":"link-down","severity":"warning","region":"eu","subject":{"kind":"region","name":"us"},"evidence":"no records","remedy":"Start us.","partitions":3,"more":2}
        """;

    [Theory]
    [InlineData("ready", """ "advice":[],"findings":[]""", "--check", 0, "Nothing needs to be done.\n")]
    [InlineData("degraded", """ "advice":["Start us."],"findings":[""" + Finding + "]", "--check", 9, "warning [link-down] eu: no records (and 2 more of this kind)\n  What to do: Start us.\n")]
    public async Task Findings_are_printed(string state, string rest, string option, int code, string expected)
    {
        await using var server = await Fed.ServerAsync(
            200, "application/json", $$"""{"seenFrom":"eu","regions":[{"name":"eu","state":"{{state}}","runs":[],"reasons":[]}],{{rest}}}""");
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "status", option, "--url", $"{server.Url}");
        Assert.Equal((code, expected), (run.Code, run.Output.ReplaceLineEndings("\n").Split('\n', 3)[2]));
    }
}
