using Federation.Core.Homes;
using Federation.Gateway.Upstream;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>How the gateway detects dead connections to brokers that report no error.</summary>
public class UnansweredRequestsTests
{
    private readonly UnansweredRequests _requests = new();

    [Fact]
    public async Task A_request_on_a_dead_connection_ends_while_the_broker_answers_on_others()
    {
        var time = new FakeTimeProvider();
        await using var broker = new FakeBroker(port: Ports.Free()) { Answer = _ => new(new TaskCompletionSource<IWireMessage?>().Task) };
        await using var door = await Door.OpenAsync(broker, clock: new Clock(time));
        await using var client = await door.ConnectAsync();
        var answer = Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "g" });
        await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.Heartbeat).Any());
        time.Advance(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAsync<IOException>(() => answer);
    }

    [Fact]
    public void A_request_may_take_as_long_as_it_says()
    {
        Assert.False(_requests.IsOverdue(At(1000)));
        Send(new HeartbeatRequest(), 0);
        Assert.False(_requests.IsOverdue(At(10)));
        Assert.True(_requests.IsOverdue(At(10), isLost: true));
        Assert.True(_requests.IsOverdue(At(60)));
        _requests.Answered(throttleMs: 0, At(60));
        Assert.False(_requests.IsOverdue(At(1000)));

        // Both are sent at the same time, but the broker handles the second one only after it has answered the first one.
        Send(new JoinGroupRequest { RebalanceTimeoutMs = 600_000 }, 1000);
        Send(new SyncGroupRequest(), 1000);
        Assert.False(_requests.IsOverdue(At(1600)));
        _requests.Answered(throttleMs: 0, At(1600));
        Assert.False(_requests.IsOverdue(At(2200)));
        Assert.True(_requests.IsOverdue(At(2300)));
    }

    [Fact]
    public void The_time_in_which_the_broker_throttles_the_client_does_not_count()
    {
        Send(new FetchRequest { MaxWaitMs = 500 }, 0);
        _requests.Answered(throttleMs: 300_000, At(0));
        Send(new FetchRequest { MaxWaitMs = 500 }, 1);
        Assert.False(_requests.IsOverdue(At(300)));
        Assert.True(_requests.IsOverdue(At(400)));
    }

    [Fact]
    public void After_a_failover_only_the_old_home_counts_as_lost()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.JoinRegion(new("ap")));
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu", "ap"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu"));
        ledger.Do(new FederationCommand.NoteFenced("demo", "orders", 2, [0]));
        ledger.Do(new FederationCommand.NotePromoted("demo", "orders", new("eu"), 2, [0]));
        Assert.Equal("us", Assert.Single(ledger.Image.Topics.Values.Select(AnswerWatch.LostHome).OfType<(RegionId Region, long)>()).Region.Name);
    }

    private static Instant At(int seconds) => new(TimeSpan.FromSeconds(seconds).Ticks);

    private void Send(IWireMessage message, int seconds) => _requests.Sent(new UpstreamRequest(default, 0, null, message), At(seconds));
}
