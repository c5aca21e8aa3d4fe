using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Tests.Simulation.Federated.Checks;

/// <summary>Checks the rules of the federation, and counts each check and each excuse. So a series shows what it has not tested.</summary>
internal static class Rules
{
    public static IReadOnlyList<string> Names { get; } =
    [
        "N1", "N2", "N3", "N4", "N5", "N6", "N7", "N8", "N9", "N10", "B1", "B2", "B3", "F1", "F2", "F3", "F4", "S1", "S2", "S3", "S4", "S5",
    ];

    private static Story Story => World.Current.Story;

    public static string KeyOf(string rule) => $"checked {rule}";

    public static string KeyOf(Excuse excuse) => $"excused {excuse}";

    public static void Require(string rule, [DoesNotReturnIf(false)] bool holds, string what, [CallerFilePath] string file = "")
    {
        Count(rule, file);
        Invariant.Require(rule, holds, what);
    }

    /// <summary>The message is built only if the rule does not hold.</summary>
    public static void Require(
        string rule,
        [DoesNotReturnIf(false)] bool holds,
        [InterpolatedStringHandlerArgument(nameof(holds))] ref Invariant.Message what,
        [CallerFilePath] string file = "") => Require(rule, holds, holds ? "" : what.Take(), file);

    /// <summary>A rule has been checked without <c>Require</c>.</summary>
    public static void Count(string rule, [CallerFilePath] string file = "")
    {
        Story.Count(KeyOf(rule));
        Story.Count($"{KeyOf(rule)} in {Path.GetFileNameWithoutExtension(file)}");
    }

    /// <summary>Returns the condition. Call it only where the rule would be broken without the excuse.</summary>
    public static bool If(this Excuse excuse, bool applies)
    {
        Story.Count(KeyOf(excuse), applies ? 1 : 0);
        return applies;
    }

    public static void Use(this Excuse excuse) => excuse.If(true);
}
