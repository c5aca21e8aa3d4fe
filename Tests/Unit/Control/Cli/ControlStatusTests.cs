namespace Tests.Unit.Cli;

/// <summary>`fed control status` is in the program of the servers, and behaves as the commands of the other program.</summary>
public sealed class ControlStatusTests
{
    private const string Denied = """{"title":"Unauthorized","status":401,"detail":"no operator has this token"}""";

    [Fact]
    public async Task It_ends_with_4_if_the_region_denies_access()
    {
        await using var region = await Fed.ServerAsync(401, "application/problem+json", Denied);
        var run = await RunAsync("FED_TOKEN", "wrong", "--url", $"127.0.0.1:{region.Port}");
        Assert.Equal((4, "fed control: no operator has this token\n"), (run.Code, run.Errors.ReplaceLineEndings("\n")));
    }

    [Fact]
    public async Task A_page_of_another_server_is_not_printed()
    {
        await using var server = await Fed.ServerAsync(404, "text/html", "<html>\n</html>");
        var run = await RunAsync("NO_COLOR", "1", "--url", $"{server.Url}");
        Assert.Equal(3, run.Code);
        Assert.Matches("^fed control: [^\n]+ answered 404 Not Found. Is it the HTTP address of a region\\?\n$", run.Errors.ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("<html>")]
    [InlineData("{}")]
    public async Task Another_server_at_the_address_is_recognized(string answer)
    {
        await using var server = await Fed.ServerAsync(200, "text/html", answer);
        var run = await RunAsync("NO_COLOR", "1", "--url", $"{server.Url}");
        Assert.Equal(1, run.Code);
        Assert.Matches("^fed control: the answer of [^\n]+ cannot be read. Is it the HTTP address of a region\\? [^\n]+\n$", run.Errors.ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task A_proxy_is_not_used_for_this_machine()
    {
        await using var region = await Fed.ServerAsync(401, "application/problem+json", Denied);
        await using var proxy = await Fed.ServerAsync(502, "text/plain", "");
        await RunAsync("http_proxy", $"{proxy.Url}", "--url", $"{region.Url}");
        Assert.Equal((1, 0), (region.Requests.Count, proxy.Requests.Count));
    }

    [Fact]
    public async Task An_empty_address_in_the_environment_is_none() =>
        Assert.Contains("http://127.0.0.1:8080", (await RunAsync("FED_URL", "", "--help")).Output, StringComparison.Ordinal);

    private static async Task<FedRun> RunAsync(string variable, string value, params string[] options)
    {
        string[] command = [Path.Combine(AppContext.BaseDirectory, "Federation.Standalone.dll"), "control", "status", .. options];
        return await Programs.RunAsync(new("dotnet", command) { Environment = { [variable] = value } });
    }
}
