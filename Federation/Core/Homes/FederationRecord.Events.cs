using System.Text.Json.Serialization;
using Federation.Core.Events;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about the outbox of events. <see cref="EventRules"/> applies all of them.</summary>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(PublisherSet), "publisher")]
    [JsonDerivedType(typeof(EventsAdded), "added")]
    [JsonDerivedType(typeof(EventsPublished), "published")]
    public abstract record OfEvents : FederationRecord;

    /// <summary>A control node publishes events from now on, or does not any more.</summary>
    public sealed record PublisherSet(string Node, bool IsPublisher) : OfEvents;

    /// <summary>Events wait to be published.</summary>
    public sealed record EventsAdded(IReadOnlyList<FederationEvent> Events) : OfEvents;

    /// <summary>The message broker has all events up to this number.</summary>
    public sealed record EventsPublished(long Sequence) : OfEvents;
}
