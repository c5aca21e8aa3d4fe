using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Quotas;
using Protocol.Contracts.RateLimits;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Holder;
using QuotaService.Service;
using QuotaService.Service.Api;
using QuotaService.Service.Store;

namespace Tests.Unit.Quotas;

/// <summary>How the quota service decides for callers that hold no leases. Its clock stands still, so it renews no leases.</summary>
public sealed class LocalLeasesTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly TestLimits _limits = new();
    private readonly QuotaNodeOptions _options;
    private readonly LeaseBatcher _batcher;
    private readonly UsageBook _usage;
    private readonly LocalLeases _leases;

    public LocalLeasesTests()
    {
        _options = new() { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = _limits, Clock = new Clock(_time) };
        _batcher = new LeaseBatcher(new NoStore(), _options);
        _usage = new UsageBook(_options.Clock);
        _leases = new LocalLeases(_options, _batcher, _usage, NullLogger.Instance);
    }

    public ValueTask DisposeAsync() => _leases.DisposeAsync();

    [Fact]
    public void Client_ids_of_one_tenant_take_a_limited_number_of_buckets()
    {
        _limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme", "", QuotaEntity.Each), QuotaDimension.Requests), 1000));
        for (var i = 0; i < ClientBuckets.MaxOfTenant; i++)
        {
            Assert.True(IsLimited($"client-{i}"));
        }

        Assert.False(IsLimited("another"));
        Assert.True(IsLimited("client-0"));

        bool IsLimited(string client) => _leases.Take(new QuotaEntity("acme", "", client), QuotaDimension.Requests, 1000).Wait > TimeSpan.Zero;
    }

    [Fact]
    public async Task A_request_counts_once_also_if_Envoy_sends_several_descriptors_of_the_same_tenant()
    {
        Allow(QuotaDimension.Requests, 10);
        var response = await AskAsync([("tenant", "acme")], [("tenant", "acme"), ("client", "app")]);
        Assert.Equal([9u, 9u], response.Statuses.Select(status => status.LimitRemaining));
    }

    /// <summary>Envoy must still apply the other descriptors, so they are no error there.</summary>
    [Fact]
    public async Task Requests_cannot_count_against_a_limit_that_is_not_per_second()
    {
        Allow(QuotaDimension.Connections, 10);
        var request = new CheckRequest { Entity = new Entity { Tenant = "acme" }, Uses = { new Use { Dimension = Dimension.Connections, Amount = 1 } } };
        var refused = await Assert.ThrowsAsync<RpcException>(() => new QuotaApi(_options, _batcher, _leases, _usage, null).Check(request, null!));
        Assert.Equal(StatusCode.InvalidArgument, refused.StatusCode);

        var status = Assert.Single((await AskAsync([("tenant", "acme"), ("dimension", "connections")])).Statuses);
        Assert.Equal(RateLimitResponse.Types.Code.Ok, status.Code);
        Assert.Null(status.CurrentLimit);
    }

    [Fact]
    public async Task The_amount_of_a_descriptor_replaces_that_of_the_request()
    {
        Allow((QuotaDimension.Requests, 10), (QuotaDimension.Produce, 1000));

        // As Envoy encodes it: field 3 is a message with the number in field 1.
        var bytes = RateLimitDescriptor.Parser.ParseFrom([.. Descriptor("produce").ToByteArray(), 0x1a, 2, 0x08, 100]);
        var response = await AskAsync(new RateLimitRequest { HitsAddend = 2, Descriptors = { Descriptor("requests"), bytes } });
        Assert.Equal([8u, 900u], response.Statuses.Select(status => status.LimitRemaining));
    }

    [Fact]
    public async Task An_amount_of_zero_only_checks_that_something_remains()
    {
        Allow(QuotaDimension.Requests, 10);
        var check = new RateLimitRequest { Descriptors = { Descriptor("requests", 0) } };
        var response = await AskAsync(check);
        Assert.Equal((RateLimitResponse.Types.Code.Ok, 10u), (response.OverallCode, response.Statuses[0].LimitRemaining));

        // Envoy waits 20 ms for an answer.
        await AskAsync(new RateLimitRequest { Descriptors = { Descriptor("requests", 10), Descriptor("requests", 0) } });
        var refusing = AskAsync(check);
        _time.Advance(TimeSpan.FromMilliseconds(10));
        Assert.Equal(RateLimitResponse.Types.Code.OverLimit, (await refusing.WaitAsync(TimeSpan.FromSeconds(30))).OverallCode);
    }

    /// <summary>No lease can cover more than the burst, so the answer does not wait for one.</summary>
    [Theory]
    [InlineData(1001UL)]
    [InlineData(ulong.MaxValue)]
    public async Task A_request_above_the_burst_is_refused_at_once_and_counts_against_no_limit(ulong bytes)
    {
        Allow((QuotaDimension.Requests, 10), (QuotaDimension.Produce, 1000), (QuotaDimension.Fetch, 1000));
        var refusing = AskAsync(new RateLimitRequest { Descriptors = { Descriptor("requests"), Descriptor("produce", bytes), Descriptor("fetch", 5) } });
        Assert.True(refusing.IsCompleted);
        var response = await refusing;
        Assert.Equal(RateLimitResponse.Types.Code.OverLimit, response.OverallCode);
        Assert.Equal(
            [(RateLimitResponse.Types.Code.Ok, 10u), (RateLimitResponse.Types.Code.OverLimit, 1000u), (RateLimitResponse.Types.Code.Ok, 1000u)],
            response.Statuses.Select(status => (status.Code, status.LimitRemaining)));
    }

    private static RateLimitDescriptor Descriptor(string dimension, ulong? hits = null) => new()
    {
        Entries = { new RateLimitDescriptor.Types.Entry { Key = "tenant", Value = "acme" }, new RateLimitDescriptor.Types.Entry { Key = "dimension", Value = dimension } },
        HitsAddend = hits,
    };

    private void Allow(QuotaDimension dimension, long amount) => Allow((dimension, amount));

    /// <summary>Sets limits for the tenant, of which nothing has been used.</summary>
    private void Allow(params (QuotaDimension Dimension, long Amount)[] limits)
    {
        var tenant = new QuotaEntity("acme");
        _limits.Set([.. limits.Select(limit => new QuotaRule(new QuotaKey(tenant, limit.Dimension), limit.Amount))]);
        foreach (var (dimension, amount) in limits)
        {
            _leases.Take(tenant, dimension, -amount);
        }
    }

    private Task<RateLimitResponse> AskAsync(RateLimitRequest request) => new RateLimitApi(_options, _leases).ShouldRateLimit(request, null!);

    private Task<RateLimitResponse> AskAsync(params (string Key, string Value)[][] descriptors)
    {
        var request = new RateLimitRequest();
        foreach (var entries in descriptors)
        {
            var descriptor = new RateLimitDescriptor();
            descriptor.Entries.AddRange(entries.Select(entry => new RateLimitDescriptor.Types.Entry { Key = entry.Key, Value = entry.Value }));
            request.Descriptors.Add(descriptor);
        }

        return AskAsync(request);
    }

    private sealed class NoStore : ILeaseStore
    {
        public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks) => throw new StoreException("there is no store");

        public ValueTask DisposeAsync() => default;
    }
}
