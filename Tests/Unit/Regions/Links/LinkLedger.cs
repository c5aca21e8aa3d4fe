using Federation.Core.Homes;
using Kernel.Ids;

namespace Tests.Unit.Links;

/// <summary>A control ledger with the regions eu and us, as hosts see it. Thread-safe.</summary>
internal sealed class LinkLedger : IFederationView
{
    public static readonly RegionId Eu = new("eu");
    public static readonly RegionId Us = new("us");

    private readonly FederationLedger _ledger = new();

    public LinkLedger()
    {
        Do(new FederationCommand.JoinRegion(Eu));
        Do(new FederationCommand.JoinRegion(Us));
    }

    public event Action? Changed;

    public FederationImage Image => _ledger.Image;

    /// <summary>A topic whose home is eu, with a mirror in us.</summary>
    public static FederatedTopic Topic(string tenant, string name, int partitions) =>
        new(new(tenant), name, partitions, Eu, [Us], 1, System.Collections.Immutable.ImmutableSortedDictionary<string, string>.Empty);

    public FederationReply Try(FederationCommand command)
    {
        FederationReply reply = null!;
        Change(image =>
        {
            (reply, var after) = FederationLedger.Simulate(image, command, default);
            return after;
        });
        return reply;
    }

    public void Do(FederationCommand command) => Assert.Null(Try(command).Message);

    public void Change(Func<FederationImage, FederationImage> change)
    {
        lock (_ledger)
        {
            _ledger.Return(change(_ledger.Image));
        }

        Changed?.Invoke();
    }

    /// <summary>A process with the region's name is its control node too.</summary>
    public void Announce(string region, string node, int port = 1) => Do(new FederationCommand.AnnounceNode(
        region, node, (node == region ? ["link", "control"] : new[] { "link" }).ToDictionary(static role => role, _ => $"http://127.0.0.1:{port}")));

    /// <summary>Announces processes, and lets them share the region's mirrors. The first has the region's name.</summary>
    public void Share(params string[] nodes)
    {
        Array.ForEach(nodes, node => Announce(nodes[0], node));
        Do(new FederationCommand.ChangeLinkProcesses(nodes[0], nodes[0], nodes, []));
    }

    public void Place(RegionId region, string tenant, string cluster) =>
        Change(image => image with { Placements = image.Placements.SetItem(region.Name, image.PlacementsIn(region).SetItem(tenant, cluster)) });
}
