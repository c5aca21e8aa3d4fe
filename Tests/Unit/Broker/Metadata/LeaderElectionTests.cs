using Broker.Core.Metadata;
using CsCheck;

namespace Tests.Unit.Metadata;

public class LeaderElectionTests
{
    private static readonly PartitionImage OfThree = PartitionImage.New([1, 2, 3], [1, 2, 3]);

    private static ElectionRules Alive(params int[] alive) => new(alive.Contains, 2, false);

    [Fact]
    public void The_leader_stays_while_it_can()
    {
        var next = LeaderElection.Settle(OfThree, OfThree with { InSync = [1, 2] }, Alive(1, 2));
        Assert.Equal((1, 0, 1), (next.Leader, next.LeaderChanges, next.PartitionEpoch));
        Assert.Same(OfThree, LeaderElection.Settle(OfThree, OfThree, Alive(1, 2, 3)));
    }

    [Fact]
    public void The_first_replica_in_sync_leads_next()
    {
        var next = LeaderElection.Settle(OfThree, OfThree with { InSync = [2, 3] }, Alive(2, 3));
        Assert.Equal((2, 1), (next.Leader, next.LeaderChanges));
        Assert.True(next.Eligible.IsEmpty);
    }

    [Fact]
    public void Below_the_minimum_those_that_leave_stay_eligible_and_are_elected_without_loss()
    {
        var one = LeaderElection.Settle(OfThree, OfThree with { InSync = [3] }, Alive(3));
        Assert.Equal("[3] [1, 2]", $"{one.InSync} {one.Eligible}");

        var none = LeaderElection.Settle(one, one with { InSync = [] }, Alive());
        Assert.Equal((PartitionImage.NoLeader, true), (none.Leader, none.Eligible.HasSameNodes([1, 2, 3])));

        var back = LeaderElection.Settle(none, none, Alive(2));
        Assert.Equal((2, false), (back.Leader, back.IsRecovering));
        Assert.Equal("[2] [1, 3]", $"{back.InSync} {back.Eligible}");
    }

    [Fact]
    public void Without_a_replica_that_has_all_records_only_an_unclean_election_finds_a_leader()
    {
        var partition = new PartitionImage { Replicas = [1, 2, 3], Leader = PartitionImage.NoLeader, PartitionEpoch = 4 };
        Assert.Same(partition, LeaderElection.Settle(partition, partition, Alive(2, 3)));
        var next = LeaderElection.Settle(partition, partition, Alive(2, 3), ElectionKind.Unclean);
        Assert.Equal((2, true, 5), (next.Leader, next.IsRecovering, next.PartitionEpoch));
        Assert.Equal(next, LeaderElection.Settle(partition, partition, Alive(2, 3) with { AllowsUnclean = true }));
    }

    [Fact]
    public void The_last_leader_leads_again_although_it_may_have_lost_records()
    {
        var lone = PartitionImage.On(1);
        var fenced = LeaderElection.Settle(lone, lone with { InSync = [] }, Alive(), lost: 1);
        Assert.Equal((PartitionImage.NoLeader, true), (fenced.Leader, fenced.Eligible.IsEmpty));
        var back = LeaderElection.Settle(fenced, fenced, Alive(1));
        Assert.Equal((1, 2), (back.Leader, back.LeaderChanges));
    }

    [Fact]
    public void The_preferred_leader_is_the_first_replica()
    {
        var led = OfThree with { Leader = 3 };
        Assert.Same(led, LeaderElection.Settle(led, led, Alive(1, 2, 3)));
        Assert.Equal(1, LeaderElection.Settle(led, led, Alive(1, 2, 3), ElectionKind.Preferred).Leader);
        Assert.Equal(3, LeaderElection.Settle(led, led, Alive(2, 3), ElectionKind.Preferred).Leader);
    }

    [Fact]
    public void An_eligible_replica_outside_the_ISR_leads_only_if_no_ISR_member_can()
    {
        // The leader has acknowledged records with acks=1 that replica 1 lacks.
        var led = OfThree with { Leader = 2, InSync = [2, 3], Eligible = [1] };
        Assert.Same(led, LeaderElection.Settle(led, led, Alive(1, 2, 3) with { MinInSync = 3 }, ElectionKind.Preferred));

        var next = LeaderElection.Settle(led, led with { InSync = [3] }, Alive(1, 3) with { MinInSync = 3 });
        Assert.Equal("3 [3] [1, 2]", $"{next.Leader} {next.InSync} {next.Eligible}");
    }

