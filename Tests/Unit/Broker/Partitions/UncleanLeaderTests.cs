using Broker.Core.Metadata;
using Broker.Core.Replication;
using Kernel.Machines;

namespace Tests.Unit.Partitions;

/// <summary>A follower that has committed records which its leader lacks.</summary>
public class UncleanLeaderTests
{
    private static readonly Now Now = new(new Instant(0), 0);

    /// <summary>It keeps them until the operator sets unclean.leader.election.enable for the topic. That begins no new epoch.</summary>
    [Fact]
    public void It_truncates_its_log_as_soon_as_the_topic_allows_it()
    {
        var epochs = new LeaderEpochs();
        epochs.Assign(epoch: 0, startOffset: 0);
        var follower = new PartitionReplica(2, highWatermark: 10, durableEnd: 10, logEnd: 10);
        var assignment = new ReplicaAssignment(Leader: 1, LeaderEpoch: 1, PartitionEpoch: 1, Replicas: [1, 2], InSync: [1]);
        follower.Assign(assignment, Now);
        Assert.Equal(-1, follower.CutFor(epoch: 0, endOffset: 4, epochs));

        follower.Assign(assignment with { IsRecovering = true }, Now);
        Assert.Equal(4, follower.CutFor(epoch: 0, endOffset: 4, epochs));
    }

    /// <summary>The controller elects such a leader also if only the broker's default allows it. Otherwise the follower would stay out of the ISR for ever.</summary>
    [Fact]
    public async Task It_truncates_its_log_also_if_the_topic_has_no_setting_of_its_own()
    {
        await using var pair = new ReplicaPair { AllowsUncleanLeader = true };
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(5));

        // Broker 1 was down during the election of broker 2, whose recovery has ended since.
        pair.Elect(2, 2);
        await PartitionWorld.AppendAsync(pair[2], PartitionWorld.Batch(2, seed: 9));
        await pair.FetchAsync(1);
        Assert.Equal(0, pair[1].LogEndOffset);
        await pair.FetchAsync(1);
        Assert.Equal(2, pair[1].LogEndOffset);
    }
}
