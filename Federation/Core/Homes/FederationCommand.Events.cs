using Federation.Core.Events;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about the outbox of events. Repeating it changes nothing.</summary>
    public abstract record OfEvents : FederationCommand;

    /// <summary>Says whether a control node is set up to publish events.</summary>
    /// <param name="Node">As region/name.</param>
    public sealed record SetPublisher(string Node, bool IsPublisher) : OfEvents;

    /// <summary>The message broker has all events up to the one with this id.</summary>
    public sealed record ConfirmEvents(Guid Last) : OfEvents;

    /// <summary>Findings have appeared and disappeared.</summary>
    public sealed record NoteFindings(IReadOnlyList<EventFinding> Raised, IReadOnlyList<EventFinding> Cleared) : OfEvents;
}
