using Federation.Control.Grants;
using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Describes the ledger's tenants so that <see cref="TenantPlanner"/> finds no difference. It reads nothing of a credential but its name and principal. Pure.</summary>
internal sealed class TenantExport
{
    private const string FirstCredential = Onboarding.TenantOnboarder.CredentialName;

    // Moves of replicas set these for a time, with the ids of one cluster's brokers.
    private static readonly string[] Temporary = ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas"];

    private readonly FederationImage _image;
    private readonly TenantAccount _account;
    private readonly List<string> _notes;

    private TenantExport(FederationImage image, TenantAccount account, List<string> notes) => (_image, _account, _notes) = (image, account, notes);

    /// <summary>Describes one tenant, or all if <paramref name="tenant"/> is null. Deleted tenants are left out.</summary>
    public static ExportResult Of(FederationImage image, string? tenant)
    {
        var notes = new List<string>();
        var topics = image.Topics.Values.ToLookup(static topic => topic.Tenant);
        var quotas = image.Quotas.Values.ToLookup(static quota => quota.Tenant);
        var grants = GrantResources.All(image).ToLookup(static grant => grant.Owner);
        var tenants = image.Tenants.Tenants.Values.Where(account => account.State != TenantState.Deleted && account.Id.Name == (tenant ?? account.Id.Name))
            .Select(account => new TenantExport(image, account, notes).Describe(topics[account.Id], quotas[account.Id.Name]) with
            {
                Grants = !grants.Contains(account.Id.Name) ? null : grants[account.Id.Name].GroupBy(static grant => grant.Topic)
                    .ToDictionary(static topic => topic.Key, static topic => topic.Select(static grant => grant.Reader).ToArray()),
                Attachments = GrantResources.AttachmentsOf(image, account.Id.Name) is { Count: > 0 } attached ? attached : null,
            }).ToArray();
        return new(tenants, [.. notes]);
    }

    private TenantWish Describe(IEnumerable<FederatedTopic> federated, IEnumerable<Core.Quotas.FederatedQuota> quotas)
    {
        if (_account.State != TenantState.Active)
        {
            Note($"it is {(_account.State == TenantState.Suspended ? "suspended" : "read-only")}, but a tenant that is created from the file is active");
        }

        if (ImportRules.OriginOf(_image, _account.Id.Name) is { } origin && _image.PlacementOf(origin.Region, _account.Id.Name) == origin.Name)
        {
            Note($"it was imported from cluster {origin.Name}, which a file cannot do. Where it does not exist, run `fed tenant import {_account.Id} --cluster {origin.Name}` first");
        }

        var plan = _account.Plan is { } name ? Plans.Find(name) : null;
        if (plan is null && _account.Plan is not null)
        {
            Note($"its plan '{_account.Plan}' is left out, because there is no such plan");
        }

        // The schema registry creates its log itself. So does a bundle, and its application creates the topics with its prefix.
        var topics = federated.Where(topic => !topic.IsSchemaLog && (_image.BundleOf(topic) is not { } bundle || bundle.Topics.Contains(topic.Name)))
            .Select(topic => ActiveActiveTopic.WholeOf(_image, topic.Tenant, topic.Name) ?? topic.Name)
            .Distinct().Order(StringComparer.Ordinal).Select(Topic).ToArray();
        var limits = quotas.GroupBy(static quota => (quota.Application, quota.Client)).ToDictionary(
            static entity => entity.Key,
            static entity => entity.Select(static q => (q.Dimension, Text: QuotaPlanner.Amount(q.Dimension, q.Rate))).Where(static q => q.Text is not null)
                .ToDictionary(static q => q.Dimension, static q => q.Text!));
        return new()
        {
            Name = _account.Id.Name,
            Plan = plan is null ? null : _account.Plan,
            Regions = [.. _account.Regions],
            Clusters = TenantPlacements.Of(_image, _account.Id) is { Count: > 0 } clusters ? [.. clusters.Select(static cluster => cluster.Name)] : null,
            Quotas = BesidePlan(limits.GetValueOrDefault(("", "")) ?? [], plan ?? []),
            ApplicationQuotas =
            [
                .. limits.Where(static entity => entity.Key != ("", "")).Select(static entity => new ApplicationLimits(
                    entity.Key.Application.Length > 0 ? entity.Key.Application : null, entity.Key.Client.Length > 0 ? entity.Key.Client : null, entity.Value)),
            ],
            Topics = topics,
            Bundles = _image.BundlesOf(_account.Id.Name) is { IsEmpty: false } bundles ? [.. bundles.Select(Bundle)] : null,
            Credentials = [.. _account.Credentials.Keys],
            Principals = Principals(),
            Standbys = Standbys(),
            Acls = Acls(),
            AclDefault = AclChanges.Text(_account.Acls.Default),
            Policies = PoliciesOf("") ?? [],
            TopicPolicies = _account.Policies.Keys.Except(topics.Select(static topic => topic.Name!).Append("")).ToDictionary(static topic => topic, topic => PoliciesOf(topic)!),
        };
    }

