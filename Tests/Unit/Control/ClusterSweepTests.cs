using Federation.Control.Tenants.Removal;
using Protocol.Transport.Clusters;
using Protocol.Wire;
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
        broker.Answer = received => new(received.Message is MetadataRequest ? broker.DefaultMetadata() : new ListGroupsResponse());
        var sweep = new ClusterSweep([new("127.0.0.1", silent.EndPoint.Port), new("127.0.0.1", broker.EndPoint.Port)], "acme.", new HashSet<string>());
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
        broker.Answer = received => new(received.Message is MetadataRequest ? broker.DefaultMetadata() : new ListGroupsResponse());
        var sweep = new ClusterSweep([new("127.0.0.1", broker.EndPoint.Port)], "acme.", new HashSet<string>(), new(new LeasedTime(TimeProvider.System, static () => false)));
        await Assert.ThrowsAsync<IOException>(() => sweep.RunAsync(default));
        Assert.Empty(broker.RequestsOf(ApiKey.Metadata));
    }

    /// <summary>A broker that still loads its groups lists none. A new tenant of the same name would get the old one's offsets.</summary>
    [Fact]
    public async Task A_broker_that_cannot_list_its_groups_fails_the_attempt()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(
            received.Message is MetadataRequest ? broker.DefaultMetadata() : new ListGroupsResponse { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress });
        var sweep = new ClusterSweep([new("127.0.0.1", broker.EndPoint.Port)], "acme.", new HashSet<string>());
        await Assert.ThrowsAsync<IOException>(() => sweep.RunAsync(default));
    }
}
