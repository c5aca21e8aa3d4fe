using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Cuts;

/// <summary>A record of a commit log.</summary>
internal sealed record LoggedRecord(long Offset, CommitLogValue Value)
{
    public bool IsCheckpoint => Value.ProducerId < 0;
}

/// <summary>The records of the region's commit log before an offset, as far back as they have been read.</summary>
/// <param name="end">The log has committed records up to this offset.</param>
/// <param name="region">Another region whose commit log is read instead; null for this one.</param>
internal sealed class CommitLogTail(FederatedTopic log, long end, RegionId? region = null)
{
    private const int FirstStepRecords = 1024;

    private readonly List<LoggedRecord> _records = [];
    private bool _isComplete = end == 0;

    /// <summary>The offset of the first record that was read.</summary>
    public long From { get; private set; } = end;

    public long End { get; } = end;

    /// <summary>In the order of the log.</summary>
    public IReadOnlyList<LoggedRecord> Records => _records;

    /// <summary>The checkpoints whose transactions have been read, the last one first.</summary>
    public IEnumerable<LoggedRecord> Checkpoints => Records.Reverse().Where(record => record.IsCheckpoint && record.Value.ReplayFrom >= From);

    /// <summary>The records from an offset on.</summary>
    public IEnumerable<LoggedRecord> Since(long offset) => _records.Skip((int)Math.Max(0, offset - From));

    /// <summary>Reads back in growing steps until a condition holds, or to the start of the log.</summary>
    public IEnumerable<RegionCall> ReadUntil(Func<bool> isEnough)
    {
        while (!_isComplete && !isEnough())
        {
            yield return All.One(ReadFrom(Math.Max(0, From - Math.Max(FirstStepRecords, _records.Count))));
        }
    }

    /// <summary>Reads back to an offset, or to the start of the log if that is later.</summary>
    public IEnumerable<RegionCall> ReadFrom(long offset)
    {
        var earlier = new List<LoggedRecord>();
        var start = Math.Min(offset, From);
        for (var next = start; next < From;)
        {
            Of<(byte[] Records, long From)> read =
                region is { } other ? new ReadRecords(other, log, 0, next) : new BundleCall.ReadRecords(log, 0, next);
            yield return read;
            if (read.Result.From > next)
            {
                earlier.Clear();
                next = start = Math.Min(read.Result.From, From);
                continue;
            }

            var batches = Parse(read.Result.Records).FindAll(record => record.Offset >= next && record.Offset < From);
            if (batches.Count == 0)
            {
                yield return new Fail($"{log.ClusterName} has not committed its records from offset {next} on yet");
            }

            earlier.AddRange(batches);
            next = batches[^1].Offset + 1;
        }

        _records.InsertRange(0, earlier);
        (From, _isComplete) = (start, start == 0 || start > offset);
    }

    /// <summary>The records of whole batches.</summary>
    public static List<LoggedRecord> Parse(byte[] batches)
    {
        var records = new List<LoggedRecord>();
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            records.Add(new(walk.Header.BaseOffset, CommitLog.Read(walk.Current)));
        }

        return records;
    }
}
