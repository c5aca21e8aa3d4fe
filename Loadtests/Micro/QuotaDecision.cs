using System.Net;
using BenchmarkDotNet.Attributes;
using Federation.Gateway.Quotas;
using Kernel.Ids;
using Protocol.Wire;
using QuotaService.Core.Quotas;

namespace Loadtests.Micro;

/// <summary>A gateway's decision about a produce request of a tenant whose produced bytes and requests are limited, while the limits are not reached.</summary>
internal class QuotaDecision
{
    private readonly QuotaRequest _produce = new(ApiKey.Produce, 12, "worker", 1000);
    private IConnectionQuota? _connection;

    /// <summary>1: only the tenant is limited. 3: also its application, and the client id.</summary>
    [Params(1, 3)]
    public int Levels { get; set; }

    [GlobalSetup]
    public async Task OpenAsync()
    {
        QuotaEntity[] limited = [new("acme"), new("acme", QuotaEntity.Each), new("acme", "", QuotaEntity.Each)];
        var limits = new FixedLimits(limited[..Levels].SelectMany(static entity =>
            new[] { QuotaDimension.Produce, QuotaDimension.Requests }.Select(dimension => new QuotaRule(new QuotaKey(entity, dimension), Quantity.Max))));
        var quotas = new LeasedQuotas(new LeasedQuotasOptions { Gateway = "gateway/0", Limits = limits, Service = static () => null });
        _connection = quotas.Open(new QuotaSubject(new TenantId("acme"), "billing", IPAddress.Loopback, 1));

        // Without a quota service, the buckets are empty. DisposeAsync ends the loop that would take the tokens back. Then the buckets can be filled.
        await quotas.DisposeAsync();
        _connection.Admit(_produce);
        foreach (var bucket in quotas.Buckets.All.Values)
        {
            bucket.GiveBack(long.MaxValue / 2);
        }
    }

    [Benchmark]
    public bool Admit() => _connection!.Admit(_produce).Throttle == TimeSpan.Zero;
}
