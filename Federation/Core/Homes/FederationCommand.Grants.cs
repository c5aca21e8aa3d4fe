namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A tenant offers one of its topics to a reader.</summary>
    public sealed record GrantTopic(string Tenant, string Name, string Reader) : FederationCommand;

    /// <summary>The owner ends a grant.</summary>
    public sealed record RevokeTopic(string Tenant, string Name, string Reader) : FederationCommand;

    /// <summary>A tenant gives a topic that is offered to it a name, by which its clients read it.</summary>
    public sealed record AttachTopic(string Tenant, string Owner, string Name, string Alias) : FederationCommand;

    /// <summary>The reader removes its name for a shared topic. The offer stays.</summary>
    public sealed record DetachTopic(string Tenant, string Alias) : FederationCommand;
}
