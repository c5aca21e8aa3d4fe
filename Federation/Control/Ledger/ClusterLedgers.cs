using Federation.Clusters;
using Federation.Core.Homes;

namespace Federation.Control.Ledger;

/// <summary>Gives the workers of one cluster the ledger with only its tenants.</summary>
public static class ClusterLedgers
{
    /// <summary>The same ledger, whose image is that of <see cref="MemberCluster.View"/>.</summary>
    public static IControlLedger For(this IControlLedger ledger, MemberCluster cluster) => ledger.For(cluster.View);

    /// <summary>The same ledger, whose image is that of a view of it.</summary>
    public static IControlLedger For(this IControlLedger ledger, IFederationView view) => new Viewed(ledger, view);

    private sealed class Viewed(IControlLedger ledger, IFederationView view) : IControlLedger
    {
        public event Action? Changed { add => view.Changed += value; remove => view.Changed -= value; }

        public FederationImage Image => view.Image;

        public string? Trouble => ledger.Trouble;

        public bool HasSafeDefaults => ledger.HasSafeDefaults;

        public bool HasCaughtUp => ledger.HasCaughtUp;

        public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default) => ledger.ExecuteAsync(command, cancel);
    }
}
