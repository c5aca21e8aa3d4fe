using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Tests.Browser;

/// <summary>
/// Chromium and `fed login` sign in at oidc-provider, which is on another site than the console: localhost instead of 127.0.0.1. The
/// provider redirects to the machine of us, as a load balancer might.
/// </summary>
public sealed partial class SingleSignOnTests : IAsyncDisposable
{
    private const string Start = "/console/sign-on?provider=company&next=/console/tenants";

    private static readonly string Clients = Path.Combine(SourceTree.Root, "Tests", "World", "clients");
    private static readonly string[] Regions = ["eu", "us"];
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };

    private readonly ConsoleFederation _federation = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("sign-on-").FullName;
    private readonly int _port = Ports.Free();

    private string Us => _federation.Regions.Url("us");

    private Dictionary<string, string> Variables => new() { ["FED_PROFILE_FILE"] = Path.Combine(_folder, "profiles.json") };

    private string SavedToken => $"Bearer {Token().Match(File.ReadAllText(Variables["FED_PROFILE_FILE"]))}";

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task People_with_300_groups_sign_in_over_two_machines_until_an_admin_ends_it()
    {
        RealParts.Need(Directory.Exists(Path.Combine(Clients, "node_modules", "oidc-provider")), $"oidc-provider (npm ci in {Clients})");
        var node = RealParts.Program("node");
        await StartWithoutProviderAsync();
        await using var provider = new ServerProcess([node, Path.Combine(Clients, "identity_provider.mjs"), $"{_port}", Us]);
        await using var admin = await _federation.OpenAsync();
        await AddRulesAsync(admin);
        await provider.UntilReadyAsync(() => Task.FromResult($"{provider}".Contains("listening", StringComparison.Ordinal)), "provider");

        await using var tab = await _federation.OpenAsync(token: null);
        await tab.CheckAccessibilityAsync();
        await using (var device = await LogInAsync(tab, "--url", _federation.Regions.Url("eu")))
        {
            // This fills the seconds for which a device waits.
            await CheckRefusalsAsync(tab);
            await UntilSignedInAsync(device);
        }

        var first = SavedToken;
        Assert.Contains("company:bob@example.com\tadmin\tshop", await FedAsync("whoami", "--url", Us), StringComparison.Ordinal);
        await FedAsync("logout");
        await CheckAllRegionsAsync(HttpStatusCode.Unauthorized, first, "/v1/whoami");
        await using (var redirect = await LogInAsync(tab, "--browser", "--port", $"{Ports.Free()}"))
        {
            await tab.SeeAsync("You are signed in");
            await UntilSignedInAsync(redirect);
        }

        await SignInOverTwoMachinesAsync(tab);

        await provider.StopAsync();
        await _federation.CallAsync("/v1/topics", new { name = "orders", tenant = "shop" }, SavedToken);
        await admin.GoAsync("/console/audit?tenant=shop");
        await Expect(admin.Main.Locator("tr", new() { HasText = "Create a topic" }).First).ToContainTextAsync("company:bob@example.com");
        await EndSignInsAsync(admin, tab);
    }

    private static async Task ConfirmAsync(ConsoleTab tab, string person)
    {
        await tab.Page.Locator("[name=login]").FillAsync(person);
        await tab.Page.Locator("[name=password]").FillAsync("any");
        await tab.Page.Locator("button:text-is('Sign-in')").ClickAsync();
        await tab.Page.Locator("button:text-is('Continue')").ClickAsync();
    }

    private static async Task CheckRefusalsAsync(ConsoleTab tab)
    {
        (string Person, string Reason)[] refusals =
        [
            ("wrong-issuer", "is of another issuer"), ("wrong-audience", "is meant for another service"),
            ("wrong-signature", "is not signed with a known key"), ("wrong-time", "has expired"),
            ("stranger", "No rule gives company:stranger@example.com a role"),
        ];
        await tab.GoAsync("/console");
        foreach (var (person, reason) in refusals)
        {
            await tab.Page.Context.ClearCookiesAsync();
            await tab.Page.GetByText("Sign in with company").ClickAsync();
            await ConfirmAsync(tab, person);
            await tab.SeeAsync(reason);
            Assert.DoesNotContain(await tab.Page.Context.CookiesAsync(), static cookie => cookie.Name == "federation-console");
        }
    }

    private static async Task UntilSignedInAsync(ServerProcess login)
    {
        await Wait.UntilAsync(() => Task.FromResult(login.HasExited), ConsoleTab.Limit, login.ToString);
        Assert.True(login.ExitCode == 0, $"{login}");
    }

    [GeneratedRegex(@"http://localhost:\S+")]
    private static partial Regex ProviderPage();

    [GeneratedRegex("fed-sign-in-[0-9a-f]+")]
    private static partial Regex Token();

    private async Task StartWithoutProviderAsync()
    {
        foreach (var machine in _federation.Regions.Machines)
        {
            machine.Settings["control.sign-on.console-url"] = Us;
            machine.Settings["control.sign-on.providers.company"] = JsonNode.Parse($$"""
                {"issuer": "http://localhost:{{_port}}", "client-id": "console", "cli-client-id": "fed", "scopes": ["email", "groups"]}
                """);
            machine.Variables["FED_CONTROL_SIGN_ON_PROVIDERS_COMPANY_CLIENT_SECRET"] = "a secret: 100%+";
        }

        await _federation.CallAsync("/v1/tenants", new { name = "shop" });
    }

    private async Task AddRulesAsync(ConsoleTab admin)
    {
        var file = Path.Combine(_folder, "rules.yaml");
        var tenants = string.Join(", ", Enumerable.Range(0, 300).Select(static number => $"department-{number}"));
        await File.WriteAllTextAsync(file, $$"""
            sign-in-rules:
              departments: { claims: { groups: team-alice }, role: viewer, tenants: [{{tenants}}] }
              developers: { claims: { groups: team-bob }, role: admin, tenants: [shop] }
            """);
        var applying = Run.FedAsync(Us, ConsoleFederation.Root, ["apply", "-f", file]);
        await admin.GoAsync("/console/sign-ins/set-rule");
        await admin.FillAsync("Name", "owners");
        await admin.FillAsync("Claims", "groups=team-alice");
        await admin.Field("Role").SelectOptionAsync("admin");
        await admin.FillAsync("Tenants", "shop");
        await admin.SeeCommandAsync("fed sign-in rule set owners --provider company --claim groups=team-alice --role admin --tenants shop");
        Assert.Contains("+ sign-in rule developers: admin of shop", await applying, StringComparison.Ordinal);
        await admin.PressAsync("Save rule");
        await admin.SeeAsync("Rule owners is saved");
    }

    /// <summary>Starts `fed login`, and signs in as bob at the address that it prints.</summary>
    private async Task<ServerProcess> LogInAsync(ConsoleTab tab, params string[] options)
    {
        var login = new ServerProcess(Run.Fed, ["login", .. options], Variables);
        try
        {
            await login.UntilReadyAsync(() => Task.FromResult(ProviderPage().IsMatch($"{login}")), "fed login");
            await tab.Page.Context.ClearCookiesAsync();
            await tab.Page.GotoAsync(ProviderPage().Match($"{login}").Value, new() { WaitUntil = WaitUntilState.Commit });
            var isDevice = !options.Contains("--browser");
            if (isDevice)
            {
                Assert.Contains($"the code {await tab.Page.Locator("code").InnerTextAsync()}", $"{login}", StringComparison.Ordinal);
                await tab.Page.Locator("button:text-is('Continue')").ClickAsync();
            }
            else
            {
                using var foreign = await Http.GetAsync($"http://127.0.0.1:{options[^1]}/callback/company?code=a&state=other");
                Assert.Equal(HttpStatusCode.NotFound, foreign.StatusCode);
            }

            await ConfirmAsync(tab, "bob");
            await tab.SeeAsync(isDevice ? "Sign-in Success" : "signed in");
            return login;
        }
        catch
        {
            await login.DisposeAsync();
            throw;
        }
    }

    private async Task SignInOverTwoMachinesAsync(ConsoleTab tab)
    {
        var browser = tab.Page.Context;
        await browser.ClearCookiesAsync();
        await tab.GoAsync(Start);
        var pending = (await browser.CookiesAsync()).Single(static cookie => cookie.Name == "federation-sign-on");
        var callback = await tab.Page.RunAndWaitForRequestAsync(
            () => ConfirmAsync(tab, "alice"), request => request.Url.StartsWith($"{Us}/console/callback/", StringComparison.Ordinal));
        await tab.SeeAsync("company:alice@example.com, admin of shop; viewer of department-0, department-1, department-10 and 297 more");
        await Expect(tab.Page).ToHaveURLAsync($"{Us}/console/tenants");
        Assert.All(await browser.CookiesAsync(), static cookie => Assert.InRange(cookie.Value.Length, 0, 1024));

        // The console refuses a repeated code, and another state. With a copy of the browser's cookie, the provider refuses the code.
        Assert.Equal(403, await tab.GoAsync(callback.Url));
        await tab.SeeAsync("This sign-in was used already");
        await browser.AddCookiesAsync([new() { Name = pending.Name, Value = pending.Value, Domain = pending.Domain, Path = pending.Path }]);
        Assert.Equal(403, await tab.GoAsync(callback.Url.Replace("state=", "state=other", StringComparison.Ordinal)));
        Assert.Equal(401, await tab.GoAsync(callback.Url));
        await tab.SeeAsync("has refused the code, which works only once");
    }

    private async Task EndSignInsAsync(ConsoleTab admin, ConsoleTab alice)
    {
        await admin.GoAsync("/console/sign-ins?tab=rules&search=owners");
        await admin.FollowAsync("Delete");
        await admin.FillAsync("Type owners to confirm", "owners");
        await admin.PressAsync("Delete rule");
        await admin.SeeAsync("Rule owners is deleted");
        Assert.Equal(403, await alice.GoAsync("/console/tenant?tenant=shop"));
        await alice.SeeAsync("company:alice@example.com, viewer of department-0");

        await admin.GoAsync("/console/sign-ins?search=alice");
        await admin.CheckAccessibilityAsync();
        await admin.FollowAsync("End");
        await admin.PressAsync("End sign-in");
        await admin.SeeAsync("Ended 1 sign-in");

        // Her open page leaves by itself at its next refresh, which would interrupt another navigation.
        await alice.SeeAsync("This sign-in was ended");
        foreach (var region in Regions)
        {
            await alice.GoAsync($"{_federation.Regions.Url(region)}/console/tenants");
            await alice.SeeAsync("This sign-in was ended");
        }

        var pass = (await _federation.CallAsync("/v1/tenants/shop/passes", new { }, SavedToken)).GetProperty("authorization").GetString()!;
        await CheckAllRegionsAsync(HttpStatusCode.OK, pass, "/kafka/topics", "/registry/schemas/types");
        await Run.FedAsync(Us, ConsoleFederation.Root, ["sign-in", "end", "company:bob@example.com"]);
        await CheckAllRegionsAsync(HttpStatusCode.Unauthorized, SavedToken, "/v1/whoami");
        await CheckAllRegionsAsync(HttpStatusCode.Unauthorized, pass, "/kafka/topics", "/registry/schemas/types");
    }

    private Task<string> FedAsync(params string[] arguments) => Run.AsyncOk("dotnet", [Run.Fed, .. arguments], input: null, Variables);

    private async Task CheckAllRegionsAsync(HttpStatusCode expected, string authorization, params string[] paths)
    {
        foreach (var url in Regions.SelectMany(_ => paths, (region, path) => _federation.Regions.Url(region) + path))
        {
            // A tenant's registry starts with its first request.
            var (status, text) = (default(HttpStatusCode), "");
            await Wait.UntilAsync(
                async () =>
                {
                    using var request = new HttpRequestMessage(HttpMethod.Get, url);
                    request.Headers.TryAddWithoutValidation("Authorization", authorization);
                    using var answer = await Http.SendAsync(request);
                    (status, text) = (answer.StatusCode, await answer.Content.ReadAsStringAsync());
                    return status != HttpStatusCode.ServiceUnavailable;
                },
                () => $"{url}: {text}");
            Assert.True(status == expected, $"{url}: {status} {text}");
        }
    }
}
