using Federation.Control.Groups;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;

namespace Federation.Control.Access;

/// <summary>
/// Holds an operator of a tenant to the rules that gateways apply to the tenant's clients: its regions, its policies and its quotas. Operators of the whole federation
/// make these rules, so they pass, except where records are concerned.
/// Methods throw <see cref="RefusedException"/>. Create one for each request.
/// </summary>
internal sealed class SelfService(ControlNode control, Caller caller, string tenant)
{
    private const string Retention = "retention.ms";

    private readonly FederationImage _image = control.Tenants.Ledger.Image;

    private TenantAccount Account => _image.Tenants.Find(tenant) is { State: not TenantState.Deleted } account ? account : throw RefusedException.NotFound($"there is no tenant {tenant}");

    /// <summary>Checks a change of a topic or a bundle.</summary>
    /// <param name="topic">Null if the change is not about one topic.</param>
    /// <param name="regions">The regions that get a home or a mirror.</param>
    public void CheckChange(string? topic, params IEnumerable<string?> regions)
    {
        if (!caller.SeesAll)
        {
            Refuse(WhySchemaLog(topic) ?? Account.WhyReadOnly() ?? WhySuspended()
                ?? regions.OfType<string>().Where(_image.Regions.ContainsKey).Select(region => Account.WhyRefused(new(region))).FirstOrDefault(static why => why is not null));
        }
    }

    /// <summary>Checks a topic's name and retention. Returns the settings with the policy's retention wherever the cluster's default would apply, which may be longer.</summary>
    public SettingChanges WithinPolicies(string topic, SettingChanges settings, bool isNew)
    {
        if (caller.SeesAll)
        {
            return settings;
        }

        var names = ActiveActiveTopic.TopicsOf(_image, tenant, topic).Select(static part => part.Name).Append(topic);
        var policy = names.Select(name => Account.PolicyOf(name, WholeOf(name))).MinBy(static rules => rules.MaxRetentionMs ?? long.MaxValue)!;
        var isSet = settings.Values.TryGetValue(Retention, out var retention);
        Refuse((isNew ? policy.WhyMisnamed(tenant, topic) : null) ?? policy.WhyKeptTooLong(tenant, topic, retention));
        return policy.MaxRetentionMs is { } most && retention is null && (isNew || isSet) ? new(new Dictionary<string, string?>(settings.Values) { [Retention] = $"{most}" }) : settings;
    }

    /// <summary>Checks that a topic fits into the quotas. The ledger does so too, but it does not know the topics that clients have created.</summary>
    /// <param name="partitions">The topic's partitions after the change; null if they stay.</param>
    /// <param name="writers">For an active-active topic, the regions that write to it in addition.</param>
    public async Task CheckQuotasAsync(string topic, int? partitions, IEnumerable<string?> writers, CancellationToken cancel)
    {
        var (mostTopics, mostPartitions) = (PartitionQuota.TopicLimitOf(_image, tenant), PartitionQuota.LimitOf(_image, tenant));
        if (caller.SeesAll || (mostTopics ?? mostPartitions) is null)
        {
            return;
        }

        var parts = ActiveActiveTopic.TopicsOf(_image, tenant, topic);
        var added = Math.Max(parts.Count == 0 ? 1 : 0, writers.Distinct().Count(region => !_image.Topics.ContainsKey($"{tenant}.{ActiveActiveTopic.RegionalName(topic, region ?? "")}")));
        var size = (long)(partitions ?? parts.Select(static part => part.Partitions).DefaultIfEmpty(1).Max());
        var more = (added * size) + (partitions is null ? 0 : parts.Sum(part => Math.Max(0, size - part.Partitions)));
        var local = more > 0 ? (await control.LocalTopics.ListAsync(tenant, cancel).ConfigureAwait(false)).Local! : [];
        foreach (var region in local.Where(other => other.Name != topic).GroupBy(static other => other.Region))
        {
            var used = PartitionQuota.TopicsOf(_image, name => name == tenant, region.Select(other => (QualifiedName.Of(tenant, other.Name), other.Partitions)));
            Refuse(added > 0 && mostTopics is { } topics ? PartitionQuota.WhyTopicsRefused(tenant, topics, used.Count, added) : null);
            Refuse(mostPartitions is { } limit ? PartitionQuota.WhyRefused(tenant, limit, used.Values.Sum(), more) : null);
        }
    }

    /// <summary>Checks that the operator may get the contents of the tenant's records at all.</summary>
    public void CheckContents()
    {
        Refuse(WhySuspended());
        if (caller is { NeedsReason: true, Operator.Role: not Http.OperatorRole.Admin })
        {
            Refuse($"{caller.Operator.Name} is a viewer; a tenant's records require the role admin");
        }

        if (caller is { NeedsReason: true, Reason: null })
        {
            throw RefusedException.Invalid(
                $"an operator of the whole federation needs a `reason` to use the records of tenant {tenant} "
                + "(in `fed`: --reason; for dead letters also ?reason=). Its operators see it in the audit log");
        }
    }

    /// <summary>Checks that the operator may read a topic. Dead letters can be read from any topic, and no gateway sees that.</summary>
    public void CheckRead(string topic)
    {
        if (!caller.SeesAll)
        {
            Refuse(WhySuspended() ?? WhyDenied(AclOperation.Read, "read", topic));
        }
    }

    /// <summary>Checks that the operator may write records to a topic. No operator writes for a tenant that accepts no writes.</summary>
    public void CheckWrite(string topic) =>
        Refuse(WhySuspended() ?? Account.WhyReadOnly() ?? (caller.SeesAll ? null : WhyDenied(AclOperation.Write, "write to", topic)));

    private string? WhySuspended() => Account.State == TenantState.Suspended ? $"tenant {tenant} is suspended" : null;

    private string? WhyDenied(AclOperation operation, string verb, string topic)
    {
        // A client of the control API's own port can claim any address. So an ACL for a host can only deny.
        var isAllowed = new[] { "", caller.Host }.All(
            host => Account.Acls.Allows(Acl.UserPrefix + caller.Principal, host, operation, AclResource.Topic, topic, WholeOf(topic)));
        var denial = $"the ACLs of tenant {tenant} do not let {caller.Principal} {verb} topic {topic}; `fed acl add` changes that";
        return WhySchemaLog(topic) ?? (isAllowed ? null : denial);
    }

    private static string? WhySchemaLog(string? topic) =>
        topic == FederatedTopic.SchemaLogName ? $"{topic} is the log of the schema registry; only operators of the whole federation manage it" : null;

    private static void Refuse(string? why)
    {
        if (why is not null)
        {
            throw RefusedException.Forbidden(why);
        }
    }

    private string? WholeOf(string topic) => ActiveActiveTopic.WholeOf(_image, new(tenant), topic);
}
