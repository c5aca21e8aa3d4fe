using System.Net.Http.Json;
using System.Text.Json;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Traces need processes of their own, because an exporter records all servers of its process.</summary>
public sealed class TracesTests
{
    private const string Trace = "0af7651916cd43dd8448eb211c80319c";
    private const string Caller = "b7ad6b7169203331";
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };

    [Fact]
    public async Task A_callers_trace_has_the_work_of_both_regions_and_no_background_calls_or_secrets()
    {
        await using var collector = new TraceCollector();
        await using var federation = TestFederation.OfSingleMachines("eu", "us");
        var (eu, us) = (federation["eu"][1], federation["us"][1]);
        (eu.Settings["traces.otlp"], us.Settings["traces.otlp"], us.Settings["traces.protocol"]) = (collector.HttpUrl, collector.GrpcUrl, "grpc");
        us.Variables["FED_LOG_FORMAT"] = "json";
        await federation.StartAsync();

        // Both regions work without the collector, and notice when it runs.
        async Task<int> CountFindingsAsync() =>
            (await Http.GetFromJsonAsync<JsonElement>($"{eu.Url}/v1/status")).GetProperty("findings").EnumerateArray().Count(static f => f.GetProperty("code").GetString() == "traces-not-exported");
        await Wait.UntilAsync(async () => await CountFindingsAsync() == 2, () => federation.Output);
        await collector.StartAsync();
        await Wait.UntilAsync(async () => await CountFindingsAsync() == 0, () => federation.Output);

        JsonElement made = default;
        await Wait.UntilAsync(
            async () => (made = await PostAsync($"{us.Url}/v1/onboardings?key=hidden-value", new { name = "acme", topics = new[] { new { name = "orders" } } })).TryGetProperty("credential", out _),
            () => $"{made}");
        await Wait.UntilAsync(
            async () => (await PostAsync($"{us.Url}/v1/moves", new { tenant = "acme", topics = new[] { "orders" }, to = "eu" })).GetRawText().Contains("\"done\"", StringComparison.Ordinal),
            () => federation.Output);

        string[] expected = ["POST /v1/onboardings", "set up tenant", "create topic", "test region", "complete tenant", "ControlPeer/Execute", "POST /v1/moves", "move home", "fencing"];
        string Describe() => string.Join('\n', collector.Spans.Select(static span => $"{span.Trace} {span.Parent} > {span.Id} {span.Name}"));
        await Wait.UntilAsync(
            () =>
            {
                var spans = collector.Spans.Where(static span => span.Trace == Trace).ToList();
                return Task.FromResult(expected.All(name => spans.Exists(span => span.Name.EndsWith(name, StringComparison.Ordinal)))
                    && spans.TrueForAll(span => span.Parent == Caller || spans.Exists(parent => parent.Id == span.Parent)));
            },
            Describe);
        Assert.Equal(0, await us.StopAsync());

        // All other traces began with the requests of this test, or with a test of the collector.
        var password = made.GetProperty("credential").GetProperty("password").GetString()!;
        Assert.DoesNotContain(collector.Spans, span => span.Text.Contains(password, StringComparison.Ordinal) || span.Text.Contains("hidden-value", StringComparison.Ordinal));
        Assert.All(
            collector.Spans.Where(static span => span.Parent == "" && span.Name is not ("test the collector" or "set up tenant" or "complete tenant")),
            static span => Assert.Contains("/v1/status", span.Text, StringComparison.Ordinal));
        var lines = us.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Skip(1).Select(static line => JsonElement.Parse(line)).ToList();
        Assert.Contains(lines, static line => line.GetProperty("source").GetString() == "us.onboarding" && line.TryGetProperty("traceId", out var id) && id.GetString() == Trace);
        Assert.Contains(lines, static line => line.GetProperty("message").GetString() == "stopping");
    }

    [Fact]
    public async Task Without_the_settings_no_library_for_traces_or_events_is_loaded()
    {
        RealParts.Need(OperatingSystem.IsLinux(), "Linux");
        await using var federation = TestFederation.OfSingleMachines("eu");
        await federation.StartAsync();
        await PostAsync($"{federation.Url("eu")}/v1/onboardings", new { name = "acme" });
        var loaded = await File.ReadAllTextAsync($"/proc/{federation["eu"][1].ProcessId}/maps", TestContext.Current.CancellationToken);
        Assert.Contains("Federation.Control.dll", loaded, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"/(OpenTelemetry|MassTransit|RabbitMQ)[^/]*\.dll", loaded);
    }

    private static async Task<JsonElement> PostAsync(string url, object body)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = JsonContent.Create(body), Headers = { { "traceparent", $"00-{Trace}-{Caller}-01" } } };
        using var answer = await Http.SendAsync(request);
        return await answer.Content.ReadFromJsonAsync<JsonElement>();
    }
}
