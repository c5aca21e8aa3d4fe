using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Onboarding;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;
using Kernel;
using Kernel.Machines;
using Protocol.Contracts.Control;
using static Federation.Control.Tenants.Wishes.TenantDraft;

namespace Federation.Control.Tenants.Wishes;

/// <summary>
/// Compares the tenants that files describe with the ledger, and plans the changes. It tries every step on a copy of the ledger's image, so that the plan as a
/// whole is possible. It changes nothing and does no I/O.
/// </summary>
/// <param name="here">The region that received the request. It becomes the home of topics without a given home, if the tenant may use it.</param>
internal sealed class TenantPlanner(FederationImage image, string here, Now now)
{
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private FederationImage _image = image;

    /// <summary>The ledger's image after the planned changes.</summary>
    public FederationImage Image => _image;

    /// <summary>All differences.</summary>
    public List<ApplyChange> Changes { get; } = [];

    /// <summary>Changes that are not possible.</summary>
    public List<ApplyProblem> Problems { get; } = [];

    /// <inheritdoc cref="TenantDraft.Warnings"/>
    public List<string> Warnings { get; } = [];

    /// <summary>The steps for each tenant that has to change.</summary>
    public List<PlannedTenant> Tenants { get; } = [];

    /// <summary>Why no topic can get automatic failover; null if topics can.</summary>
    public string? WhyNotAutomatic { get; init; }

    /// <summary>Plans one tenant.</summary>
    /// <param name="index">The tenant's position in the request.</param>
    public void Plan(int index, TenantWish wish)
    {
        // JSON may have null at any place in a list.
        wish ??= new();
        var draft = new TenantDraft(index, wish.Name ?? "", _image, now);
        if (draft.Tenant.Length == 0)
        {
            draft.Problem("", "a tenant needs a name, as `tenant: acme`");
        }
        else if (!_names.Add(draft.Tenant))
        {
            draft.Problem("", $"tenant {draft.Tenant} is described twice: put both together, or choose another name");
        }
        else if (Plan(draft, wish) is { } planned && draft is { Changes.Count: > 0, Problems.Count: 0 })
        {
            Tenants.Add(planned with { Index = index });
        }

        _image = draft.Image;
        Changes.AddRange(draft.Changes);
        Problems.AddRange(draft.Problems);
        Warnings.AddRange(draft.Warnings.Distinct());
    }

