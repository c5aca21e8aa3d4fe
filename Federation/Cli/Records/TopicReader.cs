using System.Diagnostics;
using Confluent.Kafka;

namespace Federation.Cli.Records;

/// <summary>What `fed consume` reads.</summary>
/// <param name="Starts">The first offset to read in each partition. A group starts at its committed offsets instead.</param>
/// <param name="Ends">The offset at which to stop in each partition; null to follow the topic.</param>
/// <param name="IsFromEnd">Whether a group starts at the end where it has no committed offset.</param>
internal sealed record ReadPlan(string Topic, Dictionary<int, long> Starts, Dictionary<int, long>? Ends, IsolationLevel Isolation, string? Group, bool IsFromEnd);

/// <summary>
/// Reads a topic with a Kafka consumer. As a member of a group, it commits only records that its owner has printed and flushed. One owner. All methods throw
/// <see cref="CliException"/>.
/// </summary>
internal sealed class TopicReader : IRecordReader
{
    private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(5);

    private readonly ReadPlan _plan;
    private readonly TimeSpan _timeout;
    private readonly Action _flush;
    private readonly Action<string> _warn;
    private readonly IConsumer<byte[], byte[]> _consumer;
    private readonly Dictionary<int, TopicPartitionOffset> _printed = [];

    /// <summary>The partitions that have not reached their end; null until the group has assigned some.</summary>
    private HashSet<int>? _open;
    private ConsumeResult<byte[], byte[]>? _last;
    private Error? _problem;
    private bool _hasWarned;
    private long _committedAt = Stopwatch.GetTimestamp();

    /// <param name="flush">Flushes the output. It is called before each wait and each commit.</param>
    public TopicReader(GatewayAccess access, ReadPlan plan, Action flush, Action<string> warn)
    {
        (_plan, _timeout, _flush, _warn) = (plan, access.Timeout, flush, warn);
        var config = new ConsumerConfig
        {
            // The library needs a name also if it joins no group.
            GroupId = plan.Group ?? "fed-consume",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            IsolationLevel = plan.Isolation,
            AutoOffsetReset = plan.Group is null ? AutoOffsetReset.Error : plan.IsFromEnd ? AutoOffsetReset.Latest : AutoOffsetReset.Earliest,
            FetchWaitMaxMs = plan.Ends is null ? 500 : 50,
            FetchQueueBackoffMs = 10,
        };
        _consumer = KafkaErrors.Build(new ConsumerBuilder<byte[], byte[]>(access.Settings(config))
            .SetErrorHandler((_, error) => _problem = error.Code == ErrorCode.Local_AllBrokersDown ? _problem ?? error : error)
            .SetPartitionsAssignedHandler((_, assigned) => (_open ??= []).UnionWith(assigned.Select(static one => one.Partition.Value)))
            .SetPartitionsRevokedHandler((_, _) => CommitOrWarn())
            .SetPartitionsLostHandler((_, _) => _printed.Clear())
            .Build);
        if (plan.Group is not null)
        {
            _consumer.Subscribe(plan.Topic);
            return;
        }

        _open = [.. plan.Starts.Keys.Where(partition => plan.Ends is null || plan.Starts[partition] < plan.Ends[partition])];
        _consumer.Assign(_open.Select(partition => new TopicPartitionOffset(plan.Topic, partition, plan.Starts[partition])));
    }

    public ValueTask<TopicRecord?> ReadAsync(CancellationToken cancel) => new(Read(cancel));

    private TopicRecord? Read(CancellationToken cancel)
    {
        if (Stopwatch.GetElapsedTime(_committedAt) > CommitInterval)
        {
            CommitOrWarn();
        }

        for (var since = Stopwatch.GetTimestamp(); !cancel.IsCancellationRequested && (_plan.Ends is null || _open is not { Count: 0 });)
        {
            if (Poll(TimeSpan.Zero) is not { } next)
            {
                _flush();
                if (Poll(PollTime) is not { } late)
                {
                    CheckWait(Stopwatch.GetElapsedTime(since));
                    continue;
                }

                next = late;
            }

            (since, _problem, _hasWarned) = (Stopwatch.GetTimestamp(), null, false);
            var (partition, offset) = (next.Partition.Value, next.Offset.Value);
            var end = _plan.Ends is null ? long.MaxValue : _plan.Ends.GetValueOrDefault(partition);
            if (next.IsPartitionEOF || offset + 1 >= end)
            {
                _open?.Remove(partition);
            }

            if (!next.IsPartitionEOF && offset < end)
            {
                _last = next;
                return new(next.Message.Key, next.Message.Value)
                {
                    Partition = partition,
                    Offset = offset,
                    Timestamp = next.Message.Timestamp.UnixTimestampMs,
                    Headers = [.. next.Message.Headers.Select(static header => new RecordHeader(header.Key, header.GetValueBytes()))],
                };
            }
        }

        return null;
    }

