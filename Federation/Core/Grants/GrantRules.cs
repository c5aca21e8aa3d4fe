using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel;
using Kernel.Ids;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Grants;

/// <summary>The control ledger's rules for granting, attaching, detaching and revoking a topic. Pure.</summary>
internal static class GrantRules
{
    public static Decision Decide(FederationImage image, FederationCommand.GrantTopic command)
    {
        if (WhyNotGranted(image, command) is { } refusal)
        {
            return new([], refusal);
        }

        if (!image.Topics.TryGetValue(QualifiedName.Of(command.Tenant, command.Name), out var topic))
        {
            return Refuse(FederationError.NotFound, $"tenant {command.Tenant} has no federated topic {command.Name}");
        }

        if (topic.HomeId is not { } id)
        {
            return Refuse(FederationError.Conflict, $"topic {topic.Name} is still being created in {topic.Home}; try again");
        }

        return image.GrantOf(command.Reader, topic.ClusterName) is null
            ? Accept(new FederationRecord.GrantSet(new(command.Tenant, command.Name, id, command.Reader)))
            : Accept();
    }

    /// <summary>The refusal that a grant gets whether or not the ledger has its topic; null if there is none.</summary>
    public static FederationReply? WhyNotGranted(FederationImage image, FederationCommand.GrantTopic command)
    {
        var (owner, name, reader) = command;
        if (Array.Find([owner, reader], tenant => image.Tenants.Find(tenant) is not { State: not TenantState.Deleted }) is { } unknown)
        {
            return FederationReply.Refused(FederationError.NotFound, $"there is no tenant {unknown}");
        }

        if (owner == reader)
        {
            return FederationReply.Refused(FederationError.Invalid, $"tenant {owner} can read its own topics without a grant");
        }

        if (WhyIllegal(owner, name) is { } illegal)
        {
            return FederationReply.Refused(FederationError.Invalid, illegal);
        }

        if (image.ActiveActive.TryGetValue(QualifiedName.Of(owner, name), out var whole))
        {
            var parts = string.Join(", ", whole.RegionalNames);
            return FederationReply.Refused(FederationError.Invalid, $"topic {name} is active-active: grant its regional topics {parts}");
        }

        var isNew = image.GrantOf(reader, QualifiedName.Of(owner, name)) is null;
        if (isNew && image.AllGrants().Count(grant => grant.Owner == owner) >= Limits.MaxGrantsPerTenant)
        {
            return FederationReply.Refused(FederationError.Invalid, $"a tenant gives at most {Limits.MaxGrantsPerTenant} grants");
        }

        return GrantConflicts.WhyForbidden(image, owner, name) is { } forbidden
            ? FederationReply.Refused(FederationError.Conflict, forbidden)
            : null;
    }

    public static Decision Decide(FederationImage image, FederationCommand.RevokeTopic command) =>
        image.GrantOf(command.Reader, QualifiedName.Of(command.Tenant, command.Name)) is { } grant
            ? Accept(new FederationRecord.GrantEnded(grant))
            : Refuse(FederationError.NotFound, $"topic {command.Name} of tenant {command.Tenant} is not granted to {command.Reader}");

    public static Decision Decide(FederationImage image, FederationCommand.AttachTopic command)
    {
        // The answer is the same whether or not the owner and the topic exist.
        var (reader, owner, name, alias) = command;
        if (image.GrantOf(reader, QualifiedName.Of(owner, name)) is not { } grant)
        {
            var advice = $"its owner offers it with `fed topic grant {name} --tenant {owner} --to {reader}`";
            return Refuse(FederationError.NotFound, $"no topic {owner}/{name} is offered to tenant {reader}: {advice}");
        }

        if (WhyIllegal(reader, alias) is { } illegal)
        {
            return Refuse(FederationError.Invalid, illegal);
        }

        if (grant.Alias == alias)
        {
            return Accept();
        }

        return WhyNotAttached(image, grant, alias) is { } why
            ? Refuse(FederationError.Conflict, why)
            : Accept(new FederationRecord.GrantSet(grant with { Alias = alias, AttachedAt = image.Version + 1 }));
    }

    public static Decision Decide(FederationImage image, FederationCommand.DetachTopic command) =>
        image.AttachedAs(command.Tenant, command.Alias) is { } grant
            ? Accept(new FederationRecord.GrantSet(grant with { Alias = null, AttachedAt = 0 }))
            : Refuse(FederationError.NotFound, $"tenant {command.Tenant} has no shared topic {command.Alias}");

    public static FederationImage Apply(FederationImage image, FederationRecord.GrantSet set)
    {
        var others = Without(image, set.Grant).GrantsTo(set.Grant.Reader);
        return image with { Grants = image.Grants.SetItem(set.Grant.Reader, others.Add(set.Grant)) };
    }

    public static FederationImage Without(FederationImage image, TopicGrant ended)
    {
        var rest = image.GrantsTo(ended.Reader).RemoveAll(grant => grant.Owner == ended.Owner && grant.Topic == ended.Topic);
        return image with { Grants = rest.IsEmpty ? image.Grants.Remove(ended.Reader) : image.Grants.SetItem(ended.Reader, rest) };
    }

    /// <summary>Ends the grants whose topic or reader a record deletes or replaces.</summary>
    public static FederationImage Before(FederationImage image, FederationRecord record)
    {
        var ended = record switch
        {
            _ when image.Grants.IsEmpty => [],
            FederationRecord.TopicLeaving topic => image.GrantsOf(QualifiedName.Of(topic.Tenant, topic.Name)),
            FederationRecord.TopicCreated topic => image.GrantsOf(QualifiedName.Of(topic.Tenant, topic.Name)),
            FederationRecord.TenantStateChanged { State: TenantState.Deleted } deleted => image.GrantsTo(deleted.Tenant),
            _ => Enumerable.Empty<TopicGrant>(),
        };
        return ended.Aggregate(image, Without);
    }

    private static string? WhyIllegal(string tenant, string name) => name == FederatedTopic.SchemaLogName
        ? $"{name} is the log of the schema registry"
        : FederationLedger.WhyIllegalTopic(tenant, name ?? "");

    private static string? WhyNotAttached(FederationImage image, TopicGrant grant, string alias)
    {
        if (grant.Alias is { } present)
        {
            return $"{grant.Owner}/{grant.Topic} is attached as {present}: `fed topic detach {present} --tenant {grant.Reader}` ends that";
        }

        if (image.GrantsTo(grant.Reader).Count(static other => other.Alias is not null) >= Limits.MaxGrantsPerTenant)
        {
            return $"a tenant attaches at most {Limits.MaxGrantsPerTenant} topics";
        }

        var clusterName = QualifiedName.Of(grant.Reader, alias);
        if (image.Topics.ContainsKey(clusterName) || image.Leaving.ContainsKey(clusterName) || image.ActiveActive.ContainsKey(clusterName))
        {
            return $"tenant {grant.Reader} has a topic {alias}: choose another name";
        }

        return GrantConflicts.WhyTaken(image, grant.Reader, alias) ?? GrantConflicts.WhyForbidden(image, grant.Reader, alias);
    }
}
