using System.Net;
using Federation.Core.Homes;
using Federation.Gateway;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>What a gateway still holds for brokers, topics and tenants that have been removed.</summary>
public class GoneTests
{
    [Fact]
    public async Task A_broker_that_comes_back_is_checked_for_the_clients_that_used_it_before()
    {
        var options = Options(port: 1);
        var metrics = new GatewayMetrics();
        await using var services = new GatewayServices(options, metrics, new GatewayClusters(options, metrics));
        var cluster = services.Clusters.Of("demo");
        cluster.Learn(Brokers(1, 2));
        var before = cluster.Broker(1)!;
        var tenant = services.TenantOf(TenantId.Development, null, "localhost", 1, "clients");
        var client = new TenantConnection(new AcceptedConnection(new IPEndPoint(IPAddress.Loopback, 1), 1), tenant, TenantConnection.Anonymous, services);
        var link = client.Link(before);

        cluster.Learn(Brokers(2));
        cluster.Learn(Brokers(1, 2));
        var present = cluster.Broker(1)!;
        Assert.NotSame(before, present);
        Assert.Same(present, cluster.AnyBroker(before));
        Assert.Same(link, client.Link(present));
        Assert.Same(present, link.Broker);
        client.OnClosed();
    }

    [Fact]
    public async Task A_deleted_topic_is_no_longer_followed()
    {
        await using var broker = new FakeBroker(port: Ports.Free())
        {
            Topics = [new() { Name = "demo.gone", ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }, new() { Name = "demo.kept" }],
        };
        await using var cluster = new UpstreamCluster(Options(broker.EndPoint.Port), new GatewayMetrics());
        _ = cluster.Follow("demo.gone", Guid.Empty);
        _ = cluster.Follow("demo.kept", Guid.Empty);
        cluster.Start();
        await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.Metadata).Any(r => ((MetadataRequest)r.Message).Topics is [{ Name: "demo.kept" }]));
    }

    [Fact]
    public async Task Nothing_is_kept_for_a_deleted_tenant()
    {
        var ledger = Accounts.Ledger().With("acme", "alice", "secret").With("globex", "bob", "secret");
        var options = Options(port: 1) with { Directory = new LedgerView(ledger) };
        var metrics = new GatewayMetrics();
        await using var services = new GatewayServices(options, metrics, new GatewayClusters(options, metrics));
        var listener = GatewayListener.Open(services, new SignInListener { Bind = new IPEndPoint(IPAddress.Loopback, Ports.Free()) });
        try
        {
            var (acme, globex) = (listener.TenantOf(new("acme")), listener.TenantOf(new("globex")));
            ledger.Do(new FederationCommand.DeleteTenant("acme"));
            listener.CloseEnded();
            Assert.Same(globex, listener.TenantOf(new("globex")));
            var next = listener.TenantOf(new("acme"));
            Assert.NotSame(acme, next);
            Assert.NotSame(acme.TopicIds, next.TopicIds);

            // The listener does not see the deletion before a new tenant has the name.
            ledger.Do(new FederationCommand.DeleteTenant("globex"));
            ledger.Do(new FederationCommand.NoteTenantRemoved("globex", "eu", 0, 0));
            ledger.Do(new FederationCommand.NoteTenantRemoved("globex", "us", 0, 0));
            ledger.Do(new FederationCommand.CreateTenant("globex", [], null));
            var successor = listener.TenantOf(new("globex"));
            Assert.NotEqual(globex.View.ClusterId, successor.View.ClusterId);
            Assert.NotSame(globex.TopicIds, successor.TopicIds);
            Assert.NotEqual(globex.ProducerIds.ToTenant(1), successor.ProducerIds.ToTenant(1));
        }
        finally
        {
            await listener.StopAsync(TimeSpan.Zero);
        }
    }

    private static GatewayOptions Options(int port) => new()
    {
        Region = new RegionId("eu"),
        Bootstrap = [new DnsEndPoint("127.0.0.1", port)],
        Secret = Door.Secret,
        RefreshInterval = TimeSpan.FromMilliseconds(10),
    };

    private static MetadataResponse Brokers(params int[] ids) => new()
    {
        Brokers = [.. ids.Select(id => new MetadataResponse.MetadataResponseBroker { NodeId = id, Host = "127.0.0.1", Port = id })],
    };
}
