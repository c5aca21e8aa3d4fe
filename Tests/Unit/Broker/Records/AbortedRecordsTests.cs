using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Records;

public class AbortedRecordsTests
{
    private static readonly byte[] Abort = [0, 0, 0, 0];
    private static readonly byte[] Commit = [0, 0, 0, 1];

    [Fact]
    public void Only_what_lies_between_a_transactions_start_and_its_abort_marker_is_aborted()
    {
        // Producer 7 aborts, commits and aborts again; producer 8 commits; one writes without transactions.
        byte[][] log =
        [
            Batch(0, 7), Batch(1, 8), Batch(2, -1), Batch(3, 7), Batch(4, 7, Abort), Batch(5, 7), Batch(6, 8, Commit), Batch(7, 7, Commit), Batch(8, 7), Batch(9, 7, Abort),
            Batch(10, 7),
        ];
        var aborted = new AbortedRecords([New(7, 8), New(7, 0)]);
        Assert.Equal([0, 3, 8], log.Where(batch => aborted.Contains(batch)).Select(batch => new RecordBatchHeader(batch).BaseOffset));
    }

    [Fact]
    public void A_transaction_that_began_before_the_answer_is_recognised()
    {
        var aborted = new AbortedRecords([New(7, 2)]);
        Assert.True(aborted.Contains(Batch(50, 7)));
        Assert.False(aborted.Contains(Batch(51, 8)));
        Assert.False(new AbortedRecords(null).Contains(Batch(50, 7)));
    }

    private static FetchResponse.FetchableTopicResponse.PartitionData.AbortedTransaction New(long producer, long first) =>
        new() { ProducerId = producer, FirstOffset = first };

    private static byte[] Batch(long offset, long producer, byte[]? marker = null)
    {
        var builder = new RecordBatchBuilder { BaseOffset = offset, ProducerId = producer, IsTransactional = producer >= 0, IsControl = marker is not null };
        builder.Append(1000, new NullableBytes(marker), new NullableBytes(new byte[6]));
        return builder.Build();
    }
}
