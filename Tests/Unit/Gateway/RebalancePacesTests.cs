using Federation.Gateway;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

/// <summary>Only members that can wait for long get the slow pace.</summary>
public class RebalancePacesTests
{
    [Theory]
    [InlineData(0, 45_000, -1, true)]
    [InlineData(0, 10_000, -1, false)]
    [InlineData(5, 45_000, 300_000, true)]
    [InlineData(5, 45_000, 30_000, false)]
    [InlineData(9, 40_000, 40_000, true)]
    [InlineData(9, 39_999, 300_000, false)]
    public void The_shorter_timeout_decides(short version, int sessionMs, int rebalanceMs, bool isSlow)
    {
        var paces = new RebalancePaces();

        Assert.Same(isSlow ? paces.Slow : paces.Fast, paces.OfJoin(Join(version, sessionMs, rebalanceMs)));
    }

    [Fact]
    public void A_request_that_ends_before_its_timeouts_gets_the_fast_pace()
    {
        var paces = new RebalancePaces();
        var request = Join(version: 9, sessionMs: 45_000, rebalanceMs: 300_000);

        // The header has 15 bytes, the group's name 6, and the timeouts 8.
        const int Needed = 15 + 6 + 8;
        Assert.All(Enumerable.Range(0, Needed), length => Assert.Same(paces.Fast, paces.OfJoin(request[..length])));
        Assert.Same(paces.Slow, paces.OfJoin(request[..Needed]));
    }

    private static ReadOnlyMemory<byte> Join(short version, int sessionMs, int rebalanceMs)
    {
        var request = new JoinGroupRequest { GroupId = "group", SessionTimeoutMs = sessionMs, RebalanceTimeoutMs = rebalanceMs, ProtocolType = "consumer" };
        using var frame = FrameClient.WriteRequest(request, ApiKey.JoinGroup, version, correlationId: 1, "test");
        return frame.ToArray().AsMemory(sizeof(int));
    }
}
