using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Hosting;

namespace Federation.Bridge;

/// <summary>Counts a bridge's work. Thread-safe.</summary>
internal sealed class BridgeMetrics
{
    private const string Ok = "ok";

    private readonly ConcurrentDictionary<(string Protocol, string Result), StrongBox<long>> _requests = new();
    private long _written;
    private long _read;

    /// <summary>A request or a stream has ended.</summary>
    /// <param name="problem">Null if it has succeeded.</param>
    public void Answered(string protocol, Problem? problem) => Interlocked.Increment(ref _requests.GetOrAdd((protocol, problem?.Kind.Reason ?? Ok), static _ => new()).Value);

    public void Written(int records) => Interlocked.Add(ref _written, records);

    public void Read(int records) => Interlocked.Add(ref _read, records);

    public void Write(TextWriter writer, string labels, int sessions, long usedBytes)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Write("federation_bridge_sessions", "gauge", "Combinations of a credential and an address that use HTTP or gRPC.", sessions);
        metrics.Write("federation_bridge_memory_bytes", "gauge", "Memory that HTTP and gRPC requests and their answers have reserved.", usedBytes);
        metrics.Write("federation_bridge_written_records_total", "counter", "Records acknowledged over HTTP and gRPC.", Interlocked.Read(ref _written));
        metrics.Write("federation_bridge_read_records_total", "counter", "Records read over HTTP and gRPC.", Interlocked.Read(ref _read));
        metrics.Begin("federation_bridge_requests_total", "counter", "HTTP and gRPC requests for records, by their result: ok, or the reason of the error.");
        foreach (var ((protocol, result), count) in _requests.ToArray().OrderBy(static entry => $"{entry.Key}", StringComparer.Ordinal))
        {
            metrics.Sample(Interlocked.Read(ref count.Value), ("protocol", protocol), ("result", result));
        }
    }
}
