using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>Selects entries of the audit log. A filter that is null selects all. It is sent to other control nodes as JSON, so members are added, never changed.</summary>
/// <param name="Limit">At most so many, the newest ones.</param>
public sealed record AuditQuery(int Limit)
{
    public IReadOnlyList<string>? Tenants { get; init; }

    public string? Operator { get; init; }

    /// <summary>A part of the method, the path or the details, in upper or lower case.</summary>
    public string? Search { get; init; }

    public DateTimeOffset? Since { get; init; }

    /// <summary>Exclusive.</summary>
    public DateTimeOffset? Before { get; init; }

    /// <summary>A gap marker matches every query whose time range includes it, because a lost entry may have matched.</summary>
    internal bool Matches(AuditEntry entry) => !(entry.Time < Since) && !(entry.Time >= Before) && (entry.Method == AuditQueue.Gap || IsAbout(entry));

    /// <summary>The newest of some entries.</summary>
    internal List<AuditEntry> Newest(IEnumerable<AuditEntry> entries) => [.. entries.OrderByDescending(static entry => entry.Time).Take(Limit)];

    private bool IsAbout(AuditEntry entry) => entry.Operator == (Operator ?? entry.Operator)
        && (Tenants is null || (entry.Tenant is { } tenant && Tenants.Contains(tenant)))
        && (Search is null || $"{entry.Method} {entry.Path} {entry.Details}".Contains(Search, StringComparison.OrdinalIgnoreCase));
}
