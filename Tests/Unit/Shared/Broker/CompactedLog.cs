using System.Text;
using Broker.Core.Metadata;
using Broker.Node.Cleaning;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;

namespace Tests.Unit.Cleaning;

/// <summary>Writes and reads the records of a compacted log as words: "a=1" is a value, "a" a tombstone, and "=1" a record without a key.</summary>
internal static class CompactedLog
{
    /// <summary>Each batch gets a segment of its own, because any time between two batches is too long for one.</summary>
    public static LogSettings Settings { get; } = new() { IsCompacted = true, IsDeleted = false, SegmentAge = TimeSpan.FromMilliseconds(-1), MinCleanableDirtyRatio = 0 };

    public static byte[] Batch(string records, long offset = 0, long timestampMs = 1_000_000, CompressionType compression = CompressionType.None)
    {
        var builder = new RecordBatchBuilder(compression) { BaseOffset = offset, PartitionLeaderEpoch = 0 };
        foreach (var parts in records.Split(' ').Select(static record => record.Split('=')))
        {
            var (key, value) = (parts[0].Length == 0 ? null : Encoding.UTF8.GetBytes(parts[0]), parts.Length == 1 ? null : Encoding.UTF8.GetBytes(parts[1]));
            builder.Append(timestampMs, key, value, [new("header", key)]);
        }

        return builder.Build();
    }

    public static string TextOf(byte[] batches)
    {
        var words = new List<string>();
        for (var walk = new RecordBatchReader(batches); walk.MoveNext();)
        {
            using var record = new RecordReader(walk.Current);
            while (record.MoveNext())
            {
                words.Add(Encoding.UTF8.GetString(record.Key.Span) + (record.Value.IsNull ? "" : $"={Encoding.UTF8.GetString(record.Value.Span)}"));
            }

            Assert.True(RecordBatch.HasValidCrc(walk.Current) && !record.IsMalformed);
        }

        return string.Join(' ', words);
    }

    public static string Text(this PartitionWorld world) => TextOf(world.ReadAll());

    public static async Task WriteAsync(this PartitionWorld world, params string[] batches)
    {
        foreach (var records in batches)
        {
            var batch = Batch(records, world.Topic.Mirror is null ? 0 : world.Partition.LogEndOffset, world.Time.Now.ToUnixTimeMilliseconds());
            Assert.Equal(Protocol.Wire.ErrorCode.None, (await (world.Topic.Mirror is null ? world.AppendAsync(batch) : world.MirrorAsync(batch))).Error);
        }
    }

    public static CleaningResult? Clean(this PartitionWorld world, long limit = long.MaxValue, long mapBytes = 1 << 20, Action<int>? spend = null) =>
        world.Partition.Cleaning.Clean(limit, new(mapBytes, 0.9, 4096, spend ?? (static _ => { })));
}
