using System.Buffers.Binary;
using Protocol.Wire.Records;

namespace Tests.Unit.Records;

/// <summary>Batches that are read while they are decompressed.</summary>
public class RecordStreamTests
{
    private const int MegaByte = 1_000_000;

    [Fact]
    public void The_records_are_the_same_as_those_of_a_decompressed_batch()
    {
        foreach (var codec in Batches.Codecs)
        {
            var builder = new RecordBatchBuilder(codec);
            for (var i = 0; i < 3000; i++)
            {
                // Some records are longer than the parts in which codecs decompress.
                var value = new byte[i % 1000 == 7 ? 300_000 : i % 100];
                builder.Append(i, i % 3 == 0 ? null : BitConverter.GetBytes(i), value, [new RecordHeader($"h{i}", i % 2 == 0 ? null : value)]);
            }

            var batch = builder.Build();
            var read = new List<(int, string?, string?, string)>();
            var stream = new RecordStream(visit: (index, key, value, headers) =>
            {
                Assert.True(headers.MoveNext());
                read.Add((index, PlainRecord.Hex(key), PlainRecord.Hex(value), $"{Convert.ToHexString(headers.Key)}={PlainRecord.Hex(headers.Value)}"));
                return true;
            });
            stream.Run(batch);
            Assert.Equal(PlainRecord.Read(batch).Select(static (record, index) => (index, record.Key, record.Value, record.Headers)), read);
            Assert.Equal((false, 0L), (stream.IsMalformed, stream.TooLargeBytes));
        }
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_batch_that_expands_enormously_takes_little_memory(CompressionType codec)
    {
        const int records = 20;
        var builder = new RecordBatchBuilder(codec);
        for (var i = 0; i < records; i++)
        {
            builder.Append(1, null, new byte[MegaByte]);
        }

        var batch = builder.Build();
        var stream = new RecordStream(maxRecordBytes: 2 * MegaByte);
        var before = GC.GetAllocatedBytesForCurrentThread();
        stream.Run(batch);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 * MegaByte);
        Assert.Equal((records - 1, false, 0L), (stream.Index, stream.IsMalformed, stream.TooLargeBytes));
    }

    [Fact]
    public void Reading_ends_at_the_first_record_that_is_too_large()
    {
        foreach (var codec in Batches.Codecs)
        {
            var builder = new RecordBatchBuilder(codec);
            builder.Append(1, null, new byte[4000]);
            builder.Append(1, null, new byte[5000]);
            builder.Append(1, null, new byte[6000]);
            var stream = new RecordStream(maxRecordBytes: 5000);
            stream.Run(builder.Build());
            Assert.Equal((0, false), (stream.Index, stream.IsMalformed));
            Assert.InRange(stream.TooLargeBytes, 5001, 5020);
        }
    }

    [Fact]
    public void Reading_ends_when_no_more_records_are_needed()
    {
        var stream = new RecordStream(visit: static (index, _, _, _) => index < 1);
        stream.Run(Batches.Of(5, CompressionType.Zstd));
        Assert.Equal((1, false), (stream.Index, stream.IsMalformed));
    }

    [Fact]
    public void Cut_batches_and_counts_that_lie_are_malformed()
    {
        foreach (var codec in Batches.Codecs)
        {
            var batch = Batches.Of(3, codec);
            for (var length = 0; length < batch.Length; length++)
            {
                Assert.True(IsMalformed(batch[..length]), $"{codec} cut to {length}");
            }

            foreach (var count in new[] { -1, 2, 4, int.MaxValue })
            {
                BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(57), count);
                Assert.True(IsMalformed(batch), $"{codec} with {count} records");
            }
        }
    }

    /// <summary>Compressors ask for the window of their level, whatever the size of the batch.</summary>
    [Theory]
    [InlineData(21, 320, false)]
    [InlineData(27, 8, false)]
    [InlineData(27, 320, true)]
    public void A_zstd_window_may_be_large_if_the_batch_cannot_fill_it(int windowLog, int blocks, bool isMalformed)
    {
        // One record: a raw block with its length, and then blocks that repeat a zero 131,072 times.
        const int blockBytes = 128 * 1024;
        var size = (uint)(blocks * blockBytes) << 1;
        byte[] length = [(byte)(size | 0x80), (byte)((size >> 7) | 0x80), (byte)((size >> 14) | 0x80), (byte)((size >> 21) | 0x80), (byte)(size >> 28)];
        var records = new List<byte> { 0x28, 0xB5, 0x2F, 0xFD, 0, (byte)((windowLog - 10) << 3) };
        AddBlock(0, length.Length, false, length);
        for (var i = 1; i <= blocks; i++)
        {
            AddBlock(1, blockBytes, i == blocks, [0]);
        }

        var stream = new RecordStream();
        stream.Run((byte[])[.. Batches.Of(1, CompressionType.Zstd)[..RecordBatchHeader.SizeBytes], .. records]);
        Assert.Equal(isMalformed, stream.IsMalformed);

        void AddBlock(int kind, int bytes, bool isLast, byte[] content)
        {
            var head = (isLast ? 1 : 0) | (kind << 1) | (bytes << 3);
            records.AddRange([(byte)head, (byte)(head >> 8), (byte)(head >> 16), .. content]);
        }
    }

    private static bool IsMalformed(byte[] batch)
    {
        var sizes = new RecordStream();
        sizes.Run(batch);
        var all = new RecordStream(visit: static (_, _, _, _) => true);
        all.Run(batch);
        Assert.Equal(sizes.IsMalformed, all.IsMalformed);
        return all.IsMalformed;
    }
}
