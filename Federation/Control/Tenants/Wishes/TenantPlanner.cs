using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Onboarding;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Tenants.Wishes;

/// <summary>
/// Compares the tenants that files describe with the ledger, and plans the changes. It tries every step on a copy of the ledger's image, so that the plan as a
/// whole is possible. It changes nothing and does no I/O.
/// </summary>
/// <param name="here">The region that received the request. It becomes the home of topics without a given home, if the tenant may use it.</param>
internal sealed class TenantPlanner(FederationImage image, string here, Now now)
{
    private const string Add = "add";
    private const string Change = "change";
    private const string Remove = "remove";
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private FederationImage _image = image;

    /// <summary>All differences.</summary>
    public List<ApplyChange> Changes { get; } = [];

    /// <summary>Changes that are not possible.</summary>
    public List<ApplyProblem> Problems { get; } = [];

    /// <summary>The steps for each tenant that has to change.</summary>
    public List<PlannedTenant> Tenants { get; } = [];

    /// <summary>Plans one tenant.</summary>
    /// <param name="index">The tenant's position in the request.</param>
    public void Plan(int index, TenantWish wish)
    {
        // JSON may have null at any place in a list.
        wish ??= new();
        if (wish.Name is not { Length: > 0 } name)
        {
            Problem("", "a tenant needs a name, as `tenant: acme`");
            return;
        }

        if (!_names.Add(name))
        {
            Problem("", $"tenant {name} is described twice: put both together, or choose another name");
            return;
        }

        var before = (Changes.Count, Problems.Count);
        var account = _image.Tenants.Find(name);
        var commands = new List<FederationCommand>();
        IReadOnlyList<string> newRegions = [];
        if (PlanAccount() is not { } regions)
        {
            return;
        }

        var quotas = PlanQuotas();
        var topics = PlanTopics(regions);
        PlanAcls();
        PlanPolicies("", wish.Policies, "policies");
        foreach (var topic in (wish.Topics ?? []).Where(static topic => topic?.Name is not null))
        {
            PlanPolicies(topic.Name!, topic.Policies, $"topics/{topic.Name}/policies");
        }

        var credentials = (wish.Credentials ?? []).Select(static c => c ?? "").Distinct()
            .Where(c => account?.Credentials.ContainsKey(c) != true && (account is not null || c != Onboarding.TenantOnboarder.CredentialName)).ToList();
        foreach (var credential in credentials)
        {
            if (Try($"credentials/{credential}", new FederationCommand.CreateCredential(name, credential, credential, Placeholder)))
            {
                Note(Add, $"credential {credential}");
            }
        }

        if (Changes.Count == before.Item1 || Problems.Count > before.Item2)
        {
            return;
        }

        Tenants.Add(account is null
            ? new(name, new FederationCommand.StartOnboarding(name, regions, wish.Plan, quotas, [.. topics.Select(t => new OnboardingTopic(t.Name, t.Partitions, t.Home, t.Mirrors))], ""), commands, [], credentials, [])
            : new(name, null, commands, topics, credentials, newRegions));

        void Problem(string path, string why) => Problems.Add(new(index, path, why));

        void Note(string action, string what, string? old = null, string? now = null) => Changes.Add(new(name, action, what, old, now));

        bool Try(string path, FederationCommand command)
        {
            var (reply, after) = FederationLedger.Simulate(_image, command, now);
            if (reply.Error != FederationError.None)
            {
                Problem(path, reply.Message ?? $"{reply.Error}");
                return false;
            }

            _image = after;
            return true;
        }

        // Plans the tenant itself. Returns the regions that it may use afterwards (empty: all), or null if the change is not possible.
        IReadOnlyList<string>? PlanAccount()
        {
            foreach (var region in (wish.Regions ?? []).Where(region => region is null || !_image.Regions.ContainsKey(region)))
            {
                Problem($"regions/{region}", $"'{region}' is not a region here{Spelling.Hint(region ?? "", [.. _image.Regions.Keys])}");
                return null;
            }

            IReadOnlyList<string> wanted = wish.Regions ?? (IReadOnlyList<string>?)account?.Regions ?? [];
            if (account is null || account.State == TenantState.Deleted)
            {
                if (!Try("", new FederationCommand.CreateTenant(name, wanted, wish.Plan)))
                {
                    return null;
                }

                Note(Add, "tenant", now: $"{(wish.Plan is null ? "no plan" : $"plan {wish.Plan}")}, {Text(wanted)}");
                return wanted;
            }

            var change = new FederationCommand.ChangeTenant(name, wanted, wish.Plan ?? account.Plan);
            var old = account;
            if (!Try("", change))
            {
                return null;
            }

            if (!old.Regions.SequenceEqual(wanted))
            {
                Note(Change, "regions", Text(old.Regions), Text(wanted));
                newRegions = [.. (wanted.Count > 0 ? wanted : _image.Regions.Keys).Where(region => !old.Regions.IsEmpty && !old.Regions.Contains(region))];
            }

            if (old.Plan != change.Plan)
            {
                Note(Change, "plan", old.Plan ?? "none", change.Plan);
            }

            if (!old.Regions.SequenceEqual(wanted) || old.Plan != change.Plan)
            {
                commands.Add(change);
            }

            return wanted;
        }

        IReadOnlyList<FederationCommand.QuotaChange> PlanQuotas()
        {
            var (limits, path, why) = TenantLimitWishes.Read(wish.Plan, wish.Quotas);
            if (limits is null)
            {
                Problem(path, why!);
                return [];
            }

            if (wish.Plan is null && wish.Quotas is null)
            {
                return [];
            }

            var present = _image.Quotas.Values.Where(q => q.Tenant == name && q.Application.Length == 0 && q.Client.Length == 0).ToDictionary(q => q.Dimension, q => q.Rate);
            var changes = new List<FederationCommand.QuotaChange>();
            foreach (var limit in limits.Values.Concat(present.Keys.Where(d => !limits.ContainsKey(d)).Select(d => new FederationCommand.QuotaChange(d, null))))
            {
                long? old = present.TryGetValue(limit.Dimension, out var rate) ? rate : null;
                if (old == limit.Rate)
                {
                    continue;
                }

                changes.Add(limit);
                Note(old is null ? Add : limit.Rate is null ? Remove : Change, $"quota {limit.Dimension}", Amount(limit.Dimension, old), Amount(limit.Dimension, limit.Rate));
            }

            if (changes.Count > 0 && Try("quotas", new FederationCommand.SetQuotas(name, "", "", changes)) && account is not null)
            {
                commands.Add(new FederationCommand.SetQuotas(name, "", "", changes));
            }

            return changes;
        }

        List<FederationCommand.CreateTopic> PlanTopics(IReadOnlyList<string> allowed)
        {
            var created = new List<FederationCommand.CreateTopic>();
            IReadOnlyList<string> usable = allowed.Count > 0 ? allowed : [.. _image.Regions.Keys];
            foreach (var topic in wish.Topics ?? [])
            {
                var path = $"topics/{topic?.Name}";
                if (topic?.Name is null)
                {
                    Problem("topics", "a topic needs a name");
                }
                else if (_image.Topics.TryGetValue($"{name}.{topic.Name}", out var existing))
                {
                    PlanTopic(topic, existing, path);
                }
                else
                {
                    var home = topic.Home ?? (usable.Contains(here) ? here : usable[0]);
                    var create = new FederationCommand.CreateTopic(
                        name, topic.Name, topic.Partitions ?? 1, home, topic.Mirrors ?? [.. usable.Where(region => region != home)], ImmutableDictionary<string, string>.Empty);
                    if (Try(path, create))
                    {
                        created.Add(create);
                        Note(Add, $"topic {topic.Name}", now: $"{create.Partitions} partition{(create.Partitions == 1 ? "" : "s")}, home {home}{(create.Mirrors.Count > 0 ? $", mirrored to {string.Join(", ", create.Mirrors)}" : "")}");
                    }
                }
            }

            return created;
        }

        void PlanTopic(TopicWish topic, FederatedTopic existing, string path)
        {
            if (topic.Partitions is { } partitions && partitions != existing.Partitions)
            {
                Problem(
                    $"{path}/partitions",
                    $"topic {topic.Name} was created with {existing.Partitions} partitions. Write {existing.Partitions}; a client adds partitions with `kafka-topics.sh --alter --topic {topic.Name} --partitions {partitions}`");
            }

            if (topic.Home is { } home && home != existing.Home.Name)
            {
                Problem($"{path}/home", $"the home of topic {topic.Name} is {existing.Home}. Write {existing.Home}, or move it first: `fed topic move {topic.Name} --tenant {name} --to {home}`");
            }

            // If the file names no home, and the home has moved to one of the file's mirrors, the former home is a mirror that the file does not list.
            var unlisted = existing.Mirrors.Select(static region => region.Name).Except(topic.Mirrors ?? []).Where(region => region != topic.Home).ToList();
            if (topic.Mirrors is { } listed && unlisted.Count > (topic.Home is null && listed.Contains(existing.Home.Name) ? 1 : 0))
            {
                Problem(
                    $"{path}/mirrors",
                    $"topic {topic.Name} has a mirror in {string.Join(", ", unlisted)}, and mirrors cannot be removed. Write [{string.Join(", ", existing.Mirrors)}], or leave out `mirrors`");
            }

            foreach (var mirror in (topic.Mirrors ?? []).Select(static region => region ?? "").Where(region => !existing.IsIn(new RegionId(region))))
            {
                var add = new FederationCommand.AddMirror(name, existing.Name, mirror);
                if (Try($"{path}/mirrors", add))
                {
                    commands.Add(add);
                    Note(Add, $"mirror of topic {topic.Name}", now: mirror);
                }
            }
        }

        void PlanAcls()
        {
            if (wish.Acls is null)
            {
                return;
            }

            var wanted = new List<Acl>();
            for (var i = 0; i < wish.Acls.Length; i++)
            {
                if (AclEndpoints.Read(wish.Acls[i] ?? new(), out var why) is { } acls)
                {
                    wanted.AddRange(acls);
                }
                else
                {
                    Problem($"acls/{i}", why!);
                }
            }

            var present = account?.Acls.All ?? [];
            var added = wanted.Distinct().Where(acl => !present.Contains(acl)).ToList();
            var removed = present.Where(acl => !wanted.Contains(acl)).ToList();
            var command = new FederationCommand.ChangeAcls(name, added, removed);
            if (added.Count + removed.Count > 0 && Try("acls", command))
            {
                commands.Add(command);
                added.ForEach(acl => Note(Add, $"ACL {Text(acl)}"));
                removed.ForEach(acl => Note(Remove, $"ACL {Text(acl)}"));
            }
        }

        // The topic is empty for the rules that apply to all topics.
        void PlanPolicies(string topic, Dictionary<string, string>? wanted, string path)
        {
            if (wanted is null)
            {
                return;
            }

            foreach (var (rule, value) in wanted)
            {
                if (PolicyText.Read(name, topic, new Dictionary<string, string> { [rule] = value }).Why is { } why)
                {
                    Problem($"{path}/{rule}", why);
                    return;
                }
            }

            var present = PolicyText.Describe(account?.Policies.GetValueOrDefault(topic) ?? TopicPolicy.None);
            var rules = new Dictionary<string, string>();
            foreach (var (rule, value) in wanted.Where(rule => !rules.TryAdd(Choice.Find(rule.Key, TopicPolicy.Rules)!, rule.Value)))
            {
                Problem($"{path}/{rule}", $"{rule} is set twice, here to {value}");
                return;
            }

            foreach (var rule in present.Keys)
            {
                rules.TryAdd(rule, PolicyText.None);
            }

            if (rules.Count == 0)
            {
                return;
            }

            var command = PolicyText.Read(name, topic, rules).Command!;
            var after = PolicyText.Describe(command.Rules);
            var changed = rules.Keys.Where(rule => present.GetValueOrDefault(rule) != after.GetValueOrDefault(rule)).ToList();
            if (changed.Count > 0 && Try(path, command))
            {
                commands.Add(command);
                foreach (var rule in changed)
                {
                    var (old, value) = (present.GetValueOrDefault(rule), after.GetValueOrDefault(rule));
                    Note(old is null ? Add : value is null ? Remove : Change, $"policy {rule}{(topic.Length > 0 ? $" of topic {topic}" : "")}", old, value);
                }
            }
        }
    }

    /// <summary>A placeholder for a password that is generated later. The plan only checks the credential's name.</summary>
    private static CredentialSecrets Placeholder { get; } = GeneratedPassword.Derive(GeneratedPassword.New());

    private static string Text(IReadOnlyCollection<string> regions) => regions.Count == 0 ? "all regions" : $"regions {string.Join(", ", regions)}";

    private static string Text(Acl acl) =>
        $"{acl.Permission} {acl.Principal} {acl.Operation} {acl.Resource} {acl.Name}{(acl.Pattern == AclPattern.Prefixed ? "*" : "")}{(acl.Host == Acl.Wildcard ? "" : $" from {acl.Host}")}";

    private static string? Amount(string dimension, long? rate) =>
        rate is { } amount && QuotaDimensions.TryParse(dimension, out var known) ? Quantity.Text(amount, QuotaDimensions.IsBytes(known), QuotaDimensions.IsRate(known)) : null;
}
