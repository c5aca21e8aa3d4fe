using Federation.Control.Tenants.Removal;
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
}
