using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Grants;

/// <summary>Refuses what other commands would do to shared topics. Pure.</summary>
internal static class GrantConflicts
{
    /// <summary>Looks at the records of a decision, so that it covers every command.</summary>
    public static Decision Check(FederationImage image, FederationCommand command, Decision decision) =>
        !image.Grants.IsEmpty
        && decision.Records.Select(one => WhyRefused(image, command, one)).OfType<string>().FirstOrDefault() is { } why
            ? new([], FederationReply.Refused(FederationError.Conflict, why))
            : decision;

    /// <summary>Why a tenant cannot give a topic this name; null if no shared topic has it.</summary>
    public static string? WhyTaken(FederationImage image, string tenant, string name) =>
        image.AttachedAs(tenant, name) is { } grant ? $"{name} is the name of the shared topic {grant.Owner}/{grant.Topic}" : null;

    /// <summary>Why a tenant's policy forbids it to grant a topic, or to attach one under this name; null if it does not.</summary>
    public static string? WhyForbidden(FederationImage image, string tenant, string topic) =>
        image.Tenants.Find(tenant) is { } account && Forbids(image, account, topic)
        ? $"tenant {account.Id} has the policy {TopicPolicy.SharingRule}=off for {topic}. "
            + $"An operator can change it with `fed policy set {account.Id}/{topic} {TopicPolicy.SharingRule}=on`"
        : null;

    private static bool Forbids(FederationImage image, TenantAccount account, string topic) =>
        account.PolicyOf(topic, ActiveActiveTopic.WholeOf(image, account.Id, topic)).Sharing == false;

    private static string? WhyRefused(FederationImage image, FederationCommand command, FederationRecord record) => record switch
    {
        FederationRecord.TopicCreated topic => WhyTaken(image, topic.Tenant, topic.Name),
        FederationRecord.RegionsJoined topic => WhyTaken(image, topic.Tenant, topic.Name),
        FederationRecord.TopicLeaving topic
            when command is FederationCommand.DeleteTopic { EndsGrants: false } or FederationCommand.PartRegions { EndsGrants: false } =>
            WhyKept(image, topic.Tenant, topic.Name),
        FederationRecord.PolicySet set when image.Tenants.Find(set.Tenant) is { } account =>
            WhyBroken(image, PolicyRules.Apply(account, set)),
        FederationRecord.BundleSet set =>
            WhyBundled(new(new(set.Tenant), set.Name, set.Prefix, [.. set.Topics]), image.GrantsTo(set.Tenant)),
        FederationRecord.GrantSet { Grant: { Alias: { } alias } grant } when image.BundleOfTopic(grant.Reader, alias) is { } bundle =>
            WhyBundled(bundle, [grant]),
        _ => null,
    };

    private static string? WhyBundled(FederatedBundle bundle, IEnumerable<TopicGrant> grants) =>
        grants.FirstOrDefault(grant => grant.Alias is { } alias && bundle.Covers(alias)) is { } covered
            ? $"{covered.Alias} would be in bundle {bundle.Name}, but only its owner moves a shared topic: attach it under another name"
            : null;

    private static string? WhyKept(FederationImage image, string tenant, string name)
    {
        string[] readers = [.. from grant in image.GrantsOf(QualifiedName.Of(tenant, name)) where grant.Alias != null select grant.Reader];
        return readers.Length == 0 ? null : $"topic {name} is read by {string.Join(", ", readers)}: "
            + $"first end that with `fed topic revoke {name} --tenant {tenant} --from {readers[0]}`";
    }

    /// <summary>A policy ends no sharing, because that would stop another tenant's applications as a side effect.</summary>
    private static string? WhyBroken(FederationImage image, TenantAccount account)
    {
        var tenant = account.Id.Name;
        if (image.AllGrants().FirstOrDefault(grant => grant.Owner == tenant && Forbids(image, account, grant.Topic)) is { } given)
        {
            return $"topic {given.Topic} is granted to {given.Reader}: "
                + $"first end that with `fed topic revoke {given.Topic} --tenant {tenant} --from {given.Reader}`";
        }

        return image.GrantsTo(tenant).FirstOrDefault(grant => grant.Alias is { } alias && Forbids(image, account, alias)) is { } attached
            ? $"{attached.Alias} is a shared topic: first end that with `fed topic detach {attached.Alias} --tenant {tenant}`"
            : null;
    }
}
