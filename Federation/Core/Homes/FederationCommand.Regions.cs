namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A process of a region announces its addresses. Repeating it changes nothing.</summary>
    public sealed record AnnounceNode(string Region, string Node, IReadOnlyDictionary<string, string> Addresses) : FederationCommand;

    /// <summary>Removes a process that is out of service for good. A process that still runs announces itself again.</summary>
    public sealed record RemoveNode(string Region, string Node) : FederationCommand;

    /// <summary>A process becomes or stays the holder of some of its roles, see <see cref="Regions.ActiveRoles"/>.</summary>
    /// <param name="Seen">For each role, the <see cref="Regions.RoleHolder.Claims"/> that the process has seen; 0 for a role without a holder.</param>
    /// <param name="IsRelease">The holder has stopped its work instead, and lets another process take over at once.</param>
    public sealed record ClaimRoles(string Region, string Node, IReadOnlyDictionary<string, long> Seen, bool IsRelease = false) : FederationCommand;

    /// <summary>Adds a mirror of an existing topic in a region. Changes nothing if the region already has the topic.</summary>
    public sealed record AddMirror(string Tenant, string Name, string Region) : FederationCommand;

    /// <summary>A region has removed a deleted topic from its cluster. The topic's name is free when all its regions have reported this.</summary>
    public sealed record NoteRemoved(string Tenant, string Name, string Region) : FederationCommand;
}
