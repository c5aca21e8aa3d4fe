using Federation.Core.Drills;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about a tenant's last drill.</summary>
    public abstract record OfDrill(string Tenant) : OfTenant(Tenant);

    /// <summary>A drill has begun. It may displace an old report.</summary>
    public sealed record DrillBegun(string Tenant, Drill Drill) : OfDrill(Tenant);

    /// <summary>The drill has made progress, or has ended.</summary>
    /// <param name="Homes">Null if they are unchanged.</param>
    public sealed record DrillAdvanced(string Tenant, DrillProgress Progress, IReadOnlyList<DrillHome>? Homes) : OfDrill(Tenant);

    /// <summary>The drill is to end early.</summary>
    public sealed record DrillStopped(string Tenant, DrillStop Stop) : OfDrill(Tenant);
}
