using Broker.Core.Configs;
using Broker.Core.Replication;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The produce requests of one partition that wait until other regions have their records, because the topic has rpo.max. <see cref="RpoWatch"/> decides. There is a
/// new object after each election and after each change of the setting. Thread-safe.
/// </summary>
internal sealed class OtherRegions
{
    private const int MaxProducers = 1_000;

    // It always takes a moment to copy a record to another region. A wait is reported as a problem only if it exceeds rpo.max by this time, so that short
    // interruptions of the link are not reported.
    private static readonly TimeSpan TroubleAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly CommitWaiters _waiters = new();
    private readonly CommitWaiters _ofTransactions = new();
    private readonly CommitWaiters _ofCommits = new();

    // For each region that has reported: whether it gets a transaction's records only after the commit, as Apache Kafka does.
    private readonly Dictionary<string, bool> _isCommittedOnly = new(StringComparer.Ordinal);

    // By producer id: an offset after its last transactional record.
    private readonly Dictionary<long, long> _transactionEnds = [];
    private readonly RpoWatch _watch;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private ErrorCode? _ended;

    /// <param name="logEnd">Where the partition's log ends now.</param>
    public OtherRegions(Rpo rpo, int leaderEpoch, long logEnd, Clock clock, ILogger logger)
    {
        (Rpo, LeaderEpoch, _clock, _logger) = (rpo, leaderEpoch, clock, logger);
        _watch = new(rpo, logEnd, clock.Monotonic);
    }

    /// <summary>The topic's setting.</summary>
    public Rpo Rpo { get; }

    /// <summary>The leader epoch in which this object is valid.</summary>
    public int LeaderEpoch { get; }

    /// <summary>
    /// Notes appended records, and calls the waiter once: when their producer need not wait for other regions any more, or with the error that ended all
    /// waits. This may be before it returns.
    /// </summary>
    /// <param name="end">The offset after the last record.</param>
    public void Await(long end, ICommitWaiter waiter, int tag)
    {
        ErrorCode? result;
        lock (_gate)
        {
            result = Enqueue(_waiters, end, waiter, tag);
        }

        Complete(result, waiter, tag);
    }

    /// <summary>The same for records of an open transaction. If a region gets only committed records, only the commit waits.</summary>
    /// <param name="logEnd">Covers the producer's later batches too, if this one is a duplicate.</param>
    public void AwaitInTransaction(long producerId, long end, long logEnd, ICommitWaiter waiter, int tag)
    {
        ErrorCode? result;
        lock (_gate)
        {
            if (_transactionEnds.Count == MaxProducers)
            {
                _transactionEnds.Clear();
            }

            _transactionEnds[producerId] = Math.Max(logEnd, _transactionEnds.GetValueOrDefault(producerId));
            result = Enqueue(_ofTransactions, _isCommittedOnly.ContainsValue(true) ? 0 : end, waiter, tag);
        }

        Complete(result, waiter, tag);
    }

    /// <summary>
    /// The same for a commit marker. Regions that get only committed records need no marker, and a later open transaction would keep it
    /// from them. If all are such regions, this waits for the transaction's records, and returns their end offset.
    /// </summary>
    public long? AwaitCommit(long producerId, long markerEnd, ICommitWaiter waiter)
    {
        ErrorCode? result;
        long? recordsEnd;
        lock (_gate)
        {
            var needsMarker = _isCommittedOnly.Count == 0 || _isCommittedOnly.ContainsValue(false);
            recordsEnd = !needsMarker && _transactionEnds.TryGetValue(producerId, out var end) ? end : null;
            result = Enqueue(recordsEnd is null ? _waiters : _ofCommits, recordsEnd ?? markerEnd, waiter, tag: 0);
        }

        Complete(result, waiter, tag: 0);
        return recordsEnd;
    }

    /// <summary>A region has every record below this offset.</summary>
    /// <param name="isCommittedOnly">Whether it gets the records of a transaction only after the commit.</param>
    public void Copied(string region, long end, bool isCommittedOnly = false)
    {
        CommitWait[]? done, ofTransactions, ofCommits;
        lock (_gate)
        {
            var now = _clock.Monotonic;
            _watch.Copied(region, end, now);
            done = _waiters.TakeUpTo(_watch.AcknowledgedEnd(now));
            _isCommittedOnly[region] = isCommittedOnly;
            if (_isCommittedOnly.Count > Kernel.Limits.MaxRegions)
            {
                _isCommittedOnly.Remove(_isCommittedOnly.Keys.Except(_watch.Regions).First());
            }

            // Another kind of region may have the records without their marker. The coordinator then sends the marker again.
            ofCommits = _ofCommits.TakeUpTo(isCommittedOnly ? _watch.AcknowledgedEnd(now) : long.MaxValue);
            ofTransactions = _ofTransactions.TakeUpTo(isCommittedOnly ? long.MaxValue : _watch.AcknowledgedEnd(now));
        }

        CommitWaiters.Complete(done, ErrorCode.None, _logger);
        CommitWaiters.Complete(ofTransactions, ErrorCode.None, _logger);
        CommitWaiters.Complete(ofCommits, isCommittedOnly ? ErrorCode.None : ErrorCode.RequestTimedOut, _logger);
    }

    /// <summary>Ends all waits, also those that have not begun yet: a producer's records may have been appended just before.</summary>
    public void End(ErrorCode error)
    {
        CommitWait[]? waits;
        lock (_gate)
        {
            _ended = error;
            waits = [.. _waiters.TakeAll() ?? [], .. _ofTransactions.TakeAll() ?? [], .. _ofCommits.TakeAll() ?? []];
        }

        CommitWaiters.Complete(waits, error, _logger);
    }

    /// <summary>How long a producer pauses after its acknowledgement.</summary>
    public TimeSpan Pause() => Read(static (watch, now) => watch.Pause(now));

    /// <summary>A producer has waited as long as it may. Returns the reason.</summary>
    public string GiveUp() => Read(static (watch, now) =>
    {
        watch.GiveUp();
        return watch.Explain(now);
    });

    /// <summary>Why new records are refused; null if they are accepted.</summary>
    public string? WhyRefused(bool isInTransaction = false)
    {
        lock (_gate)
        {
            // The regions may be waiting for the end of this very transaction.
            var isExempt = isInTransaction && _isCommittedOnly.ContainsValue(true);
            return _watch.IsRefusing && !isExempt ? _watch.Explain(_clock.Monotonic) : null;
        }
    }

    /// <summary>Why producers have to wait longer than usual; null if they do not.</summary>
    public string? Trouble() => Read((watch, now) => watch.Age(now) >= Rpo.Max + TroubleAfter ? watch.Explain(now) : null);

    private static void Complete(ErrorCode? result, ICommitWaiter waiter, int tag)
    {
        if (result is { } error)
        {
            waiter.OnCommitted(tag, error);
        }
    }

    /// <summary>Returns the result if the waiter need not wait.</summary>
    private ErrorCode? Enqueue(CommitWaiters waiters, long end, ICommitWaiter waiter, int tag)
    {
        var now = _clock.Monotonic;
        _watch.Appended(end, now);
        if (_ended is null && end > _watch.AcknowledgedEnd(now))
        {
            waiters.Add(waiter, tag, end);
            return null;
        }

        return _ended ?? ErrorCode.None;
    }

    private T Read<T>(Func<RpoWatch, Instant, T> read)
    {
        lock (_gate)
        {
            return read(_watch, _clock.Monotonic);
        }
    }
}
