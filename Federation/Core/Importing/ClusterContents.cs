using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Importing;

/// <summary>What the brokers of a cluster say that it has, under its own names. It is sent to other regions as JSON. Immutable.</summary>
/// <param name="Brokers">The number of brokers that run.</param>
public sealed record ClusterContents(int Brokers)
{
    /// <summary>The setting with the principals that Kafka's authorizer never refuses.</summary>
    public const string SuperUsersSetting = "super.users";

    /// <summary>The setting with which Kafka's authorizer opens resources without ACLs.</summary>
    public const string AllowEveryoneSetting = "allow.everyone.if.no.acl.found";

    /// <summary>Without Kafka's internal topics.</summary>
    public IReadOnlyList<ListedTopic> Topics { get; init; } = [];

    public IReadOnlyList<ListedGroup> Groups { get; init; } = [];

    /// <summary>Null if the cluster has no authorizer. They may be invalid here.</summary>
    public IReadOnlyList<Acl>? Acls { get; init; }

    public IReadOnlyList<ListedQuota> Quotas { get; init; } = [];

    /// <summary>The users that have a password for SCRAM.</summary>
    public IReadOnlyList<string> ScramUsers { get; init; } = [];

    /// <summary>Those of the authorizer's two settings that a broker has. Kafka hides their values, like those of passwords.</summary>
    public IReadOnlyList<string> AuthorizerSettings { get; init; } = [];

    /// <summary>What the cluster has no API for, such as "quotas".</summary>
    public IReadOnlyList<string> Unlisted { get; init; } = [];

    /// <summary>The list of <see cref="Kernel.Ids.ExcludedNames"/> with which the cluster was read.</summary>
    public string? Excluded { get; init; }

    /// <summary>What cannot be seen, mirrored, moved or moved back.</summary>
    public IReadOnlyList<ImportNote> Obstacles { get; init; } = [];

    /// <summary>Why the tenant would lack some of the cluster's topics or groups; null if it would have all.</summary>
    public string? WhyHidden { get; init; }
}

/// <summary>A topic of a cluster that is to be imported.</summary>
/// <param name="IsReserved">Whether the translation of names hides it from the tenant.</param>
public sealed record ListedTopic(string Name, int Partitions, bool IsReserved = false);

/// <summary>A group of any type.</summary>
/// <param name="IsReserved">Whether the translation of names hides it from the tenant.</param>
public sealed record ListedGroup(string Name, bool IsReserved = false);

/// <summary>One quota as Kafka describes it.</summary>
/// <param name="Entity">The names by entity type, such as "user". Null is the default entity.</param>
public sealed record ListedQuota(IReadOnlyDictionary<string, string?> Entity, string Key, double Value);

/// <summary>The settings of a cluster's authorizer, as the operator states them.</summary>
/// <param name="SuperUsers">Principals, including "User:".</param>
/// <param name="AllowsEveryone">Whether all principals may use a resource without ACLs.</param>
public sealed record AuthorizerSettings(IReadOnlyList<string> SuperUsers, bool AllowsEveryone);