    public void MarkPrinted()
    {
        if (_plan.Group is not null)
        {
            _printed[_last!.Partition.Value] = new(_last.TopicPartition, _last.Offset + 1, _last.LeaderEpoch);
        }
    }

    public void Commit()
    {
        List<TopicPartitionOffset> offsets = [.. _printed.Values];
        _printed.Clear();
        _committedAt = Stopwatch.GetTimestamp();
        _flush();
        try
        {
            if (offsets.Count > 0)
            {
                _consumer.Commit(offsets);
            }
        }
        catch (KafkaException e)
        {
            offsets.ForEach(offset => _printed[offset.Partition.Value] = offset);
            throw KafkaErrors.Of($"the offsets of group {_plan.Group} are not committed, so it may get these records again", e.Error);
        }
    }

    /// <summary>Leaves the group without a commit, so that its next member need not wait for a time-out.</summary>
    public void Dispose()
    {
        _printed.Clear();
        try
        {
            if (_plan.Group is not null && _problem is null)
            {
                _consumer.Close();
            }
        }
        catch (KafkaException)
        {
            // The group removes the member when its session ends.
        }

        _consumer.Dispose();
    }

    private void CommitOrWarn()
    {
        try
        {
            if (_printed.Count > 0)
            {
                Commit();
            }
        }
        catch (CliException e)
        {
            _warn(e.Message);
        }
    }

    private ConsumeResult<byte[], byte[]>? Poll(TimeSpan limit)
    {
        try
        {
            return _consumer.Consume(limit);
        }
        catch (ConsumeException e) when (e.Error.Code == ErrorCode.GroupAuthorizationFailed && _plan.Group is null)
        {
            return null;
        }
        catch (ConsumeException e) when (e.Error.Code == ErrorCode.Local_MaxPollExceeded)
        {
            _warn($"the output was not read for so long that group {_plan.Group} has removed this member. It joins again, and may repeat records");
            return null;
        }
        catch (ConsumeException e)
        {
            throw KafkaErrors.Of(e.Error.Code == ErrorCode.Local_AutoOffsetReset
                ? $"the next records of partition {e.ConsumerRecord.Partition.Value} were deleted, or lost in a failover"
                : $"cannot read {_plan.Topic}{(_plan.Group is null ? "" : $" in group {_plan.Group}")}", e.Error);
        }
    }

    /// <summary>A reader that follows the topic waits for ever, and says once why. Another one gives up.</summary>
    private void CheckWait(TimeSpan waited)
    {
        if (_problem is { } fatal && (fatal.IsFatal || fatal.Code == ErrorCode.Local_Authentication))
        {
            throw KafkaErrors.Of($"cannot read {_plan.Topic}", fatal);
        }

        if (_plan.Ends is not null && waited > _timeout)
        {
            var what = _open is null ? $"group {_plan.Group} has assigned no partitions" : $"the partitions {string.Join(", ", _open.Order())} were not read to their end";
            throw new CliException($"{what} within {_timeout.TotalSeconds:F0} s{(_problem is { } cause ? $": {KafkaErrors.ReasonOf(cause)}" : "")}", ExitCode.Unreachable);
        }

        if (_problem is { } problem && !_hasWarned)
        {
            _hasWarned = true;
            _warn($"{KafkaErrors.ReasonOf(problem)}; retrying");
        }

        if (Stopwatch.GetElapsedTime(_committedAt) > CommitInterval)
        {
            CommitOrWarn();
        }
    }
}
