using System.Buffers;
using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;
using Tests.Unit.Apis;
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

    /// <summary>Compaction keeps the last batch of each producer, if necessary without records.</summary>
    [Fact]
    public async Task A_fetch_from_a_compacted_topic_has_no_empty_batches()
    {
        await using var node = new DataNode();
        var topic = node.Topic("t", settings: CompactedLog.Settings);
        foreach (var id in Enumerable.Range(1, 4))
        {
            var batch = DataNode.Batch(
                timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                set: builder => (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (id, 0, 0));
            await node.ProduceAsync(topic, 0, batch);
        }

        var partition = topic.Find(0)!;
        partition.Cleaning.Clean(long.MaxValue, new(1 << 20, 0.9, 4096, static _ => { }));
        var stored = new List<int>();
        partition.ReadCommitted(0, batches => stored.AddRange(RecordCounts(batches)));
        Assert.Equal([0, 0, 1, 1], stored);

        var fetched = await node.AskAsync(DataNode.Fetch(topic, (0, 0)), version: 10);
        Assert.Equal([1], RecordCounts(fetched.Responses[0].Partitions[0].Records.Memory.Span).Distinct());
    }

    private static List<int> RecordCounts(ReadOnlySpan<byte> batches)
    {
        var counts = new List<int>();
        for (var walk = new RecordBatchReader(batches); walk.MoveNext();)
        {
            counts.Add(walk.Header.RecordCount);
        }

        return counts;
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
