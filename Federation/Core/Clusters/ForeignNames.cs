namespace Federation.Core.Clusters;

/// <summary>
/// The topics and groups on a tenant's own cluster that are not the tenant's. Its clients do not see them. If the tenant uses such a name,
/// that has its prefix on this cluster. Immutable.
/// </summary>
public sealed record ForeignNames(IReadOnlyList<string> Topics, IReadOnlyList<string> Groups)
{
    /// <summary>No names.</summary>
    public static readonly ForeignNames None = new([], []);

    /// <summary>The version of the ledger that has stored them. It tells two values apart without comparing the lists.</summary>
    public long Version { get; init; }
}
