using Broker.Core.Append;
using Federation.Core.Routing;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Gateway;

/// <summary>An idempotent producer writes to the plain name of an active-active topic, which comes to mean another log.</summary>
public sealed class PlainNameOrderTests
{
    private const string Us = "demo.orders.us";
    private const string Eu = "demo.orders.eu";
    private static readonly ProduceTarget Target = new(new RegionId("us"), 1);
    private readonly Dictionary<string, ProducerStates> _logs = new() { [Us] = new(TimeSpan.FromDays(1)), [Eu] = new(TimeSpan.FromDays(1)) };
    private readonly List<int> _stored = [];
    private ProduceOrder _order = Connect();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Each_batch_is_stored_once_however_often_the_name_changes(bool losesAnswers)
    {
        for (var sequence = 0; sequence < 20; sequence++)
        {
            var log = sequence / 2 % 2 == 0 ? Us : Eu;
            Write(log, sequence);
            if (losesAnswers)
            {
                _order = Connect();
                Write(log, sequence);
            }
        }

        Assert.Equal(Enumerable.Range(0, 20), _stored);
    }

    [Fact]
    public void A_batch_does_not_overtake_one_that_was_sent_to_the_other_log()
    {
        var first = Forward(Eu, 0)!;
        Assert.Null(Forward(Us, 1));
        Answer(first, ErrorCode.NotEnoughReplicas);
        Assert.Null(Forward(Us, 2));
        Assert.NotNull(Forward(Us, 0));
    }

    [Fact]
    public void The_first_batch_under_an_alias_is_sent_alone()
    {
        Write(Us, 0);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Append(Forward(Us, 5)!));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Append(Forward(Us, 5)!));
        var first = Forward(Us, 5)!;
        Assert.Null(Forward(Us, 6));
        Assert.Equal(ErrorCode.None, Append(first));
        Assert.All([Forward(Us, 6), Forward(Us, 7)], sent => Assert.Equal(ErrorCode.None, Append(sent!)));
    }

    [Fact]
    public void A_transaction_gets_no_alias()
    {
        Write(Us, 0);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Append(Forward(Us, 5, isTransactional: true)!));
    }

    [Fact]
    public void A_damaged_batch_gets_no_valid_checksum()
    {
        var damaged = BatchOf(0, isTransactional: false);
        damaged[^1] ^= 1;
        Assert.False(RecordBatch.HasValidCrc(new ProducerAlias((5, 0), 1, 0).Apply(new(damaged)).Memory.Span));
    }

    private static ProduceOrder Connect() => new() { PlainNameOf = static _ => "orders" };

    private static byte[] BatchOf(int sequence, bool isTransactional)
    {
        var builder = new RecordBatchBuilder { ProducerId = 5, ProducerEpoch = 0, BaseSequence = sequence, IsTransactional = isTransactional };
        builder.Append(0, default, new byte[1]);
        return builder.Build();
    }

    /// <summary>Sends a batch until it is acknowledged.</summary>
    private void Write(string log, int sequence) => Assert.Equal(
        ErrorCode.None,
        Enumerable.Range(0, ProducerAlias.MaxNumber).Select(_ => Append(Forward(log, sequence)!)).FirstOrDefault(static error => error != ErrorCode.NotLeaderOrFollower, ErrorCode.RequestTimedOut));

    /// <summary>Returns null if the gateway refuses the batch.</summary>
    private Sent? Forward(string log, int sequence, bool isTransactional = false)
    {
        var request = _order.Receive();
        var part = new ProduceRequest { TopicData = [new() { Name = log, PartitionData = [new() { Records = new(BatchOf(sequence, isTransactional)) }] }] };
        return _order.Forward(request, part, Target) ? new(request, log, part.TopicData[0].PartitionData[0].Records.Memory) : null;
    }

    /// <summary>Does what a broker does, and returns the error that the client gets.</summary>
    private ErrorCode Append(Sent sent)
    {
        Assert.True(RecordBatch.HasValidCrc(sent.Batch.Span));
        var (log, batch) = (_logs[sent.Log], ProducerBatch.Of(new RecordBatchHeader(sent.Batch.Span)));
        var verdict = log.Check(batch);
        if (verdict is { Error: ErrorCode.None, IsDuplicate: false })
        {
            log.Apply(batch, log.EndOffset, nowMs: 0);
            _stored.Add(batch.BaseSequence);
        }

        return Answer(sent, verdict.Error);
    }

    private ErrorCode Answer(Sent sent, ErrorCode error)
    {
        var response = new ProduceResponse { Responses = [new() { Name = sent.Log, PartitionResponses = [new() { ErrorCode = (short)error }] }] };
        _order.Answer(sent.Request, response);
        return (ErrorCode)response.Responses[0].PartitionResponses[0].ErrorCode;
    }

    private sealed record Sent(ProduceOrder.Request Request, string Log, ReadOnlyMemory<byte> Batch);
}
