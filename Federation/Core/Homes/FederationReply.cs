using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Homes;

/// <summary>Why a command was refused.</summary>
public enum FederationError
{
    None,

    /// <summary>The command is invalid: an illegal name, an unknown region, or a number out of range.</summary>
    Invalid,

    /// <summary>The topic, tenant or other thing that the command names does not exist.</summary>
    NotFound,

    /// <summary>The command contradicts the current state: for example, the topic to create already exists.</summary>
    Conflict,
}

/// <summary>The ledger's reply to a command.</summary>
/// <param name="Message">The error message for people: what is wrong, and how to correct it.</param>
/// <param name="Topic">The topic after the command; for a deletion, the topic before it.</param>
/// <param name="Slot">The slot, for <see cref="FederationCommand.JoinRegion"/> and <see cref="FederationCommand.ReserveCluster"/>; else -1.</param>
public sealed record FederationReply(FederationError Error, string? Message = null, FederatedTopic? Topic = null, int Slot = -1)
{
    /// <summary>The ACLs that <see cref="FederationCommand.ChangeAcls"/> did not remove, because they did not exist; null: none.</summary>
    public IReadOnlyList<Acl>? AbsentAcls { get; init; }

    internal static FederationReply Refused(FederationError error, string message) => new(error, message);
}
