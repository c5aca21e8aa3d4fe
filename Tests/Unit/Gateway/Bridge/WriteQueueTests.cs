using Federation.Bridge;
using Federation.Bridge.Writing;
using Federation.Core.Routing;
using Kernel.Machines;
using Protocol.Wire;
using PartitionAnswer = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse.PartitionProduceResponse;

namespace Tests.Unit.Bridge;

/// <summary>What the bridge's producer does with the gateway's answers.</summary>
public sealed class WriteQueueTests
{
    private static readonly Instant Start = new(0);
    private static readonly Instant Late = Start + TimeSpan.FromSeconds(11);

    private readonly WriteQueue _queue = new("orders");

    [Fact]
    public void Requests_that_arrive_during_a_batch_share_the_next_one()
    {
        var first = Add(2);
        var batch = Take();
        var (second, third) = (Add(1), Add(3));
        Assert.Null(_queue.Take(Start));

        Assert.True(Settle(batch, ErrorCode.None, offset: 10));
        Assert.True(Settle(Take(), ErrorCode.None, offset: 12));

        Assert.Equal([10, 11, 12, 13, 14, 15], new[] { first, second, third }.SelectMany(static write => write.Results).Select(static result => result.Offset));
        Assert.Equal(6, batch.Lane.Sequence);
    }

    [Theory]
    [InlineData(ErrorCode.NotEnoughReplicas, false)]
    [InlineData(ErrorCode.NotEnoughReplicasAfterAppend, true)]
    [InlineData(ErrorCode.NotLeaderOrFollower, true)]
    [InlineData(ErrorCode.RequestTimedOut, true)]
    public void A_batch_is_repeated_until_its_deadline_and_its_producer_is_not_used_again(ErrorCode error, bool mayBeWritten)
    {
        var write = Add(1);
        var batch = Take();
        var waiting = Add(1);
        batch.Lane.Producer = new(7, 0);

        Assert.False(Settle(batch, error));
        Assert.True(Settle(batch, error, now: Late));

        Assert.Equal((503, mayBeWritten), (write.Failure()!.HttpStatus, write.Failure()!.MayBeWritten));
        Assert.Equal((null, new ProducerId(7, 0)), (batch.Lane.Producer, batch.Lane.Abandoned));
        Assert.Null(_queue.Take(Late));
        Assert.Equal((503, false), (waiting.Failure()!.HttpStatus, waiting.Failure()!.MayBeWritten));
    }

    [Fact]
    public void A_batch_that_may_be_written_is_not_split_and_a_later_refusal_does_not_hide_that()
    {
        var (first, second) = (Add(1), Add(1));
        var batch = Take();
        Assert.False(Settle(batch, ErrorCode.RequestTimedOut));
        Assert.True(Settle(batch, ErrorCode.InvalidRecord));
        Assert.Null(_queue.Take(Start));
        Assert.All([first, second], static write => Assert.Equal((true, true), (write.Failure()!.IsRetriable, write.Failure()!.MayBeWritten)));
    }

    [Fact]
    public void A_partition_that_has_lost_the_producer_gets_the_batch_from_a_new_one()
    {
        Add(1);
        var batch = Take();
        (batch.Lane.Producer, batch.Lane.Sequence, batch.Bytes) = (new(7, 0), 40, new byte[1]);
        Assert.False(Settle(batch, ErrorCode.OutOfOrderSequenceNumber));
        Assert.Equal((null, 0, true), (batch.Lane.Producer, batch.Lane.Sequence, batch.Bytes.IsEmpty));
    }

    [Fact]
    public void A_retriable_failure_decides_the_answer_and_the_stored_records_are_named()
    {
        var write = new Write([.. Enumerable.Repeat(new OutgoingRecord(null, null, []), 5)], 0, Start);
        _queue.Add(write, [0, 1, 2, 0, 0]);
        foreach (var batch in _queue.Take(Start)!)
        {
            Assert.True(Settle(batch, batch.Lane.Partition switch { 0 => ErrorCode.None, 1 => ErrorCode.PolicyViolation, _ => ErrorCode.NotEnoughReplicas }, now: Late));
        }

        Assert.Equal(ProblemKind.Unavailable, write.Failure()!.Kind);
        Assert.Equal("records[2]: topic 'orders' is not available at present (NotEnoughReplicas). 3 of 5 records are stored: 0, 3-4", write.Failure()!.Message);
    }

    [Fact]
    public void A_refusal_that_names_no_record_blames_all_of_its_batch()
    {
        var write = Add(3);
        Assert.True(Settle(Take(), ErrorCode.InvalidRecord));
        Assert.StartsWith("records[0-2]: ", write.Failure()!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_is_reused_only_if_the_partition_refuses_both_of_its_sequence_numbers()
    {
        var write = new Write([new(null, null, [])], 0, Start + TimeSpan.FromSeconds(10));
        var queue = new WriteQueue("t", new("app", "key", write.Fingerprint())) { KeyedSequences = [5, 7] };
        queue.Add(write, [0]);
        var batch = Assert.Single(queue.Take(Start)!);
        var refusal = new PartitionAnswer { ErrorCode = (short)ErrorCode.OutOfOrderSequenceNumber };

        Assert.Equal((false, 1), (queue.Settle(batch, refusal, TimeSpan.Zero, Start), batch.RefusedSequences));
        Assert.True(queue.Settle(batch, refusal, TimeSpan.Zero, Start));
        Assert.Equal(ProblemKind.KeyReused, write.Failure()!.Kind);
    }

    /// <summary>A gateway of another release must recognize a repeated request.</summary>
    [Fact]
    public void The_ids_and_the_sequence_of_a_key_never_change()
    {
        var write = new Write([new("k"u8.ToArray(), null, [new("h", [1])], 3, 9)], 0, Start);
        var keyed = new KeyedProducer("app", "key", write.Fingerprint());
        Assert.Equal((2104588116988289741, 1750145138412291177, 718863008, 97, 1_000_000, 49L), (keyed.IdOf(0), keyed.IdOf(1), keyed.Sequence, keyed.PartitionOf(100), WriteQueue.MaxBatchBytes, write.Records[0].SizeBytes));
        Assert.True(KeyedProducer.Has(keyed.IdOf(0)));
    }

    private Write Add(int records)
    {
        var write = new Write([.. Enumerable.Repeat(new OutgoingRecord(null, null, []), records)], 0, Start + TimeSpan.FromSeconds(10));
        _queue.Add(write, new int[records]);
        return write;
    }

    private Batch Take() => Assert.Single(_queue.Take(Start)!);

    private bool Settle(Batch batch, ErrorCode error, long offset = 0, Instant now = default) =>
        _queue.Settle(batch, new PartitionAnswer { ErrorCode = (short)error, BaseOffset = offset }, TimeSpan.Zero, now);
}
