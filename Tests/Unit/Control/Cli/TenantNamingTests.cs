using System.CommandLine;
using System.Text.Json;
using Federation.Cli;
using Federation.Cli.Profiles;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Cli;

/// <summary>Runs each command with each way to name a tenant, and looks at what a region gets.</summary>
public sealed class TenantNamingTests : IAsyncLifetime
{
    private readonly Workstation _user = new();
    private FakeService _region = null!;

    public async ValueTask InitializeAsync()
    {
        _region = await FakeService.StartAsync("control");
        _region.Handler = AnswerAsync;
        _user.Save("s.avsc", "\"string\"");
        _user.Save("export.jsonl", """
            {"kind":"registry","format":1}
            {"kind":"schema","subject":"s","version":1,"id":1,"schema":"{}"}
            {"kind":"end","schemas":1,"settings":0}
            """);
        _user.Save("tenants.yaml", "tenant: acme\n---\ntenant: globex\n");
        foreach (var tenant in (string[])["acme", "globex"])
        {
            var credential = new IssuedCredential
            {
                Tenant = tenant, Name = "app", Principal = "app", Username = $"{tenant}.app", Password = "secret",
                SecurityProtocol = "SASL_PLAINTEXT", Mechanism = "SCRAM-SHA-512", Bootstrap = new() { ["own"] = _region.Url.Authority },
                Registries = tenant == "acme" ? new() { ["own"] = $"{_region.Url}registry/tenants/acme" } : null,
            };
            _user.Save($"{tenant}.json", JsonSerializer.Serialize(credential, TenantJson.Default.IssuedCredential));
        }
    }

    [Fact]
    public void Each_command_has_a_case()
    {
        var own = Below(CommandOf("--help")).Where(static command => command is { Action: not null, TreatUnmatchedTokensAsErrors: true });
        var missing = own.Except(TenantCases.All.Select(CommandOf)).Select(CommandTree.PathOf).ToList();
        Assert.True(missing.Count == 0, $"add these commands to {nameof(TenantCases)}: {string.Join(", ", missing)}");

        static IEnumerable<Command> Below(Command command) => command.Subcommands.SelectMany(Below).Append(command);
    }

    [Fact]
    public Task The_option_names_the_tenant_wherever_it_stands() => Assert.AllAsync(TenantCases.All.Except(TenantCases.None), async line =>
    {
        var named = await RunAsync($"{line} --tenant acme");
        Assert.True(named.Effect.Contains("acme", StringComparison.Ordinal), $"{named}");
        Assert.DoesNotContain("globex", named.Requests, StringComparison.Ordinal);
        Assert.Equal(named, await RunAsync($"--tenant acme {line}"));
        Assert.Equal(named, await RunAsync($"{line} --tenant acme", profile: "globex", variable: "globex"));
        Refused("different values", await RunAsync($"--tenant globex {line} --tenant acme"));
        if (TenantUsages.ArgumentOf(CommandOf(line)) is not null)
        {
            var withArgument = line.Insert(TenantUsages.NameOf(CommandOf(line)).Length, " acme");
            Assert.Equal(named, await RunAsync(withArgument, profile: "globex"));
            Refused("name different tenants", await RunAsync($"{withArgument} --tenant globex"));
        }
    });

    [Fact]
    public Task A_default_tenant_is_as_good_as_the_option() =>
        Assert.AllAsync(TenantCases.One.Concat([.. TenantCases.Lists, .. TenantCases.Records]), async line =>
        {
            var named = (await RunAsync($"{line} --tenant acme")).Requests;
            Assert.Contains("acme", named, StringComparison.Ordinal);
            Assert.Equal(named, (await RunAsync(line, profile: "acme")).Requests);
            Assert.Equal(named, (await RunAsync(line, profile: "globex", variable: "acme")).Requests);
        });

    [Fact]
    public Task A_list_says_that_it_shows_only_the_default_tenant() => Assert.AllAsync(TenantCases.Lists, async line =>
    {
        Assert.Contains("--all-tenants shows all", (await RunAsync(line, profile: "acme")).Run.Errors, StringComparison.Ordinal);
        Assert.Equal(await RunAsync(line), await RunAsync($"{line} --all-tenants", profile: "acme"));
    });

    [Fact]
    public Task A_default_tenant_narrows_no_failover_and_is_never_deleted() =>
        Assert.AllAsync(TenantCases.Wide.Concat(TenantCases.Explicit), async line =>
        {
            var (plain, withDefault) = (await RunAsync(line), await RunAsync(line, profile: "acme", variable: "acme"));
            Assert.Equal(plain.Effect, withDefault.Effect);
            Assert.Equal(TenantCases.Wide.Contains(line), withDefault.Run.Errors.Contains("does not limit", StringComparison.Ordinal));
        });

    [Fact]
    public Task Other_commands_refuse_a_tenant() =>
        Assert.AllAsync(TenantCases.None, async line => Refused("does not concern one tenant", await RunAsync($"{line} --tenant acme")));

    [Fact]
    public Task Operators_use_a_pass_and_never_their_token() => Assert.AllAsync(TenantCases.Records, async line =>
    {
        await RunAsync($"{line} --tenant acme --reason why");
        Assert.Equal(("/v1/tenants/acme/passes", """{"reason":"why"}"""), (_region.Requests.First().Target, _region.Requests.First().Body));
        Assert.Equal(["Pass p"], _region.Requests.Skip(1).Select(static request => request.Headers["Authorization"]).Distinct());
    });

