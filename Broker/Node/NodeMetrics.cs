using System.Diagnostics;
using Hosting;
using Protocol.Wire;

namespace Broker.Node;

/// <summary>Counters of the node's requests. Thread-safe. Values that are read together may differ by a request.</summary>
public sealed class NodeMetrics
{
    // Public keys are below 128; all private ones share the slot after them.
    private const int PrivateSlot = 128;

    private readonly long[] _requests = new long[PrivateSlot + 1];
    private readonly long[] _queueTicks = new long[PrivateSlot + 1];
    private readonly long[] _localTicks = new long[PrivateSlot + 1];
    private readonly long[] _remoteTicks = new long[PrivateSlot + 1];
    private readonly long[] _sendTicks = new long[PrivateSlot + 1];
    private long _refused;

    /// <summary>Frames that could not be read or are not served, and requests that failed: their connections were closed.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>From the append of a batch until a consumer that waits for it gets it. See <see cref="Partitions.DeliveryProbe"/>.</summary>
    public DurationHistogram DeliveryTimes { get; } = DurationHistogram.OfLatencies();

    /// <summary>The current time, for <see cref="Answered"/>.</summary>
    public static long Now => Stopwatch.GetTimestamp();

    /// <summary>Counts a request that has been answered.</summary>
    /// <param name="since"><see cref="Now"/> when it arrived.</param>
    /// <param name="waitsSince"><see cref="Now"/> when it began to wait for a disk, for other brokers or for new records; null if it did not wait.</param>
    public void Answered(ApiKey key, long since, long? waitsSince = null)
    {
        var slot = SlotOf(key);
        var now = Now;
        Interlocked.Increment(ref _requests[slot]);
        Interlocked.Add(ref _localTicks[slot], (waitsSince ?? now) - since);
        if (waitsSince is { } wait)
        {
            Interlocked.Add(ref _remoteTicks[slot], now - wait);
        }
    }

    /// <summary>Adds the time that a request and its answer spent in the transport, in ticks of <see cref="Stopwatch"/>.</summary>
    /// <param name="queueTicks">How long the request waited for earlier requests of its connection.</param>
    /// <param name="sendTicks">How long the answer waited for earlier answers and for the socket.</param>
    public void Sent(ApiKey key, long queueTicks, long sendTicks)
    {
        var slot = SlotOf(key);
        Interlocked.Add(ref _sendTicks[slot], sendTicks);
        if (queueTicks > 0)
        {
            Interlocked.Add(ref _queueTicks[slot], queueTicks);
        }
    }

    /// <summary>Counts a connection that was closed because of an invalid request.</summary>
    public void CountRefused() => Interlocked.Increment(ref _refused);

    /// <summary>Requests answered of an API.</summary>
    public long RequestsOf(ApiKey key) => Volatile.Read(ref _requests[SlotOf(key)]);

    /// <summary>Writes the counters in Prometheus' text format.</summary>
    /// <param name="labels">Put into every metric, as `region="eu"`; empty for none.</param>
    public void Write(TextWriter writer, string labels)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Begin("broker_request_seconds", "summary", "Requests that were answered, and the time from their arrival to the answer.");
        foreach (var (slot, api) in Served())
        {
            metrics.Sample("broker_request_seconds_count", Volatile.Read(ref _requests[slot]), ("api", api));
            metrics.Sample("broker_request_seconds_sum", Seconds(Volatile.Read(ref _localTicks[slot]) + Volatile.Read(ref _remoteTicks[slot])), ("api", api));
        }

        // The parts of Kafka's TotalTimeMs: RequestQueueTimeMs, LocalTimeMs, RemoteTimeMs, and ResponseQueueTimeMs with ResponseSendTimeMs.
        metrics.Begin("broker_request_phase_seconds_total", "counter", "Time that requests spent in each phase.");
        foreach (var (slot, api) in Served())
        {
            foreach (var (phase, ticks) in ((string, long[])[])[("queue", _queueTicks), ("local", _localTicks), ("remote", _remoteTicks), ("send", _sendTicks)])
            {
                metrics.Sample(Seconds(Volatile.Read(ref ticks[slot])), ("api", api), ("phase", phase));
            }
        }

        DeliveryTimes.Write(metrics, "broker_delivery_seconds", "Time from the append of a batch until a waiting consumer gets it, for up to ten batches of a partition per second.");
        metrics.Write("broker_connections_refused_total", "counter", "Connections closed because of an invalid request.", Refused);
    }

    /// <summary>The APIs that have answered requests.</summary>
    private IEnumerable<(int Slot, string Api)> Served()
        => Enumerable.Range(0, PrivateSlot + 1).Where(slot => Volatile.Read(ref _requests[slot]) > 0)
            .Select(slot => (slot, slot == PrivateSlot ? "Private" : ((ApiKey)slot).ToString()));

    private static double Seconds(long ticks) => Math.Round((double)ticks / Stopwatch.Frequency, 6);

    private static int SlotOf(ApiKey key) => (short)key is >= 0 and < PrivateSlot ? (int)key : PrivateSlot;
}
