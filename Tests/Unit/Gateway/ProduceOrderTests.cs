using Federation.Core.Routing;
using Kernel;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Gateway;

/// <summary>No batch of a partition overtakes one that was refused on its connection.</summary>
public sealed class ProduceOrderTests
{
    private const int NotIdempotent = -1;
    private static readonly ProduceTarget Old = new(new RegionId("eu"), 1);
    private static readonly ProduceTarget New = new(new RegionId("eu"), 2);
    private ProduceOrder _order = new();

    [Theory]
    [InlineData(181)]
    [InlineData(int.MaxValue)]
    public void Batches_are_refused_until_the_refused_ones_were_sent_again(int first)
    {
        var (second, third) = (Sequences.Add(first, 1), Sequences.Add(first, 2));
        Answer(Forward(first, Old)!, ErrorCode.NotLeaderOrFollower);
        Assert.Null(Forward(second, New));
        Assert.NotNull(Forward(0, New, partition: 1));
        Answer(Forward(first, New)!, ErrorCode.None);
        Assert.Null(Forward(third, New));
        Answer(Forward(second, New)!, ErrorCode.None);
        Answer(Forward(third, New)!, ErrorCode.None);
        Assert.Equal(1, _order.Count);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(NotIdempotent, NotIdempotent)]
    public void A_batch_is_refused_while_an_earlier_one_is_in_flight_to_another_broker(int first, int second)
    {
        var earlier = Forward(first, Old)!;
        Assert.Null(Forward(second, Old with { Region = new RegionId("us") }));
        Answer(earlier, ErrorCode.None);
        Assert.NotNull(Forward(second, New));
    }

    [Fact]
    public void A_gap_behind_a_refused_batch_is_retriable_and_any_other_gap_is_reported()
    {
        var (first, second) = (Forward(1, New)!, Forward(2, New)!);
        Answer(first, ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Answer(second, ErrorCode.OutOfOrderSequenceNumber));

        (first, second) = (Forward(1, New)!, Forward(2, New)!);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Answer(first, ErrorCode.OutOfOrderSequenceNumber));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Answer(second, ErrorCode.OutOfOrderSequenceNumber));
        Assert.Equal(0, _order.Count);
    }

    [Fact]
    public void A_batch_that_may_have_overtaken_one_at_another_gateway_is_retried_once()
    {
        _order = new() { HasOtherGateways = static () => true };
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Answer(Forward(7, New)!, ErrorCode.OutOfOrderSequenceNumber));
        Assert.Null(Forward(8, New));

        // The other gateway has refused this one.
        Assert.Equal(ErrorCode.None, Answer(Forward(6, New)!, ErrorCode.None));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Answer(Forward(7, New)!, ErrorCode.OutOfOrderSequenceNumber));
    }

    [Fact]
    public void A_client_that_has_written_the_refused_batch_through_another_gateway_continues_after_one_retry()
    {
        Answer(Forward(1, Old)!, ErrorCode.NotLeaderOrFollower);
        Assert.Null(Forward(50, New));
        Assert.Null(Forward(51, New));
        Assert.NotNull(Forward(50, New));
        Assert.NotNull(Forward(51, New));
    }

    [Fact]
    public void A_new_epoch_and_an_error_that_clients_do_not_retry_hold_nothing_up()
    {
        Answer(Forward(1, Old)!, ErrorCode.MessageTooLarge);
        Answer(Forward(2, Old)!, ErrorCode.NotEnoughReplicas);
        Assert.NotNull(Forward(3, New, epoch: 1));
    }

    [Theory]
    [InlineData(ErrorCode.ConcurrentTransactions)]
    [InlineData(ErrorCode.CoordinatorLoadInProgress)]
    [InlineData(ErrorCode.NotCoordinator)]
    public void A_batch_that_could_not_join_its_transaction_yet_is_not_overtaken(ErrorCode error)
    {
        Answer(Forward(0, Old)!, error);
        Assert.Null(Forward(1, Old));
        Assert.NotNull(Forward(0, Old));
    }

    /// <summary>After an abort, a producer begins at 0 with a new epoch, or uses the sequence number of the refused batch again.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(5, 0)]
    public void The_refused_batches_of_an_aborted_transaction_do_not_hold_up_the_next(int sequence, short epoch)
    {
        Answer(Forward(5, Old)!, ErrorCode.NotEnoughReplicas);
        Assert.Null(Forward(6, Old));
        Answer(Forward(sequence, Old, epoch: epoch)!, ErrorCode.None);
        Answer(Forward(sequence + 1, Old, epoch: epoch)!, ErrorCode.None);
        Assert.Equal(0, _order.Count);
    }

    [Fact]
    public void A_client_that_never_retries_is_not_refused_for_ever()
    {
        Answer(Forward(0, Old)!, ErrorCode.NotLeaderOrFollower);
        Assert.Contains(Enumerable.Range(1, 100), sequence => Forward(sequence, New) is not null);
    }

    [Fact]
    public void Without_sequence_numbers_the_batches_are_refused_that_arrived_before_the_refusal()
    {
        var first = Forward(NotIdempotent, Old)!;
        var waiting = _order.Receive();
        Answer(first, ErrorCode.NotLeaderOrFollower);
        Assert.False(_order.Forward(waiting, Produce(0, NotIdempotent), New));
        Answer(Forward(NotIdempotent, New)!, ErrorCode.None);
        Assert.Equal(0, _order.Count);
    }

    [Fact]
    public void Refusals_for_very_many_partitions_take_limited_memory()
    {
        var request = _order.Receive();
        for (var partition = 0; partition < 2 * Limits.MaxOrderedPartitions; partition++)
        {
            _order.Refuse(request, "t", Guid.Empty, Produce(partition, 0).TopicData[0].PartitionData[0], ErrorCode.NotEnoughReplicas);
        }

        Assert.InRange(_order.Count, 1, Limits.MaxOrderedPartitions);
    }

    /// <summary>Writes an idempotent producer's batch to topic "t" through a gateway.</summary>
    internal static async Task<ErrorCode> WriteAsync(FrameClient client, int partition, int sequence) =>
        ErrorOf(await Door.CallAsync<ProduceResponse>(client, 9, Produce(partition, sequence)));

    private static ProduceRequest Produce(int partition, int sequence, short epoch = 0)
    {
        var batch = new RecordBatchBuilder { ProducerId = sequence == NotIdempotent ? -1 : 5, ProducerEpoch = epoch, BaseSequence = sequence };
        batch.Append(0, default, new byte[1]);
        return PassingTests.Produce(partition, batch.Build());
    }

    private static ErrorCode ErrorOf(ProduceResponse response) => (ErrorCode)Assert.Single(Assert.Single(response.Responses).PartitionResponses).ErrorCode;

    /// <summary>Returns null if the batch is refused.</summary>
    private ProduceOrder.Request? Forward(int sequence, ProduceTarget target, int partition = 0, short epoch = 0)
    {
        var request = _order.Receive();
        if (_order.Forward(request, Produce(partition, sequence, epoch), target))
        {
            return request;
        }

        var response = new ProduceResponse();
        _order.Answer(request, response);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ErrorOf(response));
        return null;
    }

    /// <summary>Returns the error that the client gets for partition 0.</summary>
    private ErrorCode Answer(ProduceOrder.Request request, ErrorCode error)
    {
        var response = new ProduceResponse { Responses = [new() { Name = "t", PartitionResponses = [new() { ErrorCode = (short)error }] }] };
        _order.Answer(request, response);
        return ErrorOf(response);
    }
}
