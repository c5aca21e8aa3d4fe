using Federation.Core.Fetching;
using Federation.Core.Routing;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Data = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Tests.Unit.Zones;

/// <summary>A consumer with a fetch session is in the zone of a follower.</summary>
public sealed class FollowerReadTests
{
    private const int Leader = 1;
    private const int Follower = 2;

    private readonly ClientFetches _fetches = new(version: 12, isolationLevel: 0);
    private RouteTable _routes = PartitionGatewaysTests.Routes("abc", 1, 2, 3);
    private FetchZones _zones = new(default, "b");
    private int _epoch;

    private static Data Records => new() { Records = new(new byte[10]) };

    [Theory]
    [InlineData(ErrorCode.OffsetOutOfRange)]
    [InlineData(ErrorCode.OffsetNotAvailable)]
    [InlineData(ErrorCode.UnknownLeaderEpoch)]
    public void The_client_gets_only_the_errors_of_the_leader(ErrorCode error)
    {
        Assert.Equal(0, Fetch(Follower, new() { ErrorCode = (short)error })!.ErrorCode);
        Assert.Equal((short)error, Fetch(Leader, new() { ErrorCode = (short)error }, isNamed: false)!.ErrorCode);
        Pass(ZoneChoice.Backoff);
        Assert.Equal(10, Fetch(Follower, Records)!.Records.LengthBytes);
    }

    [Fact]
    public void A_follower_cannot_make_the_client_truncate()
    {
        Assert.Equal(-1, Fetch(Follower, new() { DivergingEpoch = new() { Epoch = 1, EndOffset = 5 } })!.DivergingEpoch.Epoch);
        Fetch(Leader, Records, isNamed: false);
    }

    [Fact]
    public void A_follower_that_leaves_the_ISR_loses_its_waiting_readers()
    {
        Fetch(Follower, new());
        _routes = PartitionGatewaysTests.Routes("abc", 1, 3);
        Pass(TimeSpan.FromSeconds(1));
        Fetch(Leader, Records, isNamed: false);
        Fetch(Leader, Records);
    }

    [Fact]
    public void After_a_long_silence_the_leader_is_asked_until_it_has_records()
    {
        Fetch(Follower, new());
        Pass(ZoneChoice.MaxSilence);
        Fetch(Leader, new(), isNamed: false);
        Fetch(Leader, Records, isNamed: false);
        Fetch(Follower, Records);
    }

    [Fact]
    public void A_redirect_does_not_wait_and_a_client_that_stays_gets_its_records()
    {
        _zones = new(default, Zone: null, static _ => 77);
        Assert.Equal(77, Fetch(broker: null, new())!.PreferredReadReplica);
        Assert.True(_fetches.HasRedirects);
        Assert.Equal(10, Fetch(Leader, Records, isNamed: false)!.Records.LengthBytes);
        Assert.False(_fetches.HasRedirects);
        Pass(ZoneChoice.RedirectInterval);
        Assert.Equal(77, Fetch(broker: null, new())!.PreferredReadReplica);
    }

    private void Pass(TimeSpan time) => _zones = _zones with { Now = _zones.Now + time };

    /// <summary>Asserts which broker is asked, and returns what the client gets of its answer.</summary>
    private Data? Fetch(int? broker, Data answer, bool isNamed = true)
    {
        var request = new FetchRequest { SessionId = _fetches.SessionId, SessionEpoch = _epoch++ };
        request.Topics = isNamed ? [new() { Topic = "t", Partitions = [new() { FetchOffset = _epoch }] }] : [];
        _fetches.Update(request, newSessionId: 9);
        _fetches.Route(_routes, _routes.Brokers[3], _zones);
        var asked = _fetches.Brokers.SingleOrDefault(static one => !one.IsEmpty);
        Assert.Equal(broker, asked?.Address.NodeId);
        if (asked is not null)
        {
            _fetches.NextRequest(asked, request);
            _fetches.Take(asked, new() { Responses = [new() { Topic = "t", Partitions = [answer] }] });
        }

        return _fetches.Respond().SingleOrDefault()?.Partitions[0];
    }
}
