using System.Text;
using Tests.Simulation.Federated.Operating;

namespace Tests.Simulation.Federated;

/// <summary>Counts the rounds with a fault for each pair of features, and for each feature with each command that took effect.</summary>
internal sealed class PairCounts
{
    private const string And = " + ";

    private static readonly Feature[] Features = Enum.GetValues<Feature>();
    private static readonly Enum[] Rows = [.. Features.Cast<Enum>(), .. Enum.GetValues<Command>().Cast<Enum>()];

    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);

    public int Runs { get; private set; }

    /// <summary>The supported pairs that have not met a fault.</summary>
    public IEnumerable<string> Missing => Rows
        .SelectMany(static row => Features.Where(feature => IsSupported(row, feature)).Select(feature => $"{row}{And}{feature}"))
        .Where(pair => !_counts.ContainsKey(pair));

    public static void Add(Story story, IReadOnlyCollection<Feature> features, IEnumerable<Command> commands)
    {
        foreach (var row in features.Cast<Enum>().Concat(commands.Cast<Enum>()))
        {
            features.ToList().ForEach(feature => story.Count($"{row}{And}{feature}"));
        }
    }

    public void Add(RunResult run)
    {
        Runs++;
        foreach (var (what, count) in run.Counts)
        {
            _counts[what] = _counts.GetValueOrDefault(what) + count;
        }
    }

    /// <summary>A table of the pairs, with a dash for those that the product refuses, and then all other counts.</summary>
    public override string ToString()
    {
        var text = new StringBuilder().AppendLine($"{"",-15}{string.Join(' ', Features)}");
        foreach (var row in Rows)
        {
            var cells = Features.Select(feature =>
                (IsSupported(row, feature) ? $"{_counts.GetValueOrDefault($"{row}{And}{feature}")}" : "-").PadLeft($"{feature}".Length));
            text.AppendLine($"{row,-15}{string.Join(' ', cells)}");
        }

        var others = _counts.Where(static count => !count.Key.Contains(And, StringComparison.Ordinal));
        return text.AppendJoin('\n', others.Select(static count => $"{count.Key}: {count.Value}")).ToString();
    }

    private static bool IsSupported(Enum row, Feature feature) => row switch
    {
        Feature other => Plan.CanCombine(feature, other),
        _ => true,
    };
}
