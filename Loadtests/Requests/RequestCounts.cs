using System.Globalization;

namespace Loadtests.Requests;

/// <summary>Reads what servers have done from the output of `perf stat` and from their metrics. Pure.</summary>
internal static class RequestCounts
{
    private const string SystemCall = "syscalls:sys_enter_";
    private const string BrokerRequests = "broker_request_seconds_count";

    /// <summary>The lines of the table, with the kernel's events that each one adds up.</summary>
    private static readonly (string Row, string[] Events)[] KernelRows =
    [
        ("context switches", ["context-switches"]),
        ("system calls", ["raw_syscalls:sys_enter"]),
        ("system calls: sends", Calls("sendto", "sendmsg")),
        ("system calls: receives", Calls("recvfrom", "recvmsg")),
        ("system calls: reads of files", Calls("pread64", "preadv", "preadv2")),
        ("system calls: writes to files", Calls("pwrite64", "pwritev", "pwritev2")),
        ("system calls: syncs", Calls("fsync", "fdatasync")),
        ("system calls: futex", Calls("futex")),
    ];

    /// <summary>The value for `perf stat --event`.</summary>
    public static string Events => string.Join(',', KernelRows.SelectMany(static row => row.Events));

    /// <summary>Reads the output of `perf stat --field-separator=,`.</summary>
    public static IEnumerable<(string Row, double Count)> OfKernel(string[] lines)
    {
        var counts = lines.Select(static line => line.Split(',')).Where(static cells => cells.Length > 2)
            .ToLookup(static cells => cells[2], static cells => cells[0]);
        return KernelRows.Select(row => (row.Row, row.Events.Sum(name => Number(counts[name].FirstOrDefault()))));
    }

    /// <summary>Reads the metrics of one process.</summary>
    public static IEnumerable<(string Row, double Count)> OfMetrics(string text)
    {
        foreach (var line in text.Split('\n'))
        {
            if (line.StartsWith(BrokerRequests, StringComparison.Ordinal))
            {
                yield return ($"requests to brokers: {line.Split("api=\"")[1].Split('"')[0]}", Number(line.Split(' ')[^1]));
            }
            else if (line.StartsWith("dotnet_gc_allocated_bytes_total", StringComparison.Ordinal))
            {
                yield return ("allocated bytes", Number(line.Split(' ')[^1]));
            }
        }
    }

    private static string[] Calls(params string[] names) => Array.ConvertAll(names, static name => SystemCall + name);

    /// <summary>`perf` prints words for an event that it could not count.</summary>
    private static double Number(string? text) => double.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : double.NaN;
}
