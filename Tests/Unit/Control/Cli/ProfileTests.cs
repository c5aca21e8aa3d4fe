using Federation.Cli;
using Federation.Cli.Profiles;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Cli;

/// <summary>Profiles: where commands go, as whom, and what happens when a region is lost.</summary>
public sealed class ProfileTests : IAsyncLifetime
{
    private readonly Workstation _user = new();
    private FakeService _eu = null!;
    private FakeService _us = null!;

    public async ValueTask InitializeAsync()
    {
        (_eu, _us) = (await RegionAsync(), await RegionAsync());
        var token = _user.Save("token", "secret");
        await _user.OkAsync($"profile create prod --region eu={_eu.Url} --region us={_us.Url} --token-file {token}");
    }

    [Fact]
    public async Task Options_precede_the_environment_which_precedes_the_profile()
    {
        await _user.OkAsync($"profile create test --region us={_us.Url}");
        await _user.OkAsync("region nodes");
        Assert.Equal("Bearer secret", _eu.Requests.Last().Headers["Authorization"]);
        (_user.Variables["FED_PROFILE"], _user.Variables["FED_TOKEN_FILE"]) = ("test", _user.Save("other", "other"));
        await _user.OkAsync("region nodes");
        await _user.OkAsync("region nodes --profile prod");
        Assert.Single(_us.Requests);
        Assert.Equal("Bearer other", _eu.Requests.Last().Headers["Authorization"]);
    }

    [Fact]
    public async Task The_token_goes_only_to_the_addresses_of_its_profile()
    {
        await using var other = await RegionAsync();
        await _user.OkAsync($"region nodes --url {other.Url}");
        await _user.OkAsync($"region nodes --url {_us.Url}");
        await _user.FailsAsync(2, "is not an address of the profile prod", $"region nodes --url {other.Url} --profile prod");
        Assert.DoesNotContain("Authorization", Assert.Single(other.Requests).Headers.Keys);
        Assert.Equal("Bearer secret", Assert.Single(_us.Requests).Headers["Authorization"]);
    }

    [Theory]
    [InlineData("stopped")]
    [InlineData("hangs")]
    [InlineData("no control node")]
    public async Task A_change_goes_to_the_next_region_if_the_first_is_lost(string how)
    {
        _eu.Handler = http =>
        {
            http.Response.StatusCode = 502;
            return Task.Delay(how == "hangs" ? Timeout.Infinite : 0, http.RequestAborted);
        };
        await (how == "stopped" ? _eu.StopAsync() : Task.CompletedTask);
        Assert.Matches(@"eu \(.*\) is unreachable: .* Using us", (await _user.OkAsync("region forget eu node")).Errors);
        Assert.DoesNotContain(_eu.Requests, static request => request.Method != "GET");
        Assert.Single(_us.Requests, static request => request.Method == "DELETE");
    }

    [Fact]
    public async Task A_slow_region_is_used_if_no_other_is_left()
    {
        var choice = new RegionChoice(
            [new("eu", $"{_eu.Url}"), new("us", $"{_us.Url}")],
            static (_, patience, _) => Task.FromResult(patience < TimeSpan.FromSeconds(20) ? "no answer" : null),
            static _ => { });
        Assert.Equal(_us.Url, await choice.ChooseAsync(isRegional: false, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task After_a_broken_connection_a_read_is_repeated_and_a_change_is_not()
    {
        _eu.Handler = http =>
        {
            if (http.Request.Path != "/v1/whoami")
            {
                http.Abort();
            }

            return Task.CompletedTask;
        };
        await _user.FailsAsync(7, "Whether the change was made is not known", "region forget eu node");
        Assert.Single(_eu.Requests, static request => request.Method == "DELETE");
        Assert.Empty(_us.Requests);
        Assert.Contains("Using us", (await _user.OkAsync("region nodes")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_about_the_first_region_do_not_run_in_another()
    {
        await _eu.StopAsync();
        string[] commands =
        [
            "status --ready", "cluster status", "cluster balance", "restore", "topic create t", "topic reassign t --cancel",
            "bundle create b --prefix b-", "tenant create acme --topic t", "consume t",
        ];
        foreach (var command in commands)
        {
            await _user.FailsAsync(7, $"To run it in us, add --url http://{_us.Url.Authority}", command);
        }

        Assert.All(_us.Requests, static request => Assert.Equal("/v1/whoami", request.Target));
        await _user.RunAsync("topic create t --home us");
        Assert.Equal("POST", _us.Requests.Last().Method);
        await _user.OkAsync($"profile set --region eu={_eu.Url} --region eu={_us.Url}");
        await _user.OkAsync("status --ready");
        await _us.StopAsync();
        await _user.FailsAsync(7, "no address of the profile answers", "region nodes");
    }

    [Fact]
    public async Task A_new_profile_learns_the_other_regions_and_never_gives_up_TLS()
    {
        var us = new RegionStatus("us", "ready", null, [], null, $"{_us.Url}", []);
        _eu.Handler = http => http.Response.WriteAsJsonAsync(new StatusResource("eu", [us with { Name = "eu" }, us], null, []));
        await _user.OkAsync($"profile create new --url {_eu.Url} --tenant acme");
        await _user.OkAsync("profile use new");
        await _user.OkAsync("profile delete prod");
        Assert.EndsWith("SIGN-IN\nnew\tyes\teu,us\tacme\tnone\n", (await _user.OkAsync("profile list")).Output, StringComparison.Ordinal);
        Assert.Contains("tenant\t-", (await _user.OkAsync("profile set --tenant", "")).Output, StringComparison.Ordinal);
        await _user.FailsAsync(3, "there is no profile 'prod'", "profile use prod");
        await _user.FailsAsync(5, "exists", $"profile create new --url {_eu.Url}");
        Assert.Null(ProfileOptions.AddressOf(us, new("https://localhost")));
        Assert.Equal("https://localhost:2", ProfileOptions.AddressOf(us with { Https = "https://localhost:2" }, new("https://localhost")));
    }

    [Fact]
    public async Task Only_its_owner_sees_a_saved_token()
    {
        var store = new ProfileStore(_user.PathOf("profiles.json"));
        store.Change(static file => file.With("prod", file.Find("prod") with { Token = "hidden" }));
        Assert.DoesNotContain("hidden", (await _user.OkAsync("profile show -o json")).Output, StringComparison.Ordinal);
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(store.FileName));
            File.SetUnixFileMode(store.FileName, UnixFileMode.UserRead | UnixFileMode.OtherRead);
            await _user.FailsAsync(2, "chmod 600", "region nodes");
        }
    }

    [Fact]
    public void A_damaged_file_is_read_or_refused_with_a_reason()
    {
        var (store, random) = (new ProfileStore(_user.PathOf("profiles.json")), new Random(61));
        var text = File.ReadAllText(store.FileName);
        string[] pieces = ["", "null", "[]", "{}", "\"", "null,"];
        for (var round = 0; round < 1000; round++)
        {
            var at = random.Next(text.Length);
            var damaged = text[..at] + pieces[random.Next(pieces.Length)] + text[random.Next(at, text.Length)..];
            Assert.True(Xunit.Record.Exception(() => store.Parse(damaged)) is null or CliException, damaged);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _eu.DisposeAsync();
        await _us.DisposeAsync();
        _user.Dispose();
    }

    private static Task<FakeService> RegionAsync() => Fed.ServerAsync(200, "application/json", """{"nodes":[]}""");
}
