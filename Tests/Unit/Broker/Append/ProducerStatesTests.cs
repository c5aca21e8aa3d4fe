using Broker.Core.Append;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Unit.Append;

public class ProducerStatesTests
{
    private readonly ProducerStates _states = new(TimeSpan.FromDays(1));

    [Fact]
    public void An_unknown_producer_begins_anywhere()
    {
        Assert.True(_states.Check(Batch(sequence: 500)).IsAppend);
        Assert.True(_states.Check(Batch(sequence: 0, epoch: 7)).IsAppend);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _states.Check(Batch(epoch: -2)).Error);
    }

    [Fact]
    public void The_next_sequence_is_taken_others_are_out_of_order()
    {
        Append(Batch(sequence: 10, records: 5), 100);
        Assert.True(_states.Check(Batch(sequence: 15)).IsAppend);
        foreach (var sequence in new[] { 0, 9, 11, 14, 16, int.MaxValue })
        {
            Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence)).Error);
        }
    }

    [Fact]
    public void A_duplicate_is_answered_with_the_original()
    {
        Append(Batch(sequence: 0, records: 3, timestamp: 77), 1000);
        Append(Batch(sequence: 3, records: 2, timestamp: 78), 1003);
        var verdict = _states.Check(Batch(sequence: 0, records: 3, timestamp: 99));
        Assert.Equal(new ProducerVerdict(ErrorCode.None, true, 1000, 1002, 77), verdict);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence: 0, records: 2)).Error);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence: 3, records: 3)).Error);
    }

    [Fact]
    public void Five_batches_are_remembered_the_sixth_back_is_out_of_order()
    {
        for (var i = 0; i < 6; i++)
        {
            Append(Batch(sequence: i), 50 + i);
        }

        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence: 0)).Error);
        for (var i = 1; i < 6; i++)
        {
            Assert.Equal((true, 50L + i), (_states.Check(Batch(sequence: i)).IsDuplicate, _states.Check(Batch(sequence: i)).BaseOffset));
        }
    }

    [Fact]
    public void Epochs_rise_and_begin_at_zero()
    {
        Append(Batch(sequence: 4, epoch: 3), 0);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _states.Check(Batch(sequence: 5, epoch: 2)).Error);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence: 5, epoch: 4)).Error);
        Assert.True(_states.Check(Batch(sequence: 0, epoch: 9)).IsAppend);
        Append(Batch(sequence: 0, epoch: 9), 1);

        // The old epoch's batches are no duplicates any more.
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _states.Check(Batch(sequence: 4, epoch: 3)).Error);
    }

    [Fact]
    public void After_a_failover_a_producer_may_continue_once_after_a_gap()
    {
        // The old home's last records are lost. The new home's leader epochs begin at 100.
        Append(Batch(sequence: 0, records: 10) with { LeaderEpoch = 99 }, 0);

        // The first batch was sent to the old home, so later ones come first. Then the producer sends all of them again, in order.
        int[] arriving = [35, 40, 30, 35, 40];
        Assert.All(arriving, sequence => Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence), 100).Error));
        Assert.True(_states.Check(Batch(30, records: 5), 100).IsAppend);
        Append(Batch(30, records: 5) with { LeaderEpoch = 100 }, 10);
        Assert.True(_states.Check(Batch(35), 100).IsAppend);

        // The producer has left out 10 to 29.
        Assert.Equal((20L, 0L), (_states.SkippedSince(100), _states.SkippedSince(200)));

        // A second gap is not the result of this failover, but may be the result of the next one.
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(40), 100).Error);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(40), 100).Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(40), 200).Error);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(34), 200).Error);
    }

    [Fact]
    public void After_a_failover_an_idempotency_key_still_refuses_other_records()
    {
        ProducerBatch Keyed(int hash) => Batch(hash) with { ProducerId = KeyedProducerIds.Of(-5) };
        Assert.True(_states.Check(Keyed(1_000), 100).IsAppend);
        Append(Keyed(1_000) with { LeaderEpoch = 99 }, 0);
        Assert.True(_states.Check(Keyed(1_000), 100).IsDuplicate);
        int[] others = [900_000_000, 900_000_000, 7];
        Assert.All(others, hash => Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Keyed(hash), 100).Error));
    }

    /// <summary>The error has the new leader epoch, so that the producer does not return to the old home, which may be cut off and still accept writes.</summary>
    [Fact]
    public void After_a_failover_a_producer_without_a_gap_repeats_one_batch()
    {
        Append(Batch(sequence: 0, records: 10) with { LeaderEpoch = 99 }, 0);
        Assert.True(_states.Check(Batch(sequence: 0, records: 10), 100).IsDuplicate);
        int[] arriving = [10, 11];
        Assert.All(arriving, sequence => Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence), 100).Error));
        Assert.True(_states.Check(Batch(sequence: 10), 100).IsAppend);
        Append(Batch(sequence: 10) with { LeaderEpoch = 100 }, 10);
        Assert.True(_states.Check(Batch(sequence: 11), 100).IsAppend);
        Assert.Equal(0, _states.SkippedSince(100));
    }

    /// <summary>The old home has acknowledged the first batch, so the producer does not send it again.</summary>
    [Fact]
    public void After_a_failover_a_late_request_does_not_block_its_producer()
    {
        Append(Batch(sequence: 0, records: 10) with { LeaderEpoch = 99 }, 0);
        int[] arriving = [30, .. Enumerable.Repeat(40, 11)];
        Assert.All(arriving, sequence => Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence), 100).Error));
        Assert.True(_states.Check(Batch(40), 100).IsAppend);
    }

    [Fact]
    public void After_a_failover_an_unknown_producer_begins_with_the_batch_that_it_repeats()
    {
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence: 3), 100).Error);

        // Sequences wrap to 0 after the highest one, so this batch comes before the other one.
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence: int.MaxValue), 100).Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _states.Check(Batch(sequence: 3), 100).Error);
        Assert.True(_states.Check(Batch(sequence: int.MaxValue), 100).IsAppend);
        Assert.True(_states.Check(Batch(producer: 6, sequence: 0), 100).IsAppend);
    }

    [Fact]
    public void Records_of_a_former_home_do_not_change_what_their_producer_sends_next()
    {
        Append(Batch(sequence: 20, records: 3), 0);
        Append(Batch(sequence: 10, records: 2), 3);
        Assert.Equal(5, _states.EndOffset);
        Assert.True(_states.Check(Batch(sequence: 23)).IsAppend);
        Append(Batch(sequence: 0, epoch: 1), 5);
        Append(Batch(sequence: 23), 6);
        Assert.True(_states.Check(Batch(sequence: 1, epoch: 1)).IsAppend);
    }

    [Fact]
    public void Sequences_wrap_inside_a_batch()
    {
        Append(Batch(sequence: int.MaxValue - 1, records: 4), 0);
        Assert.True(_states.Check(Batch(sequence: 2)).IsAppend);
        Assert.True(_states.Check(Batch(sequence: int.MaxValue - 1, records: 4)).IsDuplicate);
        Append(Batch(sequence: 2, records: 1), 4);
        Append(Batch(producer: 8, sequence: int.MaxValue), 5);
        Assert.True(_states.Check(Batch(producer: 8, sequence: 0)).IsAppend);
    }

    [Fact]
    public void A_plain_batch_within_a_transaction_is_refused_until_the_marker()
    {
        Append(Batch(sequence: 0) with { IsTransactional = true }, 0);
        Assert.Equal(ErrorCode.InvalidTxnState, _states.Check(Batch(sequence: 1)).Error);
        Assert.True(_states.Check(Batch(sequence: 1) with { IsTransactional = true }).IsAppend);
        Append(Marker(), 1);
        Assert.True(_states.Check(Batch(sequence: 1)).IsAppend);
        Append(Marker(epoch: 1), 2);

        // The marker of a new epoch leaves no sequence behind.
        Assert.True(_states.Check(Batch(sequence: 0, epoch: 1)).IsAppend);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(sequence: 2, epoch: 1)).Error);
    }

    [Fact]
    public void Silent_producers_expire_open_transactions_do_not()
    {
        _states.Apply(Batch(producer: 1), 0, nowMs: 0);
        _states.Apply(Batch(producer: 2) with { IsTransactional = true }, 1, nowMs: 0);
        _states.Apply(Batch(producer: 3), 2, nowMs: 1000);
        var day = (long)TimeSpan.FromDays(1).TotalMilliseconds;
        Assert.Equal(0, _states.Expire(day - 1));
        Assert.Equal(1, _states.Expire(day));
        Assert.Equal(2, _states.Count);
        Assert.True(_states.Check(Batch(producer: 1, sequence: 44)).IsAppend);
        Assert.False(_states.Check(Batch(producer: 3, sequence: 44)).IsAppend);
        _states.Apply(Batch(producer: 3, sequence: 1), 3, nowMs: day);
        Assert.Equal(0, _states.Expire(day + 1000));
    }

    [Fact]
    public void Truncation_forgets_what_was_cut_and_says_when_that_is_not_enough()
    {
        for (var i = 0; i < 4; i++)
        {
            Append(Batch(producer: 1, sequence: i * 10, records: 10), i * 10);
        }

        Assert.True(_states.TruncateTo(40));
        Assert.True(_states.TruncateTo(25));
        Assert.Equal(25, _states.EndOffset);
        Assert.True(_states.Check(Batch(producer: 1, sequence: 20, records: 10)).IsAppend);
        Assert.True(_states.Check(Batch(producer: 1, sequence: 10, records: 10)).IsDuplicate);
        Assert.False(_states.TruncateTo(5));
        Assert.Equal(0, _states.Count);
    }

    [Fact]
    public void A_cut_marker_needs_a_snapshot()
    {
        Append(Batch(sequence: 0) with { IsTransactional = true }, 0);
        Append(Marker(), 1);
        Assert.False(_states.TruncateTo(1));
    }

    [Fact]
    public void Batches_below_the_end_are_known_already()
    {
        Append(Batch(sequence: 0, records: 10), 0);
        Append(Batch(sequence: 10, records: 10), 10);
        Append(Batch(sequence: 0, records: 10), 0);
        Assert.Equal(20, _states.EndOffset);
        Assert.True(_states.Check(Batch(sequence: 20)).IsAppend);
    }

    [Fact]
    public void Batches_without_a_producer_move_the_end_only()
    {
        Append(Batch(producer: -1, sequence: -1, records: 3), 7);
        Assert.Equal((10L, 0), (_states.EndOffset, _states.Count));
    }

    [Fact]
    public void Producers_are_bounded_the_longest_silent_goes()
    {
        for (var i = 0; i <= Limits.MaxProducersPerPartition; i++)
        {
            Append(Batch(producer: i), 2 * i);
            Append(Batch(producer: 0, sequence: i), (2 * i) + 1);
        }

        Assert.Equal(Limits.MaxProducersPerPartition, _states.Count);
        Assert.True(_states.Check(Batch(producer: 1, sequence: 99)).IsAppend);
        Assert.False(_states.Check(Batch(producer: 2, sequence: 99)).IsAppend);
    }

    [Fact]
    public void Idempotency_keys_do_not_displace_a_producer_that_may_still_retry()
    {
        ProducerBatch Keyed(long number) => Batch(producer: KeyedProducerIds.Of(number << 4));
        Append(Batch(), 0);
        for (var i = 1; i <= Limits.MaxProducersPerPartition + 1; i++)
        {
            Append(Keyed(i), i);
        }

        Assert.Equal(Limits.MaxProducersPerPartition + 1, _states.Count);
        Assert.False(_states.Check(Batch()).IsAppend);
        Assert.Equal((true, false), (_states.Check(Keyed(1)).IsAppend, _states.Check(Keyed(2)).IsAppend));
    }

    private static ProducerBatch Batch(int sequence = 0, int records = 1, short epoch = 0, long producer = 5, long timestamp = 1) =>
        new(producer, epoch, sequence, records - 1, timestamp, false, false);

    private static ProducerBatch Marker(short epoch = 0) => new(5, epoch, -1, 0, 1, true, true);

    private void Append(ProducerBatch batch, long baseOffset) => _states.Apply(batch, baseOffset, nowMs: 0);
}
