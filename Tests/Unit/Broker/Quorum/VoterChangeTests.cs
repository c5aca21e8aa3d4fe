using Consensus;
using Hosting.Ledgers;

namespace Tests.Unit.Quorum;

/// <summary>How a leader makes the configured nodes the voters. Node 1 leads.</summary>
public sealed class VoterChangeTests
{
    private static readonly TimeSpan LiveVoterLimit = TimeSpan.FromSeconds(9);

    private static readonly Voter[] Voters = [.. Enumerable.Range(1, 3).Select(static id => new Voter(new ReplicaKey(id, Guid.NewGuid())))];

    [Theory]
    [InlineData(59_000, false)]
    [InlineData(61_000, true)]
    public void A_node_that_is_not_configured_loses_its_vote_a_minute_after_it_stops(long silentMs, bool isRemoved)
    {
        var expected = isRemoved ? new VoterChange(VoterChangeReason.IsFormer, Voters[2]) : null;
        Assert.Equal(expected, Next([1, 2], Follower(2), Follower(3) with { SilentMs = silentMs }));
    }

    [Fact]
    public void A_configured_node_keeps_its_vote_while_it_is_stopped() => Assert.Null(Next([1, 2, 3], Follower(2), Follower(3) with { SilentMs = 3_600_000 }));

    [Fact]
    public void A_configured_node_becomes_a_voter_when_it_has_caught_up()
    {
        var joining = new LedgerReplica(4, Guid.NewGuid(), IsVoter: false, Lag: 5000, SilentMs: 100);
        Assert.Null(Next([1, 2, 3, 4], Follower(2), Follower(3), joining));
        Assert.Null(Next([1, 2, 3], Follower(2), Follower(3), joining with { Lag = 0 }));
        Assert.Equal(
            new VoterChange(VoterChangeReason.Joins, new Voter(new ReplicaKey(4, joining.Directory), "host-4")),
            Next([1, 2, 3, 4], Follower(2), Follower(3), joining with { Lag = 0 }));
    }

    [Theory]
    [InlineData(500, false)]
    [InlineData(10_000, true)]
    public void The_old_voter_of_a_node_with_another_disk_is_removed_unless_it_runs(long silentMs, bool isRemoved)
    {
        var expected = isRemoved ? new VoterChange(VoterChangeReason.LostItsDisk, Voters[2]) : null;
        var returned = new LedgerReplica(3, Guid.NewGuid(), IsVoter: false, Lag: 0, SilentMs: 100);
        Assert.Equal(expected, Next([1, 2, 3], Follower(2), Follower(3) with { SilentMs = silentMs }, returned));
    }

    private static LedgerReplica Follower(int nodeId) => new(nodeId, Voters[nodeId - 1].Key.Directory, IsVoter: true, Lag: 0, SilentMs: 100);

    private static VoterChange? Next(int[] configured, params LedgerReplica[] replicas)
    {
        var status = new LedgerStatus(
            NodeId: 1,
            RaftRole.Leader,
            Leader: Voters[0],
            Epoch: 5,
            SinceMs: 0,
            SinceChange: TimeSpan.FromHours(2),
            HighWatermark: 10_000,
            LogEnd: 10_000,
            Level: 1,
            Voters,
            replicas,
            Trouble: null);
        return VoterChange.Next(status, configured.ToDictionary(static id => id, static id => $"host-{id}"), LiveVoterLimit, VoterChange.FormerVoterLimit);
    }
}
