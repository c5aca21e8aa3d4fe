using System.Net;
using Federation.Gateway.Quotas;
using Grpc.Core;
using Grpc.Net.Client;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Quotas;
using Protocol.Contracts.RateLimits;
using Protocol.Wire;
using QuotaService.Core.Quotas;
using QuotaService.Service;
using QuotaService.Service.Regions;
using Tests.Harness;

namespace Tests.Unit.Quotas;

/// <summary>The quota service as its callers see it, over gRPC and a real store.</summary>
public class QuotaNodeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly QuotaSubject Client = new(new TenantId("acme"), "billing", IPAddress.Loopback, 1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_check_takes_all_or_nothing_and_says_which_limit_was_reached(bool isEmbedded)
    {
        await using var redis = isEmbedded ? null : await RedisServer.StartAsync(Ports.Free());
        await using var node = await StartAsync(redis, Rule("acme", "", QuotaDimension.Requests, 1, 10), Rule("acme", "billing", QuotaDimension.Produce, 1000, 5000));
        using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
        var quota = new Quota.QuotaClient(channel);

        // The store fills a new bucket at its rate, so it may refuse the first checks.
        await Wait.UntilAsync(async () => (await quota.CheckAsync(Check("billing", (Dimension.Produce, 1000)))).Allowed);

        // Checks count as use of the region, as requests at gateways do.
        Assert.Equal("billing", Assert.Single((await quota.UsageAsync(new UsageRequest { Tenant = "acme" })).Buckets).Entity.Application);
        var refused = await quota.CheckAsync(Check("billing", (Dimension.Produce, 1_000_000), (Dimension.Requests, 1)));
        Assert.False(refused.Allowed);
        Assert.Equal(("acme", "billing", Dimension.Produce, 1000), (refused.Reached.Tenant, refused.Reached.Application, refused.Dimension, refused.Limit));
        Assert.True(refused.RetryAfterMs > 900_000, $"{refused.RetryAfterMs} ms");
        Assert.True((await quota.CheckAsync(Check("other", (Dimension.Produce, 1_000_000)))).Allowed);

        var invalid = await Assert.ThrowsAsync<RpcException>(async () => await quota.CheckAsync(new CheckRequest()));
        Assert.Equal(StatusCode.InvalidArgument, invalid.StatusCode);
    }

    [Fact]
    public async Task An_invalid_request_uses_nothing_of_the_quota()
    {
        await using var node = await StartAsync(null, Rule("acme", "", QuotaDimension.Requests, 1000));
        using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
        var quota = new Quota.QuotaClient(channel);
        await Assert.ThrowsAsync<RpcException>(async () => await quota.ReportAsync(Check("billing", (Dimension.Requests, 1_000_000), (Dimension.Requests, -1))));
        Assert.Equal(0, (await quota.ReportAsync(Check("billing", (Dimension.Requests, 0)))).RetryAfterMs);
    }

    [Fact]
    public async Task Each_instance_knows_what_a_tenant_uses_at_all_instances_of_the_region()
    {
        await using var redis = await RedisServer.StartAsync(Ports.Free());
        await using var first = await StartAsync(redis, Rule("acme", "", QuotaDimension.Fetch, 1000));
        await using var second = await StartAsync(redis, Rule("acme", "", QuotaDimension.Fetch, 1000));
        using var toFirst = GrpcChannel.ForAddress($"http://{first.EndPoint}");
        using var toSecond = GrpcChannel.ForAddress($"http://{second.EndPoint}");
        await Wait.UntilAsync(async () =>
        {
            foreach (var (channel, used) in new[] { (toFirst, 3), (toSecond, 4) })
            {
                var report = new BucketAsk { Entity = new Entity { Tenant = "acme" }, Dimension = Dimension.Fetch, Used = used };
                await new Quota.QuotaClient(channel).LeaseAsync(new LeaseRequest { Holder = $"gateway/{used}", Incarnation = 1, Buckets = { report } });
            }

            return (await new Quota.QuotaClient(toFirst).UsageAsync(new UsageRequest { Tenant = "acme" })).Buckets is [{ Used: 7 }];
        });
    }

    [Fact]
    public async Task A_Redis_that_dies_is_noticed_without_a_request()
    {
        await using var redis = await RedisServer.StartAsync(Ports.Free());
        await using var node = await StartAsync(redis, Rule("acme", "", QuotaDimension.Fetch, 1000));
        await Wait.UntilAsync(() => node.IsReady, "Redis is not connected");
        await redis.KillAsync();
        await Wait.UntilAsync(() => !node.IsReady, "the service still counts as ready");
    }

    [Fact]
    public async Task Regions_that_share_a_Redis_have_their_own_buckets_and_usage()
    {
        await using var redis = await RedisServer.StartAsync(Ports.Free());
        var limits = new TestLimits();
        limits.Set(Rule("acme", "", QuotaDimension.Fetch, 1000));
        await using var eu = await StartInAsync("eu");
        await using var us = await StartInAsync("us");
        using var toEu = GrpcChannel.ForAddress($"http://{eu.EndPoint}");
        using var toUs = GrpcChannel.ForAddress($"http://{us.EndPoint}");
        var sequence = 0;
        await Wait.UntilAsync(async () =>
        {
            foreach (var (channel, used) in new[] { (toEu, 3), (toUs, 4) })
            {
                var report = new BucketAsk { Entity = new Entity { Tenant = "acme" }, Dimension = Dimension.Fetch, Used = used };
                await new Quota.QuotaClient(channel).LeaseAsync(new LeaseRequest { Holder = $"gateway/{used}", Incarnation = 1, Sequence = ++sequence, Buckets = { report } });
            }

            return (await redis.SendAsync("DBSIZE")).Contains("\n:2\r\n", StringComparison.Ordinal)
                && (await new Quota.QuotaClient(toEu).UsageAsync(new UsageRequest { Tenant = "acme" })).Buckets is [{ Used: 3 }];
        });

        Task<QuotaNode> StartInAsync(string region) => QuotaNode.StartAsync(new QuotaNodeOptions
        {
            Name = "q",
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Limits = limits,
            Store = $"redis://:secret@127.0.0.1:{redis.Port}",
            Regions = new RegionLink(region, static () => 1, static (_, _) => throw new IOException("a single region needs no allocator")),
        });
    }

    [Fact]
    public async Task Envoy_asks_for_the_same_quotas()
    {
        await using var node = await StartAsync(null, Rule("acme", "", QuotaDimension.Requests, 5, 5));
        using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
        var envoy = new RateLimitService.RateLimitServiceClient(channel);
        RateLimitResponse? allowed = null;
        await Wait.UntilAsync(async () => (allowed = await AskAsync("acme")).OverallCode == RateLimitResponse.Types.Code.Ok);
        Assert.Equal(("acme requests", 5u), (allowed!.Statuses[0].CurrentLimit.Name, allowed.Statuses[0].CurrentLimit.RequestsPerUnit));
        RateLimitResponse? refused = null;
        await Wait.UntilAsync(async () => (refused = await AskAsync("acme")).OverallCode == RateLimitResponse.Types.Code.OverLimit);
        Assert.Equal(("acme requests", 5u), (refused!.Statuses[0].CurrentLimit.Name, refused.Statuses[0].CurrentLimit.RequestsPerUnit));
        Assert.Equal(["Retry-After: 1", "RateLimit-Policy: \"requests\";q=5;w=1", "RateLimit: \"requests\";r=0;t=1"], refused.ResponseHeadersToAdd.Select(header => $"{header.Key}: {header.Value}"));
        Assert.Equal(RateLimitResponse.Types.Code.Ok, (await AskAsync("nobody")).OverallCode);

        async Task<RateLimitResponse> AskAsync(string tenant)
        {
            var request = new RateLimitRequest { Domain = "quota", Descriptors = { new RateLimitDescriptor { Entries = { new RateLimitDescriptor.Types.Entry { Key = "tenant", Value = tenant } } } } };
            return await envoy.ShouldRateLimitAsync(request);
        }
    }

    [Fact]
    public async Task A_gateway_pauses_clients_over_their_limit_and_follows_new_limits()
    {
        var limits = new TestLimits();
        await using var node = await StartAsync(null, limits);
        await using var gate = new LeasedQuotas(new LeasedQuotasOptions { Gateway = "gateway/0", Limits = limits, Service = () => new Uri($"http://{node.EndPoint}") });
        var connection = gate.Open(Client)!;
        var produce = new QuotaRequest(ApiKey.Produce, 9, "worker", 100_000);
        Assert.Equal(default, connection.Admit(produce));

        limits.Set(Rule("acme", "", QuotaDimension.Produce, 1_000_000));
        using var late = new CancellationTokenSource(Patience);
        var verdict = default(QuotaVerdict);
        while (verdict.Throttle < TimeSpan.FromSeconds(0.5))
        {
            Assert.False(late.IsCancellationRequested, "the client is not paused");
            verdict = connection.Admit(produce);
            Assert.Equal(ErrorCode.None, verdict.Error);
        }

        Assert.True(verdict.Throttle < TimeSpan.FromSeconds(3), $"paused for {verdict.Throttle}");
        Assert.Equal(TimeSpan.Zero, connection.Answered(new QuotaRequest(ApiKey.Fetch, 9, "worker", 100), 1_000_000));

        limits.Set();
        Assert.Equal(default, connection.Admit(produce));
        connection.Close();
    }

    [Fact]
    public async Task A_connection_that_was_silent_for_long_is_limited_again()
    {
        var time = new FakeTimeProvider();
        var limits = new TestLimits();
        limits.Set(Rule("acme", "", QuotaDimension.Produce, 1000));
        var gate = new LeasedQuotas(new LeasedQuotasOptions { Gateway = "gateway/0", Limits = limits, Service = () => null, Clock = new Clock(time) });
        var connection = gate.Open(Client)!;

        // From now on only the test renews the leases.
        await gate.DisposeAsync();
        var produce = new QuotaRequest(ApiKey.Produce, 9, "worker", 1000);
        connection.Admit(produce);
        time.Advance(TimeSpan.FromMinutes(10));
        gate.Buckets.Ask(gate.Now, []);
        Assert.Empty(gate.Buckets.All);

        connection.Admit(produce);
        Assert.Equal(-1000, Assert.Single(gate.Buckets.All).Value.Balance);
    }

    [Fact]
    public async Task A_gateway_renews_any_number_of_buckets()
    {
        // Each tenant has only some client ids with a bucket.
        const int tenants = 11;
        const int clients = 1_000;
        var time = new FakeTimeProvider();
        var limits = new TestLimits();
        limits.Set([.. Enumerable.Range(0, tenants).Select(i => new QuotaRule(new QuotaKey(new QuotaEntity($"tenant-{i}", "", QuotaEntity.Each), QuotaDimension.Requests), 1000))]);
        await using var node = await StartAsync(null, limits);
        await using var gate = new LeasedQuotas(
            new LeasedQuotasOptions { Gateway = "gateway/0", Limits = limits, Service = () => new Uri($"http://{node.EndPoint}"), Clock = new Clock(time) });
        for (var tenant = 0; tenant < tenants; tenant++)
        {
            var connection = gate.Open(Client with { Tenant = new TenantId($"tenant-{tenant}") });
            for (var i = 0; i < clients; i++)
            {
                connection.Admit(new QuotaRequest(ApiKey.Metadata, 12, $"client-{i}", 100));
            }

            connection.Close();
        }

        using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
        var quota = new Quota.QuotaClient(channel);
        await Wait.UntilAsync(async () =>
        {
            // The clock first advances here, after all buckets were created. So the gateway must renew all of them at once.
            time.Advance(TimeSpan.FromMilliseconds(10));
            var renewed = 0;
            for (var tenant = 0; tenant < tenants; tenant++)
            {
                renewed += (await quota.UsageAsync(new UsageRequest { Tenant = $"tenant-{tenant}" })).Buckets.Count;
            }

            return renewed == tenants * clients;
        });
    }

    [Fact]
    public async Task A_bucket_that_has_been_used_for_years_is_still_renewed()
    {
        await using var node = await StartAsync(null, Rule("acme", "", QuotaDimension.Fetch, 1000));
        using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
        var bucket = new BucketAsk { Entity = new Entity { Tenant = "acme" }, Dimension = Dimension.Fetch, Known = Quantity.Max * 100, Minted = Quantity.Max * 100 };
        var request = new LeaseRequest { Holder = "gateway/0", Incarnation = 1, Sequence = 1, Buckets = { bucket } };
        var failure = await Record.ExceptionAsync(async () => await new Quota.QuotaClient(channel).LeaseAsync(request));

        // The store may be slow, but the request is valid.
        Assert.NotEqual(StatusCode.InvalidArgument, (failure as RpcException)?.StatusCode);
    }

    [Fact]
    public async Task Limits_may_change_while_a_caller_stops_watching_them()
    {
        var limits = new LateLimits();
        await using (var node = await QuotaNode.StartAsync(new QuotaNodeOptions { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits }))
        {
            using var channel = GrpcChannel.ForAddress($"http://{node.EndPoint}");
            using var watch = new Quota.QuotaClient(channel).Watch(new WatchRequest());
            Assert.True(await watch.ResponseStream.MoveNext(CancellationToken.None));
        }

        limits.Change();
    }

    private static CheckRequest Check(string application, params (Dimension Dimension, long Amount)[] uses)
    {
        var request = new CheckRequest { Entity = new Entity { Tenant = "acme", Application = application } };
        request.Uses.AddRange(uses.Select(u => new Use { Dimension = u.Dimension, Amount = u.Amount }));
        return request;
    }

    private static QuotaRule Rule(string tenant, string application, QuotaDimension dimension, long rate, long burst = 0) =>
        new(new QuotaKey(new QuotaEntity(tenant, application), dimension), rate, burst);

    private static Task<QuotaNode> StartAsync(RedisServer? redis, params QuotaRule[] rules)
    {
        var limits = new TestLimits();
        limits.Set(rules);
        return StartAsync(redis, limits);
    }

    private static Task<QuotaNode> StartAsync(RedisServer? redis, TestLimits limits) =>
        QuotaNode.StartAsync(new QuotaNodeOptions { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Store = redis?.Connection });

    /// <summary>Calls handlers even after they were removed, as happens if an event is raised at the same moment.</summary>
    private sealed class LateLimits : IQuotaTableSource
    {
        private Action? _handlers;

        public event Action? Changed
        {
            add => _handlers += value;
            remove { }
        }

        public QuotaTable Table => QuotaTable.Empty;

        public void Change() => _handlers?.Invoke();
    }
}
