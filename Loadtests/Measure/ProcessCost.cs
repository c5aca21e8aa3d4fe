using System.Diagnostics;

namespace Loadtests.Measure;

/// <summary>What a server process spent between two readings.</summary>
internal sealed class ProcessCost(int pid)
{
    private TimeSpan _cpu;

    /// <summary>Resident memory now.</summary>
    public long ResidentBytes => Read().ResidentBytes;

    /// <summary>The CPU time of some processes while work is done, in percent of one processor.</summary>
    public static async Task<double> PercentAsync(IEnumerable<int> pids, Func<Task> work)
    {
        var costs = pids.Select(static pid => new ProcessCost(pid)).ToList();
        costs.ForEach(static cost => cost.Start());
        var since = Stopwatch.GetTimestamp();
        await work().ConfigureAwait(false);
        return 100 * costs.Sum(static cost => cost.Stop().Cpu.TotalSeconds) / Stopwatch.GetElapsedTime(since).TotalSeconds;
    }

    /// <summary>Begins a measurement.</summary>
    public void Start() => _cpu = Read().Cpu;

    /// <summary>CPU time (user and system, all threads) since <see cref="Start"/>, and resident memory now.</summary>
    public (TimeSpan Cpu, long ResidentBytes) Stop()
    {
        var (cpu, resident) = Read();
        return (cpu - _cpu, resident);
    }

    private (TimeSpan Cpu, long ResidentBytes) Read()
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            return (process.TotalProcessorTime, process.WorkingSet64);
        }
        catch (ArgumentException e)
        {
            throw new Scenarios.LoadException($"the server with the process id {pid} has ended", e);
        }
    }
}
