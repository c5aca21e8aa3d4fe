using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// The procedure that copies records of a topic to a read-only topic of the same cluster, batch by batch and unchanged. It continues where
/// an interrupted copy ended. Create one for each attempt. Pure.
/// </summary>
internal sealed class ForkCopy(RegionMachine machine, FederatedTopic topic, TopicFork fork)
{
    // Appends to a mirror need a fencing epoch. Nothing else writes to this one, so the epoch never changes.
    private const long FencingEpoch = 1;

    private readonly TopicLogs _source = new(machine, topic.ClusterName);
    private readonly TopicLogs _copy = new(machine, fork.ClusterNameOf(topic.Tenant));
    private string? _refusal;

    // The end offset of the copy's partition after the last append.
    private long _end;

    /// <param name="result">Gets null when the copy is complete, else the reason why the cluster refuses it.</param>
    public IEnumerable<RegionCall> Run(Action<string?> result)
    {
        var open = new MirrorOpenRequest
        {
            Name = _copy.Name,
            TopicId = fork.IdOf(topic),
            PartitionCount = Math.Max(topic.Partitions, fork.Ranges.Max(static range => range.Partition) + 1),
            SourceRegion = fork.Region.Name,
            FencingEpoch = FencingEpoch,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = "retention.ms", Value = "-1" },
                new() { Name = "retention.bytes", Value = "-1" },
            ],
        };
        yield return All.One(ReplicaChanges.Open(open, refusal => _refusal = refusal));
        foreach (var range in fork.Ranges.TakeWhile(_ => _refusal is null))
        {
            yield return All.One(Copy(range));
        }

        result(_refusal);
    }

    private IEnumerable<RegionCall> Copy(OffsetRange range)
    {
        // An empty append returns the copy's log end offset, where an interrupted copy continues.
        yield return Append(range.Partition, WireRecords.Empty, logStart: 0, completeFrom: -1);
        var (next, logStart) = (Math.Max(range.From, _end), range.From);
        while (_refusal is null && next < range.To)
        {
            (byte[] Records, long From) read = ([], next);
            yield return All.One(_source.Read(range.Partition, next, answer => read = answer));
            if (read.From > next)
            {
                // Retention or a client has deleted records before they were copied. Continue at the log start offset. If the copy is
                // still empty, its log starts there, too. Otherwise it has a gap.
                next = read.From;
                logStart = _end <= range.From ? read.From : logStart;
            }
            else if (read.Records.Length == 0)
            {
                _refusal = $"partition {range.Partition} has no records from offset {next} on";
            }
            else
            {
                yield return Append(range.Partition, new(read.Records), logStart, completeFrom: _end);
                _refusal ??= _end <= next ? $"partition {range.Partition} does not grow beyond offset {_end}" : null;
                next = _end;
            }
        }

        // If all records were deleted, the copy's log must start after them. Otherwise its reconciliation would wait for them for ever.
        if (_refusal is null && _end < range.To && logStart >= range.To)
        {
            yield return Append(range.Partition, WireRecords.Empty, range.To, completeFrom: _end);
        }
    }

    private All Append(int partition, WireRecords records, long logStart, long completeFrom) => All.One(_copy.Append(
        new()
        {
            TopicId = fork.IdOf(topic),
            FencingEpoch = FencingEpoch,
            Partitions = [new() { Index = partition, SourceLogStartOffset = logStart, CompleteFrom = completeFrom, Records = records }],
        },
        answer => (_end, _refusal) = (answer.LogEndOffset, ReplicaChanges.RefusalOf(answer.ErrorCode, answer.ErrorMessage))));
}
