using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire.Messages;
using BucketTopic = Protocol.Wire.Messages.DescribeBucketResponse.BucketTopic;

namespace Federation.Core.Restoring;

/// <summary>What `fed restore` does with a topic.</summary>
public enum RestoreState
{
    /// <summary>The cluster lacks it, and the bucket has its newest records. Or it is a mirror that has fewer records than the bucket.</summary>
    Restorable,

    /// <summary>The region is rebuilding it.</summary>
    Restoring,

    Restored,

    /// <summary>The cluster has it.</summary>
    Present,

    /// <summary>Another region has newer records, and this one gets them by itself.</summary>
    Elsewhere,

    /// <summary>The topic or its tenant was deleted, and the lost cluster could not delete the objects.</summary>
    Deleted,

    /// <summary>An operator has to remove the reason first.</summary>
    Refused,

    /// <summary>Neither the cluster, nor the bucket, nor another region has it.</summary>
    Lost,
}

/// <summary>The decision about one topic.</summary>
/// <param name="Stored">What the bucket has. For a lost topic, it has only the name and the id.</param>
/// <param name="Federated">The ledger's topic with this id; null if there is none.</param>
public sealed record RestoreStep(BucketTopic Stored, FederatedTopic? Federated, RestoreState State, string? Reason = null)
{
    /// <summary>The settings with which the newest manifest was written, without the hidden ones.</summary>
    public ImmutableSortedDictionary<string, string> StoredConfigs =>
        Stored.Configs.Where(static config => !config.IsHidden).ToImmutableSortedDictionary(static config => config.Name, static config => config.Value, StringComparer.Ordinal);
}

/// <summary>Decides which topics a region rebuilds from its bucket. It never replaces a topic, and never goes back behind another region's records. Pure.</summary>
/// <param name="isTenant">Whether a tenant with this name exists.</param>
public sealed class RestorePlan(RegionId region, FederationImage image, DescribeBucketResponse bucket, Func<string, bool> isTenant)
{
    private readonly Dictionary<Guid, FederatedTopic> _federated =
        image.Topics.Values.Where(static topic => topic.HomeId is not null).DistinctBy(static topic => topic.HomeId).ToDictionary(static topic => topic.HomeId!.Value);

    private readonly HashSet<Guid> _deleted =
        [.. image.Leaving.Values.SelectMany(static topic => topic.Ids), .. image.DeletedTopics.Select(static topic => topic.Id)];

    /// <summary>Whether the operator restores only topics that the command names.</summary>
    public bool AreTopicsNamed { get; init; }

    /// <summary>Whether the operator accepts that only a part of a transaction returns.</summary>
    public bool SplitsTransactions { get; init; }

    /// <summary>The ids of the topics about which the region's cluster has to be asked.</summary>
    public List<Guid> Ids => [.. bucket.Topics.Select(static topic => topic.TopicId).Union(Homes().Select(static topic => topic.HomeId!.Value))];

    /// <summary>The other regions that have to be asked, each with the ids of its topics.</summary>
    public ILookup<RegionId, Guid> Questions => Homes().SelectMany(static topic => topic.Replicas().Select(other => (other, Id: topic.HomeId!.Value)))
        .Concat(bucket.Topics.Select(stored => _federated.GetValueOrDefault(stored.TopicId)).OfType<FederatedTopic>().Where(topic => topic.Mirrors.Contains(region))
            .Select(static topic => (other: topic.Home, Id: topic.HomeId!.Value)))
        .ToLookup(static question => question.other, static question => question.Id);

    /// <summary>The decisions about all topics that the bucket has or the region has lost, by name.</summary>
    /// <param name="names">The names of the cluster's topics.</param>
    /// <param name="replicas">The replicas of this region and of the others that have answered, by topic id.</param>
    /// <param name="chosenIds">The topics that the operator has named by their ids.</param>
    public List<RestoreStep> Decide(IReadOnlySet<string> names, IReadOnlyDictionary<RegionId, Dictionary<Guid, ReplicaState>> replicas, IReadOnlySet<Guid> chosenIds)
    {
        var stored = bucket.Topics.Select(static topic => topic.TopicId).ToHashSet();
        var steps = bucket.Topics.Select(topic => Decide(topic, names, replicas)).Concat(Homes()
            .Where(topic => !stored.Contains(topic.HomeId!.Value) && !replicas[region].ContainsKey(topic.HomeId.Value) && topic.Replicas().IsEmpty)
            .Select(static topic => new RestoreStep(
                new() { TopicId = topic.HomeId!.Value, Name = topic.ClusterName }, topic, RestoreState.Lost, "the bucket has none of its records, and it has no mirror"))).ToList();

        // Topics that are not federated can have had the same name one after the other.
        var namesakes = steps.Where(static step => step.State == RestoreState.Restorable).ToLookup(static step => step.Stored.Name, static step => step.Stored.TopicId);
        return
        [
            .. steps.Select(step => step.State == RestoreState.Restorable && namesakes[step.Stored.Name].Count() > 1
                    && !namesakes[step.Stored.Name].Where(chosenIds.Contains).SequenceEqual([step.Stored.TopicId])
                    ? step with { State = RestoreState.Refused, Reason = $"the bucket has several topics with this name. To choose this one, run `fed restore {step.Stored.TopicId:N}`" }
                    : step)
                .Select(step => WhyConsentIsNeeded(step, replicas[region]) is { } why
                    ? step with { State = RestoreState.Refused, Reason = why } : step)
                .OrderBy(static step => step.Stored.Name, StringComparer.Ordinal).ThenBy(static step => step.Stored.TopicId),
        ];
    }

