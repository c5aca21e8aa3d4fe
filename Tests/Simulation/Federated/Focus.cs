using Tests.Simulation.Federated.Operating;

namespace Tests.Simulation.Federated;

/// <summary>
/// Limits a run to some features, faults and commands, so that a rare meeting of them is likely. Each round tries to have each of these
/// faults once. The seed draws all else. Immutable.
/// </summary>
/// <param name="names">Separated by spaces; null for no limit.</param>
internal sealed class Focus(string? names)
{
    /// <summary>With this name, the links lag in each round.</summary>
    public const string SlowLinks = "SlowLinks";

    private const string ThreeRegions = "ThreeRegions";

    private readonly string[] _names = names?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    public static IReadOnlyList<string> KnownNames =>
    [
        SlowLinks, ThreeRegions, nameof(Network.SlowCopies), .. Enum.GetNames<Feature>(), .. Enum.GetNames<Fault>(),
        .. Enum.GetNames<Command>(),
    ];

    public bool IsValid => !_names.Except(KnownNames).Any();

    public bool IsSet => _names.Length > 0;

    public bool NeedsThreeRegions => _names.Contains(ThreeRegions);

    public bool Allows(Enum choice) => !IsSet || _names.Contains($"{choice}");

    /// <summary>Whether the run has something that a seed would draw by chance.</summary>
    public bool Has(string name, bool isDrawn) => IsSet ? _names.Contains(name) : isDrawn;
}
