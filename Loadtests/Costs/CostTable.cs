using System.Globalization;
using Loadtests.Measure;

namespace Loadtests.Costs;

/// <summary>A limit for a figure, or for its ratio if it is compared with something.</summary>
internal sealed record Aim(double Limit, bool IsLowerLimit)
{
    public static Aim AtLeast(double limit) => new(limit, IsLowerLimit: true);

    public static Aim AtMost(double limit) => new(limit, IsLowerLimit: false);

    public bool IsMetBy(double value) => IsLowerLimit ? value >= Limit : value <= Limit;
}

/// <summary>One line of the table.</summary>
/// <param name="Rounds">What Federation reached in each round.</param>
/// <param name="Aim">Null: the line only explains another one.</param>
/// <param name="Other">The name of what it is compared with; null for nothing.</param>
/// <param name="OtherRounds">What that reached in the same rounds; null if it was left out.</param>
internal sealed record Figure(string Name, string Unit, IReadOnlyList<double> Rounds, Aim? Aim, string? Other = null, IReadOnlyList<double>? OtherRounds = null);

/// <summary>The table of `costs`, in Markdown. Pure.</summary>
internal sealed class CostTable
{
    private readonly List<string> _lines = ["| figure | Federation | compared with | ratio | aim | met |", "|---|---:|---:|---:|---:|---|"];

    /// <summary>Whether a row was not measured.</summary>
    public bool HasGap { get; private set; }

    /// <summary>Adds the medians. Ratios are taken round by round, because what a machine gives changes from one minute to the next.</summary>
    public void Add(Figure figure)
    {
        var (name, unit, rounds, aim, other, otherRounds) = figure;
        var ratios = otherRounds is null ? null : rounds.Zip(otherRounds, static (ours, theirs) => ours / theirs).ToList();
        if (rounds.Count == 0 || ratios is [] || !rounds.Concat(ratios ?? []).All(double.IsFinite))
        {
            AddGap(name, "a round has no result");
            return;
        }

        double? judged = other is null ? Median.Of(rounds) : ratios is null ? null : Median.Of(ratios);
        string[] cells =
        [
            name,
            Amount(Median.Of(rounds), unit),
            otherRounds is null ? "" : $"{other}: {Amount(Median.Of(otherRounds), unit)}",
            ratios is null ? "" : Ratio(Median.Of(ratios)) + (ratios.Count > 1 ? $" ({Ratio(ratios.Min())} to {Ratio(ratios.Max())})" : ""),
            aim is null ? "" : $"{(aim.IsLowerLimit ? '≥' : '≤')} {aim.Limit.ToString("#,0.##", CultureInfo.InvariantCulture)}{(other is null ? unit : "")}",
            aim is null || judged is null ? "" : aim.IsMetBy(judged.Value) ? "yes" : "**no**",
        ];
        _lines.Add($"| {string.Join(" | ", cells)} |");
    }

    /// <summary>Adds a row that was not measured.</summary>
    public void AddGap(string row, string why)
    {
        HasGap = true;
        _lines.Add($"| {row} | **not measured**: {why.Split('\n')[0].Replace('|', '/')} | | | | |");
    }

    public override string ToString() => string.Join('\n', _lines);

    private static string Ratio(double value) => value.ToString("F2", CultureInfo.InvariantCulture);

    private static string Amount(double value, string unit) => value.ToString(value < 10 ? "0.#" : "N0", CultureInfo.InvariantCulture) + unit;
}
