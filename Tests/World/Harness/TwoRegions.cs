using Xunit;

namespace Tests.World.Harness;

/// <summary>The test classes that share <see cref="TwoRegions"/>. They run one after the other, each with tenants or topics of its own.</summary>
[CollectionDefinition(nameof(TwoRegions))]
public sealed class TwoRegionsUsers : ICollectionFixture<TwoRegions>;

/// <summary>Two regions with three brokers each in one process, as `./fed up --brokers 3` runs them. New groups do not wait for more members.</summary>
public sealed class TwoRegions : IAsyncLifetime
{
    internal FederationProcess Federation { get; } = new(["eu", "us"], "--brokers", "3", "--set", "group.initial.rebalance.delay.ms=0");

    public async ValueTask InitializeAsync() => await Federation.StartAsync();

    public ValueTask DisposeAsync() => Federation.DisposeAsync();
}
