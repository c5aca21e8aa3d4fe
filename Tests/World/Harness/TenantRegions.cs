using Xunit;

namespace Tests.World.Harness;

[CollectionDefinition(nameof(TenantRegions))]
public sealed class TenantRegionsUsers : ICollectionFixture<TenantRegions>;

/// <summary>Two regions with TLS and a tenant, for tests of real clients. Region eu has three brokers and two gateways, us one machine.</summary>
public sealed class TenantRegions : IAsyncLifetime
{
    /// <summary>A topic with its home in us, and a mirror in eu.</summary>
    public const string Far = "far";

    internal TestFederation Federation { get; } = new(RegionPlan.Of("eu"), RegionPlan.Single("us"));

    internal TestTenant Tenant { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        // These tests have no faults. A busy machine must not look like one: a new leader knows no locks of share groups.
        Federation.Machines.ToList().ForEach(static machine => machine.Settings["broker.properties.broker.session.timeout.ms"] = 30_000);
        await Federation.StartAsync();
        Tenant = await Federation.NewTenantAsync();
        await Tenant.FedAsync("eu", "topic", "create", Far, "--partitions", "1", "--home", "us", "--mirror", "eu");
    }

    public ValueTask DisposeAsync() => Federation.DisposeAsync();
}
