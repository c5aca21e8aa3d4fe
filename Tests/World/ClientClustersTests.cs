using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Running applications leave a lost cluster, and change between the two kinds of clusters.</summary>
public sealed class ClientClustersTests(ITestOutputHelper output)
{
    [Fact(Explicit = true)]
    public async Task Gateways_without_their_cluster_send_applications_to_the_new_home()
    {
        var libraries = FollowingLibrary.All();
        await using var federation = new TestFederation(
            RegionPlan.Single("us"), RegionPlan.Single("ap"), new("eu", $"gateway {RegionPlan.Services}", "broker"));
        await federation.StartAsync();
        await new SwitchScenario(federation, output).LoseClusterAsync(libraries);
    }

    [Fact(Explicit = true)]
    public async Task Applications_that_have_failed_over_to_Apache_Kafka_keep_their_positions_when_it_restarts()
    {
        var libraries = FollowingLibrary.All();
        await using var kafka = new KafkaBroker();
        await kafka.StartAsync();
        await using var federation = new TestFederation(
            RegionPlan.On("us", kafka.Bootstrap), RegionPlan.Single("ap"), new("eu", $"gateway {RegionPlan.Services}", "broker"));
        await federation.StartAsync();
        await new SwitchScenario(federation, output).LoseClusterAsync(libraries, kafka);
    }

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Applications_come_through_an_election_moves_and_switches(bool isOnKafka)
    {
        var libraries = FollowingLibrary.All();
        await using var kafka = isOnKafka ? new KafkaBroker() : null;
        await (kafka?.StartAsync() ?? Task.CompletedTask);
        var us = kafka is null ? RegionPlan.Single("us") : RegionPlan.On("us", kafka.Bootstrap);
        await using var federation = new TestFederation(RegionPlan.Of("eu", gateways: 1), us);
        await federation.StartAsync();
        await new SwitchScenario(federation, output).ElectAndMoveAsync(libraries);
    }

    [Fact(Explicit = true)]
    public async Task Applications_follow_a_switch_to_Apache_Kafka_and_come_back()
    {
        var libraries = FollowingLibrary.All();
        await using var kafka = new KafkaBroker();
        await kafka.StartAsync();
        await using var federation = new TestFederation(RegionPlan.Single("eu"), RegionPlan.On("us", kafka.Bootstrap));
        await federation.StartAsync();
        await new SwitchScenario(federation, output).ThereAndBackAsync(libraries);
    }
}
