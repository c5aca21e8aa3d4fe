using Federation.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Gateway.Upstream;

/// <summary>
/// The clusters of other regions. The gateway forwards writes to topics whose home is there. It connects to a cluster when a client first writes to such a
/// topic. The gateway owns this. Thread-safe.
/// </summary>
internal sealed class HomeClusters(GatewayOptions options, GatewayMetrics metrics, MemberClusters members) : IAsyncDisposable
{
    private readonly MovingHomes _moving = new(options);
    private readonly HomeConnections _connections = new(options, metrics, members);
    private readonly Lock _gate = new();
    private readonly AcknowledgedEnds _acknowledged = new();
    private volatile Snapshot _snapshot = new(FederationImage.Empty.Topics, RemoteHomes.None);

    /// <summary>The topics whose home is another region, according to the present ledger.</summary>
    public RemoteHomes Topics
    {
        get
        {
            var snapshot = _snapshot;
            if (options.Directory?.Image is { } image && !ReferenceEquals(image.Topics, snapshot.From))
            {
                _snapshot = snapshot = new(image.Topics, RemoteHomes.Of(image, options.Region, snapshot.Topics));
            }

            return snapshot.Topics;
        }
    }

    /// <inheritdoc cref="HomeConnections.Find"/>
    public UpstreamCluster? Find(RegionId region, string tenant) => _connections.Find(region, tenant);

    /// <summary>Disconnects from clusters that were removed.</summary>
    public void CloseOutdated() => _connections.CloseOutdated();

    /// <inheritdoc cref="GatewayOptions.Fence"/>
    public WriteFence? Fence => options.Fence;

    /// <summary>The id that a topic's home has for it, by its id in this region. On Apache Kafka, they differ.</summary>
    public Guid IdAtHome(Guid id) => id != Guid.Empty && Topics.Find("", id) is { } topic ? topic.IdIn(topic.Home) ?? id : id;

    /// <summary>See <see cref="FederatedTopic.IsRebuilt"/>. Finds the topic as <see cref="NameOf"/> does.</summary>
    public bool IsRebuilt(string name, Guid id) => options.Directory?.Image.Topics.GetValueOrDefault(NameOf(name, id)) is { IsRebuilt: true };

    /// <summary>Whether the home of any topic is moving.</summary>
    public bool AreMoving => _moving.IsAny;

    /// <inheritdoc cref="MovingHomes.NameOf"/>
    public string NameOfMoving(Guid id) => _moving.NameOf(id);

    /// <summary>
    /// If the home of a topic is moving, writes to the topic have to wait for the returned task, and then call this again. Null: forward them now.
    /// </summary>
    /// <param name="name">The topic's name on the clusters; empty to find it by id.</param>
    public Task? NextStep(string tenant, string name, Guid id)
    {
        if (_moving.Find(name, id) is not { } step)
        {
            return null;
        }

        if (step.Move.To != options.Region)
        {
            // Connect to the new home in the meantime.
            _ = Find(step.Move.To, tenant)?.Follow(name, id == Guid.Empty ? id : step.NextId ?? id);
        }

        return step.Ended;
    }

    /// <summary>
    /// Whether a topic may have got another home without this gateway knowing it: changes of the ledger do not arrive, and the topic has mirrors. Finds the topic by its
    /// name on the clusters or, if that is empty, by id.
    /// </summary>
    public bool MayHaveMoved(string name, Guid id) =>
        options.Directory is { Trouble: not null, Image.Topics: var topics } && topics.GetValueOrDefault(NameOf(name, id)) is { Mirrors.IsEmpty: false };

    /// <summary>A topic's name on the clusters: the given one or, if that is empty, that of the federated topic with the id. Empty if there is none.</summary>
    public string NameOf(string name, Guid id) =>
        name.Length > 0 ? name : options.Directory?.Image.Topics.Values.FirstOrDefault(known => known.IdIn(options.Region) == id)?.ClusterName ?? "";

    /// <summary>Notes that a home has acknowledged a forwarded write. If the home is lost, this proves that it had the record.</summary>
    /// <param name="topic">The topic when the write was forwarded. It may have another home by now.</param>
    /// <param name="offset">The offset of the first record; -1 if the home does not know it any more.</param>
    public void NoteAcknowledged(FederatedTopic topic, int partition, long offset)
    {
        if (topic.HomeId is { } id && offset >= 0)
        {
            lock (_gate)
            {
                _acknowledged.Note(new(id, partition, topic.HomeSince, offset + 1));
            }
        }
    }

    /// <summary>What homes in other regions have acknowledged to this gateway.</summary>
    public IReadOnlyList<AcknowledgedEnd> Acknowledged()
    {
        var topics = Topics;
        lock (_gate)
        {
            _acknowledged.Keep(topics);
            return [.. _acknowledged.All];
        }
    }

    public async ValueTask DisposeAsync()
    {
        _moving.Dispose();
        await _connections.DisposeAsync().ConfigureAwait(false);
    }

    /// <param name="From">The ledger's topics. They stay the same object while only other parts of the ledger change.</param>
    private sealed record Snapshot(object From, RemoteHomes Topics);
}
