using Federation.Core.Tenancy.Accounts;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for adding partitions. The ledger decides, the home's cluster adds the partitions, and then the mirrors do. All regional topics of an
/// active-active topic get the same number. A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class PartitionRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AddPartitions add)
    {
        var whole = image.ActiveActive.Values.FirstOrDefault(topic => topic.Tenant.Name == add.Tenant && (topic.Name == add.Name || topic.RegionalNames.Contains(add.Name)));
        var names = whole is null ? [add.Name] : whole.RegionalNames.ToList();
        var topics = names.Select(name => image.Topics.GetValueOrDefault(QualifiedName.Of(add.Tenant, name))).OfType<FederatedTopic>().ToList();
        if (topics.Count < names.Count)
        {
            return Refuse(FederationError.NotFound, $"tenant {add.Tenant} has no federated topic {add.Name}");
        }

        if (topics.Exists(static topic => topic.IsSchemaLog))
        {
            return Refuse(FederationError.Invalid, $"Topic '{add.Name}' is the log of the schema registry, which needs exactly one partition.");
        }

        if (topics.Exists(static topic => topic.IsCommitLog))
        {
            return Refuse(FederationError.Invalid, $"Topic '{add.Name}' is the commit log of a bundle, which needs exactly one partition.");
        }

        // The regional topics may have different numbers of partitions. The command must exceed the smallest.
        var present = topics.Min(static topic => topic.Partitions);
        if (add.Partitions <= present)
        {
            return Refuse(FederationError.Invalid, add.Partitions == present
                ? $"Topic already has {present} partition(s)."
                : $"The topic {add.Name} currently has {present} partition(s); {add.Partitions} would not be an increase.");
        }

        if (add.Partitions > Limits.MaxPartitionsPerRequest)
        {
            return Refuse(FederationError.Invalid, $"a topic has at most {Limits.MaxPartitionsPerRequest} partitions, not {add.Partitions}");
        }

        // A move compares the end offsets of all partitions, so their number must not change during it.
        return topics.Find(static topic => topic.Move is not null) is { Move: { } move } moving
            ? Refuse(FederationError.Conflict, $"topic {moving.Name} is moving to {move.To}; add partitions afterwards")
            : new(
                [.. topics.Where(topic => topic.Partitions < add.Partitions).Select(topic => new FederationRecord.PartitionsAdded(add.Tenant, topic.Name, add.Partitions))],
                new FederationReply(FederationError.None, Topic: topics.First(topic => topic.Partitions == present) with { Partitions = add.Partitions }));
    }

    /// <summary>
    /// Why more partitions need the operator's consent; null if they do not. A request that is repeated with its idempotency key would go
    /// to other partitions, and Apache Kafka can be asked for a key only by listing all of them. It keeps them for a day.
    /// </summary>
    public static string? WhyKeysRepeat(FederationImage image, string tenant, string name, long nowMs)
    {
        var (days, whole) = (UseRules.DaysOf(image, tenant, UseKind.Key), ActiveActiveTopic.WholeOf(image, new(tenant), name) ?? name);
        var names = image.ActiveActive.GetValueOrDefault(QualifiedName.Of(tenant, whole))?.RegionalNames.Append(whole) ?? [name];
        return !names.Any(one => days.TryGetValue(one, out var day) && day >= UseRules.DayOf(nowMs) - 1) ? null
            : $"topic {name} is on Apache Kafka, and has got idempotency keys today or yesterday. A request that is repeated after the "
                + "topic has grown would be stored twice. Pause these writers, and run `fed topic alter` with --accept-duplicates";
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.PartitionsAdded added) =>
        image.Topics.TryGetValue(QualifiedName.Of(added.Tenant, added.Name), out var topic) && topic.Partitions < added.Partitions
            ? image.WithTopic(topic with { Partitions = added.Partitions })
            : image;

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