    [Fact]
    public void A_reassignment_ends_when_all_added_replicas_are_in_sync()
    {
        var moving = OfThree with { Replicas = [4, 5, 1, 2, 3], Adding = [4, 5], Removing = [1, 2, 3] };
        var half = LeaderElection.Settle(moving, moving with { InSync = [1, 2, 3, 4] }, Alive(1, 2, 3, 4, 5));
        Assert.Equal((1, 0, true), (half.Leader, half.LeaderChanges, half.IsReassigning));
        var done = LeaderElection.Settle(half, half with { InSync = [1, 2, 3, 4, 5] }, Alive(1, 2, 3, 4, 5));
        Assert.Equal((4, 1, false), (done.Leader, done.LeaderChanges, done.IsReassigning));
        Assert.Equal("[4, 5] [4, 5]", $"{done.Replicas} {done.InSync}");
    }

    /// <summary>
    /// Simulates replicas under random faults. The high watermark advances only with min.insync.replicas in the ISR, and every cleanly elected leader has all
    /// committed records.
    /// </summary>
    [Fact]
    public void A_clean_leader_has_every_committed_record() => Gen.Select(Gen.Int[1, 3], Gen.Int[1, 4], Gen.Select(Gen.Int[0, 3], Gen.Int[1, 4]).Array[1, 60])
        .Sample((minimum, replicas, steps) =>
        {
            var partition = PartitionImage.New(NodeList.Of(Enumerable.Range(1, replicas)), NodeList.Of(Enumerable.Range(1, replicas)));
            var alive = Enumerable.Range(1, replicas).ToHashSet();
            var ends = Enumerable.Range(0, replicas + 1).Select(_ => 0).ToArray();
            var committed = 0;
            foreach (var (action, wanted) in steps)
            {
                var node = ((wanted - 1) % replicas) + 1;
                var before = partition;
                var rules = new ElectionRules(alive.Contains, minimum, false);
                switch (action)
                {
                    case 0 when alive.Remove(node):
                        partition = LeaderElection.Settle(partition, partition with { InSync = partition.InSync.Without(node) }, rules);
                        break;
                    case 1 when alive.Add(node):
                        partition = LeaderElection.Settle(partition, partition, rules);
                        break;
                    case 2 when partition.Leader != PartitionImage.NoLeader:
                        // The leader appends; a follower copies everything that the leader has and joins the ISR.
                        ends[partition.Leader]++;
                        if (alive.Contains(node))
                        {
                            ends[node] = ends[partition.Leader];
                            partition = LeaderElection.Settle(partition, partition with { InSync = partition.InSync.With(node) }, rules);
                        }

                        break;
                    case 3 when partition.Leader != PartitionImage.NoLeader && node != partition.Leader:
                        partition = LeaderElection.Settle(partition, partition with { InSync = partition.InSync.Without(node) }, rules);
                        break;
                }

                if (partition.Leader != PartitionImage.NoLeader)
                {
                    Assert.Contains(partition.Leader, partition.InSync);
                    Assert.Contains(partition.Leader, alive);
                    Assert.True(ends[partition.Leader] >= committed, $"{partition} lacks committed records: {string.Join(',', ends)} of {committed}");
                    if (partition.InSync.Count >= Math.Min(minimum, replicas))
                    {
                        Assert.True(partition.Eligible.IsEmpty);
                        committed = Math.Max(committed, partition.InSync.Min(id => ends[id]));
                    }

                    if (partition.Leader != before.Leader)
                    {
                        // Followers truncate to what the new leader has.
                        foreach (var follower in Enumerable.Range(1, replicas).Where(alive.Contains))
                        {
                            ends[follower] = Math.Min(ends[follower], ends[partition.Leader]);
                        }
                    }
                }

                Assert.True(partition.LeaderChanges >= before.LeaderChanges && partition.PartitionEpoch >= before.PartitionEpoch);
                Assert.True(partition.Leader == before.Leader || partition.LeaderChanges > before.LeaderChanges);
            }
        }, iter: 3000);
}
