using Broker.Core.Append;
using CsCheck;
using Kernel;
using Protocol.Wire;

namespace Tests.Unit.Append;

/// <summary>Transactions in the state of a partition's producers.</summary>
public class OpenTransactionTests
{
    private ProducerStates _states = new(TimeSpan.FromMilliseconds(10));

    [Fact]
    public void A_transaction_is_unstable_until_its_marker_is_below_the_high_watermark()
    {
        Write(1);
        Write(2);
        End(2, commit: true);
        End(1, commit: false);
        _states.OnHighWatermark(3);
        Assert.Equal(0, _states.FirstUnstableOffset);
        Reload();
        Assert.Equal(0, _states.FirstUnstableOffset);
        _states.OnHighWatermark(4);
        Assert.Equal(long.MaxValue, _states.FirstUnstableOffset);
        Assert.Equal([new AbortedTransaction(1, 0, 3)], _states.Aborted.Recent);
    }

    [Theory]
    [InlineData(true, 4, 7, 1, ErrorCode.InvalidProducerEpoch)]
    [InlineData(true, 5, 7, 1, ErrorCode.None)]
    [InlineData(true, 5, 6, 1, ErrorCode.TransactionCoordinatorFenced)]
    [InlineData(true, 6, -1, 0, ErrorCode.TransactionCoordinatorFenced)]
    [InlineData(true, 5, 7, 2, ErrorCode.InvalidProducerEpoch)]
    [InlineData(true, 6, 8, 2, ErrorCode.None)]
    [InlineData(false, 5, 7, 2, ErrorCode.None)]
    [InlineData(false, 4, 7, 2, ErrorCode.InvalidProducerEpoch)]
    [InlineData(false, -1, 7, 1, ErrorCode.InvalidProducerEpoch)]
    public void Markers_are_fenced_by_both_epochs(bool isOpen, short epoch, int coordinatorEpoch, int version, ErrorCode expected)
    {
        End(1, commit: true, epoch: 5, coordinatorEpoch: 7);
        if (isOpen)
        {
            Write(1, epoch: 5);
        }

        Reload();
        Assert.Equal(expected, _states.CheckMarker(new(1, epoch, IsCommit: true, coordinatorEpoch, version)).Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_batch_is_never_acknowledged_as_one_of_an_ended_transaction(bool commit)
    {
        Write(1);
        Assert.True(_states.Check(Batch(1)).IsDuplicate);
        End(1, commit);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(1)).Error);
        Write(1, sequence: 1);
        Reload();
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.Check(Batch(1)).Error);
        Assert.True(_states.Check(Batch(1, sequence: 1)).IsDuplicate);
    }

    [Fact]
    public void An_abort_marker_without_records_lists_no_transaction()
    {
        End(1, commit: false);
        Write(1);
        End(1, commit: false);
        End(1, commit: false);
        Assert.Equal([new AbortedTransaction(1, 1, 2)], _states.Aborted.Recent);
    }

    [Fact]
    public void An_open_transaction_is_neither_evicted_nor_expired()
    {
        Write(0);
        for (var id = 1; id <= Limits.MaxProducersPerPartition + 5; id++)
        {
            _states.Apply(Batch(id) with { IsTransactional = false }, _states.EndOffset, 0);
        }

        Assert.Equal(Limits.MaxProducersPerPartition, _states.Count);
        _states.Expire(nowMs: 1000);
        Assert.Equal((0, 0), (Assert.Single(_states.Describe()).OpenTransactionOffset, _states.FirstUnstableOffset));
    }

    [Fact]
    public void At_the_limit_only_open_transactions_continue()
    {
        for (var id = 0; id < Limits.MaxOpenTransactionsPerPartition; id++)
        {
            Write(id);
        }

        Assert.Equal(ErrorCode.NotEnoughReplicas, _states.CheckVerified(Batch(1_000_000), Guard()).Error);
        Assert.Equal(ErrorCode.None, _states.CheckVerified(Batch(3, sequence: 1), Guard()).Error);
        End(3, commit: true);
        Assert.Equal(ErrorCode.None, _states.CheckVerified(Batch(1_000_000), Guard()).Error);
    }

    [Fact]
    public void A_marker_makes_a_guard_stale_also_if_the_producer_is_forgotten()
    {
        Assert.True(_states.BeginVerification(1, 0, 0));
        var guard = Guard();
        End(2, commit: false);
        Assert.Equal(ErrorCode.None, _states.CheckVerified(Batch(1), guard).Error);
        End(1, commit: false);
        Assert.Equal(ErrorCode.InvalidTxnState, _states.CheckVerified(Batch(1), guard).Error);
        Assert.Equal(2, _states.Expire(nowMs: 1000));
        Assert.False(_states.IsEmpty);
        Assert.Equal(ErrorCode.InvalidTxnState, _states.CheckVerified(Batch(1), guard).Error);
        Assert.Equal(ErrorCode.None, _states.CheckVerified(Batch(1), Guard()).Error);
    }

    [Fact]
    public void A_later_batch_does_not_overtake_one_whose_verification_failed()
    {
        _states.BeginVerification(1, 0, baseSequence: 5);
        _states.BeginVerification(1, 0, baseSequence: 6);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.CheckVerified(Batch(1, sequence: 6), Guard()).Error);
        Assert.Equal(ErrorCode.None, _states.CheckVerified(Batch(1, sequence: 5), Guard()).Error);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _states.CheckVerified(Batch(1, sequence: 5), Guard() with { Adds = true }).Error);
    }

    [Fact]
    public void Only_the_first_batch_of_a_transaction_is_verified()
    {
        Write(1, epoch: 3);
        Assert.False(_states.BeginVerification(1, 3, 1));
        Assert.True(_states.BeginVerification(1, 4, 0));
        End(1, commit: true, epoch: 3);
        Assert.True(_states.BeginVerification(1, 3, 1));
    }

    [Fact]
    public void Batches_without_a_sequence_open_a_transaction()
    {
        _states.Apply(Batch(1, sequence: -1), 0, 0);
        _states.Apply(Batch(1, sequence: -1), 1, 0);
        Assert.Equal(new ActiveProducer(1, 0, -1, 1, -1, 0), Assert.Single(_states.Describe()));
    }

    [Fact]
    public void Histories_agree_with_a_list_of_all_transactions() => Gen.Select(Gen.Int[0, 9], Gen.Int[0, 3], Gen.Int[0, 60]).Array[1, 80].Sample(
        steps =>
        {
            var test = new OpenTransactionTests();
            var all = new List<(long Producer, long First, long Marker, bool IsAborted)>();
            var files = new Dictionary<long, byte[]>();
            var highWatermark = 0L;
            foreach (var (kind, producer, number) in steps)
            {
                var (end, open) = (test._states.EndOffset, all.FindIndex(t => t.Producer == producer && t.Marker == long.MaxValue));
                if (kind < 4)
                {
                    test.Write(producer, sequence: (int)end);
                    all.AddRange(open < 0 ? [(producer, end, long.MaxValue, false)] : []);
                }
                else if (kind < 7)
                {
                    test.End(producer, commit: kind == 4);
                    if (open >= 0)
                    {
                        all[open] = (producer, all[open].First, end, kind != 4);
                    }
                }
                else if (kind == 7)
                {
                    test._states.OnHighWatermark(highWatermark = Math.Clamp(number, highWatermark, end));
                }
                else if (kind == 8)
                {
                    test.Reload();
                }
                else if (test._states.Aborted.NextFile(2) is var (file, content))
                {
                    files.Add(file.FirstMarkerOffset, content);
                    test._states.Aborted.OnStored(file);
                }

                Assert.Equal(all.Where(t => t.Marker >= highWatermark).Select(t => t.First).DefaultIfEmpty(long.MaxValue).Min(), test._states.FirstUnstableOffset);
                var (from, named, recent) = test._states.Aborted.Find(number / 2, number);
                var found = new List<AbortedTransaction>();
                Assert.All(named, stored => Assert.True(stored.TryFind(files[stored.FirstMarkerOffset], from, number, found)));
                Assert.Equal(
                    all.Where(t => t.IsAborted && t.Marker >= number / 2 && t.First < number).OrderBy(t => t.Marker).Select(t => new AbortedTransaction(t.Producer, t.First, t.Marker)),
                    found.Concat(recent));
            }
        },
        iter: 2000);

    private static ProducerBatch Batch(long producer, short epoch = 0, int sequence = 0) => new(producer, epoch, sequence, 0, 1, IsTransactional: true, IsControl: false);

    private VerificationGuard Guard() => new(0, _states.EndOffset, Adds: false);

    private void Write(long producer, short epoch = 0, int sequence = 0) => _states.Apply(Batch(producer, epoch, sequence), _states.EndOffset, 0);

    private void End(long producer, bool commit, short epoch = 0, int coordinatorEpoch = 0) =>
        _states.Apply(Batch(producer, epoch, -1) with { IsControl = true, Marker = new(commit, coordinatorEpoch) }, _states.EndOffset, 0);

    private void Reload()
    {
        var (snapshot, end) = (_states.ToSnapshot(), _states.EndOffset);
        _states = new(_states.Expiration);
        Assert.True(_states.TryLoad(snapshot, end, 0));
    }
}
