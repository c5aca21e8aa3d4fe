using Federation.Core.Clients;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Clients;

/// <summary>Whether applications would follow, and what the doctor and the status say about it.</summary>
public sealed class FollowForecastTests
{
    private static readonly ClientRoutes Standby = ClientRoutes.None with { Standbys = [new(null, "eu", "us")] };
    private static readonly ClientRoutes Follow = ClientRoutes.None with { FollowsHomes = true };

    private static readonly ClientApplication Shop = new("demo", "shop", "web", new("apache-kafka-java", "3.9.1"))
    {
        Connections = 1, Listeners = ["tls"], ReadTopics = ["orders"],
    };

    [Theory]
    [InlineData("apache-kafka-java", "web", true, "Yes", false)]
    [InlineData("rdkafka-ruby", "web", true, "Yes", false)]
    [InlineData("", "aiokafka-0.14", true, "Yes", false)]
    [InlineData("", "kafkajs", true, "Cluster", true)]
    [InlineData("", "web", true, "Maybe", false)]
    [InlineData("federation-http", "web", false, "No", false)]
    public void With_a_standby_the_library_decides(string library, string clientId, bool follows, string loss, bool isProblem)
    {
        var outlook = Forecast(Standby, Shop with { Software = new(library, ""), ClientId = clientId });
        Assert.Equal(("us", follows, loss, isProblem), (outlook.To, outlook.FollowsSwitch, $"{outlook.Loss}", outlook.Problem is not null));
        Assert.Equal((0, loss == "Yes" ? 0 : 1), (outlook.Obstacles.Count, outlook.Remarks.Count));
    }

    [Theory]
    [InlineData("apache-kafka-java", "3.9.1", false)]
    [InlineData("apache-kafka-java", "4.0.0", true)]
    [InlineData("librdkafka", "2.14.0", false)]
    [InlineData("confluent-kafka-dotnet", "2.16.0", true)]
    [InlineData("confluent-kafka-javascript", "1.11.0-librdkafka-2.16.0", true)]
    [InlineData("sarama", "4.0.0", false)]
    public void A_library_that_forgets_its_brokers_needs_both_addresses_for_a_late_failover(string library, string version, bool forgets)
    {
        var outlook = Forecast(Standby, Shop with { Software = new(library, version) });
        Assert.Equal(LossOutcome.Yes, outlook.Loss);
        Assert.Equal(forgets, outlook.Remarks.Any(static one => one.Contains("needs us in bootstrap.servers", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_loss_needs_a_rule_and_a_topic_that_fails_over()
    {
        Assert.True(Forecast(ClientRoutes.None, Shop) is { FollowsSwitch: true, Loss: LossOutcome.No, Remarks: ["it has no standby"] });
        Assert.True(Forecast(Follow, Shop) is { Loss: LossOutcome.Cluster, Problem: null });
        Assert.Equal(LossOutcome.No, Forecast(Standby with { Standbys = [new("other", "eu", "us")] }, Shop).Loss);
        Assert.Equal(LossOutcome.Manual, Forecast(Standby with { Standbys = [new(null, "us", "eu")] }, Shop, region: "us").Loss);
        Assert.True(Forecast(Standby, Shop, to: "ap") is { FollowsSwitch: false, Loss: LossOutcome.Yes, Obstacles: [_], Problem: null });
        Assert.True(Forecast(Standby, Shop with { LacksIdempotence = true }) is { FollowsSwitch: true, Obstacles: [], Remarks: [_] });
    }

    [Fact]
    public void An_obstacle_is_a_finding_only_with_a_rule_and_not_for_other_principals()
    {
        (ClientApplication Client, string Why)[] hindered =
        [
            (Shop with { WrittenTopics = ["local"] }, "topic local has no mirror in us"),
            (Shop with { TransactionalIds = ["t"] }, "transactional id t is in no bundle"),
            (Shop with { Listeners = ["mtls"] }, "us has no listener mtls"),
            (Shop with { HasMoreNames = true }, "not all of them were checked"),
        ];
        foreach (var (client, why) in hindered)
        {
            Assert.Empty(ClientChecks.Of([Forecast(ClientRoutes.None, client)], Audience.All));
            foreach (var outlook in new[] { Forecast(Standby, client), Forecast(Follow, client) })
            {
                Assert.Equal((false, LossOutcome.No), (outlook.FollowsSwitch, outlook.Loss));
                var finding = Assert.Single(ClientChecks.Of([outlook, outlook], new(["demo"]) { Principal = "User:shop" }));
                Assert.EndsWith(why, finding.Evidence, StringComparison.Ordinal);
                Assert.Empty(ClientChecks.Of([outlook], new(["demo"]) { Principal = "User:other" }));
                Assert.Empty(ClientChecks.Of([outlook], new(["acme"])));
            }
        }
    }

    [Fact]
    public void Clients_that_are_sent_to_a_silent_region_are_a_finding_until_the_advice_is_followed()
    {
        var finding = Assert.Single(ClientChecks.OfUnreachable(ImageWith(Standby), ["eu"]));
        Assert.Contains("clients switch --tenant demo --from eu --to us --skip-unreachable`", finding.Remedy, StringComparison.Ordinal);
        Assert.Empty(ClientChecks.OfUnreachable(ImageWith(Standby.With(new(null, "eu", "us", []), [])), ["eu"]));
        Assert.Empty(ClientChecks.OfUnreachable(ImageWith(Standby), ["us"]));
        Assert.Empty(ClientChecks.OfUnreachable(ImageWith(Follow), ["eu"]));
    }

    private static ClientOutlook Forecast(ClientRoutes routes, ClientApplication client, string region = "eu", string? to = null) =>
        new FollowForecast(ImageWith(routes), ("demo", "shop", region), to, static _ => ["tls"]).Of(client);

    private static FederationImage ImageWith(ClientRoutes routes)
    {
        var ledger = new FederationLedger();
        Array.ForEach(["eu", "us", "ap"], region => ledger.Do(new FederationCommand.JoinRegion(new RegionId(region))));
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        ledger.Apply(new FederationRecord.ClientsRouted("demo", ClientRouting.None with { Routes = routes }));
        return ledger.Image;
    }
}
