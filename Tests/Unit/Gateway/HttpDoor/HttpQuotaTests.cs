using System.Net;
using Federation.Gateway.Quotas;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using QuotaService.Core.Quotas;
using Tests.Unit.Quotas;

namespace Tests.Unit.HttpDoor;

public sealed class HttpQuotaTests
{
    [Fact]
    public async Task Requests_above_the_tenants_quota_are_refused_with_the_time_to_wait()
    {
        var time = new FakeTimeProvider();
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Requests), 1));
        await using var quotas = new LeasedQuotas(new() { Gateway = "gateway/0", Limits = limits, Service = () => null, Clock = new Clock(time) });
        await using var world = await DoorWorld.OpenAsync(options => options with
        {
            Quotas = new HttpQuota(quotas, (host, target, authorization) => (host, target, authorization) == ("127.0.0.1", "/subjects?deleted=true", null) ? "acme" : null),
        });
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/subjects?deleted=true")).Status);
        using (var refused = await world.Http.GetAsync("/registry/subjects?deleted=true"))
        {
            Assert.Equal(HttpStatusCode.TooManyRequests, refused.StatusCode);
            Assert.Equal(TimeSpan.FromSeconds(1), refused.Headers.RetryAfter?.Delta);
            Assert.Equal("\"requests\";q=1;w=1", Assert.Single(refused.Headers.GetValues("RateLimit-Policy")));
            Assert.Equal("\"requests\";r=0;t=1", Assert.Single(refused.Headers.GetValues("RateLimit")));
            Assert.Matches(
                "^{\"error_code\":429,\"message\":\"acme has used up its quota of 1/s for requests \\([0-9]+/s at this gateway lately\\)", await refused.Content.ReadAsStringAsync());
        }

        // Requests of others, and those to the control API, do not count.
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/subjects")).Status);
        Assert.Equal(200, (await world.SendAsync("GET", "/v1/regions")).Status);

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/subjects?deleted=true")).Status);
    }

    [Fact]
    public async Task Health_checks_do_not_use_the_quota()
    {
        await using var quotas = OneRequestPerSecond();
        await using var world = await DoorWorld.OpenAsync(options => options with { Quotas = new HttpQuota(quotas, (_, _, _) => "acme") });
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/health")).Status);
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/subjects")).Status);
        Assert.Equal(429, (await world.SendAsync("GET", "/registry/subjects")).Status);
        Assert.Equal(200, (await world.SendAsync("GET", "/registry/health")).Status);
    }

    [Fact]
    public async Task A_write_that_goes_to_another_region_is_counted_there_only()
    {
        await using var quotas = OneRequestPerSecond();
        await using var world = await DoorWorld.OpenAsync(options => options with { Quotas = new HttpQuota(quotas, (_, _, _) => "acme") });

        // As eu's registry answers when another region has counted the write.
        world.Eu.Handler = http =>
        {
            http.Response.Headers["Federation-Counted"] = "true";
            return Task.CompletedTask;
        };
        for (var i = 0; i < 3; i++)
        {
            using var written = await world.Http.PostAsync("/registry/subjects/s/versions", content: null);
            Assert.Equal((HttpStatusCode.OK, false), (written.StatusCode, written.Headers.Contains("Federation-Counted")));
        }

        // Requests that come from another region.
        world.Eu.Handler = static _ => Task.CompletedTask;
        foreach (var (header, status) in new[] { ("Federation-Forwarded", HttpStatusCode.OK), ("Federation-Relayed", HttpStatusCode.TooManyRequests) })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/registry/subjects/s/versions") { Headers = { { header, "true" } } };
            using var answer = await world.Http.SendAsync(request);
            Assert.Equal((status, true), (answer.StatusCode, answer.Headers.Contains("Federation-Counted")));
        }
    }

    /// <summary>The quotas of acme, while the clock stands still.</summary>
    private static LeasedQuotas OneRequestPerSecond()
    {
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Requests), 1));
        return new LeasedQuotas(new() { Gateway = "gateway/0", Limits = limits, Service = () => null, Clock = new Clock(new FakeTimeProvider()) });
    }
}