    [Fact]
    public Task A_credential_names_its_tenant_or_is_refused() => Assert.AllAsync(TenantCases.All, async line =>
    {
        line = line.Replace(" ~/globex.json", "", StringComparison.Ordinal);
        var isLocal = line.StartsWith("client-config", StringComparison.Ordinal);
        if (!TenantCases.Records.Contains(line) && line != "doctor" && !isLocal)
        {
            Refused("takes no --credential", await RunAsync($"{line} --credential ~/acme.json"));
            return;
        }

        Refused("one of tenant acme, not of globex", await RunAsync($"{line} --credential ~/acme.json --tenant globex"));
        if (isLocal)
        {
            return;
        }

        Refused("one of tenant acme, not of globex", await RunAsync($"{line} --tenant globex", credential: "acme"));

        // That command needs a gateway: see RecordsOfTenantsTests.
        if (line != "consume t")
        {
            await SignsInAsync("acme", RunAsync($"{line} --credential ~/acme.json", variable: "globex", credential: "globex"));
            await SignsInAsync("acme", RunAsync(line, profile: "globex", credential: "acme"));
            await SignsInAsync("globex", RunAsync($"--credential ~/globex.json {line} --tenant globex"));
        }
    });

    [Theory]
    [InlineData("schema list --credential ~/acme.json --user a:b", "use only one of")]
    [InlineData("schema list --tenant acme --user globex.app:b", "one of tenant globex, not of acme")]
    [InlineData("schema list --tenant acme --registry ADDRESS", "a pass is for the region's own registry")]
    [InlineData("consume t --tenant acme --group g", "need --credential")]
    [InlineData("failover --region eu --cluster c --tenant acme", "use --tenant or --cluster")]
    [InlineData("topic list --tenant acme --all-tenants", "is for lists")]
    [InlineData("traffic globex/t --tenant acme", "name different tenants")]
    public async Task Ways_that_conflict_are_an_error(string line, string reason) => Refused(reason, await RunAsync(line));

    public async ValueTask DisposeAsync()
    {
        await _region.DisposeAsync();
        _user.Dispose();
    }

    private static Command CommandOf(string line) => CommandTree.Parse(line.Split(' ')).CommandResult.Command;

    private static void Refused(string reason, Outcome outcome) =>
        Assert.True(outcome is { Run.Code: 2, Requests: "" } && outcome.Run.Errors.Contains(reason, StringComparison.Ordinal),
            $"{outcome}");

    private static Task AnswerAsync(HttpContext http)
    {
        object? answer = http.Request.Path.Value switch
        {
            "/v1/tenants/acme/passes" => new RecordPassResource("acme", "operator:a", true, DateTimeOffset.MaxValue, "Pass p"),
            "/v1/tenants" => new { tenants = Array.Empty<string>() },
            _ => null,
        };
        http.Response.StatusCode = answer is null ? 404 : 200;
        return http.Response.WriteAsJsonAsync(answer);
    }

    private async Task SignsInAsync(string tenant, Task<Outcome> running)
    {
        await running;
        var users = _region.Requests.Select(static request => request.Headers["Authorization"]).Distinct();
        Assert.Equal([$"{RegistryAccess.Basic($"{tenant}.app:secret")}"], users);
    }

    /// <param name="profile">The profile's tenant.</param>
    /// <param name="variable">FED_TENANT.</param>
    /// <param name="credential">The tenant of FED_CREDENTIAL.</param>
    private async Task<Outcome> RunAsync(string line, string? profile = null, string variable = "", string? credential = null)
    {
        var (store, plain) = (new ProfileStore(_user.PathOf("profiles.json")), new Profile { Regions = [new("eu", $"{_region.Url}")] });
        store.Change(_ => new ProfileFile([]).With("used", plain with { Tenant = profile, Token = "token" }).With("other", plain));
        _user.Variables["FED_TENANT"] = variable;
        _user.Variables["FED_CREDENTIAL"] = credential is null ? "" : _user.PathOf($"{credential}.json");
        _region.Requests.Clear();
        var operators = _user.Save("operators", "");
        line = line.Replace("ADDRESS", _region.Url.Authority, StringComparison.Ordinal);
        var run = await _user.RunAsync(line.Replace("~", _user.PathOf(""), StringComparison.Ordinal));

        // The time that is left differs between two runs, and so does a new operator's token.
        var requests = _region.Requests.Select(static one => $"{one.Method} {one.Target} {WithoutTimeout(one.Body)}\n").Order();
        var saved = File.ReadAllText(operators).Split(' ').ElementAtOrDefault(3);
        return new(saved is null ? run : new(run.Code, saved, ""), string.Concat(requests));

        static string WithoutTimeout(string body) => System.Text.RegularExpressions.Regex.Replace(body, "\"timeoutMs\":[0-9]+", "");
    }

    private sealed record Outcome(FedRun Run, string Requests)
    {
        /// <summary>What the command has sent; if it has sent no tenant, what it has printed.</summary>
        public string Effect => Requests is "" or "GET /v1/tenants \n" ? $"{Run}" : Requests;
    }
}
