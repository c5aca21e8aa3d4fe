using System.Security.Cryptography;
using System.Text;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy;

/// <summary>Another tenant's topic, as a reader has it in one region.</summary>
/// <param name="ClusterId">Its id on the reader's cluster.</param>
/// <param name="IsServed">False if the region or the cluster does not have the granted topic. The alias then means no topic.</param>
/// <param name="ShownId">The id that its owner's clients see, before it is encrypted.</param>
internal sealed record AttachedTopic(string Alias, string ClusterName, Guid ClusterId, bool IsServed, Guid ShownId)
{
    /// <summary>
    /// What <see cref="TopicIdCipher"/> encrypts instead of <see cref="ShownId"/>. An encrypted real id would let the reader write to the
    /// topic after a revocation, or at a gateway that does not know the grant yet. No topic has this id.
    /// </summary>
    public Guid AliasId { get; } = new(SHA256.HashData(Encoding.UTF8.GetBytes($"{ShownId}/{Alias}")).AsSpan(0, 16));

    /// <summary>The cluster's replica is not ready. Members keep their partitions, and clients retry their requests.</summary>
    public bool IsPaused { get; init; }
}

/// <summary>The topics that a tenant has attached, in one region. Immutable.</summary>
internal sealed class AttachedTopics
{
    public static readonly AttachedTopics None = new([]);

    private readonly Dictionary<string, AttachedTopic> _byAlias = new(StringComparer.Ordinal);
    private readonly Dictionary<string, AttachedTopic> _byClusterName = new(StringComparer.Ordinal);
    private readonly Dictionary<Guid, AttachedTopic> _byAliasId = [];
    private readonly Dictionary<Guid, AttachedTopic> _byClusterId = [];

    public AttachedTopics(IReadOnlyList<AttachedTopic> topics)
    {
        All = topics;
        foreach (var topic in topics)
        {
            _byAlias[topic.Alias] = topic;
            if (topic.IsServed)
            {
                _byClusterName[topic.ClusterName] = _byAliasId[topic.AliasId] = _byClusterId[topic.ClusterId] = topic;
            }
        }
    }

    public IReadOnlyList<AttachedTopic> All { get; }

    public IReadOnlyCollection<AttachedTopic> Served => _byClusterName.Values;

    public bool IsEmpty => All.Count == 0;

    private AttachedTopics WithoutPaused =>
        field ??= new AttachedTopics([.. All.Select(static one => one.IsPaused ? one with { IsServed = false } : one)]).Reuse(this);

    /// <summary>A reader's topics according to the whole ledger.</summary>
    /// <param name="hasOneId">False while older gateways may run, which show the cluster's id.</param>
    public static AttachedTopics Of(FederationImage image, string reader, RegionId region, bool hasOneId = true)
    {
        var (topics, cluster) = (new List<AttachedTopic>(), image.PlacementOf(region, reader));
        foreach (var grant in image.GrantsTo(reader).Where(static grant => grant.Alias is not null))
        {
            var topic = image.Serves(grant, region) ? image.Topics.GetValueOrDefault(grant.ClusterName) : null;
            var id = topic is null ? null : image.IdOn(topic, region, cluster);
            var isPaused = topic is not null && !image.IsReadableOn(topic, region, cluster);
            var shown = hasOneId && topic is not null ? ShownIds.Of(topic) : id;
            topics.Add(new(grant.Alias!, grant.ClusterName, id ?? Guid.Empty, IsServed: id is not null, shown ?? Guid.Empty)
            {
                IsPaused = isPaused,
            });
        }

        return topics.Count == 0 ? None : new(topics);
    }

    /// <summary>
    /// Whether the aliases in an API's requests are translated. These APIs only read a topic, or change the reader's groups. In all other
    /// requests, no name and no id can mean another tenant's topic.
    /// </summary>
    public static bool AreReadBy(ApiKey api) => api
        is ApiKey.Fetch or ApiKey.ListOffsets or ApiKey.OffsetForLeaderEpoch
        or ApiKey.Metadata or ApiKey.DescribeTopicPartitions or ApiKey.DescribeConfigs or ApiKey.ListConfigResources
        or ApiKey.JoinGroup or ApiKey.SyncGroup or ApiKey.DescribeGroups or ApiKey.ConsumerGroupHeartbeat or ApiKey.ConsumerGroupDescribe
        or ApiKey.OffsetCommit or ApiKey.TxnOffsetCommit or ApiKey.OffsetFetch or ApiKey.OffsetDelete
        or ApiKey.ShareGroupHeartbeat or ApiKey.ShareGroupDescribe or ApiKey.ShareFetch or ApiKey.ShareAcknowledge
        or ApiKey.DescribeShareGroupOffsets or ApiKey.AlterShareGroupOffsets or ApiKey.DeleteShareGroupOffsets;

    /// <summary>The topics as an API serves them. Brokers answer for a paused one that it is unknown, after which clients retry.</summary>
    public AttachedTopics For(ApiKey api) => api is ApiKey.Fetch or ApiKey.ShareFetch or ApiKey.ListOffsets or ApiKey.OffsetForLeaderEpoch
        or ApiKey.OffsetCommit or ApiKey.TxnOffsetCommit or ApiKey.AlterShareGroupOffsets ? WithoutPaused : this;

    /// <summary>Unlike the other look-ups, this also finds a topic that is not served.</summary>
    public AttachedTopic? ByAlias(ReadOnlySpan<char> alias) =>
        !IsEmpty && _byAlias.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(alias, out var topic) ? topic : null;

    public AttachedTopic? ByClusterName(string name) => _byClusterName.TryGetValue(name, out var topic) ? topic : null;

    public AttachedTopic? ByAliasId(Guid id) => _byAliasId.TryGetValue(id, out var topic) ? topic : null;

    public AttachedTopic? ByClusterId(Guid id) => _byClusterId.TryGetValue(id, out var topic) ? topic : null;

    /// <summary>Whether a topic of the cluster only has the name of a granted one, such as the copy of a deleted topic.</summary>
    public bool IsOther(string? clusterName, Guid id) =>
        id != Guid.Empty && ByClusterName(clusterName ?? "") is { } topic && topic.ClusterId != id;

    /// <summary>Stops serving the topics for which the cluster has others.</summary>
    public AttachedTopics Check(MetadataResponse cluster)
    {
        var others = cluster.Topics.Where(topic => IsOther(topic.Name, topic.TopicId)).Select(static topic => topic.Name).ToHashSet();
        return others.Count == 0 ? this
            : new([.. All.Select(topic => others.Contains(topic.ClusterName) ? topic with { IsServed = false, IsPaused = true } : topic)]);
    }

    /// <summary>Returns the earlier instance if it has the same topics. Sessions notice a change by comparing references.</summary>
    public AttachedTopics Reuse(AttachedTopics? earlier) => earlier?.All.SequenceEqual(All) == true ? earlier : this;
}
