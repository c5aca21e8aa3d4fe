using Broker.Core.Metadata;
using Broker.Core.Replication;
using Kernel.Machines;

namespace Tests.Unit.Partitions;

/// <summary>When a leader adds a follower to the ISR, and when it removes one.</summary>
public class InSyncTests
{
    private static readonly Func<int, bool> All = static _ => true;

    private static Now At(int seconds) => new(new Instant(0) + TimeSpan.FromSeconds(seconds), 0);

    private static PartitionReplica Leader(params int[] inSync)
    {
        var leader = new PartitionReplica(1, highWatermark: 10, durableEnd: 10, logEnd: 10);
        leader.Assign(new ReplicaAssignment(1, 0, 0, NodeList.Of([1, 2]), NodeList.Of(inSync), IsRecovering: false), At(0));
        return leader;
    }

    [Fact]
    public void A_follower_that_was_refused_while_it_was_fenced_joins_although_nobody_writes()
    {
        var leader = Leader(1);
        leader.Fetched(2, 7, fetchOffset: 10, durableEnd: 10, hasDiverged: false, At(1));
        leader.IsrNotChanged(leader.TakeIsrChange()!, IsrAnswer.Refused, At(1));
        leader.Tick(At(2), static id => id == 1);
        Assert.Null(leader.TakeIsrChange());

        leader.Tick(At(3), All);
        Assert.Equal([1, 2], leader.TakeIsrChange()!.InSync.Select(member => member.NodeId));
    }

    [Fact]
    public void A_follower_that_is_silent_leaves_and_does_not_come_back_before_it_has_what_it_lacks()
    {
        var leader = Leader(1, 2);
        leader.MinInSync = 2;
        leader.Fetched(2, 7, fetchOffset: 10, durableEnd: 10, hasDiverged: false, At(1));
        leader.Appended(11, isDurable: true);
        leader.Tick(At(20), All);
        Assert.Null(leader.TakeIsrChange());
        leader.Tick(At(40), All);
        var change = leader.TakeIsrChange()!;
        Assert.Equal([1], change.InSync.Select(member => member.NodeId));
        leader.IsrChanged(change, 1);

        // The ISR is below min.insync.replicas, so the high watermark stays at 10. The follower has that offset, but still lacks a record: it must not rejoin yet.
        leader.Tick(At(41), All);
        Assert.Null(leader.TakeIsrChange());
        leader.Fetched(2, 7, fetchOffset: 11, durableEnd: 11, hasDiverged: false, At(42));
        Assert.Equal([1, 2], leader.TakeIsrChange()!.InSync.Select(member => member.NodeId));
    }

    /// <summary>The network may deliver the last request of a broken connection late, after the follower has fetched on a new connection.</summary>
    [Fact]
    public void A_late_fetch_takes_back_nothing_that_the_follower_has_confirmed_since()
    {
        var leader = Leader(1, 2);
        leader.Appended(12, isDurable: true);
        leader.Fetched(2, 7, fetchOffset: 12, durableEnd: 12, hasDiverged: false, At(1));
        leader.Fetched(2, 7, fetchOffset: 10, durableEnd: 10, hasDiverged: false, At(2));
        leader.Tick(At(40), All);
        Assert.Null(leader.TakeIsrChange());

        // After a restart, the follower may really have fewer records.
        leader.Fetched(2, 8, fetchOffset: 10, durableEnd: 10, hasDiverged: false, At(41));
        leader.Tick(At(80), All);
        Assert.Equal([1], leader.TakeIsrChange()!.InSync.Select(member => member.NodeId));
    }

    [Fact]
    public void Consumers_are_not_sent_to_a_follower_that_has_deleted_their_next_record()
    {
        var leader = Leader(1, 2);
        leader.Fetched(2, 7, fetchOffset: 10, durableEnd: 10, hasDiverged: false, At(1), logStart: 5);
        Assert.Equal((-1, 2), (leader.FindFollower(4, All), leader.FindFollower(5, All)));
    }
}
