namespace SchemaRegistry.Service;

/// <summary>
/// Which region writes a tenant's log now. The federation decides this, not the registry. The registry asks again for each write, because the home can move to another
/// region. The default is an unknown home: writes are refused with 50004, and no exporter runs.
/// </summary>
/// <param name="IsHere">This node's region writes.</param>
/// <param name="Registry">
/// Otherwise the registry of the region that writes, or the path below which its front door has it; null where that is not known.
/// </param>
public readonly record struct WriteHome(bool IsHere, Uri? Registry)
{
    /// <summary>Why the region that writes refuses the tenant, and what to do. Clients get this text in place of a 401 from there. Null if no reason is known.</summary>
    public string? WhyRefused { get; init; }

    /// <summary>If this region writes: the fencing epoch of the log's last failover, which may have lost schemas; 0 if there was none.</summary>
    public long LastFailover { get; init; }

    /// <summary>This region may not store the tenant's schemas, so the home answers all requests.</summary>
    internal bool ServesReads { get; init; }

    /// <summary>The tenant's schemas have to stay in certain regions. The region of an exporter's target is unknown.</summary>
    internal bool ForbidsExports { get; init; }

    public static WriteHome Here => new(IsHere: true, null);

    public static WriteHome Unknown => default;

    public static WriteHome At(Uri registry) => new(IsHere: false, registry);
}
