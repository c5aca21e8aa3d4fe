using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using Confluent.Kafka;

namespace Tests.World.Harness;

/// <summary>librdkafka says only in its log why it has changed a consumer's position. This keeps those lines. Thread-safe.</summary>
internal sealed partial class PositionLog
{
    /// <summary>The value of the setting `debug` that it needs.</summary>
    public const string Debug = "fetch,topic";

    private const int ShownLines = 30;

    private readonly ConcurrentQueue<(DateTime At, string Text)> _lines = [];

    public void Add(LogMessage line)
    {
        // If it believes that the log was truncated, its seek is the only trace.
        if (line.Facility is "OFFSET" or "VALIDATE" or "OFFSETVALID" || line.Message.Contains("Seek ", StringComparison.Ordinal))
        {
            _lines.Enqueue((DateTime.UtcNow, line.Message));
        }
    }

    /// <summary>
    /// Whether librdkafka has gone to a record by its own mistake: it has asked where one leader epoch ends, has fetched records of a later
    /// one meanwhile, and has taken the answer for a truncation. See docs/internals/tests.md.
    /// </summary>
    public bool HasRacedTo(TopicPartitionOffset record)
    {
        var lines = Of(record.TopicPartition).ConvertAll(static line => line.Text);
        var seek = lines.FindLastIndex(static text => text.Contains("Seek ", StringComparison.Ordinal));
        var query = seek < 0 ? -1 : lines.FindLastIndex(seek, static text => text.Contains("querying broker", StringComparison.Ordinal));
        if (query < 0 || EpochIn(lines[query]) is not { } asked || asked >= record.LeaderEpoch)
        {
            return false;
        }

        return lines[seek].Contains($"to offset {record.Offset} (leader epoch {asked})", StringComparison.Ordinal)
            && lines[query..seek].Exists(text => text.Contains("already ongoing", StringComparison.Ordinal) && EpochIn(text) > asked);
    }

    public string Describe(TopicPartition partition)
    {
        // While a region is down, the same line repeats, and would displace those that matter.
        var lines = Of(partition);
        return string.Join('\n', lines.Where((line, i) => i == 0 || line.Text != lines[i - 1].Text).TakeLast(ShownLines)
            .Select(static line => $"{line.At:HH:mm:ss.fff} {line.Text}"));
    }

    private static int? EpochIn(string text) =>
        LeaderEpoch().Match(text) is { Success: true } found ? int.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture) : null;

    [GeneratedRegex(@"\(leader epoch (\d+)\)")]
    private static partial Regex LeaderEpoch();

    private List<(DateTime At, string Text)> Of(TopicPartition partition) =>
        [.. _lines.Where(line => line.Text.Contains($"{partition.Topic} {partition.Partition}", StringComparison.Ordinal))];
}
