using Kernel.Ids;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>
    /// Creates a bundle with its commit log. The federated topics that it covers must have its home, and get its mirrors and its failover mode. To move a bundle, or to change its
    /// mirrors or its failover mode, send the command for its commit log: it applies to all members.
    /// </summary>
    public sealed record CreateBundle(string Tenant, string Name, string Prefix, IReadOnlyList<string> Topics, string Home, IReadOnlyList<string> Mirrors) : FederationCommand
    {
        /// <summary>Who decides that the home is lost.</summary>
        public FailoverMode Failover { get; init; }
    }

    /// <summary>Changes which topics a bundle names. Topics that leave it stay as they are.</summary>
    public sealed record AlterBundle(string Tenant, string Name, IReadOnlyList<string> Added, IReadOnlyList<string> Removed) : FederationCommand;

    /// <summary>Deletes a bundle and its commit log. Its other members stay as they are.</summary>
    public sealed record DeleteBundle(string Tenant, string Name) : FederationCommand;

    /// <summary>A bundle's new home has done a step for all members. Ignored unless it is the next step of each of them.</summary>
    /// <param name="Name">The name of the commit log.</param>
    public sealed record NoteBundleStep(string Tenant, string Name, RegionId Region, HomeStep Step, IReadOnlyList<MemberEnds> Members) : OfMove(Tenant, Name);
}

/// <summary>The committed end offsets of a bundle's member in one of its fencing epochs.</summary>
public sealed record MemberEnds(string Topic, long FencingEpoch, IReadOnlyList<long> Ends);
