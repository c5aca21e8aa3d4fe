using System.Diagnostics;
using Loadtests.Scenarios;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Load;

public sealed class LoadCommandTests
{
    [Fact]
    public async Task Nothing_is_created_in_a_region_whose_clients_need_a_credential()
    {
        await using var region = await FakeService.StartAsync("region");
        region.Handler = http => SendRegionsAsync(http, region, kafka: "");
        using var target = await LoadTarget.FindAsync(new LoadOptions { Url = region.Url }, CancellationToken.None);
        await Assert.ThrowsAsync<LoadException>(() => target.CreateTopicAsync("t", 1, [], CancellationToken.None));
        Assert.DoesNotContain(region.Requests, static request => request.Target == "/v1/topics");
    }

    [Fact]
    public async Task A_refusal_of_the_region_is_shown_in_its_own_words()
    {
        await using var region = await FakeService.StartAsync("region");
        region.Handler = static http =>
        {
            http.Response.StatusCode = StatusCodes.Status401Unauthorized;
            return http.Response.WriteAsJsonAsync(new Problem("Unauthorized", 401, "a token is required"), ControlJson.Default.Problem, "application/problem+json");
        };
        var refused = await Assert.ThrowsAsync<LoadException>(() => LoadTarget.FindAsync(new LoadOptions { Url = region.Url }, CancellationToken.None));
        Assert.EndsWith(": a token is required", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_region_that_ends_the_connection_is_not_a_broken_promise()
    {
        await using var region = await FakeService.StartAsync("region");
        region.Handler = http =>
        {
            if (http.Request.Path == "/v1/regions")
            {
                return SendRegionsAsync(http, region, kafka: "127.0.0.1:1");
            }

            http.Abort();
            return Task.CompletedTask;
        };
        Assert.Equal(LoadCommand.CannotRun, await LoadCommand.RunAsync(["produce", "--url", region.Url.OriginalString]));
        Assert.Contains(region.Requests, static request => request.Target == "/v1/topics");
    }

    /// <summary>`timeout`, CI jobs and containers end a program with SIGTERM.</summary>
    [Fact]
    public async Task A_load_that_is_ended_while_the_region_creates_its_topic_deletes_the_topic()
    {
        var isCreating = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var region = await FakeService.StartAsync("region");
        region.Handler = http =>
        {
            if (http.Request.Path == "/v1/regions")
            {
                return SendRegionsAsync(http, region, kafka: "127.0.0.1:1");
            }

            if (HttpMethods.IsDelete(http.Request.Method))
            {
                return Task.CompletedTask;
            }

            isCreating.TrySetResult();
            return Task.Delay(Timeout.Infinite, http.RequestAborted);
        };
        string[] command = [Path.Combine(AppContext.BaseDirectory, "Loadtests.dll"), "load", "produce", "--url", region.Url.OriginalString];
        using var load = Process.Start(new ProcessStartInfo("dotnet", command) { RedirectStandardError = true })!;
        await Task.WhenAny(isCreating.Task, load.WaitForExitAsync());
        using var signal = Process.Start("sh", ["-c", $"kill -TERM {load.Id}"]);
        await load.WaitForExitAsync();
        Assert.Equal(1, load.ExitCode);
        Assert.Matches("^DELETE /v1/topics/load-produce-", region.Requests.Select(static request => $"{request.Method} {request.Target}").Last());
    }

    [Fact]
    public async Task Load_tests_use_the_operators_certificate()
    {
        string[] command = [Path.Combine(AppContext.BaseDirectory, "Loadtests.dll"), "load", "produce"];
        var start = new ProcessStartInfo("dotnet", command) { RedirectStandardError = true, Environment = { ["FED_CERTIFICATE"] = "missing.pem" } };
        using var load = Process.Start(start)!;
        Assert.StartsWith("load: FED_CERTIFICATE names missing.pem", await load.StandardError.ReadToEndAsync(), StringComparison.Ordinal);
    }

    private static Task SendRegionsAsync(HttpContext http, FakeService region, string kafka) =>
        http.Response.WriteAsJsonAsync(new RegionList([new("eu", kafka, "127.0.0.1:1", region.Url.OriginalString, Ready: true)]), ControlJson.Default.RegionList);
}
