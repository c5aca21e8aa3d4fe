using Federation.Core.Clients;
using Federation.Core.Homes;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Switches;

/// <summary>All members of an announced switch ask their coordinators at the same moment.</summary>
public sealed class HeartbeatPaceTests
{
    private readonly HeartbeatPace _pace = new();

    [Theory]
    [InlineData(45_000, 3_000, 2_900, 2_900)]
    [InlineData(10_000, 3_000, 2_900, 2_900)]
    [InlineData(45_000, 3_000, 3_100, 0)] // another heartbeat comes before
    [InlineData(45_000, 9_000, 4_000, 0)] // the request could time out
    [InlineData(6_000, 3_000, 2_900, 0)] // the session could end
    [InlineData(45_000, 3_000, -1, 0)]
    [InlineData(int.MinValue, 3_000, 2_900, 0)]
    public void The_last_classic_heartbeat_is_held_if_that_is_harmless(int sessionMs, int intervalMs, int leftMs, int heldMs)
    {
        _pace.Joined("g", sessionMs, At(0));
        Assert.Equal(TimeSpan.Zero, _pace.Beat("g", untilDeparture: null, At(60_000)));
        Assert.Equal(Ms(heldMs), _pace.Beat("g", Ms(leftMs), At(60_000 + intervalMs)));
    }

    [Fact]
    public void No_heartbeat_is_held_of_a_member_that_commits_often_or_has_joined_on_another_connection()
    {
        Assert.Equal(TimeSpan.Zero, _pace.Beat("g", Ms(1_000), At(0)));
        _pace.Joined("g", 45_000, At(0));
        _pace.Committed("g");
        _pace.Committed("g");
        Assert.Equal(TimeSpan.Zero, _pace.Beat("g", Ms(1_000), At(3_000)));
        _pace.Committed("g");
        Assert.Equal(Ms(1_000), _pace.Beat("g", Ms(1_000), At(6_000)));
    }

    [Theory]
    [InlineData(null, 5_000)]
    [InlineData(6_000, 5_000)]
    [InlineData(1_200, 1_200)]
    [InlineData(0, 1_000)]
    public void The_other_protocols_get_an_interval_that_ends_at_the_departure(int? leftMs, int intervalMs) =>
        Assert.Equal(intervalMs, HeartbeatPace.IntervalMs(5_000, leftMs is { } left ? Ms(left) : null));

    [Theory]
    [InlineData("eu", true)]
    [InlineData("ap", false)]
    public async Task During_the_announcement_a_gateway_serves_members_and_shortens_the_interval_of_leaving_ones(string from, bool leaves)
    {
        var (ledger, next) = (new FederationLedger(), ClientRoutes.None with { Switches = [new(null, from, "us", [])] });
        var routing = ClientRouting.None with { Number = 1, Change = new(next, 10_000, []) { IsAnnounced = true } };
        ledger.Apply(new FederationRecord.ClientsRouted("demo", routing));
        await using var broker = new FakeBroker();
        var usual = new ConsumerGroupHeartbeatResponse { MemberId = "m", MemberEpoch = 3, HeartbeatIntervalMs = 60_000 };
        broker.Answer = received => new(received.Key == ApiKey.ConsumerGroupHeartbeat ? usual : WireTypes.NewResponse(received.Key));
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), clock: new(new StoppedTime()), brokers: 1);
        await using var client = await door.ConnectAsync();

        var beat = new ConsumerGroupHeartbeatRequest { GroupId = "g", MemberId = "m", SubscribedTopicNames = [], TopicPartitions = [] };
        var answer = await Door.CallAsync<ConsumerGroupHeartbeatResponse>(client, 1, beat);

        Assert.Equal((0, null), (answer.ErrorCode, answer.Assignment));
        Assert.Equal(leaves ? HeartbeatPace.Departure : Ms(60_000), Ms(answer.HeartbeatIntervalMs));
    }

    private static TimeSpan Ms(int count) => TimeSpan.FromMilliseconds(count);

    private static Instant At(int ms) => default(Instant) + Ms(ms);

    private sealed class StoppedTime : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }
}
