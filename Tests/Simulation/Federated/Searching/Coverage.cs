using System.Text;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>
/// What a series of runs has really done: the rules that it has checked, the excuses that it has used, the steps at which faults have
/// begun, and the rounds with a fault for each pair of features, and for each feature with each command that took effect.
/// </summary>
internal sealed class Coverage
{
    private const string And = " + ";

    private static readonly Feature[] Features = [.. Aim.UsualKinds.OfType<Feature>()];
    private static readonly Enum[] Rows = [.. Features.Cast<Enum>(), .. Enum.GetValues<Command>().Cast<Enum>()];

    private readonly SortedDictionary<string, int> _counts = new(
        Enum.GetValues<Excuse>().Select(Rules.KeyOf).Concat(Rules.Names.Select(Rules.KeyOf)).ToDictionary(static key => key, static _ => 0),
        StringComparer.Ordinal);

    public int Runs { get; private set; }

    public TimeSpan ProcessorTime { get; private set; }

    public IEnumerable<string> UncheckedRules => Rules.Names.Where(rule => _counts[Rules.KeyOf(rule)] == 0);

    /// <summary>The supported pairs that have not met a fault.</summary>
    public IEnumerable<string> MissingPairs => Rows
        .SelectMany(static row => Features.Where(feature => IsSupported(row, feature)).Select(feature => KeyOf(row, feature)))
        .Where(pair => !_counts.ContainsKey(pair));

    public static void CountPairs(Story story, IReadOnlyCollection<Feature> features, IEnumerable<Command> commands)
    {
        foreach (var row in features.Cast<Enum>().Concat(commands.Cast<Enum>()))
        {
            features.ToList().ForEach(feature => story.Count(KeyOf(row, feature)));
        }
    }

    public static string KeyOf(string step, Fault fault) => $"step {step} meets {fault}";

    public static string KeyOf(Enum featureOrCommand, Feature feature) => $"{featureOrCommand}{And}{feature}";

    public int CountOf(string key) => _counts.GetValueOrDefault(key);

    public void Add(RunResult run)
    {
        (Runs, ProcessorTime) = (Runs + 1, ProcessorTime + run.ProcessorTime);
        foreach (var (what, count) in run.Counts)
        {
            _counts[what] = _counts.GetValueOrDefault(what) + count;
        }
    }

    /// <summary>A table of the pairs, with a dash for those that the product refuses, and then all other counts.</summary>
    public override string ToString()
    {
        var text = new StringBuilder().AppendLine($"{"",-17}{string.Join(' ', Features)}");
        foreach (var row in Rows)
        {
            var cells = Features.Select(feature =>
                (IsSupported(row, feature) ? $"{CountOf(KeyOf(row, feature))}" : "-").PadLeft($"{feature}".Length));
            text.AppendLine($"{row,-17}{string.Join(' ', cells)}");
        }

        var others = _counts.Where(static count => !count.Key.Contains(And, StringComparison.Ordinal));
        return text.AppendJoin('\n', others.Select(static count => $"{count.Key}: {count.Value}")).ToString();
    }

    private static bool IsSupported(Enum row, Feature feature) => row is not Feature other || Plan.CanCombine(feature, other);
}
