using System.Globalization;
using System.Text;

namespace Tests.Simulation.Cluster;

/// <summary>What the simulated brokers did, how often, in which role, and under which fault. Empty cells show what the simulation does not test.</summary>
internal sealed class Coverage
{
    private readonly Dictionary<(string Operation, string Role), long[]> _counts = [];

    /// <param name="fault">The fault that hit the broker a short time before.</param>
    public void Count(string operation, string role, Fault fault)
    {
        if (!_counts.TryGetValue((operation, role), out var counts))
        {
            _counts.Add((operation, role), counts = new long[Enum.GetValues<Fault>().Length]);
        }

        counts[(int)fault]++;
    }

    /// <summary>Adds what another run did. Thread-safe.</summary>
    public void Add(Coverage run)
    {
        lock (_counts)
        {
            foreach (var ((operation, role), counts) in run._counts)
            {
                if (!_counts.TryGetValue((operation, role), out var sum))
                {
                    _counts.Add((operation, role), sum = new long[counts.Length]);
                }

                for (var i = 0; i < sum.Length; i++)
                {
                    sum[i] += counts[i];
                }
            }
        }
    }

    /// <summary>A table in Markdown: operation and role by fault.</summary>
    public override string ToString()
    {
        var faults = Enum.GetNames<Fault>();
        var text = new StringBuilder($"| operation | role | {string.Join(" | ", faults)} |\n|---|---|{string.Concat(faults.Select(_ => "---:|"))}\n");
        foreach (var ((operation, role), counts) in _counts.OrderBy(static row => $"{row.Key.Operation} {row.Key.Role}", StringComparer.Ordinal))
        {
            text.Append(CultureInfo.InvariantCulture, $"| {operation} | {role} | {string.Join(" | ", counts.Select(count => count.ToString("N0", CultureInfo.InvariantCulture)))} |\n");
        }

        return text.ToString();
    }
}

/// <summary>The faults that hit a broker or the controller.</summary>
internal enum Fault
{
    None,
    Kill,
    PowerCut,
    PowerCutOfAll,
    Shutdown,
    LostDisk,
    OldDisk,
    CutOneWay,
    Isolation,
    ClockJump,
    Pause,
    FullDisk,
    SlowDisk,
    FailedSync,
    ControllerChange,
    LeaderMove,
}
