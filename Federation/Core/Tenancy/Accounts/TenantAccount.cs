using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>Whether a tenant is active. The control ledger stores the numbers.</summary>
public enum TenantState
{
    /// <summary>Its credentials work.</summary>
    Active,

    /// <summary>None of its credentials work until it is resumed. Its topics and groups stay.</summary>
    Suspended,

    /// <summary>It is deleted for good. A new tenant can get its name when all regions have removed its topics and groups.</summary>
    Deleted,

    /// <summary>An operator has begun to delete it. Its credentials work and its clients can read, but gateways refuse its writes until it is resumed.</summary>
    ReadOnly,
}

/// <summary>A tenant in the control ledger: where it may connect, and with which credentials. Immutable.</summary>
/// <param name="Id">The tenant's name.</param>
public sealed record TenantAccount(TenantId Id)
{
    public TenantState State { get; init; }

    /// <summary>The regions whose gateways accept the tenant; empty: all regions.</summary>
    public ImmutableArray<string> Regions { get; init; } = [];

    /// <summary>The name of the plan that sets the tenant's limits; null: none.</summary>
    public string? Plan { get; init; }

    /// <summary>The tenant's credentials by name.</summary>
    public ImmutableSortedDictionary<string, Credential> Credentials { get; init; } = ImmutableSortedDictionary.Create<string, Credential>(StringComparer.Ordinal);

    /// <summary>After the tenant was deleted: the regions that have removed its topics and groups, and how many.</summary>
    public ImmutableSortedDictionary<string, RemovedRemains> Removed { get; init; } = ImmutableSortedDictionary.Create<string, RemovedRemains>(StringComparer.Ordinal);

    /// <summary>How many deleted tenants had this name before.</summary>
    public int Incarnation { get; init; }

    /// <summary>If a deleted tenant had this name: when this one was created, in milliseconds since the Unix epoch. Else 0.</summary>
    public long CreatedMs { get; init; }

    /// <summary>
    /// Whether listeners and usage know this tenant only as a <see cref="NumberedTenant"/>, because a deleted one had its name. False if
    /// release d0d43aa has created it: its applications have to keep running.
    /// </summary>
    public bool IsNumbered { get; init; }

    /// <summary>The regions that were removed when this tenant was created. If they join again, they first have to remove what earlier tenants with this name have left.</summary>
    public ImmutableArray<string> Unswept { get; init; } = [];

    /// <summary>The tenant is deleted in a ledger from a backup. Its name may be in use again, so no region removes anything until an operator repeats the deletion.</summary>
    public bool IsSweepHeld { get; init; }

    /// <summary>The ACLs for the tenant's principals.</summary>
    public AclSet Acls { get; init; } = AclSet.Empty;

    /// <summary>The operator's rules by topic. Those of the empty name are for all topics.</summary>
    public ImmutableSortedDictionary<string, TopicPolicy> Policies { get; init; } = ImmutableSortedDictionary.Create<string, TopicPolicy>(StringComparer.Ordinal);

    /// <summary>The consumer groups that have lag limits, are held, or were deleted, by the tenant's names.</summary>
    public ImmutableSortedDictionary<string, Consumers.GroupEntry> Groups { get; init; } = ImmutableSortedDictionary.Create<string, Consumers.GroupEntry>(StringComparer.Ordinal);

    /// <summary>Which regions serve the tenant's clients; null if no operator has ever set a rule.</summary>
    public Clients.ClientRouting? Clients { get; init; }

    /// <summary>The open loss reports of its topics that are not federated.</summary>
    public ImmutableArray<Recovery.LocalLoss> LocalLosses { get; init; } = [];

    /// <summary>The kept reports of its drills, the oldest first. The last drill may still run.</summary>
    public ImmutableArray<Drills.Drill> Drills { get; init; } = [];

    /// <summary>The rules for one topic. A rule of the topic itself replaces the same rule for all topics.</summary>
    /// <param name="topic">The topic's name; null if it is unknown.</param>
    /// <param name="otherName">A second name of the topic, whose rules apply if the first name has none; null: the topic has one name.</param>
    public TopicPolicy PolicyOf(string? topic, string? otherName = null)
    {
        var all = Policies.GetValueOrDefault("", TopicPolicy.None);
        var own = topic is null ? null : Policies.GetValueOrDefault(topic) ?? (otherName is null ? null : Policies.GetValueOrDefault(otherName));
        var policy = own?.Or(all) ?? all;
        return policy.MaxRetentionMs == TopicPolicy.AnyRetention ? policy with { MaxRetentionMs = null } : policy;
    }

    /// <summary>The reason why the tenant may not connect in this region, and how to change that; null if it may.</summary>
    public string? WhyRefused(RegionId region) =>
        State == TenantState.Suspended ? $"tenant {Id} is suspended; `fed tenant resume {Id}` lifts that"
        : State == TenantState.Deleted ? $"tenant {Id} was deleted"
        : !Regions.IsEmpty && !Regions.Contains(region.Name) ? $"tenant {Id} may not use region {region}, only {string.Join(", ", Regions)}"
        : WhyNotSwept(region);

    /// <summary>Whether a region has to remove all topics and groups with the tenant's prefix from its cluster.</summary>
    public bool IsSweepDue(RegionId region) => State == TenantState.Deleted ? !IsSweepHeld && !Removed.ContainsKey(region.Name) : Unswept.Contains(region.Name);

    /// <summary>Why a region can have neither clients nor topics of the tenant yet; null if it can.</summary>
    public string? WhyNotSwept(RegionId region) => Unswept.Contains(region.Name) ? $"region {region} has not removed the data of an earlier tenant {Id} yet; try again later" : null;

    /// <summary>Why a token or a certificate belongs to a deleted tenant with this name; null if it does not.</summary>
    /// <param name="issuedMs">When it was issued, in milliseconds since the Unix epoch; 0 if it does not say. Both have whole seconds.</param>
    public string? WhyOutdated(long issuedMs) => CreatedMs == 0 || issuedMs / 1000 >= CreatedMs / 1000 ? null
        : $"it must be issued after {DateTime.UnixEpoch.AddMilliseconds(CreatedMs):u}, because an earlier tenant had the name {Id}";

    /// <summary>The secret from which the tenant's cluster id, its topic ids and the mark of its producer ids are derived. They differ from those of earlier tenants with this name.</summary>
    /// <param name="secret">The federation's secret.</param>
    public ReadOnlyMemory<byte> SecretOf(ReadOnlyMemory<byte> secret) =>
        Incarnation == 0 ? secret : HMACSHA256.HashData(secret.Span, Encoding.UTF8.GetBytes($"tenant/{Id}/{Incarnation}"));

    /// <summary>The reason why the tenant's clients may not write records, and how to change that; null if they may.</summary>
    public string? WhyReadOnly() =>
        State == TenantState.ReadOnly ? $"an operator has begun to delete tenant {Id}, so it accepts no writes; `fed tenant resume {Id}` changes that" : null;
}

/// <summary>How many topics and groups of a deleted tenant a region removed.</summary>
public sealed record RemovedRemains(int Topics, int Groups);
