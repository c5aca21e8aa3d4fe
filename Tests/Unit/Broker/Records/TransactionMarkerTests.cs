using Protocol.Wire.Records;
using Tests.Harness;

namespace Tests.Unit.Records;

public class TransactionMarkerTests
{
    [Theory]
    [InlineData(false, -1, "00000000", "0000FFFFFFFF")]
    [InlineData(true, 258, "00000001", "000000000102")]
    public void A_marker_has_the_bytes_that_Kafka_defines(bool isCommit, int coordinatorEpoch, string key, string value)
    {
        var batch = new TransactionMarker(isCommit, coordinatorEpoch).ToBatch(producerId: 7, producerEpoch: 3, timestampMs: 1000);

        var header = new RecordBatchHeader(batch);
        Assert.Equal((true, true, 7L, (short)3, -1, 1), (header.IsControl, header.IsTransactional, header.ProducerId, header.ProducerEpoch, header.BaseSequence, header.RecordCount));
        using var record = new RecordReader(batch);
        Assert.True(record.MoveNext());
        Assert.Equal((key, value), (Convert.ToHexString(record.Key.Span), Convert.ToHexString(record.Value.Span)));
        Assert.True(TransactionMarker.TryRead(batch, out var read));
        Assert.Equal(new TransactionMarker(isCommit, coordinatorEpoch), read);
    }

    [Fact]
    public void Only_a_control_record_of_the_right_type_and_size_is_a_marker()
    {
        var random = new Random(RandomSeed.Choose());
        for (var i = 0; i < 2000; i++)
        {
            byte[] key = [.. Enumerable.Range(0, random.Next(6)).Select(_ => (byte)random.Next(3))];
            var value = new byte[random.Next(9)];
            var builder = new RecordBatchBuilder { IsControl = random.Next(4) > 0 };
            builder.Append(1000, key, value);
            var batch = builder.Build();

            Assert.Equal(builder.IsControl && key is [_, _, 0, 0 or 1, ..] && value.Length >= 6, TransactionMarker.TryRead(batch, out _));
            Assert.False(TransactionMarker.TryRead(batch.AsSpan(0, random.Next(batch.Length)), out _));
        }
    }
}
