using System.Globalization;

namespace Tests.Simulation.Scale;

/// <summary>What some work has cost.</summary>
/// <param name="Time">The processor time of the whole process, so it means something only while no other test runs.</param>
/// <param name="Bytes">The memory that the work has allocated. Other tests do not change it.</param>
internal readonly record struct Cost(TimeSpan Time, long Bytes)
{
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Time.TotalMilliseconds:#,0.###} ms, {Bytes / 1e6:#,0.###} MB");
}

/// <summary>Adds up the costs of the parts of a simulation, for one event after the other. All work runs on the calling thread.</summary>
internal sealed class CostMeter
{
    private Dictionary<string, Cost> _parts = [];

    /// <summary>The costs of the events that were measured.</summary>
    public OrderedDictionary<(string Event, string Part), Cost> Costs { get; } = [];

    /// <summary>Does work for a part. Calls must not be nested.</summary>
    public void Run(string part, Action work)
    {
        var (time, bytes) = (Environment.CpuUsage.TotalTime, GC.GetAllocatedBytesForCurrentThread());
        work();
        var sum = _parts.GetValueOrDefault(part);
        _parts[part] = new(sum.Time + Environment.CpuUsage.TotalTime - time, sum.Bytes + GC.GetAllocatedBytesForCurrentThread() - bytes);
    }

    /// <summary>Lets an event happen, and notes what each part needs for it on average.</summary>
    /// <param name="happen">Gets the number of the repetition.</param>
    public void Measure(string name, int times, Action<int> happen)
    {
        _parts = [];
        for (var i = 0; i < times; i++)
        {
            happen(i);
        }

        foreach (var (part, cost) in _parts.OrderBy(static part => part.Key, StringComparer.Ordinal))
        {
            Costs[(name, part)] = new(cost.Time / times, cost.Bytes / times);
        }
    }
}