    /// <summary>Whether the bucket has records after the end of one of the replica's partitions.</summary>
    private static bool IsBehind(ReplicaState replica, BucketTopic stored) =>
        replica.Ends.Where((end, i) => end >= 0 && stored.Partitions.ElementAtOrDefault(i) is { IsDamaged: false } partition && partition.EndOffset > end).Any();

    private static string? WhyShorter(BucketTopic stored) => stored.Partitions.FindIndex(static partition => partition.Missing.Exists(range => range.To > partition.EndOffset)) is >= 0 and var i
        ? $"the newest objects of partition {i} are missing. Unless you put them back before the restore, the log ends before them, and new records get their offsets" : null;

    /// <summary>A mirror gets the rest from its home, and a restore that has begun was agreed to. The cluster has both.</summary>
    private string? WhyConsentIsNeeded(RestoreStep step, Dictionary<Guid, ReplicaState> own)
    {
        if (step.State != RestoreState.Restorable || own.ContainsKey(step.Stored.TopicId))
        {
            return null;
        }

        if (step.Federated is null && !AreTopicsNamed)
        {
            var (tenant, name) = QualifiedName.Parse(step.Stored.Name);
            return $"only the lost cluster knew whether this topic was deleted. If it was not, run `fed restore {name} --tenant {tenant}`";
        }

        return !SplitsTransactions && step.Stored.Partitions.Exists(static partition => partition.HasTransactions)
            ? "it has transactions, and the bucket may have only a part of the last ones, because partitions are uploaded at different "
                + "times. To restore it all the same, add --split-transactions"
            : null;
    }

    private IEnumerable<FederatedTopic> Homes() => _federated.Values.Where(topic => topic.Home == region);

    private RestoreStep Decide(BucketTopic stored, IReadOnlySet<string> names, IReadOnlyDictionary<RegionId, Dictionary<Guid, ReplicaState>> replicas)
    {
        var (topic, own) = (_federated.GetValueOrDefault(stored.TopicId), replicas[region].GetValueOrDefault(stored.TopicId));
        var (tenant, objects) = (QualifiedName.Parse(stored.Name).Tenant, $"Its objects are below topics/{stored.TopicId:N}/");

        // A topic that is not federated is a mirror of its own region only while its restore is unfinished.
        var (state, reason) = topic is { Move.IsRestore: true } && topic.Home == region ? (RestoreState.Restoring, null)
            : topic is not null && own is not null && IsRestorableMirror(topic, own, replicas.GetValueOrDefault(topic.Home)?.GetValueOrDefault(stored.TopicId), stored)
                ? (RestoreState.Restorable, null)
            : own is not null && (topic is not null || own.Source != region.Name) ? (RestoreState.Present, null)
            : topic is not null && topic.Home != region ? (RestoreState.Elsewhere, $"its home is {topic.Home}, which has the newest records")
            : stored.Name.Length == 0 || stored.Partitions.Exists(static partition => partition.IsDamaged) ? (RestoreState.Refused,
                $"a manifest is damaged or missing. Put an earlier version back, or give that partition up by deleting its objects. {objects}")
            : _deleted.Contains(stored.TopicId) || (topic is null && image.Topics.ContainsKey(stored.Name)) ? (RestoreState.Deleted, $"the topic was deleted. {objects}")
            : image.Tenants.Find(tenant) is { State: Tenancy.Accounts.TenantState.Deleted } ? (RestoreState.Deleted, $"its tenant was deleted. {objects}")
            : !isTenant(tenant) ? (RestoreState.Refused, $"there is no tenant {tenant}; create it first")
            : own is null && names.Contains(stored.Name)
                ? (RestoreState.Refused, "the cluster has another topic with this name, which a client may have created. Save its records, and delete it with a Kafka client")
            : topic is null ? (RestoreState.Restorable, (string?)null)
            : CompareWithMirrors(topic, stored, replicas);
        return new(stored, topic, state, state == RestoreState.Restorable ? WhyShorter(stored) : reason);
    }

    /// <summary>
    /// A mirror that has lost its disks cannot catch up if its home has lost objects too. It must not restore records after the home's end, because a failover has removed those.
    /// </summary>
    private bool IsRestorableMirror(FederatedTopic topic, ReplicaState own, ReplicaState? home, BucketTopic stored) =>
        topic.Mirrors.Contains(region) && !topic.IsCutDue(region) && own.Source == topic.Home.Name && IsBehind(own, stored) && home is { IsComplete: true } && !IsBehind(home, stored);

    private (RestoreState, string?) CompareWithMirrors(FederatedTopic topic, BucketTopic stored, IReadOnlyDictionary<RegionId, Dictionary<Guid, ReplicaState>> replicas)
    {
        var answers = topic.Replicas().Where(other => !image.RemovedRegions.ContainsKey(other.Name))
            .Select(other => (Region: other, HasAnswered: replicas.ContainsKey(other), Replica: replicas.GetValueOrDefault(other)?.GetValueOrDefault(stored.TopicId))).ToList();
        foreach (var (other, _, replica) in answers)
        {
            if (replica?.Ends.Where((_, i) => replica.UsableEnd(topic.CutOf(other), i) > (stored.Partitions.ElementAtOrDefault(i)?.EndOffset ?? 0)).Any() == true)
            {
                return (RestoreState.Elsewhere, $"{other} has newer records than the bucket. {region} gets the topic back by itself, with these records");
            }
        }

        return answers.FindIndex(static answer => !answer.HasAnswered || answer.Replica is { IsComplete: false }) is >= 0 and var silent
            ? (RestoreState.Refused, $"{answers[silent].Region} does not answer, and may have newer records. Start it. If it is lost too, remove it with "
                + $"`fed region remove {answers[silent].Region} --accept-loss`")
            : (RestoreState.Restorable, null);
    }
}
