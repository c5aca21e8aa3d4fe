using System.Net;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public class ClusterClientTests
{
    [Fact]
    public async Task A_broker_that_closed_its_connection_is_called_over_another()
    {
        var isStopping = true;
        await using var broker = new FakeBroker();
        broker.Answer = _ => new(isStopping ? throw new IOException("the broker stops") : broker.DefaultMetadata());
        await using var client = new ClusterClient(AddressOf(broker), "test");
        await Assert.ThrowsAnyAsync<IOException>(() => client.LayoutAsync([], default));
        isStopping = false;
        Assert.Single((await client.LayoutAsync([], default)).Brokers);
    }

    [Fact]
    public async Task After_a_failure_all_clients_of_a_connector_ask_the_next_broker()
    {
        await using FakeBroker failing = new() { Answer = _ => throw new IOException("the broker stops") }, working = new();
        working.Answer = _ => new(working.DefaultMetadata());
        var connector = new ClusterConnector(AddressOf(failing, working), "test");
        await Assert.ThrowsAnyAsync<IOException>(() => connector.UseAsync(client => client.LayoutAsync([], default)));
        await connector.UseAsync(client => client.LayoutAsync([], default));
        Assert.Single(working.RequestsOf(ApiKey.Metadata));

        await using var repeating = new ClusterClient(connector.Cluster, "test");
        await repeating.WithAnyBrokerAsync(() => repeating.LayoutAsync([], default));
        Assert.Equal(2, working.RequestsOf(ApiKey.Metadata).Count());
    }

    [Fact]
    public async Task A_leader_is_looked_up_again_only_after_it_was_forgotten()
    {
        await using var broker = new FakeBroker { Topics = [new() { Name = "t", Partitions = [new() { LeaderId = 1 }] }] };
        broker.Answer = _ => new(broker.DefaultMetadata());
        await using var client = new ClusterClient(AddressOf(broker), "test");
        Assert.Equal(broker.EndPoint.Port, (await client.LeaderAsync("t", 0, default))?.Port);
        Assert.NotNull(await client.LeaderAsync("t", 0, default));
        Assert.False(((MetadataRequest)Assert.Single(broker.RequestsOf(ApiKey.Metadata)).Message).AllowAutoTopicCreation);

        client.ForgetLeaders("t");
        broker.Topics[0].Partitions[0].LeaderId = -1;
        Assert.Null(await client.LeaderAsync("t", 0, default));
    }

    [Fact]
    public async Task Disposal_ends_a_request_that_the_coordinator_does_not_answer()
    {
        var isAsked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var broker = new FakeBroker();
        broker.Answer = received =>
        {
            if (received.Message is FindCoordinatorRequest)
            {
                return new(new FindCoordinatorResponse { Coordinators = [new() { Key = "g", NodeId = 1, Host = "127.0.0.1", Port = broker.EndPoint.Port }] });
            }

            isAsked.SetResult();
            return default;
        };
        await using var client = new ClusterClient(AddressOf(broker), "test", limit: TimeSpan.FromMinutes(1));
        Assert.NotNull(await client.FindCoordinatorAsync("g", default));
        var reply = client.CoordinatorOf("g").CallAsync<HeartbeatRequest, HeartbeatResponse>(new() { GroupId = "g" }).AsTask();
        await isAsked.Task;
        await client.DisposeAsync();

        var ended = await Assert.ThrowsAnyAsync<IOException>(() => reply);
        Assert.DoesNotContain("did not answer", ended.Message, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<IOException>(() => client.FindCoordinatorAsync("g", default));
    }

    [Fact]
    public void Addresses_are_equal_if_all_their_parts_are()
    {
        static ClusterAddress New() => new([new("kafka-1", 9092)]) { Access = new() { User = "a", Tls = TlsClient.FromPem(null) }, ImportedTenant = new("legacy") };

        var address = New();
        Assert.Equal(New(), address);
        Assert.Equal(New().GetHashCode(), address.GetHashCode());
        Assert.NotEqual(address.At(new("kafka-2", 9092)), address);
        Assert.NotEqual(address with { ImportedTenant = null }, address);
        Assert.NotEqual(address with { Access = address.Access! with { Password = "new" } }, address);
        Assert.NotEqual(address with { Access = address.Access! with { Tls = null } }, address);
    }

    private static ClusterAddress AddressOf(params FakeBroker[] brokers) => new([.. brokers.Select(static broker => new DnsEndPoint("127.0.0.1", broker.EndPoint.Port))]);
}
