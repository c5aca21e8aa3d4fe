using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Records over HTTP and gRPC, with curl, grpcurl and a browser.</summary>
public sealed class BridgeClientsTests
{
    private const string Service = "federation.records.v1.RecordService";

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromMinutes(1) };

    [Fact(Explicit = true)]
    public async Task Curl_and_grpcurl_read_what_the_other_one_has_written()
    {
        var (curl, grpcurl) = (RealParts.Program("curl"), RealParts.Program("grpcurl"));
        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();
        await federation.CreateTopicAsync("orders");
        var records = $"{federation.Url("us")}/kafka/topics/orders/records";

        Assert.Contains(Service, await Run.AsyncOk(grpcurl, ["-plaintext", federation.Grpc("eu"), "list"]), StringComparison.Ordinal);
        Assert.Equal("SERVING", (string?)JsonNode.Parse(await CallAsync("grpc.health.v1.Health/Check", "{}"))!["status"]);

        Assert.Equal(0, (int)JsonNode.Parse(await Run.AsyncOk(curl, ["-sS", "--fail-with-body", $"{records}?key=k", "-d", "a=1&b"]))!["offset"]!);
        var written = await CallAsync($"{Service}/Produce", """{"topic":"orders","records":[{"value":"dHdv"}]}""");
        Assert.Equal("1", (string?)JsonNode.Parse(written)!["results"]![0]!["offset"]);
        Assert.Contains("\"offset\": \"2\"", await CallAsync($"{Service}/ProduceStream", """{"topic":"orders","records":[{}]}"""), StringComparison.Ordinal);

        Assert.Contains(Convert.ToBase64String("a=1&b"u8), await CallAsync($"{Service}/Read", """{"topic":"orders"}"""), StringComparison.Ordinal);
        Assert.Equal("two", (string?)JsonNode.Parse(await Run.AsyncOk(curl, ["-sS", "--fail-with-body", $"{records}?from=1&wait=50"]))!["records"]![0]!["value"]);
        var events = await Run.AsyncOk(curl, ["-sSN", "-H", "Accept: text/event-stream", $"{records}?until=end"]);
        Assert.Matches("(?s)\"a=1&b\".*\"two\".*event: end", events);

        Task<string> CallAsync(string method, string request) => Run.AsyncOk(grpcurl, ["-plaintext", "-d", request, federation.Grpc("eu"), method]);
    }

    [Fact(Explicit = true)]
    public async Task An_event_stream_in_a_browser_continues_in_another_region_without_a_gap_or_a_duplicate()
    {
        var (chromium, origin) = (RealParts.Program("chromium"), $"http://127.0.0.1:{Ports.Free()}");
        var seen = new ConcurrentDictionary<string, string[]>();
        await using var site = await StartSiteAsync(origin, seen);
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        var (us, eu) = (regions["us"][1], regions["eu"][1]);
        (us.Settings["http.origins"], eu.Settings["http.origins"]) = (new JsonArray(origin), new JsonArray(origin));
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", "orders", "--partitions", "3", "--home", "us", "--mirror", "eu");
        await using var balancer = new LinkNetwork { LinkPort = eu.Port(ListenerKind.Http) };

        var (written, profile) = (new List<string>(), Directory.CreateTempSubdirectory("browser-"));
        var browser = new ServerProcess(
        [
            chromium, "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update", $"--user-data-dir={profile.FullName}",
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", .. Environment.IsPrivilegedProcess ? (string[])["--no-sandbox"] : [],
            $"{origin}/?region={eu.Url}&region={us.Url}&balancer=http://127.0.0.1:{balancer.Port}",
        ]);
        try
        {
            await WriteAsync(100);
            await UntilSeenAsync();

            // The region is killed while records arrive.
            balancer.LinkPort = us.Port(ListenerKind.Http);
            await WriteAsync(100);
            await Task.WhenAll(WriteAsync(100), eu.KillAsync());
            await UntilSeenAsync();
        }
        finally
        {
            // After kill -9, its other processes could still write to the profile.
            if (!browser.HasExited)
            {
                await browser.StopAsync();
            }

            await browser.DisposeAsync();
            profile.Delete(recursive: true);
        }

        // Sorting by partition keeps the order within each one.
        Assert.All(seen.Values, records => Assert.Equal(written.OrderBy(static record => record[0]), records.OrderBy(static record => record[0])));

        async Task WriteAsync(int count, string value = "record")
        {
            for (var n = 0; n < count; n++)
            {
                using var body = new StringContent(value);
                using var answer = await Http.PostAsync($"{us.Url}/kafka/topics/orders/records?partition={n % 3}", body);
                written.Add($"{n % 3}/{JsonNode.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!["offset"]}");
            }
        }

        async Task UntilSeenAsync()
        {
            await WriteAsync(3, "report");
            await Wait.UntilAsync(
                () => Task.FromResult(seen.Count == 2 && seen.Values.All(records => written[^3..].TrueForAll(records.Contains))),
                () => $"the page has reported {string.Join(", ", seen.Select(static each => $"{each.Key}: {each.Value.Length}"))} of {written.Count} records:\n{browser}\n{regions.Output}");
        }
    }

    /// <summary>Serves the page, and keeps the longest report of each of its readers.</summary>
    private static async Task<WebApplication> StartSiteAsync(string origin, ConcurrentDictionary<string, string[]> seen)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls(origin);
        var site = builder.Build();
        site.Run(async context =>
        {
            if (HttpMethods.IsPost(context.Request.Method))
            {
                using var body = new StreamReader(context.Request.Body);
                var records = (await body.ReadToEndAsync()).Split(' ');
                seen.AddOrUpdate(context.Request.Path, records, (_, earlier) => earlier.Length > records.Length ? earlier : records);
                return;
            }

            context.Response.ContentType = "text/html";
            await context.Response.WriteAsync(await File.ReadAllTextAsync(Path.Combine(ScriptClient.Folder, "events.html")));
        });
        await site.StartAsync();
        return site;
    }
}
