using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>A partition at one moment. An offset is -1 if the leader does not say.</summary>
/// <param name="Stable">The last stable offset.</param>
/// <param name="End">The offset of the next append. Records with acks=1 are acknowledged before the high watermark reaches them.</param>
internal readonly record struct SampledLog(long Start, long Stable, long End, int LeaderEpoch);

/// <summary>A topic at one moment.</summary>
internal sealed record SampledTopic(string Name, Guid Id, int Replicas, SampledLog[] Logs)
{
    private static readonly ImmutableSortedDictionary<string, string> None = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Those that it has of its own.</summary>
    public ImmutableSortedDictionary<string, string> Settings { get; set; } = None;

    /// <summary>Those of <see cref="ClusterTopics.KeptDefaults"/> that it has from the cluster.</summary>
    public ImmutableSortedDictionary<string, string> Defaults { get; set; } = None;

    public bool IsComplete => Array.TrueForAll(Logs, static log => log is { Start: >= 0, Stable: >= 0, End: >= 0 });

    public long EndSum => Logs.Sum(static log => log.End);

    public bool IsCompacted => (Settings.GetValueOrDefault("cleanup.policy") ?? Defaults.GetValueOrDefault("cleanup.policy", "")).Contains("compact", StringComparison.Ordinal);
}

/// <summary>A tenant's topics on a cluster of either kind, and the procedure that reads them. Create one for each reading. Pure.</summary>
internal sealed class ClusterTopics(TenantId tenant, string cluster, ClusterKind kind)
{
    /// <summary>With other defaults for these settings, the target would remove records sooner, or treat writes in another way.</summary>
    public static readonly ImmutableArray<string> KeptDefaults = [.. HomeDefaults.Standard.Keys];

    private const short MetadataVersion = 12;
    private const short DescribeVersion = 4;
    private const sbyte OwnSetting = 1;
    private const int TopicsPerRequest = 200;

    public SortedDictionary<string, SampledTopic> Topics { get; } = new(StringComparer.Ordinal);

    public int Brokers { get; private set; }

    /// <summary>The procedure that reads a cluster whose kind is not known. Fails if a partition has no leader.</summary>
    public static IEnumerable<RegionCall> ReadComplete(TenantId tenant, string cluster, Action<ClusterTopics> result)
    {
        var kind = new ReadKind { Cluster = cluster };
        yield return kind;
        var topics = new ClusterTopics(tenant, cluster, kind.Result);
        yield return topics.Read();
        topics.RequireLeaders();
        result(topics);
    }

    /// <summary>Like <see cref="ReadComplete"/>, for topics of any tenants, with their settings. Missing ones are left out.</summary>
    public static All ReadNamed(string cluster, IReadOnlyList<string> names, Action<ClusterTopics> result)
    {
        return All.One(Run()) with { Cluster = cluster };

        IEnumerable<RegionCall> Run()
        {
            var kind = new ReadKind();
            yield return kind;
            var topics = new ClusterTopics(default, cluster, kind.Result) { Names = names };
            yield return topics.Read(withSettings: true);
            topics.RequireLeaders();
            result(topics);
        }
    }

    public ClusterKind Kind => kind;

    /// <summary>The topics to read instead of the tenant's.</summary>
    private IReadOnlyList<string>? Names { get; init; }

    /// <summary>Forgets the topics that the cluster keeps for other tenants who read them. Moves neither judge nor delete those.</summary>
    public void LeaveOutSharedCopies(FederationImage image) =>
        Topics.Keys.Where(name => image.CopyOn(cluster, name) is not null).ToList().ForEach(name => Topics.Remove(name));

    public All Read(bool withSettings = false) => All.One(ReadAll(withSettings)) with { Cluster = cluster };

    /// <summary>Throws <see cref="IOException"/> if a partition has no leader.</summary>
    public void RequireLeaders()
    {
        if (Topics.Values.FirstOrDefault(static topic => !topic.IsComplete) is { } topic)
        {
            throw new IOException($"a partition of {topic.Name} has no leader on {cluster}");
        }
    }

