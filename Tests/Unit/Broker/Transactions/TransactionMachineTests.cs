using Broker.Core.Transactions;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using static Tests.Unit.Transactions.TransactionWorld;

namespace Tests.Unit.Transactions;

public class TransactionMachineTests
{
    private static readonly TopicPartition A = new("a", 0);
    private static readonly TopicPartition B = new("b", 1);

    [Fact]
    public void Neither_the_reply_nor_the_markers_leave_before_the_decision_is_committed()
    {
        var (world, producer) = Ongoing();
        var end = world.Submit(new TransactionCommand.EndTransaction(Id, producer, IsCommit: true, BumpsEpoch: false));
        var repeated = world.Submit(new TransactionCommand.EndTransaction(Id, producer, IsCommit: true, BumpsEpoch: false));
        Assert.Equal((null, null, 0), (world[end], world[repeated], world.Markers.Count));
        world.Commit();
        Assert.Equal(producer, Granted(world[end]));
        var markers = world.WriteMarkers();
        Assert.Equal(producer, Granted(world[repeated]));
        Assert.Equal((producer, true, 1, 0), (markers.Producer, markers.Marker.IsCommit, markers.Marker.CoordinatorEpoch, markers.TransactionVersion));
        Assert.Equal([A, B], markers.Partitions);
        Assert.Equal(TransactionState.CompleteCommit, world.Stored!.State);
        Assert.Equal(ErrorCode.InvalidTxnState, world.End(producer, isCommit: false, bumps: false).Error);
    }

    /// <summary>The coordinator may be deposed, and the request may belong to a later transaction.</summary>
    [Fact]
    public void A_repeated_request_of_version_1_succeeds_only_after_a_record_is_committed()
    {
        var (world, producer) = Ongoing();
        var add = world.Submit(new TransactionCommand.Add(Id, producer, [A]));
        Assert.Null(world[add]);
        world.End(producer, isCommit: true, bumps: false);
        world.WriteMarkers();
        var end = world.Submit(new TransactionCommand.EndTransaction(Id, producer, IsCommit: true, BumpsEpoch: false));
        Assert.Null(world[end]);
        world.Commit();
        Assert.Equal((ErrorCode.None, ErrorCode.None), (world[add]!.Error, world[end]!.Error));
    }

    [Fact]
    public void A_new_coordinator_sends_the_markers_again_with_its_own_epoch()
    {
        var (world, producer) = Ongoing();
        world.End(producer, isCommit: true, bumps: true);
        world.Reload();
        var markers = world.WriteMarkers();
        Assert.Equal((producer.Bumped, 2, 2), (markers.Producer, markers.Marker.CoordinatorEpoch, markers.TransactionVersion));
        Assert.Equal(producer.Bumped, Granted(world.End(producer, isCommit: true, bumps: true)));
    }

    [Fact]
    public void The_next_transaction_waits_for_the_markers_but_not_for_long()
    {
        var (world, producer) = Ongoing();
        world.End(producer, isCommit: true, bumps: false);
        var first = world.Submit(new TransactionCommand.Add(Id, producer, [A]));
        world.Advance(249);
        Assert.Null(world[first]);
        world.Advance(1);
        Assert.Equal(ErrorCode.ConcurrentTransactions, world[first]!.Error);
        Assert.Equal(ErrorCode.ConcurrentTransactions, world.Add(producer, A).Error);

        // With a new coordinator, the markers begin again.
        world.Reload();
        var second = world.Submit(new TransactionCommand.Add(Id, producer, [A]));
        world.WriteMarkers();
        Assert.Equal(ErrorCode.None, world[second]!.Error);
        Assert.Equal([A], world.Stored!.Partitions.ToList());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_commit_in_a_bundle_waits_longer_for_its_markers(bool bumps)
    {
        var (world, producer) = Ongoing();
        var commit = new TransactionCommand.EndTransaction(Id, producer, IsCommit: true, bumps) { HomeSince = 0 };
        var first = world.Submit(commit);
        world.Advance(9_999);
        Assert.Null(world[first]);
        world.Advance(1);
        Assert.Equal(ErrorCode.ConcurrentTransactions, world[first]!.Error);
        var second = world.Submit(commit);
        world.WriteMarkers();
        Assert.Equal(bumps ? producer.Bumped : producer, Granted(world[second]));
    }

    [Fact]
    public void A_new_instance_aborts_the_transaction_and_fences_the_old_one()
    {
        var (world, old) = Ongoing();
        Assert.Equal(ErrorCode.ConcurrentTransactions, world.Init().Error);
        var markers = world.WriteMarkers();
        Assert.Equal((old.Bumped, false), (markers.Producer, markers.Marker.IsCommit));

        // The old instance must not learn the epoch of the markers.
        Assert.All([world.End(old, isCommit: false, bumps: true), world.Init(old), world.Add(old, A)], reply => Assert.Equal(ErrorCode.ProducerFenced, reply.Error));
        var next = Granted(world.Init());
        Assert.Equal(old.Bumped.Bumped, next);
        Assert.Equal(ErrorCode.ProducerFenced, world.Add(next.Bumped, A).Error);
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, world.Add(next with { Id = 5 }, A).Error);
    }

