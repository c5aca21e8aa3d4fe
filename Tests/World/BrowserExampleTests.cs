using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The manual's example for browsers, in Chromium, behind a load balancer that fails.</summary>
public sealed class BrowserExampleTests
{
    [Fact]
    public async Task It_opens_its_stream_again_after_a_502_and_skips_repeated_records()
    {
        var (chromium, origin) = (RealParts.Program("chromium"), $"http://127.0.0.1:{Ports.Free()}");
        var manual = await File.ReadAllTextAsync(Path.Combine(SourceTree.Root, "docs/applications/http-and-grpc.md"));
        var example = manual.Split("```js\n")[1].Split("```")[0].Replace("http://127.0.0.1:8080", origin, StringComparison.Ordinal);
        var (starts, reports) = (new ConcurrentQueue<string>(), new ConcurrentQueue<string>());
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls(origin);
        await using var site = builder.Build();
        site.Run(context => AnswerAsync(context.Request, context.Response));
        await site.StartAsync();

        var profile = Directory.CreateTempSubdirectory("browser-");
        var browser = new ServerProcess(
        [
            chromium, "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
            $"--user-data-dir={profile.FullName}", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
            .. Environment.IsPrivilegedProcess ? (string[])["--no-sandbox"] : [], origin,
        ]);
        try
        {
            await Wait.UntilAsync(() => Task.FromResult(reports.Contains("0,1")), () => $"seen: {string.Join(' ', reports)}\n{browser}");
            Assert.Equal("A0", starts.ElementAt(3));
        }
        finally
        {
            if (!browser.HasExited)
            {
                await browser.StopAsync();
            }

            await browser.DisposeAsync();
            profile.Delete(recursive: true);
        }

        Task AnswerAsync(HttpRequest request, HttpResponse response)
        {
            if (!request.Path.StartsWithSegments("/kafka"))
            {
                reports.Enqueue(request.Query["seen"].ToString());
                response.ContentType = "text/html";
                const string Report = "const seen = []; console.log = record => { seen.push(record.offset); fetch('/?seen=' + seen); };";
                return response.WriteAsync($"<script>{Report}\n{example}</script>");
            }

            starts.Enqueue(request.Query["from"].ToString());
            (response.StatusCode, response.ContentType) = (starts.Count is 2 or 3 ? 502 : 200, "text/event-stream");
            var records =
                Enumerable.Range(0, Math.Min(starts.Count, 2)).Select(static n => $"data: {{\"offset\":{n},\"partition\":0}}\n\n");
            return response.WriteAsync($"retry: 10\nevent: position\nid: A0\ndata: 0\n\n{string.Concat(records)}");
        }
    }
}