    /// <summary>An empty list keeps a tenant that is created from the file from getting a default standby.</summary>
    private StandbyWish[]? Standbys()
    {
        var rules = (_account.Clients?.Routes.Standbys ?? []).Where(static rule => !rule.IsRetired).ToList();
        return rules is [] && DefaultStandby.Of(_image, _account.Id.Name) is null ? null
            : [.. rules.Select(static rule => new StandbyWish(rule.Principal, rule.Region, rule.Standby))];
    }

    private AclBody[] Acls()
    {
        foreach (var mistake in AclEndpoints.MistakesOf(_image, _account))
        {
            Note($"a new tenant cannot be created from the file until you {mistake}");
        }

        return AclEndpoints.ListOf(_account.Acls.All.Union(_account.Acls.Closed)).Acls;
    }

    /// <summary>The limits that differ from those of the plan.</summary>
    private static Dictionary<string, string> BesidePlan(Dictionary<string, string> limits, IReadOnlyList<(QuotaDimension Dimension, long Rate)> plan)
    {
        foreach (var (dimension, rate) in plan)
        {
            var name = QuotaDimensions.NameOf(dimension);
            if (!limits.TryAdd(name, "none") && limits[name] == QuotaPlanner.Amount(name, rate))
            {
                limits.Remove(name);
            }
        }

        return limits;
    }

    private BundleWish Bundle(FederatedBundle bundle)
    {
        var log = _image.LogOf(bundle);
        if (_image.MembersOf(bundle).Skip(1).Count(member => !bundle.Topics.Contains(member.Name)) is > 0 and var count)
        {
            Note($"bundle {bundle.Name} has {count} topic{(count == 1 ? "" : "s")} only by prefix. These are left out, because applications create and delete them");
        }

        return new()
        {
            Name = bundle.Name, Prefix = bundle.Prefix, Topics = [.. bundle.Topics], Home = log.Home.Name, Mirrors = [.. log.Mirrors.Select(static region => region.Name)],
            Failover = TopicPlanner.Text(log.Failover),
        };
    }

    private TopicWish Topic(string name)
    {
        var parts = ActiveActiveTopic.TopicsOf(_image, _account.Id.Name, name);
        var configs = parts[0].Configs.RemoveRange(Temporary).Where(setting => parts.All(part => part.Configs.Contains(setting))).ToDictionary();
        var topic = new TopicWish { Name = name, Partitions = parts.Max(static part => part.Partitions), Configs = configs, Policies = PoliciesOf(name) };
        if (_image.BundleOf(parts[0]) is not null)
        {
            return topic;
        }

        if (!_image.ActiveActive.TryGetValue($"{_account.Id}.{name}", out var whole))
        {
            return topic with { Home = parts[0].Home.Name, Mirrors = [.. parts[0].Mirrors.Select(static region => region.Name)], Failover = TopicPlanner.Text(parts[0].Failover) };
        }

        var mirrors = TopicPlanner.MirrorsOf(whole, parts);
        if (parts.Any(part => part.Configs.RemoveRange(Temporary).Count != configs.Count || part.Mirrors.Length + 1 != whole.Regions.Length + mirrors.Length))
        {
            Note($"the regional topics of {name} differ in settings or mirrors, and only what all of them have is exported");
        }

        foreach (var part in parts.Where(part => part.Name != ActiveActiveTopic.RegionalName(name, part.Home.Name)))
        {
            Note($"the home of topic {part.Name} is {part.Home}, but a topic that is created from the file has its home in its own region");
        }

        foreach (var region in whole.FormerRegions)
        {
            Note($"topic {ActiveActiveTopic.RegionalName(name, region.Name)} is left out, because {region} no longer writes to {name}");
        }

        return topic with { ActiveActive = [.. whole.Regions.Select(static region => region.Name)], Mirrors = mirrors };
    }

    private Dictionary<string, string> Principals()
    {
        var principals = _account.Credentials.Values.Where(static c => c.Principal != c.Name).ToDictionary(static c => c.Name, static c => c.Principal);
        if (principals.Remove(FirstCredential) || (!_account.Credentials.IsEmpty && !_account.Credentials.ContainsKey(FirstCredential) && _account.Id != Kernel.Ids.TenantId.Development))
        {
            Note($"a tenant that is created from the file also gets the credential {FirstCredential}, which signs in as {FirstCredential}");
        }

        return principals;
    }

    private Dictionary<string, string>? PoliciesOf(string topic) => _account.Policies.TryGetValue(topic, out var policy) ? PolicyText.Describe(policy) : null;

    private void Note(string text) => _notes.Add($"tenant {_account.Id}: {text}");
}
