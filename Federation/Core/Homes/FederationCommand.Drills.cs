using Federation.Core.Drills;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about a tenant's drill. <see cref="DrillRules"/> decides all of them.</summary>
    public abstract record OfDrill(string Tenant) : OfTenant(Tenant);

    /// <summary>Begins a drill. The leader of the control quorum carries it out.</summary>
    public sealed record BeginDrill(string Tenant, Drill Drill) : OfDrill(Tenant);

    /// <summary>Records the progress of the running drill.</summary>
    /// <param name="Seen">The phase in which the sender has seen it.</param>
    /// <param name="Homes">Null if they are unchanged.</param>
    public sealed record AdvanceDrill(string Tenant, int Number, DrillPhase Seen, DrillProgress Progress, IReadOnlyList<DrillHome>? Homes)
        : OfDrill(Tenant);

    /// <summary>Ends the running drill early.</summary>
    public sealed record StopDrill(string Tenant, int Number, DrillStop Stop) : OfDrill(Tenant);
}
