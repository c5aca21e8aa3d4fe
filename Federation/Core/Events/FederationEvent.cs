namespace Federation.Core.Events;

/// <summary>
/// Something that has happened to the federation, for other systems. docs/reference/events.md says which members each type has. Immutable.
/// </summary>
/// <param name="Type">One of the constants. Types are added, never changed.</param>
public sealed record FederationEvent(string Type)
{
    /// <summary>A new tenant can be used.</summary>
    public const string TenantReady = "tenant.ready";

    /// <summary>A tenant was deleted.</summary>
    public const string TenantDeleted = "tenant.deleted";

    /// <summary>Another region accepts a topic's writes.</summary>
    public const string HomeMoved = "home.moved";

    /// <summary>A loss report was opened, or more of its records are known.</summary>
    public const string RecordsAtRisk = "records.at-risk";

    /// <summary>A finding has appeared.</summary>
    public const string FindingRaised = "finding.raised";

    /// <summary>A finding has disappeared.</summary>
    public const string FindingCleared = "finding.cleared";

    /// <summary>The same in each delivery.</summary>
    public Guid Id { get; init; }

    /// <summary>Counts the events of the ledger from 1. After the ledger is restored from a backup, numbers repeat, but ids do not.</summary>
    public long Sequence { get; init; }

    /// <summary>Milliseconds since the Unix epoch, by the clock of the ledger's leader.</summary>
    public long TimeMs { get; init; }

    public string? Tenant { get; init; }

    public string? Topic { get; init; }

    /// <summary>The previous home, or the one that may have had the records.</summary>
    public string? From { get; init; }

    /// <summary>The present home.</summary>
    public string? To { get; init; }

    /// <summary>Whether the new home has not waited for the previous one.</summary>
    public bool? IsFailover { get; init; }

    /// <summary>How many records are known to be missing. There may be more.</summary>
    public long? Records { get; init; }

    public EventFinding? Finding { get; init; }
}

/// <summary>A finding as `fed status` has shown it when it appeared.</summary>
/// <param name="Region">Null if it concerns the whole federation.</param>
public sealed record EventFinding(string Code, string Severity, string? Region, string SubjectKind, string SubjectName, string Evidence, string Remedy)
{
    /// <summary>The region whose control node has raised the finding.</summary>
    public string? SeenFrom { get; init; }

    /// <summary>Identifies the finding, whose evidence may change while it lasts.</summary>
    internal string Key => $"{Code}/{Region}/{SubjectKind}/{SubjectName}";
}
