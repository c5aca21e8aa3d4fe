using Consensus;
using Hosting.Ledgers;

namespace Tests.Unit.Quorum;

/// <summary>What a leader knows about its voters.</summary>
public sealed class LedgerStatusTests
{
    private static readonly Voter[] Voters = [.. Enumerable.Range(1, 3).Select(static id => new Voter(new ReplicaKey(id, Guid.NewGuid())))];

    /// <summary>Node 1 was elected nine seconds ago. Node 2 fetched half a second ago, node 3 not since the election.</summary>
    private static readonly LedgerStatus Status = new(
        NodeId: 1,
        RaftRole.Leader,
        Leader: Voters[0],
        Epoch: 5,
        SinceMs: 0,
        SinceChange: TimeSpan.FromSeconds(9),
        HighWatermark: 10,
        LogEnd: 10,
        Level: 1,
        Voters,
        [new(2, Voters[1].Key.Directory, IsVoter: true, Lag: 0, SilentMs: 500), new(3, Voters[2].Key.Directory, IsVoter: true, Lag: 10, SilentMs: null)],
        Trouble: null);

    [Fact]
    public void A_voter_is_silent_since_its_last_fetch_or_else_since_the_election() =>
        Assert.Equal([0.0, 0.5, 9.0], Voters.Select(static voter => Status.SilenceOf(voter.Key).TotalSeconds));

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    public void A_voter_is_live_if_it_is_silent_for_less_than_the_limit(int nodeId, bool isLive) =>
        Assert.Equal(isLive, Status.HasLiveVoter(nodeId, TimeSpan.FromSeconds(9)));
}