    private PlannedTenant? Plan(TenantDraft draft, TenantWish wish)
    {
        var (name, commands) = (draft.Tenant, draft.Commands);
        var account = draft.Image.Tenants.Find(name) is { State: not TenantState.Deleted } existing ? existing : null;
        IReadOnlyList<string> newRegions = [];
        if (PlanAccount() is not { } regions)
        {
            return null;
        }

        var principals = (wish.Credentials ?? []).OfType<string>()
            .Select(credential => KeyValuePair.Create(credential, wish.Principals?.GetValueOrDefault(credential) ?? credential));
        var mistakes = new AclMistakes(draft.Image, name, principals);
        var quotaPlanner = new QuotaPlanner(draft);
        var quotas = quotaPlanner.PlanTenant(wish);
        if (quotas is not null && account is not null)
        {
            commands.Add(quotas);
        }

        if (wish.ApplicationQuotas is { } applications)
        {
            quotaPlanner.PlanApplications(applications, mistakes);
        }

        var firstRule = draft.Changes.Count;
        PlanPolicies("", wish.Policies, "policies");
        foreach (var topic in (wish.Topics ?? []).Where(static topic => topic?.Name is not null))
        {
            PlanPolicies(topic.Name!, topic.Policies, $"topics/{topic.Name}/policies");
        }

        foreach (var (topic, rules) in wish.TopicPolicies ?? [])
        {
            if (topic.Length == 0 || wish.Topics?.Any(other => other?.Name == topic && other.Policies is not null) == true)
            {
                draft.Problem($"topic-policies/{topic}", topic.Length == 0 ? "a topic needs a name" : $"topic {topic} has policies below `topics` too: put both together");
            }
            else
            {
                PlanPolicies(topic, rules, $"topic-policies/{topic}");
            }
        }

        // The policies decide where topics can be. But the plan lists them after the topics.
        var ruleChanges = draft.Changes[firstRule..];
        draft.Changes.RemoveRange(firstRule, ruleChanges.Count);
        var planned = draft.Image.Tenants.Find(name);
        var usable = (regions.Count > 0 ? regions : draft.Image.Regions.Keys).Where(region => DataRegions.Allow(planned, region)).ToList();
        usable.AddRange(usable.Count == 0 ? TopicPolicy.RegionsIn(DataRegions.Of(planned)) : []);
        var bundles = new BundlePlanner(draft, usable, here, WhyNotAutomatic);
        Array.ForEach(wish.Bundles ?? [], bundles.Plan);

        // The topics of an imported cluster exist already, and are adopted where they are.
        var topics = new TopicPlanner(draft, usable, ImportRules.OriginOf(draft.Image, name)?.Region.Name ?? here, WhyNotAutomatic);
        Array.ForEach(wish.Topics ?? [], topics.Plan);
        bundles.CheckTopics();
        var standbys = StandbyPlan.Of(draft, wish.Standbys, isNew: account is null);
        new AclPlanner(draft, mistakes).Plan(wish);
        draft.Changes.AddRange(ruleChanges);
        var credentials = PlanCredentials();

        // An onboarding knows neither settings, nor failover modes, nor bundles, and takes a limited number of topics. The others are created after it.
        var first = topics.Created.Where(t => account is null && t is { Configs.Count: 0, Failover: FailoverMode.Manual } && draft.Image.BundleOfTopic(name, t.Name) is null)
            .Take(OnboardingTopic.MaxPerOnboarding).ToList();
        var start = account is not null ? null : new FederationCommand.StartOnboarding(
            name, regions, wish.Plan, quotas?.Changes ?? [], [.. first.Select(t => new OnboardingTopic(t.Name, t.Partitions, t.Home, t.Mirrors))], "")
        {
            Clusters = wish.Clusters ?? [],
        };
        return new(name, start, commands, [.. topics.Created.Except(first)], credentials, newRegions)
        {
            Standbys = standbys,
            Settings = topics.Settings, Bundles = bundles.Planned, Principals = wish.Principals, HasNoCredentials = wish.Credentials is [],
        };

        List<string> PlanCredentials()
        {
            var created = new List<string>();
            foreach (var credential in (wish.Credentials ?? []).Select(static c => c ?? "").Distinct())
            {
                // The onboarding of a new tenant creates its first credential.
                var wanted = wish.Principals?.GetValueOrDefault(credential);
                var present = account?.Credentials.GetValueOrDefault(credential)?.Principal ?? (account is null && credential == Onboarding.TenantOnboarder.CredentialName ? credential : null);
                if (present is not null && present != (wanted ?? present))
                {
                    draft.Problem($"credentials/{credential}", $"credential {credential} signs in as {present}, which cannot be changed. Write {present}, or choose another name");
                }
                else if (present is null && draft.Try($"credentials/{credential}", new FederationCommand.CreateCredential(name, credential, wanted ?? credential, Placeholder)))
                {
                    created.Add(credential);
                    draft.Note(Add, $"credential {credential}", now: wanted is null ? null : $"principal {wanted}");
                }
            }

            return created;
        }

        // Plans the tenant itself. Returns the regions that it may use afterwards (empty: all), or null if the change is not possible.
        IReadOnlyList<string>? PlanAccount()
        {
            foreach (var region in (wish.Regions ?? []).Where(region => region is null || !draft.Image.Regions.ContainsKey(region)))
            {
                draft.Problem($"regions/{region}", $"'{region}' is not a region here{Spelling.Hint(region ?? "", [.. draft.Image.Regions.Keys])}");
                return null;
            }

            IReadOnlyList<string> wanted = wish.Regions ?? (IReadOnlyList<string>?)account?.Regions ?? [];
            if (account is null)
            {
                if (!draft.Try("", new FederationCommand.CreateTenant(name, wanted, wish.Plan) { Clusters = wish.Clusters ?? [] }))
                {
                    return null;
                }

                draft.Note(Add, "tenant", now: $"{(wish.Plan is null ? "no plan" : $"plan {wish.Plan}")}, {Text(wanted)}"
                    + (wish.Clusters is { Length: > 0 } named ? $", on {string.Join(", ", named)}" : ""));
                return wanted;
            }

            foreach (var why in (wish.Clusters ?? []).Select(cluster => TenantPlacements.WhyNotOn(draft.Image, account.Id, cluster)).OfType<string>())
            {
                draft.Problem("clusters", why);
            }

            var change = new FederationCommand.ChangeTenant(name, wanted, wish.Plan ?? account.Plan);
            var old = account;
            if (!draft.Try("", change))
            {
                return null;
            }

            if (!old.Regions.SequenceEqual(wanted))
            {
                draft.Note(Change, "regions", Text(old.Regions), Text(wanted));
                newRegions = [.. (wanted.Count > 0 ? wanted : draft.Image.Regions.Keys).Where(region => !old.Regions.IsEmpty && !old.Regions.Contains(region))];
            }

            if (old.Plan != change.Plan)
            {
                draft.Note(Change, "plan", old.Plan ?? "none", change.Plan);
            }

            if (!old.Regions.SequenceEqual(wanted) || old.Plan != change.Plan)
            {
                commands.Add(change);
            }

            return wanted;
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
                    draft.Problem($"{path}/{rule}", why);
                    return;
                }
            }

            var present = PolicyText.Describe(account?.Policies.GetValueOrDefault(topic) ?? TopicPolicy.None);
            var rules = new Dictionary<string, string>();
            foreach (var (rule, value) in wanted.Where(rule => !rules.TryAdd(Choice.Find(rule.Key, TopicPolicy.Rules)!, rule.Value)))
            {
                draft.Problem($"{path}/{rule}", $"{rule} is set twice, here to {value}");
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
            if (changed.Count > 0 && draft.Try(path, command))
            {
                commands.Add(command);
                foreach (var rule in changed)
                {
                    var (old, value) = (present.GetValueOrDefault(rule), after.GetValueOrDefault(rule));
                    draft.NoteValue($"policy {rule}{(topic.Length > 0 ? $" of topic {topic}" : "")}", old, value);
                }
            }
        }
    }

    /// <summary>A placeholder for a password that is generated later. The plan only checks the credential's name.</summary>
    private static CredentialSecrets Placeholder { get; } = GeneratedPassword.Derive(GeneratedPassword.New());

    private static string Text(IReadOnlyCollection<string> regions) => regions.Count == 0 ? "all regions" : $"regions {string.Join(", ", regions)}";
}
