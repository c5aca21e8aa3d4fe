using System.Globalization;
using Protocol.Contracts.Control;

namespace Tests.World.Harness;

/// <summary>
/// Writes numbered orders with Avro, and bills them in a group. Its first instance does both, and runs outside all regions. A further
/// instance only bills. The name is also that of its topic and its group.
/// </summary>
/// <param name="start">Starts an instance, whose text has its lines. It gets the file with the limit, or null if it only reads.</param>
internal sealed class OrderApplication(string name, string folder, Func<string?, IAsyncDisposable> start) : IAsyncDisposable
{
    /// <summary>Schemas change so often that each step of a test has to register and fetch new ones.</summary>
    public const int RecordsPerSchema = 6;

    private readonly string _limit = Path.Combine(folder, $"{name}.limit");
    private readonly List<IAsyncDisposable> _instances = [];
    private readonly Stack<IAsyncDisposable> _running = [];

    public string Name => name;

    public int Acknowledged => Numbers("acked").Count();

    /// <summary>The first order that is not yet both acknowledged and billed.</summary>
    public int Done
    {
        get
        {
            // The instances keep writing, so the count has to come from the same reading as the numbers.
            var done = Numbers("read").Intersect(Numbers("acked")).ToHashSet();
            return Enumerable.Range(0, done.Count + 1).First(number => !done.Contains(number));
        }
    }

    /// <summary>Whether the instance that was started last has billed an order.</summary>
    public bool NewestBills => Lines(_instances[^1], "read").Any();

    public string? Failure => _instances.SelectMany(static one => Lines(one, "failed")).FirstOrDefault()?[2];

    /// <summary>The orders that were billed more than once.</summary>
    public List<int> Repeated =>
        [.. Numbers("read").CountBy(static n => n).Where(static one => one.Value > 1).Select(static one => one.Key)];

    /// <summary>Lets it write so many orders in all. The limit is a file's length, which changes at once.</summary>
    public void WriteUpTo(int count)
    {
        using var file = File.Open(_limit, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        file.SetLength(count);
    }

    public void StartInstance()
    {
        _instances.Add(start(_instances is [] ? _limit : null));
        _running.Push(_instances[^1]);
    }

    public Task KillNewestAsync() => _running.Pop().DisposeAsync().AsTask();

    /// <summary>Its group in one region; null if that does not have it.</summary>
    public GroupInRegion? GroupIn(string region, GroupList groups) =>
        groups.Groups.FirstOrDefault(group => group.Name == name)?.Regions.FirstOrDefault(one => one.Region == region);

    /// <summary>The longest time since a moment in which no order was `acked`, or none `read`.</summary>
    public double PauseSeconds(string kind, long sinceMs)
    {
        var times = _instances.SelectMany(one => Lines(one, kind))
            .Select(static words => long.Parse(words[1], CultureInfo.InvariantCulture))
            .Where(ms => ms > sinceMs).Order().Prepend(sinceMs).ToList();
        return times.Zip(times.Skip(1), static (before, after) => after - before).Append(0).Max() / 1000.0;
    }

    public override string ToString() => string.Concat(_instances.Select((one, i) => $"-- {name}, instance {i + 1}\n{one}"));

    public async ValueTask DisposeAsync()
    {
        while (_running.Count > 0)
        {
            await KillNewestAsync();
        }
    }

    private static IEnumerable<string[]> Lines(IAsyncDisposable instance, string kind) => instance.ToString()!.Split('\n')
        .Where(line => line.StartsWith($"{kind} ", StringComparison.Ordinal)).Select(static line => line.Split(' ', 3));

    private IEnumerable<int> Numbers(string kind) =>
        _instances.SelectMany(one => Lines(one, kind)).Select(static words => int.Parse(words[2], CultureInfo.InvariantCulture));
}
