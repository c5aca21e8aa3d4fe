using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Removal;
using Kernel.Ids;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>The procedures with which a tenant continues with what another cluster has of it. They copy and delete nothing. Pure.</summary>
internal static class TakeOver
{
    private const int TopicsAtOnce = 8;

    /// <summary>Compares both clusters. Only the one that takes over has to answer.</summary>
    public static IEnumerable<RegionCall> Plan(RegionMachine machine, TenantId tenant, string from, string to, Action<MoveOutlook> result)
    {
        (ClusterTopics? source, ClusterTopics target) = (null, null!);
        var own = All.One(ClusterTopics.ReadComplete(tenant, from, topics => source = topics)) with { MayFail = true };
        yield return All.Calls([own, All.One(ClusterTopics.ReadComplete(tenant, to, topics => target = topics))]);
        var (refusal, notes) = ((string?)null, new List<string>());
        if (target.Topics.Count == 0)
        {
            refusal = $"{to} has no topics of tenant {tenant}";
        }
        else if (source is null)
        {
            notes.Add($"{from} does not answer. What only it has stays there, and is missing for the tenant: {own.Failure?.Message}");
        }
        else
        {
            var (isAhead, last) = (Ahead(target, source).Count > 0, new LastRecords(machine, to, from));
            var comparisons = target.Topics.Values.Select(topic => last.Compare(topic, topic.Logs.Select(static log => log.End)));
            yield return new All(isAhead ? [] : comparisons, TopicsAtOnce) { MayFail = true };
            if (Ahead(source, target).Union(last.Differing).ToList() is { Count: > 0 } left)
            {
                notes.Add($"{from} has further records of {MovePlan.Named(left)}. They stay there, and are missing for the tenant");
                refusal = isAhead || last.Differing.Count > 0 ? null : $"{from} has all that {to} has, and more. Move without --take-over";
            }
        }

        var records = target.Topics.Values.SelectMany(static topic => topic.Logs).Sum(static log => log.End - log.Start);
        result(new(source?.Kind ?? default, target.Kind, target.Topics.Count, records, refusal, notes));
    }

    /// <summary>
    /// Lets the local topics accept writes, and has the ledger forget the copy. <see cref="ReplicaChecks"/> repairs the federated ones,
    /// which first copy from their mirrors what they lack.
    /// </summary>
    public static IEnumerable<RegionCall> Complete(RegionMachine machine, TenantId tenant, OldCopy copy)
    {
        if (copy.Kind == ClusterKind.Federation)
        {
            var present = new ClusterTopics(tenant, copy.Cluster, copy.Kind);
            yield return present.Read();
            var fenced = new Dictionary<string, ReplicaState>();
            var ids = present.Topics.ToDictionary(static topic => topic.Key, static topic => topic.Value.Id);
            yield return All.One(FindFenced(machine, ids, fenced));
            yield return new All(fenced.Values.Select(Promote), TopicsAtOnce);
            foreach (var restore in RestoresOf(machine.Image, machine.Region, copy))
            {
                yield return new Execute(restore);
            }
        }

        // A topic that has failed over since the move began is a mirror now.
        bool IsMirror(MovedTopic entry) => entry.IsMirror
            || (machine.Image.Topics.GetValueOrDefault(entry.Name) is { } now && now.HomeId == entry.Id && now.Home != machine.Region);

        var onKafka = copy.Topics.Values.Where(entry => copy.Kind == ClusterKind.ApacheKafka && !IsMirror(entry));
        yield return new All(onKafka.Select(RestoreSettings), TopicsAtOnce);
        yield return new Execute(new FederationCommand.NoteOldCopyDeleted(tenant.Name, machine.Region, copy.Number));
        yield return new Log($"tenant {tenant} continues with its topics on {copy.Cluster}");
    }

    /// <summary>
    /// The repairs that <see cref="ReplicaChecks"/> would miss. A cluster refuses a second fence in the epoch of a failover, so such a
    /// topic of the copy still looks like a sound home, although it may lack records.
    /// </summary>
    internal static IEnumerable<FederationCommand> RestoresOf(FederationImage image, RegionId region, OldCopy copy) =>
        from entry in copy.Topics.Values
        let topic = image.Topics.GetValueOrDefault(entry.Name)
        where topic?.HomeId == entry.Id && topic.Home == region
            && topic.FencingEpoch == entry.FencingEpoch && topic.LastFailover == entry.FencingEpoch
        select RepairRules.Restore(topic, $"the tenant has taken over the copy on {copy.Cluster}");

    /// <summary>Finds the local topics that refuse writes, because a move has left them as its copies or as its fenced source.</summary>
    /// <param name="ids">The ids of some topics of the cluster, by name.</param>
    public static IEnumerable<RegionCall> FindFenced(
        RegionMachine machine, IReadOnlyDictionary<string, Guid> ids, Dictionary<string, ReplicaState> fenced)
    {
        var local = RegionRemovalRules.AllLocalTopics(machine.Image, machine.Region, tenant: null, ids.Keys).ToDictionary(one => ids[one]);
        var read = new ReadReplicas(null, [.. local.Keys]);
        yield return All.Calls(local.Count == 0 ? [] : [read]);
        foreach (var replica in read.Result?.Where(replica => replica.Source == machine.Region.Name) ?? [])
        {
            fenced[local[replica.TopicId]] = replica;
        }
    }

    /// <summary>An interrupted move has given its copies the settings of a mirror. All others are the source's last ones.</summary>
    private static IEnumerable<RegionCall> RestoreSettings(MovedTopic entry)
    {
        var kafka = new KafkaTopic(entry.Name);
        if (entry.Replaced is { } replaced)
        {
            yield return kafka.Find();
            if (entry.KafkaId is not null && kafka.Id == entry.KafkaId)
            {
                yield return All.One(KafkaSettings.Restore(kafka, replaced));
                yield break;
            }
        }

        yield return All.One(entry.Borrowed is null ? [] : MoveBack.RestoreSettings(entry));
    }

    /// <summary>As after a failover, brokers abort open transactions, and accept gaps in the sequences of producers.</summary>
    private static IEnumerable<RegionCall> Promote(ReplicaState replica)
    {
        var epoch = replica.FencingEpoch + 1;
        var alter = new AlterHome(replica.TopicId, new(null, epoch, HomeStep.Promoted, []) { LastFailover = epoch }, []);
        yield return alter;
        if (alter.Result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicId))
        {
            yield return new Fail($"a topic does not accept writes: {alter.Result.Message ?? $"{alter.Result.Error}"}");
        }
    }

    /// <summary>The topics of which one cluster has records that the other lacks. Only Apache Kafka gives a copy another id.</summary>
    private static List<string> Ahead(ClusterTopics one, ClusterTopics other)
    {
        var haveSameIds = one.Kind == ClusterKind.Federation && other.Kind == ClusterKind.Federation;
        SampledLog[] LogsOf(SampledTopic topic) =>
            other.Topics.GetValueOrDefault(topic.Name) is { } same && (same.Id == topic.Id || !haveSameIds) ? same.Logs : [];

        var ahead = one.Topics.Values.Where(topic => topic.Logs.Where((log, i) => log.End > LogsOf(topic).ElementAtOrDefault(i).End).Any());
        return [.. ahead.Select(static topic => topic.Name)];
    }
}
