using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;

namespace Federation.Core.Tenancy.Policies;

/// <summary>The control ledger's rules for policies. A part of <see cref="TenantRules"/>. Pure.</summary>
internal static class PolicyRules
{
    /// <summary>Topics of one tenant with rules of their own. Every gateway holds all of them in memory.</summary>
    private const int MaxTopics = 1_000;

    private const int MaxNamesChars = 1_000;

    public static Decision<FederationRecord, FederationReply> Decide(
        FederationImage image, TenantAccount account, FederationCommand.SetPolicy set)
    {
        if ((WhyInvalid(account, set) ?? WhyInvalidRegions(image, set)) is { } why)
        {
            return new([], FederationReply.Refused(FederationError.Invalid, why));
        }

        var before = account.Policies.GetValueOrDefault(set.Topic, TopicPolicy.None);
        var after = set.Rules.Or(set.Removed.Aggregate(before, static (policy, rule) => policy.Without(rule)));
        var record = new FederationRecord.PolicySet(set.Tenant, set.Topic, after);
        if (WhyContradictory(Apply(account, record)) is { } contradiction)
        {
            return new([], FederationReply.Refused(FederationError.Invalid, contradiction));
        }

        return new(after == before ? [] : [record], new FederationReply(FederationError.None));
    }

    public static TenantAccount Apply(TenantAccount account, FederationRecord.PolicySet set) => account with
    {
        Policies = set.Policy == TopicPolicy.None ? account.Policies.Remove(set.Topic) : account.Policies.SetItem(set.Topic, set.Policy),
    };

    private static string? WhyInvalid(TenantAccount account, FederationCommand.SetPolicy set) =>
        set.Topic.Length > 0 && FederationLedger.WhyIllegalTopic(set.Tenant, set.Topic) is { } why ? why
        : set.Rules is { MaxBatchBytes: <= 0 } or { MaxRecordBytes: <= 0 } or { MaxRetentionMs: <= 0 } ? "a limit is a number from 1"
        : set.Topic.Length > 0 && set.Rules.Names is not null ? $"{TopicPolicy.NamesRule} is a rule for the whole tenant: leave out the topic"
        : set.Rules.Names is { } names && !IsPattern(names)
            ? $"'{names[..Math.Min(names.Length, MaxNamesChars)]}' are not names of topics: write for example orders-*,billing-*, with at most {MaxNamesChars} characters"
        : set.Topic.Length > 0 && account.Policies.Count > MaxTopics && !account.Policies.ContainsKey(set.Topic)
            ? $"at most {MaxTopics} topics of a tenant can have rules of their own: set rules for the whole tenant, "
                + "or remove the rules of deleted topics"
        : null;

    private static string? WhyInvalidRegions(FederationImage image, FederationCommand.SetPolicy set)
    {
        if (set.Topic.Length > 0 && set.Rules.DataRegions is not null)
        {
            return $"{TopicPolicy.DataRegionsRule} is a rule for the whole tenant: leave out the topic";
        }

        var named = TopicPolicy.RegionsIn(set.Rules.Mirrors).Concat(set.Rules.DataRegions?.Split(',') ?? []);
        return named.FirstOrDefault(region => !image.Regions.ContainsKey(region)) is { } unknown ? image.UnknownRegion(unknown) : null;
    }

    private static string? WhyContradictory(TenantAccount account) => (
        from policy in account.Policies
        from region in TopicPolicy.RegionsIn(policy.Value.Mirrors)
        where !DataRegions.Allow(account, region)
        let whose = policy.Key.Length > 0 ? $" of topic {policy.Key}" : ""
        select $"the rule {TopicPolicy.MirrorsRule}{whose} names {region}, which {TopicPolicy.DataRegionsRule} forbids: change one of them")
        .FirstOrDefault();

    private static bool IsPattern(string names) =>
        names.Length <= MaxNamesChars && names.Split(',').All(static name => name.Length > 0 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '*'));
}
