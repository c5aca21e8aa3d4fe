using System.Buffers;
using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;
using Tests.Unit.Cleaning;

namespace Tests.Unit.Fetching;

public sealed class ConsumerBatchesTests
{
    [Fact]
    public void A_consumer_gets_the_batches_with_records_or_else_the_last_empty_one()
    {
        var random = new Random(RandomSeed.Choose());
        for (var round = 0; round < 500; round++)
        {
            var batches = Enumerable.Range(0, random.Next(1, 9)).Select(offset => RandomBatch(random, offset)).ToList();
            var full = batches.FindAll(static batch => batch.Length > RecordBatchHeader.SizeBytes);
            byte[] expected = [.. full.DefaultIfEmpty(batches[^1]).SelectMany(static batch => batch)];
            var stored = new ShortReads([.. batches.SelectMany(static batch => batch)]);
            using var sent = ConsumerBatches.Of(new WireRecords(stored)).External!;
            var split = random.Next(expected.Length);
            Assert.Equal(expected, (byte[])[.. sent.Copy(0, split), .. sent.Copy(split, sent.LengthBytes - split)]);

            // Without empty batches, the range of the file still goes to sendfile.
            Assert.Equal(full.Count == batches.Count, ReferenceEquals(stored, sent));
        }
    }

    private static byte[] RandomBatch(Random random, int offset)
    {
        var (batch, empty) = (CompactedLog.Batch($"a={new string('x', random.Next(9000))}", offset), new ArrayBufferWriter<byte>());
        BatchCompaction.WriteEmpty(batch, empty);
        return random.Next(2) == 0 ? batch : empty.WrittenSpan.ToArray();
    }

    private sealed class ShortReads(byte[] bytes) : IExternalBytes
    {
        public int LengthBytes => bytes.Length;

        public int CopyTo(int offset, Span<byte> destination)
        {
            var count = Math.Min(destination.Length, 50);
            bytes.AsSpan(offset, count).CopyTo(destination);
            return count;
        }

        public void Dispose()
        {
        }
    }
}
