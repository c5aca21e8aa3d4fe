using Hosting;

namespace Broker.Node.Transactions;

/// <summary>Counts what the transaction coordinator of one broker does. Thread-safe.</summary>
internal sealed class TransactionCounts
{
    private long _committed;
    private long _aborted;
    private long _timeouts;
    private long _refusals;
    private long _retries;

    public void CountCompleted(bool isCommit) => Interlocked.Increment(ref isCommit ? ref _committed : ref _aborted);

    public void CountTimeout() => Interlocked.Increment(ref _timeouts);

    public void CountRefusal() => Interlocked.Increment(ref _refusals);

    public void CountRetries(int markers) => Interlocked.Add(ref _retries, markers);

    public void Write(MetricWriter metrics, IEnumerable<TransactionShard> shards)
    {
        var counts = shards.Select(static shard => shard.Counts).ToList();
        metrics.Write("broker_transactional_ids", "gauge", "Transactional ids that the broker coordinates.", counts.Sum(static c => c.Ids));
        metrics.Write("broker_transactions_ongoing", "gauge", "Transactions that their producers have not ended yet.", counts.Sum(static c => c.Ongoing));
        metrics.Write("broker_transactions_completing", "gauge", "Transactions that have ended, and whose markers are being written.", counts.Sum(static c => c.Prepared));
        metrics.Write("broker_transactions_committed_total", "counter", "Transactions whose commit markers were written.", Volatile.Read(ref _committed));
        metrics.Write("broker_transactions_aborted_total", "counter", "Transactions whose abort markers were written.", Volatile.Read(ref _aborted));
        metrics.Write("broker_transaction_timeouts_total", "counter", "Transactions that were aborted because of their timeout.", Volatile.Read(ref _timeouts));
        metrics.Write("broker_transaction_limit_refusals_total", "counter", "Requests beyond a limit of transactional ids or partitions.", Volatile.Read(ref _refusals));
        metrics.Write("broker_transaction_marker_retries_total", "counter", "Markers that had to be sent again.", Volatile.Read(ref _retries));
    }
}
