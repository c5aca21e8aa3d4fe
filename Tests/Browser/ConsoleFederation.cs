using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.Playwright;

namespace Tests.Browser;

/// <summary>Regions of `fed run` with operators, and Chromium. They start when a test first needs them, so that it can be skipped without Chromium.</summary>
public sealed class ConsoleFederation : IAsyncDisposable
{
    /// <summary>The token of an administrator of the whole federation.</summary>
    public const string Root = "root";

    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };

    private readonly string _operators = Path.GetTempFileName();
    private readonly Lazy<Task<IBrowser>> _started;
    private IPlaywright? _playwright;

    public ConsoleFederation()
        : this(["eu", "us"])
    {
    }

    internal ConsoleFederation(string[] regions) => (Regions, _started) = (TestFederation.OfSingleMachines(regions), new(StartAsync));

    internal TestFederation Regions { get; }

    /// <summary>Adds an operator, and returns the token.</summary>
    /// <param name="tenant">Null for an operator of the whole federation.</param>
    public string AddOperator(string name, string role, string? tenant = null)
    {
        var token = name == Root ? Root : Guid.NewGuid().ToString("N");
        File.AppendAllText(_operators, $"{name} {role} {Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)))} {tenant}\n");
        return token;
    }

    /// <summary>Returns when all regions run.</summary>
    public Task<IBrowser> UntilStartedAsync()
    {
        RealParts.Program("chromium");
        return _started.Value;
    }

    /// <summary>Opens the first region's console in a browser without cookies, and signs in.</summary>
    /// <param name="token">Null: stays at the page for signing in.</param>
    internal async Task<ConsoleTab> OpenAsync(string? token = Root)
    {
        var context = await (await UntilStartedAsync()).NewContextAsync(new() { BaseURL = Regions.Url("eu"), ReducedMotion = ReducedMotion.Reduce });
        var tab = new ConsoleTab(await context.NewPageAsync());
        await tab.GoAsync("/console/sign-in?next=/console/tenants");
        if (token is not null)
        {
            await tab.SignInAsync(token);
        }

        return tab;
    }

    /// <summary>Sends a request to the first region, and returns its status and body.</summary>
    public async Task<(HttpStatusCode Status, string Body)> TryAsync(string path, object? body = null, string authorization = $"Bearer {Root}")
    {
        await UntilStartedAsync();
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, Regions.Url("eu") + path) { Content = body is null ? null : JsonContent.Create(body) };
        request.Headers.TryAddWithoutValidation("Authorization", authorization);
        using var answer = await Http.SendAsync(request);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>The same, until the request succeeds. A change that not all regions have made yet is repeated, and so is one that a region cannot make yet.</summary>
    public async Task<JsonElement> CallAsync(string path, object? body = null, string authorization = $"Bearer {Root}")
    {
        var (status, text) = (default(HttpStatusCode), "");
        await Wait.UntilAsync(
            async () => ((status, text) = await TryAsync(path, body, authorization)).status is not (HttpStatusCode.Accepted or HttpStatusCode.ServiceUnavailable),
            () => $"{path}: {status} {text}");
        Assert.True(status is HttpStatusCode.OK or HttpStatusCode.Created, $"{path}: {status} {text}");
        return JsonElement.Parse(text);
    }

    /// <summary>Creates a tenant with topics of two partitions, and returns the header for its records.</summary>
    public async Task<string> AddTenantAsync(string name, params string[] topics)
    {
        await CallAsync("/v1/onboardings", new { name, topics = topics.Select(static topic => new { name = topic, partitions = 2 }) });
        return await PassAsync(name, "a test");
    }

    public async Task<string> PassAsync(string tenant, string reason) => (await CallAsync($"/v1/tenants/{tenant}/passes", new { reason })).GetProperty("authorization").GetString()!;

    /// <summary>Writes records of the API v2, with JSON as their keys and values.</summary>
    public async Task ProduceAsync(string pass, string topic, params IEnumerable<object> records)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{Regions.Url("eu")}/kafka/topics/{topic}")
        {
            Content = JsonContent.Create(new { records }, new System.Net.Http.Headers.MediaTypeHeaderValue("application/vnd.kafka.json.v2+json")),
        };
        request.Headers.TryAddWithoutValidation("Authorization", pass);
        using var answer = await Http.SendAsync(request);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>Creates a group whose offsets are at the start of a topic.</summary>
    public Task AddGroupAsync(string tenant, string group, string topic) =>
        CallAsync($"/v1/groups/{Uri.EscapeDataString(group)}/reset?tenant={tenant}", new { to = "earliest", create = true, topics = new[] { new { name = topic } } });

    public async ValueTask DisposeAsync()
    {
        if (_started is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
        {
            await (await _started.Value).CloseAsync();
        }

        _playwright?.Dispose();
        await Regions.DisposeAsync();
        File.Delete(_operators);
    }

    private async Task<IBrowser> StartAsync()
    {
        AddOperator(Root, "admin");
        foreach (var machine in Regions.Machines)
        {
            machine.Settings["control.operators"] = _operators;
        }

        await Regions.StartAsync();
        _playwright = await Playwright.CreateAsync();
        Assertions.SetDefaultExpectTimeout((float)ConsoleTab.Limit.TotalMilliseconds);

        // The browser resolves no name but localhost, so it reaches only the servers of the test.
        return await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = RealParts.Program("chromium"),
            Args =
            [
                "--no-proxy-server", "--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu",
            ],
        });
    }
}
