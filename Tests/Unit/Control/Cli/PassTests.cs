using Federation.Cli;
using Federation.Cli.Records.Passes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Cli;

/// <summary>An operator's pass over time, and after failures.</summary>
public sealed class PassTests
{
    private const string PassAndTopic = """{"tenant":"acme","principal":"p","authorization":"Pass p","configs":{},"partitions":[{}]}""";

    [Fact]
    public async Task A_pass_is_renewed_before_it_expires()
    {
        await using var region = await Fed.ServerAsync(200, "application/json", PassAndTopic);
        var (run, time) = (Invocation.Of(CommandTree.Parse(["status", "--url", $"{region.Url}"])), new FakeTimeProvider());
        var pass = new OperatorPass(run, "acme", "why", time) { Address = region.Url };
        foreach (var requests in (int[])[1, 1, 2])
        {
            Assert.Equal(("Pass p", requests), (await pass.HeaderAsync(default), region.Requests.Count));
            time.Advance(TimeSpan.FromMinutes(7));
        }
    }

    [Theory]
    [InlineData(429, """{"message":"slow","reason":"throttled"}""", 2, "wrote 1 record")]
    [InlineData(503, """{"message":"late","reason":"unavailable","may_be_written":true}""", 1, "may be stored too")]
    [InlineData(502, "a proxy", 1, "may be stored too")]
    [InlineData(200, """{"offsets":[{"error":"a policy"}]}""", 1, "a policy. Nothing was written")]
    public async Task A_write_is_repeated_only_if_nothing_is_stored(int status, string answer, int attempts, string said)
    {
        await using var region = await Fed.ServerAsync(200, "application/json", PassAndTopic);
        var (other, writes) = (region.Handler, 0);
        region.Handler = http =>
        {
            if (http.Request is not { Method: "POST", Path.Value: "/kafka/topics/t" })
            {
                return other(http);
            }

            (http.Response.StatusCode, http.Response.Headers.RetryAfter) = (++writes == 1 ? status : 200, "0");
            return http.Response.WriteAsync(writes == 1 ? answer : """{"offsets":[{"partition":0,"offset":0}]}""");
        };
        using var user = new Workstation();
        var run = await user.RunAsync($"produce t {user.Save("line.txt", "a\n")} --tenant acme --url {region.Url}");
        Assert.Contains(said, run.Errors, StringComparison.Ordinal);
        Assert.Equal((attempts, attempts == 2), (writes, run.Code == 0));
    }
}
