using Federation.Core.Grants;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A topic was granted, attached or detached.</summary>
    public sealed record GrantSet(TopicGrant Grant) : FederationRecord;

    /// <summary>A grant was revoked.</summary>
    public sealed record GrantEnded(TopicGrant Grant) : FederationRecord;
}
