using Broker.Core.Cleaning;
using Hosting;
using Kernel.Machines;

namespace Broker.Node.Cleaning;

/// <summary>The metrics of the <see cref="LogCleaner"/>. The gauges have the names of Kafka's. Thread-safe.</summary>
internal sealed class CleanerMetrics(Clock clock)
{
    private readonly Lock _lock = new();
    private Instant _lastRound = clock.Monotonic;
    private (long DirtyPercent, long DelaySeconds, long HeldBytes) _plans;
    private (long Partitions, long Bytes) _uncleanable;
    private (long Seconds, long BufferPercent) _lastPass;
    private (long Passes, long ReadBytes, long WrittenBytes, long RemovedRecords) _total;

    /// <param name="heldBytes">The size of the closed segments that wait for other regions.</param>
    public void NotePlans(IReadOnlyList<CleaningPlan> plans, long heldBytes)
    {
        lock (_lock)
        {
            _plans = plans.Count == 0 ? default : ((long)(100 * plans.Max(static plan => plan.DirtyRatio)), (long)plans.Max(static plan => plan.Delay).TotalSeconds, heldBytes);
        }
    }

    public void NotePass(CleaningResult result, TimeSpan took, long mapBytes)
    {
        lock (_lock)
        {
            _lastPass = ((long)took.TotalSeconds, 100L * result.Keys * OffsetMap.EntryBytes / mapBytes);
            _total = (_total.Passes + 1, _total.ReadBytes + result.ReadBytes, _total.WrittenBytes + result.WrittenBytes, _total.RemovedRecords + result.RemovedRecords);
        }
    }

    public void NoteRound(int uncleanablePartitions, long uncleanableBytes)
    {
        lock (_lock)
        {
            (_lastRound, _uncleanable) = (clock.Monotonic, (uncleanablePartitions, uncleanableBytes));
        }
    }

    public void Write(MetricWriter metrics)
    {
        lock (_lock)
        {
            metrics.Write("broker_log_cleaner_max_dirty_percent", "gauge", "The highest dirty ratio of a compacted log.", _plans.DirtyPercent);
            metrics.Write("broker_log_cleaner_max_compaction_delay_seconds", "gauge", "How long a log has exceeded max.compaction.lag.ms.", _plans.DelaySeconds);
            metrics.Write("broker_log_cleaner_held_bytes", "gauge", "Closed segments that are not compacted because of other regions.", _plans.HeldBytes);
            metrics.Write("broker_log_cleaner_uncleanable_partitions", "gauge", "Logs whose last compaction failed.", _uncleanable.Partitions);
            metrics.Write("broker_log_cleaner_uncleanable_bytes", "gauge", "Size of the logs whose last compaction failed.", _uncleanable.Bytes);
            metrics.Write("broker_log_cleaner_time_since_last_run_seconds", "gauge", "Time since the cleaner's last round.", (long)(clock.Monotonic - _lastRound).TotalSeconds);
            metrics.Write("broker_log_cleaner_max_clean_time_seconds", "gauge", "Duration of the last pass.", _lastPass.Seconds);
            metrics.Write("broker_log_cleaner_max_buffer_utilization_percent", "gauge", "Share of the memory for keys that the last pass used.", _lastPass.BufferPercent);
            metrics.Write("broker_log_cleaner_passes_total", "counter", "Passes of the cleaner over a log.", _total.Passes);
            metrics.Write("broker_log_cleaner_read_bytes_total", "counter", "Size of the segments that the cleaner has replaced.", _total.ReadBytes);
            metrics.Write("broker_log_cleaner_written_bytes_total", "counter", "Size of the segments that the cleaner has written.", _total.WrittenBytes);
            metrics.Write("broker_log_cleaner_removed_records_total", "counter", "Records that the cleaner has removed.", _total.RemovedRecords);
        }
    }
}
