namespace Tests.World.Harness;

/// <summary>An acknowledged record. The times are timestamps of one clock that never goes back.</summary>
/// <param name="Offset">Where it is in the log; negative if the producer does not know.</param>
/// <param name="SentAt">When the application sent it.</param>
/// <param name="At">When the application got the acknowledgement.</param>
internal readonly record struct AcknowledgedRecord(int Partition, long Offset, long SentAt, long At);

/// <summary>A record as a consumer reads it.</summary>
/// <param name="LeaderEpoch">The epoch of the leader that appended it.</param>
/// <param name="Producer">The producer whose value it has; negative if no producer writes such a value.</param>
/// <param name="Number">The producer's number of the record, from 0.</param>
internal readonly record struct StoredRecord(long Offset, int LeaderEpoch, int Producer, int Number);

/// <summary>A leader's answer to the question where its log starts and ends.</summary>
/// <param name="AskedAt">When the client asked, on the clock of <see cref="AcknowledgedRecord"/>.</param>
/// <param name="End">The offset that the next committed record gets.</param>
internal readonly record struct ListedOffsets(long AskedAt, long Start, long End);

/// <summary>
/// What clients saw of one partition. <see cref="Findings"/> finds what only a history with times, epochs and listed offsets shows. <see cref="CheckedLoad"/> itself
/// checks that no record is lost, duplicated or reordered.
/// </summary>
/// <param name="Sent">How many records each producer has sent, to all partitions together.</param>
/// <param name="Records">All records of the log, in its order.</param>
/// <param name="Listed">In the order of the questions.</param>
internal sealed record PartitionHistory(
    IReadOnlyList<int> Sent, IReadOnlyList<AcknowledgedRecord> Acknowledged, IReadOnlyList<StoredRecord> Records, IReadOnlyList<ListedOffsets> Listed)
{
    /// <summary>The high watermarks of a consumer's fetches, in the order in which their responses arrived.</summary>
    public IReadOnlyList<long> HighWatermarks { get; init; } = [];

    /// <summary>Every violation of a rule, with the rule's name first; empty if there is none.</summary>
    public IReadOnlyList<string> Findings() => [.. OrderInTime(), .. LeaderEpochs(), .. LogStarts(), .. ListedEnds(), .. FetchedEnds(), .. Values()];

    /// <summary>A record that is sent after another one was acknowledged comes after it in the log, also if another producer sends it.</summary>
    private IEnumerable<string> OrderInTime()
    {
        var sent = Acknowledged.Where(static record => record.Offset >= 0).OrderBy(static record => record.SentAt).ToList();
        return sent.Zip(HighestBefore(sent.Select(static record => record.SentAt)))
            .Where(static pair => pair.First.Offset <= pair.Second)
            .Select(static pair => $"RT-ORDER: a record got offset {pair.First.Offset}, and was sent after offset {pair.Second} was acknowledged");
    }

    private IEnumerable<string> LeaderEpochs() => Records.Zip(Records.Skip(1))
        .Where(static pair => pair.Second.LeaderEpoch < pair.First.LeaderEpoch)
        .Select(static pair => $"EPOCH-BACK: offset {pair.Second.Offset} has leader epoch {pair.Second.LeaderEpoch}, after {pair.First.LeaderEpoch}");

    private IEnumerable<string> LogStarts() => Listed.Zip(Listed.Skip(1))
        .Where(static pair => pair.Second.Start < pair.First.Start)
        .Select(static pair => $"START-BACK: the log started at {pair.First.Start}, and later at {pair.Second.Start}");

    /// <summary>A leader lists an end after every record that was acknowledged before the question.</summary>
    private IEnumerable<string> ListedEnds() => Listed.Zip(HighestBefore(Listed.Select(static listed => listed.AskedAt)))
        .Where(static pair => pair.First.End <= pair.Second)
        .Select(static pair => $"STALE-LIST: the log ended at {pair.First.End}, after offset {pair.Second} was acknowledged");

    /// <summary>
    /// The high watermark never goes back. But librdkafka also reports that of a late response of the old leader, after the new leader has committed records of its own.
    /// </summary>
    private IEnumerable<string> FetchedEnds()
    {
        var epochStarts = Records.Zip(Records.Skip(1)).Where(static pair => pair.Second.LeaderEpoch > pair.First.LeaderEpoch).Select(static pair => pair.Second.Offset).ToList();
        var highest = 0L;
        foreach (var next in HighWatermarks)
        {
            if (next < highest && !epochStarts.Exists(start => next <= start && start < highest))
            {
                yield return $"HW-BACK: the high watermark went back from {highest} to {next}";
            }

            highest = Math.Max(highest, next);
        }
    }

    private IEnumerable<string> Values() => Records
        .Where(record => record.Producer < 0 || record.Producer >= Sent.Count || record.Number < 0 || record.Number >= Sent[record.Producer])
        .Select(static record => $"PHANTOM: no producer has sent the record at offset {record.Offset} ({record.Producer}-{record.Number})");

    /// <summary>For each time, the highest offset that was acknowledged before it; -1 if there is none.</summary>
    /// <param name="times">In ascending order.</param>
    private IEnumerable<long> HighestBefore(IEnumerable<long> times)
    {
        var acknowledged = Acknowledged.OrderBy(static record => record.At).ToList();
        var (next, highest) = (0, -1L);
        foreach (var time in times)
        {
            for (; next < acknowledged.Count && acknowledged[next].At < time; next++)
            {
                highest = Math.Max(highest, acknowledged[next].Offset);
            }

            yield return highest;
        }
    }
}
