namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Changes which processes share a region's mirrors. Repeating it changes nothing.</summary>
    /// <param name="Node">The process that asks: the holder of the role link, or one that only removes itself.</param>
    public sealed record ChangeLinkProcesses(string Region, string Node, IReadOnlyList<string> Join, IReadOnlyList<string> Leave) : FederationCommand;

    /// <summary>Limits what one region sends to the mirrors in another.</summary>
    /// <param name="BytesPerSecond">Null removes the limit.</param>
    public sealed record SetLinkLimit(string Source, string Destination, long? BytesPerSecond) : FederationCommand;
}
