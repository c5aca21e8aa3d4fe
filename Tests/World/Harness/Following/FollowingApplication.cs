using System.Globalization;
using Protocol.Contracts.Control;

namespace Tests.World.Harness;

/// <summary>Checks the output of a program of clients/following. Its records are numbered, and take the partitions in turn.</summary>
internal sealed class FollowingApplication(string name, string[] topics, ServerProcess process)
{
    public const int Partitions = 3;

    public string Name => name;

    public ServerProcess Process => process;

    /// <summary>The first record that is not yet acknowledged.</summary>
    public int Acknowledged => Progress("acked").Count;

    /// <summary>The first record that is not yet both acknowledged and read.</summary>
    public int Done => Math.Min(Acknowledged, Progress("read").Count);

    /// <summary>Why it cannot continue; null if it can.</summary>
    public string? Failure => process.HasExited ? "it has ended" : Lines("failed").FirstOrDefault()?[2];

    private int AllPartitions => topics.Length * Partitions;

    /// <summary>The longest time in which the oldest outstanding record was not `acked`, or not `read`.</summary>
    public double PauseSeconds(string kind, long sinceMs)
    {
        var times = Progress(kind);
        return times.Zip(times.Skip(1), (before, after) => after - Math.Max(before, sinceMs)).Append(0).Max() / 1000.0;
    }

    /// <summary>The first record that is read before an earlier one of its partition; null if there is none.</summary>
    public int? FirstSkip()
    {
        var next = Enumerable.Range(0, AllPartitions).ToArray();
        foreach (var (_, number) in Events("read"))
        {
            if (number > next[number % AllPartitions])
            {
                return number;
            }

            next[number % AllPartitions] = number + AllPartitions;
        }

        return null;
    }

    public List<int> Repeated(long sinceMs)
    {
        HashSet<int> seen = [];
        return [.. Events("read").Where(read => !seen.Add(read.Number) && read.Ms >= sinceMs).Select(static read => read.Number)];
    }

    public bool IsCommitted(int number, GroupPosition[] commits) => number / AllPartitions
        < commits.Single(one => one.Topic == topics[number / Partitions % topics.Length] && one.Partition == number % Partitions).Offset;

    /// <summary>The partitions that lack an acknowledged record, have one twice, or have another order.</summary>
    public async Task<List<string>> WronglyStoredAsync(ClientPlace place, string folder)
    {
        // A mirror may not have the newest records yet, but it has those that were read from it.
        var acknowledged = Enumerable.Range(0, Done).ToLookup(number => number % AllPartitions);
        var records = await Task.WhenAll(topics.Select(topic => place.ReadAsync(folder, topic)));
        List<string> wrong = [];
        for (var i = 0; i < AllPartitions; i++)
        {
            var stored = records[i / Partitions].FindAll(one => one.Partition == $"{i % Partitions}").ConvertAll(static one => one.Key);
            var expected = Enumerable.Range(0, Math.Max(stored.Count, acknowledged[i].Count())).Select(n => $"{(n * AllPartitions) + i}");
            if (!stored.SequenceEqual(expected))
            {
                wrong.Add($"{topics[i / Partitions]}-{i % Partitions} has {string.Join(' ', stored)}");
            }
        }

        return wrong;
    }

    /// <summary>For each record, when it and all earlier ones had this event.</summary>
    private List<long> Progress(string kind)
    {
        var first = Events(kind).DistinctBy(static one => one.Number).ToDictionary(static one => one.Number, static one => one.Ms);
        List<long> times = [];
        while (first.TryGetValue(times.Count, out var ms))
        {
            times.Add(Math.Max(ms, times.LastOrDefault()));
        }

        return times;
    }

    private IEnumerable<(long Ms, int Number)> Events(string kind) => Lines(kind)
        .Select(static words => (long.Parse(words[1], CultureInfo.InvariantCulture), int.Parse(words[2], CultureInfo.InvariantCulture)));

    private IEnumerable<string[]> Lines(string kind) => process.ToString().Split('\n')
        .Where(line => line.StartsWith(kind, StringComparison.Ordinal)).Select(static line => line.Split(' ', 3));
}
