using System.Collections.Immutable;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Bundles;

/// <summary>
/// The control ledger's rules for creating, changing and deleting bundles. A name belongs to at most one bundle, and a topic that joins one gets its mirrors and its failover mode.
/// <see cref="MemberRules"/> keeps the members together afterwards. Pure.
/// </summary>
internal static class BundleRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.CreateBundle create, Now now)
    {
        if (!TenantId.IsLegal(create.Name))
        {
            return Refuse(FederationError.Invalid, $"'{create.Name}' is not a bundle's name: {FederationLedger.Names}");
        }

        var placement = new FederationCommand.CreateTopic(create.Tenant, create.Name, 1, create.Home, create.Mirrors, new Dictionary<string, string>()) { Failover = create.Failover };
        if ((FederationLedger.WhyIllegal(image, placement) ?? WhyIllegalPrefix(create.Tenant, create.Prefix)) is { } illegal)
        {
            return Refuse(FederationError.Invalid, illegal);
        }

        if (create.Mirrors.Prepend(create.Home).Select(region => Importing.ImportRules.WhyNoBundle(image.ClusterOf(new(region), new(create.Tenant))))
            .FirstOrDefault(static why => why is not null) is { } imported)
        {
            return Refuse(FederationError.Invalid, imported);
        }

        if (image.FindBundle(create.Tenant, create.Name) is { } existing)
        {
            return Refuse(FederationError.Conflict, $"bundle {create.Name} exists: prefix {existing.Prefix}, home {image.LogOf(existing).Home}");
        }

        if (image.BundlesOf(create.Tenant).Length >= Limits.MaxBundlesPerTenant)
        {
            return Refuse(FederationError.Invalid, $"a tenant has at most {Limits.MaxBundlesPerTenant} bundles");
        }

        var bundle = new FederatedBundle(new(create.Tenant), create.Name, create.Prefix, Sorted(create.Topics));
        if (image.Leaving.ContainsKey(bundle.LogClusterName)
            || create.Mirrors.Prepend(create.Home).Any(region => LeftoverRules.WhyTaken(image, new(region), bundle.LogClusterName) is not null))
        {
            return Refuse(FederationError.Conflict, $"a bundle with the prefix {create.Prefix} was deleted, and its commit log is still being removed from the clusters; try again");
        }

        var created = new FederationRecord.TopicCreated(create.Tenant, bundle.LogName, 1, create.Home, create.Mirrors, FencingEpoch: 1, FederatedBundle.LogConfigs());
        var (log, mode) = (FederationLedger.TopicOf(created), new FederationRecord.FailoverSet(create.Tenant, bundle.LogName, create.Failover, now.WallMs));
        return create.Failover == log.Failover ? Set(image, bundle, log, [created], now) : Set(image, bundle, LeaseRules.Apply(log, mode), [created, mode], now);
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AlterBundle alter, Now now)
    {
        if (image.FindBundle(alter.Tenant, alter.Name) is not { } bundle)
        {
            return NotFound(alter.Tenant, alter.Name);
        }

        if (alter.Removed.Where(name => !bundle.Topics.Contains(name) || alter.Added.Contains(name)).ToList() is [var wrong, ..])
        {
            return Refuse(
                FederationError.Invalid,
                alter.Added.Contains(wrong) ? $"topic {wrong} is both added and removed"
                : wrong is not null && bundle.Covers(wrong) ? $"topic {wrong} is in bundle {bundle.Name} because of its name, and cannot be removed from it"
                : $"bundle {bundle.Name} has no topic {wrong}");
        }

        var topics = Sorted(bundle.Topics.Except(alter.Removed).Concat(alter.Added));
        return topics.SequenceEqual(bundle.Topics) ? Unchanged(image.LogOf(bundle))
            : WhyMoving(image, bundle) is { } moving ? Refuse(FederationError.Conflict, moving)
            : Set(image, bundle with { Topics = topics }, image.LogOf(bundle), [], now);
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.DeleteBundle delete) =>
        image.FindBundle(delete.Tenant, delete.Name) is not { } bundle ? NotFound(delete.Tenant, delete.Name)
        : WhyMoving(image, bundle) is { } moving ? Refuse(FederationError.Conflict, moving)
        : new([new FederationRecord.TopicLeaving(delete.Tenant, bundle.LogName)], new FederationReply(FederationError.None, Topic: image.LogOf(bundle)));

    public static FederationImage Apply(FederationImage image, FederationRecord.BundleSet set)
    {
        var bundle = new FederatedBundle(new(set.Tenant), set.Name, set.Prefix, [.. set.Topics]) { ChangedMs = set.ChangedMs };
        return image.Topics.ContainsKey(bundle.LogClusterName)
            ? With(image, set.Tenant, image.BundlesOf(set.Tenant).Where(other => other.Name != set.Name).Append(bundle))
            : image;
    }

    /// <summary>The ledger without the bundle whose commit log is deleted. Other topics change nothing.</summary>
    public static FederationImage Without(FederationImage image, FederatedTopic deleted) =>
        deleted.IsCommitLog ? With(image, deleted.Tenant.Name, image.BundlesOf(deleted.Tenant.Name).Where(bundle => bundle.LogName != deleted.Name)) : image;

    /// <summary>Why no topic can join or leave a bundle now; null if one can.</summary>
    public static string? WhyMoving(FederationImage image, FederatedBundle bundle) =>
        image.IsMoving(bundle) ? $"bundle {bundle.Name} is moving to {image.LogOf(bundle).Move!.To}; try again afterwards" : null;

    public static string TooManyMembers(FederatedBundle bundle) => $"bundle {bundle.Name} can have at most {Limits.MaxBundleTopics} topics";

    public static string NotActiveActive(FederatedBundle bundle, string topic) =>
        $"the active-active topic {topic} cannot be in bundle {bundle.Name}, because a bundle has one home: choose names that keep them apart";

    private static Decision<FederationRecord, FederationReply> NotFound(string tenant, string name) => Refuse(FederationError.NotFound, $"tenant {tenant} has no bundle {name}");

    // JSON may have null instead of a name.
    private static ImmutableArray<string> Sorted(IEnumerable<string> names) => [.. names.Select(static name => name ?? "").Distinct().Order(StringComparer.Ordinal)];

    private static FederationImage With(FederationImage image, string tenant, IEnumerable<FederatedBundle> bundles) => image with
    {
        Bundles = bundles.OrderBy(static bundle => bundle.Name, StringComparer.Ordinal).ToImmutableArray() is { IsEmpty: false } sorted
            ? image.Bundles.SetItem(tenant, sorted)
            : image.Bundles.Remove(tenant),
    };

    /// <summary>Accepts a new or a changed bundle, and gives the topics that join it the mirrors and the failover mode of its commit log.</summary>
    private static Decision<FederationRecord, FederationReply> Set(FederationImage image, FederatedBundle bundle, FederatedTopic log, List<FederationRecord> records, Now now)
    {
        var tenant = bundle.Tenant.Name;
        var members = image.TopicsOf(bundle.Tenant).Where(topic => !topic.IsCommitLog && bundle.Covers(topic.Name)).ToList();
        if ((Math.Max(members.Count, bundle.Topics.Length) > Limits.MaxBundleTopics ? TooManyMembers(bundle) : WhyIllegalTopics(bundle)) is { } illegal)
        {
            return Refuse(FederationError.Invalid, illegal);
        }

        if (WhyShared(image, bundle) is { } shared)
        {
            return Refuse(FederationError.Conflict, shared);
        }

        foreach (var topic in members.Where(topic => image.BundleOf(topic) is null))
        {
            if (WhyNotJoined(image, bundle, log, topic) is { } why)
            {
                return Refuse(FederationError.Conflict, why);
            }

            if ((!log.HasCut() || log.Mirrors.Add(log.Home).Any(topic.IsOnKafka)) && RpoRules.Applies(topic.Configs))
            {
                return Refuse(FederationError.Conflict, $"topic {topic.Name} has rpo.max, and {CutRules.NeedsCut}");
            }

            records.AddRange(log.Mirrors.Except(topic.Mirrors).Select(mirror => new FederationRecord.MirrorAdded(tenant, topic.Name, mirror.Name)));
            if (topic.Failover != log.Failover)
            {
                records.Add(new FederationRecord.FailoverSet(tenant, topic.Name, log.Failover, now.WallMs));
            }
        }

        return new([.. records, new FederationRecord.BundleSet(tenant, bundle.Name, bundle.Prefix, bundle.Topics, now.WallMs)], new FederationReply(FederationError.None, Topic: log));
    }

    /// <summary>Names that begin with an underscore are those of internal topics, such as the log of the schema registry. The prefix is a part of the commit log's name.</summary>
    private static string? WhyIllegalPrefix(string tenant, string prefix) =>
        Limits.MaxTopicNameChars - QualifiedName.Of(tenant, FederatedBundle.LogPrefix).Length is var most && prefix.Length > most ? $"a bundle's prefix can have at most {most} characters"
        : prefix is "" or ['_', ..] || TopicFork.IsNameOfFork(prefix) || FederationLedger.WhyIllegalTopic(tenant, new string('x', FederatedBundle.LogPrefix.Length) + prefix) is not null
            ? "a bundle needs a prefix, such as billing-, with which a topic's name can begin: ASCII letters and digits, '.', '-', and '_' except at the start"
            : null;

    private static string? WhyIllegalTopics(FederatedBundle bundle) => bundle.Topics
        .Select(name => name == FederatedTopic.SchemaLogName ? $"{name} is the log of the schema registry, which cannot be in a bundle"
            : TopicFork.IsNameOfFork(name) ? $"{name} is the name of a fork, which cannot be in a bundle"
            : FederationLedger.WhyIllegalTopic(bundle.Tenant.Name, name))
        .FirstOrDefault(static why => why is not null);

    /// <summary>Which name of the bundle also belongs to another bundle or to an active-active topic; null if none does.</summary>
    private static string? WhyShared(FederationImage image, FederatedBundle bundle)
    {
        foreach (var other in image.BundlesOf(bundle.Tenant.Name).Where(other => other.Name != bundle.Name))
        {
            if (bundle.Prefix.StartsWith(other.Prefix, StringComparison.Ordinal) || other.Prefix.StartsWith(bundle.Prefix, StringComparison.Ordinal))
            {
                return $"the prefix {bundle.Prefix} overlaps with {other.Prefix} of bundle {other.Name}: a name can belong to only one bundle";
            }

            if ((bundle.Topics.FirstOrDefault(other.Covers) ?? other.Topics.FirstOrDefault(bundle.Covers)) is { } topic)
            {
                return $"topic {topic} is in bundle {other.Name}, and can be in only one";
            }
        }

        return image.ActiveActive.Values.FirstOrDefault(whole => whole.Tenant == bundle.Tenant && whole.AllNames().Append(whole.Name).Any(bundle.Covers)) is { } covered
            ? NotActiveActive(bundle, covered.Name)
            : null;
    }

    private static string? WhyNotJoined(FederationImage image, FederatedBundle bundle, FederatedTopic log, FederatedTopic topic) =>
        topic.Move is { } move ? move.IsCancelled ? NotConfirmed(topic) : $"the home of topic {topic.Name} is moving to {move.To}; try again afterwards"
        : topic.Home != log.Home
            ? $"the home of topic {topic.Name} is {topic.Home}, and that of bundle {bundle.Name} is {log.Home}: first run `fed topic move {Phrases.Arguments(topic)} --to {log.Home}`"
        : topic.Mirrors.Except(log.Mirrors).ToList() is [var other, ..]
            ? $"topic {topic.Name} has a mirror in {other}: give bundle {bundle.Name} one with --mirror {other}, or first run `fed mirror remove {Phrases.Arguments(topic)} --region {other}`"
        : log.Mirrors.Except(topic.Mirrors).Select(mirror => MirrorRemovalRules.WhyNotAdded(image, topic, mirror)).FirstOrDefault(static why => why is not null);
}
