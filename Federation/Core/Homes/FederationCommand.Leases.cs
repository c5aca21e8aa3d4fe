namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Sets who decides that a topic's home is lost. It takes effect once the home's cluster has confirmed it.</summary>
    public sealed record SetFailover(string Tenant, string Name, FailoverMode Mode) : OfMove(Tenant, Name);

    /// <summary>A region renews its lease. When the reply arrives, the region's copy of the ledger has every earlier change of a home.</summary>
    public sealed record RenewLease(string Region) : FederationCommand
    {
        /// <summary>The cluster that the lease is for; null for the region's default cluster.</summary>
        public string? Cluster { get; init; }
    }
}