    [Fact]
    public void A_fenced_instance_cannot_abort_the_transaction_of_its_successor()
    {
        var world = new TransactionWorld();
        var old = Granted(world.Init());
        world.Add(Granted(world.Init()), A);
        Assert.Equal((ErrorCode.ProducerFenced, TransactionState.Ongoing), (world.Init(old).Error, world.Stored!.State));
    }

    [Fact]
    public void A_producer_that_repeats_its_request_for_an_epoch_gets_the_same_one_also_from_a_new_coordinator()
    {
        var world = new TransactionWorld();
        var first = Granted(world.Init());
        Assert.Equal(first.Bumped, Granted(world.Init(first)));
        world.Reload();
        Assert.Equal(first.Bumped, Granted(world.Init(first)));
        world.Add(first.Bumped, A);
        Assert.Equal(ErrorCode.ProducerFenced, world.Init(first).Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transaction_is_aborted_at_its_timeout_and_its_producer_can_continue(bool bumps)
    {
        var (world, producer) = Ongoing();
        world.Advance(TimeoutMs - 1);
        world.Add(producer, new TopicPartition("c", 0));
        world.Reload();
        Assert.Empty(world.Markers);
        Assert.Equal(TimeoutMs * TimeSpan.TicksPerMillisecond, world.Deadline!.Value.Ticks);
        world.Advance(1);
        Assert.False(world.WriteMarkers().Marker.IsCommit);
        Assert.Equal(bumps ? ErrorCode.InvalidTxnState : ErrorCode.ProducerFenced, world.End(producer, isCommit: true, bumps).Error);
        Assert.Equal(producer.Bumped, Granted(bumps ? world.End(producer, isCommit: false, bumps) : world.Init(producer)));
    }

    [Fact]
    public void Only_version_2_can_abort_a_transaction_without_partitions()
    {
        var world = new TransactionWorld();
        var producer = Granted(world.Init());
        Assert.All([world.End(producer, false, false), world.End(producer, true, false), world.End(producer, true, true)], r => Assert.Equal(ErrorCode.InvalidTxnState, r.Error));
        Assert.Equal(producer.Bumped, Granted(world.End(producer, isCommit: false, bumps: true)));
        Assert.Equal((TransactionState.CompleteAbort, 0), (world.Stored!.State, world.Markers.Count));
    }

    [Fact]
    public void A_producer_without_a_further_epoch_gets_a_new_id_after_the_markers()
    {
        var last = new ProducerSession(7, ProducerSession.MaxEpoch);
        var stored = new TransactionMetadata(last, TimeoutMs, TransactionState.Empty, 0);
        var world = new TransactionWorld(stored: stored);
        world.Add(last, A);
        var end = world.Submit(new TransactionCommand.EndTransaction(Id, last, IsCommit: true, BumpsEpoch: true));
        world.Commit();
        Assert.Null(world[end]);
        Assert.Equal(last.Bumped, world.WriteMarkers().Producer);
        Assert.IsType<TransactionReply.NeedsProducerId>(world[end]);
        Assert.Equal(ErrorCode.ProducerFenced, world.Add(last.Bumped, A).Error);
        var next = Granted(world.End(last, isCommit: true, bumps: true));
        Assert.True(next is { Id: not 7, Epoch: 0 });
        world.Reload();
        Assert.Equal(next, Granted(world.End(last, isCommit: true, bumps: true)));
        Assert.True(Granted(new TransactionWorld(stored: stored).Init()) is { Id: not 7, Epoch: 0 });
    }

    [Fact]
    public void Verification_names_the_partitions_that_were_not_added()
    {
        var (world, producer) = Ongoing();
        var other = new TopicPartition("a", 1);
        Assert.Equal(ErrorCode.None, world.Run(new TransactionCommand.Verify(Id, producer, [A, B])).Error);
        Assert.Equal([other], Assert.IsType<TransactionReply.Unverified>(world.Run(new TransactionCommand.Verify(Id, producer, [A, other]))).Partitions);
        world.End(producer, isCommit: false, bumps: false);
        Assert.Equal(ErrorCode.TransactionAbortable, world.Run(new TransactionCommand.Verify(Id, producer, [A])).Error);
    }

    [Fact]
    public void A_tenant_with_too_many_ids_loses_the_oldest_finished_one_and_is_refused_only_if_all_are_open()
    {
        var world = new TransactionWorld(new() { MaxIdsPerTenant = 3 });
        world.Add(Granted(world.Init()), A);
        foreach (var id in (string[])["other.first", "acme.reused", "acme.unused", "acme.reused", "acme.new"])
        {
            world.Advance(1);
            Granted(world.Init(id: id));
            world.Reload();
        }

        Assert.Equal(ErrorCode.TransactionalIdNotFound, world.Run(new TransactionCommand.Describe("acme.unused")).Error);
        foreach (var id in (string[])["other.first", "acme.reused", "acme.new"])
        {
            Assert.Equal(ErrorCode.None, world.Run(new TransactionCommand.Describe(id)).Error);
            world.Run(new TransactionCommand.Add(id, Granted(world.Init(id: id)), [A]));
        }

        Assert.Equal(ErrorCode.PolicyViolation, world.Init(id: "acme.refused").Error);
        Assert.Equal(TransactionState.Ongoing, world.Stored!.State);
        Granted(world.Init(id: "other.second"));
    }

    [Fact]
    public void An_unused_id_expires_unless_its_transaction_is_open()
    {
        var world = new TransactionWorld(new() { MaxIdsPerTenant = 2, IdExpirationMs = 1000, ExpirationCheckInterval = TimeSpan.FromSeconds(1) });
        world.Add(Granted(world.Init()), A);
        Granted(world.Init(id: "acme.second"));
        world.Reload();
        Granted(world.Init(id: "acme.second"));
        Granted(world.Init(id: "other.first"));
        world.Advance(1000);
        Assert.Equal(ErrorCode.TransactionalIdNotFound, world.Run(new TransactionCommand.Describe("acme.second")).Error);
        Assert.Equal(TransactionState.Ongoing, world.Stored!.State);
        Granted(world.Init(id: "acme.third"));
        Assert.Equal(ErrorCode.InvalidRequest, world.Init(id: new('x', Limits.MaxTransactionalIdChars + 1)).Error);
    }

    [Fact]
    public void Too_many_partitions_or_topics_are_refused_and_the_transaction_stays_as_it_was()
    {
        var (world, producer) = Ongoing();
        Assert.Equal(ErrorCode.PolicyViolation, world.Add(producer, [.. Enumerable.Range(0, Limits.MaxPartitionsPerTransaction).Select(i => new TopicPartition("c", i))]).Error);
        Assert.Equal(ErrorCode.PolicyViolation, world.Add(producer, [.. Enumerable.Range(0, Limits.MaxTopicsPerTransaction).Select(i => new TopicPartition($"{i}", 0))]).Error);
        Assert.Equal([A, B], world.Stored!.Partitions.ToList());
    }

    private static ProducerSession Granted(TransactionReply? reply) => Assert.IsType<TransactionReply.Granted>(reply).Producer;

    private static (TransactionWorld World, ProducerSession Producer) Ongoing()
    {
        var world = new TransactionWorld();
        var producer = Granted(world.Init());
        world.Add(producer, B);
        world.Add(producer, A);
        return (world, producer);
    }
}
