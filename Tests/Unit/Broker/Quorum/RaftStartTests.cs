using Consensus;
using Kernel.Machines;

namespace Tests.Unit.Quorum;

/// <summary>A voter that starts may have an old disk.</summary>
public sealed class RaftStartTests
{
    private static readonly Voter[] Voters = [.. Enumerable.Range(1, 3).Select(static id => new Voter(new ReplicaKey(id, Guid.Empty)))];

    [Theory]
    [InlineData(2, false, false)]
    [InlineData(2, true, true)]
    [InlineData(4, false, true)]
    public void At_first_it_needs_the_pre_votes_of_all_voters_and_it_skips_epochs(int seconds, bool isGrantedByAll, bool isCandidate)
    {
        var settings = new RaftSettings { StartWait = TimeSpan.FromSeconds(3), MinEpoch = 100 };
        var machine = new RaftMachine(settings, Voters[0], new StoredReplica(new VoteState(1, null), new LogPosition(1, 1), new QuorumConfig([.. Voters], 1), []), seed: 1);
        var now = new Now(default(Instant) + TimeSpan.FromSeconds(seconds), 0);
        machine.Step(new RaftInput.Started(1), default, new());
        machine.Step(new RaftInput.DeadlineReached(), now, new());
        machine.Step(new RaftInput.Received(2, new RaftMessage.VoteResponse(Voters[1].Key, 1, null, IsGranted: true, IsPreVote: true)), now, new());
        machine.Step(new RaftInput.Received(3, new RaftMessage.VoteResponse(Voters[2].Key, 1, null, isGrantedByAll, IsPreVote: true)), now, new());

        Assert.Equal(isCandidate ? (RaftRole.Candidate, 100) : (RaftRole.Prospective, 1), (machine.Role, machine.Epoch));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_only_voter_raises_the_feature_level_no_higher_than_its_observers_can_read(int readable)
    {
        var settings = new RaftSettings { IsAlone = true, Level = 2, ObserverWait = TimeSpan.FromSeconds(60) };
        var stored = new StoredReplica(new VoteState(1, null), new LogPosition(1, 1), new QuorumConfig([Voters[0]], 1), []);
        var machine = new RaftMachine(settings, Voters[0], stored, seed: 1);
        void Step(int second, RaftInput input) => machine.Step(input, new(default(Instant) + TimeSpan.FromSeconds(second), 0), new());

        Step(0, new RaftInput.Started(1));
        Step(50, new RaftInput.DeadlineReached());
        Step(55, new RaftInput.Received(2, new RaftMessage.FetchRequest(Voters[1].Key, 1, machine.Epoch, 1, 1, 1, readable)));
        Step(61, new RaftInput.DeadlineReached());

        Assert.Equal(readable, machine.Log.Config.Level);
    }
}
