using Microsoft.Extensions.Time.Testing;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public sealed class IdleConnectionsTests : IAsyncDisposable
{
    private readonly FakeBroker _broker = new(port: Ports.Free()) { Answer = static _ => new(new MetadataResponse()) };
    private readonly FakeTimeProvider _time = new();
    private readonly ClusterAddress _cluster;

    public IdleConnectionsTests() => _cluster = new([new("127.0.0.1", _broker.EndPoint.Port)]);

    private int UsedConnections => _broker.Requests.DistinctBy(static request => request.Connection).Count();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task The_next_client_uses_the_same_connection_until_it_has_been_idle_for_too_long()
    {
        await AskAsync(_cluster);
        await AskAsync(_cluster.At(_cluster.Bootstrap[0]));
        Assert.Equal(1, UsedConnections);

        _time.Advance(IdleConnections.IdleTimeout);
        await Wait.UntilAsync(() => _broker.ConnectionCount == 0);
        await AskAsync(_cluster);
        Assert.Equal(2, UsedConnections);
    }

    [Fact]
    public async Task A_connection_that_translates_names_is_not_shared_with_one_that_does_not()
    {
        await AskAsync(_cluster);
        await AskAsync(_cluster with { ImportedTenant = new("acme") });
        Assert.Equal(2, UsedConnections);
    }

    [Fact]
    public async Task A_connection_with_an_unanswered_request_is_closed()
    {
        await AskAsync(_cluster);
        var awake = new TaskCompletionSource();
        _broker.Awake = awake.Task;
        var client = Connector(_cluster).Open();
        var asking = client.LayoutAsync([], default);
        await Wait.UntilAsync(() => _broker.Requests.Count == 2);
        await client.DisposeAsync();
        await Assert.ThrowsAnyAsync<IOException>(() => asking);

        awake.SetResult();
        await AskAsync(_cluster);
        Assert.Equal(2, UsedConnections);
    }

    [Fact]
    public async Task After_a_timeout_the_other_connections_to_the_broker_are_not_used()
    {
        await using (var first = Connector(_cluster).Open())
        {
            await first.LayoutAsync([], default);
            await AskAsync(_cluster);
        }

        var awake = new TaskCompletionSource();
        _broker.Awake = awake.Task;
        var asking = AskAsync(_cluster);
        await Wait.UntilAsync(() => _broker.Requests.Count == 3);
        _time.Advance(ClusterConnector.DefaultLimit);
        await Assert.ThrowsAsync<IOException>(() => asking);

        awake.SetResult();
        await AskAsync(_cluster);
        Assert.Equal(3, UsedConnections);
    }

    private ClusterConnector Connector(ClusterAddress cluster) => new(cluster, "test", _time) { ReusesConnections = true };

    private Task<ClusterLayout> AskAsync(ClusterAddress cluster) =>
        Connector(cluster).UseAsync(static client => client.LayoutAsync([], default));
}
