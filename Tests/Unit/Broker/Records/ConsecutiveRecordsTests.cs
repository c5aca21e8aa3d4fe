using Protocol.Wire.Records;

namespace Tests.Unit.Records;

public sealed class ConsecutiveRecordsTests
{
    [Fact]
    public void The_runs_have_each_record_from_an_offset_on_with_its_offset_and_its_time()
    {
        var random = new Random(RandomSeed.Choose());
        for (var round = 0; round < 100; round++)
        {
            var (batches, end) = (new Queue<ReadOnlyMemory<byte>>(), 0L);
            var usual = (CompressionType)random.Next(5);
            for (var i = random.Next(30); i >= 0; i--)
            {
                var batch = random.Next(10) == 0 ? new TransactionMarker(true, 0).ToBatch(7, 0, 0) : Batch(random, random.Next(10) == 0 ? CompressionType.None : usual);
                RecordBatch.PatchOffsets(batch, end + (random.Next(8) == 0 ? random.Next(5) : 0), 3);
                batches.Enqueue(batch);
                end = new RecordBatchHeader(batch).NextOffset;
            }

            var from = random.NextInt64(end);
            var expected = batches.SelectMany(static batch => Records(batch.Span, 0)).Where(record => record.Offset >= from).ToList();
            var written = new List<(long Offset, long Time, string Value)>();
            for (var next = from; ConsecutiveRecords.Next(batches, next) is { } run; next = written[^1].Offset + 1)
            {
                using (run)
                {
                    var batch = run.BatchOf(producerId: 9, producerEpoch: 1, sequence: 5).Span;
                    var header = new RecordBatchHeader(batch);
                    Assert.True(RecordBatch.HasValidCrc(batch));
                    Assert.Equal((9, false, TimestampType.CreateTime, run.Count - 1), (header.ProducerId, header.IsTransactional, header.TimestampType, header.LastOffsetDelta));
                    written.AddRange(Records(batch, run.Offset));
                }
            }

            Assert.Equal(expected, written);
        }
    }

    [Fact]
    public void The_rest_of_a_batch_keeps_its_offsets_and_sequences()
    {
        var random = new Random(RandomSeed.Choose());
        for (var round = 0; round < 100; round++)
        {
            var batch = Batch(random, (CompressionType)random.Next(5));
            RecordBatch.PatchOffsets(batch, 100, 3);
            var from = random.NextInt64(100, new RecordBatchHeader(batch).NextOffset);
            var rest = ConsecutiveRecords.Rest(batch, from);
            Assert.True(RecordBatch.HasValidCrc(rest));
            Assert.Equal(Records(batch, 0).Where(record => record.Offset >= from), Records(rest, 0));
            Assert.Equal((from, new RecordBatchHeader(batch).LastSequence), (new RecordBatchHeader(rest).BaseOffset, new RecordBatchHeader(rest).LastSequence));
        }
    }

    [Fact]
    public void A_damaged_batch_gets_no_new_checksum()
    {
        var batch = Batch(new(1), CompressionType.None);
        batch[^1] ^= 1;
        Assert.Throws<InvalidDataException>(() => ConsecutiveRecords.Next(new([batch]), from: 0));
        Assert.Throws<InvalidDataException>(() => ConsecutiveRecords.Rest(batch, from: 0));
    }

    private static byte[] Batch(Random random, CompressionType compression)
    {
        var builder = new RecordBatchBuilder(compression) { ProducerId = 7, ProducerEpoch = 0, BaseSequence = random.Next(100), IsTransactional = random.Next(3) == 0 };
        if (random.Next(4) == 0)
        {
            (builder.TimestampType, builder.LogAppendTimeMs) = (TimestampType.LogAppendTime, random.Next());
        }

        for (var i = random.Next(6); i >= 0; i--)
        {
            var value = new byte[random.Next(200)];
            random.NextBytes(value);
            builder.Append(random.NextInt64(1L << 42), NullableBytes.Null, value);
        }

        return builder.Build();
    }

    private static List<(long Offset, long Time, string Value)> Records(ReadOnlySpan<byte> batch, long shift)
    {
        var records = new List<(long, long, string)>();
        using var record = new RecordReader(batch);
        while (!new RecordBatchHeader(batch).IsControl && record.MoveNext())
        {
            records.Add((record.Offset + shift, record.Timestamp, Convert.ToHexString(record.Value.Span)));
        }

        return records;
    }
}
