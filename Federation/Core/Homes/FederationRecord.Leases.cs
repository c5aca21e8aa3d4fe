namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>
    /// Another way to decide that the topic's home is lost. The home's cluster has to confirm it: until then, the topic is in a move from the home to itself.
    /// </summary>
    public sealed record FailoverSet(string Tenant, string Name, FailoverMode Mode, long StartedMs) : OfMove(Tenant, Name);

    /// <summary>A region has renewed the lease of one of its clusters.</summary>
    /// <param name="Region">The cluster's name. That of a default cluster is the region's.</param>
    public sealed record LeaseRenewed(string Region) : FederationRecord;
}