    private IEnumerable<RegionCall> ReadAll(bool withSettings)
    {
        var request = Names is null ? MetadataLookUp.OfAll(QualifiedName.PrefixOf(tenant)) : MetadataLookUp.Of(Names);
        var list = new KafkaCall<MetadataRequest, MetadataResponse>(null, request, MetadataVersion);
        yield return list;
        Brokers = list.Answer.Brokers.Count;
        foreach (var topic in list.Answer.Topics.Where(topic => topic.Name is { } name
            && (Names is null ? QualifiedName.IsOf(name, tenant) : topic.ErrorCode != (short)ErrorCode.UnknownTopicOrPartition)))
        {
            if (topic.ErrorCode != 0 || topic.Partitions.Count == 0)
            {
                yield return new Fail($"{cluster} does not describe {topic.Name}: {(ErrorCode)topic.ErrorCode}");
            }

            var logs = topic.Partitions.OrderBy(static partition => partition.PartitionIndex).Select(static partition => new SampledLog(-1, -1, -1, partition.LeaderEpoch));
            Topics[topic.Name!] = new(topic.Name!, topic.TopicId, topic.Partitions.Min(static partition => partition.ReplicaNodes.Count), [.. logs]);
        }

        yield return new All([ReadOffsets(), .. withSettings ? Topics.Values.Chunk(TopicsPerRequest).Select(ReadSettings) : []]);
    }

    private IEnumerable<RegionCall> ReadOffsets()
    {
        var found = Topics.Keys.Select(static name => new KafkaTopic(name)).ToList();
        yield return All.One(KafkaTopic.Find(found));
        var partitions = found.Where(topic => topic.Id == Topics[topic.Name].Id).SelectMany(topic => Topics[topic.Name].Logs.Select((_, i) => (topic, i))).ToList();
        RegionCall Read(LogPlace place, Func<SampledLog, long, SampledLog> with) =>
            KafkaTopic.ReadOffsets(partitions, place, (topic, i, offset) => Topics[topic.Name].Logs[i] = with(Topics[topic.Name].Logs[i], offset));

        yield return All.Calls([Read(LogPlace.Start, static (log, offset) => log with { Start = offset }), Read(LogPlace.Stable, static (log, offset) => log with { Stable = offset })]);
        if (kind == ClusterKind.ApacheKafka || Topics.Count == 0)
        {
            yield return Read(LogPlace.End, static (log, offset) => log with { End = offset });
            yield break;
        }

        var read = new ReadReplicas(null, [.. Topics.Values.Select(static topic => topic.Id)]);
        yield return read;
        var replicas = (read.Result ?? []).ToDictionary(static replica => replica.TopicId);
        foreach (var topic in Topics.Values.Where(topic => replicas.ContainsKey(topic.Id)))
        {
            foreach (var (i, end) in replicas[topic.Id].Ends.Take(topic.Logs.Length).Index())
            {
                topic.Logs[i] = topic.Logs[i] with { End = end };
            }
        }
    }

    private IEnumerable<RegionCall> ReadSettings(SampledTopic[] topics)
    {
        var request = new DescribeConfigsRequest();
        request.Resources.AddRange(topics.Select(static topic =>
            new DescribeConfigsRequest.DescribeConfigsResource { ResourceType = ResourceTypes.Topic, ResourceName = topic.Name, ConfigurationKeys = null }));
        var describe = new KafkaCall<DescribeConfigsRequest, DescribeConfigsResponse>(null, request, DescribeVersion);
        yield return describe;
        foreach (var result in describe.Answer.Results)
        {
            if (result.ErrorCode != 0)
            {
                yield return new Fail($"{cluster} does not describe the settings of {result.ResourceName}: {(ErrorCode)result.ErrorCode}");
            }

            var (topic, all) = (Topics[result.ResourceName], result.Configs.Where(static setting => setting.Value is not null && MirroredConfigs.IsMirrored(setting.Name)));
            var byOwner = all.ToLookup(static setting => setting.ConfigSource == OwnSetting, static setting => KeyValuePair.Create(setting.Name, setting.Value!));
            (topic.Settings, topic.Defaults) = (topic.Settings.SetItems(byOwner[true]), topic.Defaults.SetItems(byOwner[false].Where(static setting => KeptDefaults.Contains(setting.Key))));
        }
    }
}
