using Federation.Core.Homes;

namespace Federation.Core.Regions;

/// <summary>Decides from which control nodes of its own region a process may fetch the ledger. Pure.</summary>
internal static class LedgerRelays
{
    private const string Peers = "peers";

    /// <summary>The region's voters or, if it has none, its other control nodes. Each has its name in the quorum.</summary>
    /// <param name="self">The name of a voter, or the <see cref="RegionNode.Key"/> of another process.</param>
    public static List<KeyValuePair<string, Uri>> Of(FederationImage image, string self, IEnumerable<KeyValuePair<string, Uri>> voters)
    {
        if (self.Split('/') is not [var region, _])
        {
            return [];
        }

        var nodes = ActiveRoles.CandidatesOf(image, region, Peers).ToList();
        var relays = voters.Where(voter => voter.Key == region || nodes.Exists(node => node.Name == voter.Key)).ToList();
        if (relays.Count > 0 || nodes.Exists(node => node.Key == self))
        {
            return relays;
        }

        foreach (var node in nodes)
        {
            if (Uri.TryCreate(node.Addresses[Peers], UriKind.Absolute, out var address))
            {
                relays.Add(new(node.Key, address));
            }
        }

        return relays;
    }
}
