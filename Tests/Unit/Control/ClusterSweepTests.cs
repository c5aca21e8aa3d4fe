using Federation.Control.Tenants.Removal;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public sealed class ClusterSweepTests
{
    [Fact]
    public async Task An_attempt_after_a_broker_that_did_not_answer_uses_the_next()
    {
        await using var silent = new FakeBroker { Awake = new TaskCompletionSource().Task };
        await using var broker = new FakeBroker();
        broker.Answer = received => new(Empty(broker, received));
        var sweep = new ClusterSweep(new([new("127.0.0.1", silent.EndPoint.Port), new("127.0.0.1", broker.EndPoint.Port)]), "acme.", new HashSet<string>());
        using var attempt = new CancellationTokenSource();
        var first = sweep.RunAsync(attempt.Token);
        await Wait.UntilAsync(() => silent.ConnectionCount > 0);
        await attempt.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);

        await sweep.RunAsync(default).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Single(broker.RequestsOf(ApiKey.ListGroups));
    }

    /// <summary>Another process may have finished the sweep, and a new tenant may have the name.</summary>
    [Fact]
    public async Task A_process_whose_lease_has_ended_removes_nothing()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(Empty(broker, received));
        var sweep = new ClusterSweep(new([new("127.0.0.1", broker.EndPoint.Port)]), "acme.", new HashSet<string>(), new(new LeasedTime(TimeProvider.System, static () => false)));
        await Assert.ThrowsAsync<IOException>(() => sweep.RunAsync(default));
        Assert.Empty(broker.RequestsOf(ApiKey.Metadata));
    }

    /// <summary>A broker that still loads its groups lists none. A new tenant of the same name would get the old one's offsets.</summary>
    [Fact]
    public async Task A_broker_that_cannot_list_its_groups_fails_the_attempt()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(
            received.Message is ListGroupsRequest ? new ListGroupsResponse { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress } : Empty(broker, received));
        var sweep = new ClusterSweep(new([new("127.0.0.1", broker.EndPoint.Port)]), "acme.", new HashSet<string>());
        await Assert.ThrowsAsync<IOException>(() => sweep.RunAsync(default));
    }

    [Fact]
    public async Task The_tenants_transactions_are_aborted_and_have_ended_before_its_groups_are_removed()
    {
        List<string> open = ["acme.t", "acme2.t"];
        await using var broker = new FakeBroker();
        broker.Answer = received => new(received.Message is ListTransactionsRequest
            ? new ListTransactionsResponse { TransactionStates = [.. open.Select(id => new ListTransactionsResponse.ListedTransaction { TransactionalId = id })] }
            : Empty(broker, received));
        var sweep = new ClusterSweep(new([new("127.0.0.1", broker.EndPoint.Port)]), "acme.", new HashSet<string>());
        await Assert.ThrowsAsync<IOException>(() => sweep.RunAsync(default));
        Assert.Equal("acme.t", ((InitProducerIdRequest)Assert.Single(broker.RequestsOf(ApiKey.InitProducerId)).Message).TransactionalId);
        Assert.Empty(broker.RequestsOf(ApiKey.ListGroups));

        open.Remove("acme.t");
        await sweep.RunAsync(default);
        Assert.Single(broker.RequestsOf(ApiKey.ListGroups));
    }

    /// <summary>The answer of a cluster that has nothing.</summary>
    private static IWireMessage Empty(FakeBroker broker, FakeBroker.Received received) =>
        received.Message is MetadataRequest ? broker.DefaultMetadata() : WireTypes.NewResponse(received.Key);
}
