using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Federation.Core.Tenancy;
using Federation.Core.Terms;
using Federation.Gateway.Applications;
using Federation.Gateway.Connections;
using Federation.Gateway.Grants;
using Federation.Gateway.Peers;
using Federation.Gateway.Sharing;
using Federation.Gateway.Subscriptions;
using Kernel.Ids;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>A tenant at one listener, with the tables that translate its requests and answers. Thread-safe.</summary>
internal sealed class Tenant(
    TenantView view, TopicIdTable topicIds, Func<string, bool> isFederated, Func<string, RegionId?> homeOfCopy, GatewayServices services,
    string listener)
{
    private readonly ConcurrentDictionary<RegionId, (FederationImage Image, HomeTopicIds Ids)> _homeIds = new();
    private readonly ShownIds _shownIds = new(view.Names.Tenant, view.Region);
    private ImmutableDictionary<RegionId, Tenant> _elsewhere = ImmutableDictionary<RegionId, Tenant>.Empty;
    private volatile Gateways? _gateways;
    private volatile TenantEpochs? _epochs;

    public TenantView View => view;

    public TenantNames Names => view.Names;

    public TopicIdTable TopicIds => topicIds;

    /// <summary>See <see cref="ShownIds.SwapsIn"/>. Older gateways show the cluster's ids, so this waits for their upgrade.</summary>
    public ImmutableDictionary<Guid, Guid> SwappedIds => services.Options.Directory is { HasSafeDefaults: true } ledger
        ? _shownIds.SwapsIn(ledger.Image)
        : ImmutableDictionary<Guid, Guid>.Empty;

    /// <summary>How many deleted tenants had the same name.</summary>
    public int Incarnation { get; init; }

    /// <summary>The ids of the tenant's producers.</summary>
    public required TenantProducerIds ProducerIds { get; init; }

    /// <summary>The memory for requests of the tenant's clients. If it is used up, only this tenant's requests wait.</summary>
    public required FrameMemory Requests { get; init; }

    /// <summary>The memory for answers to the tenant's clients.</summary>
    public required FrameMemory Answers { get; init; }

    /// <summary>The memory for what the tenant's connections remember between their fetches.</summary>
    public required FrameMemory Fetches { get; init; }

    /// <summary>Taken while one of the tenant's Metadata requests with many topics is served (<see cref="Pipeline.LongMetadataStep"/>).</summary>
    public SemaphoreSlim LongMetadataTurn { get; } = new(1, 1);

    /// <summary>The refused requests of the tenant's clients, for the access log.</summary>
    public required RecentRefusals Refusals { get; init; }

    /// <summary>The tenant's applications at all listeners.</summary>
    public required TenantApplications Applications { get; init; }

    /// <summary>The name under which gateways announce the listener.</summary>
    public string ListenerName => listener;

    /// <summary>The sessions of the tenant's share consumers.</summary>
    public ShareSessions ShareSessions { get; } = new();

    /// <summary>The names of the tenant's topics, for regular expressions.</summary>
    public TenantTopics Topics { get; } = new();

    /// <inheritdoc cref="AliasConnections"/>
    public AliasConnections Aliases { get; } = new();

    /// <summary>The other tenants' topics that the tenant reads.</summary>
    public Attachments Attachments { get; } = new(services.Options.Directory, view);

    public AnswerFilter Filter { get; } = new(view);

    public ConfigView Configs { get; } = new(view);

    /// <summary>The region's gateways as the tenant's clients see them now. An answer uses one value from its beginning to its end.</summary>
    public VirtualBrokers Brokers
    {
        get
        {
            if (view.Region != services.Options.Region)
            {
                return new(Names.Tenant.Name, Own, AtListener(services.Routes.GatewaysOf(view.Region.Name)?.Named ?? []), isLeaving: true);
            }

            var serving = services.Peers.Serving;
            if (_gateways is not { } known || !ReferenceEquals(known.Serving, serving))
            {
                _gateways = known = new(serving, new(Names.Tenant.Name, Own, AtListener(serving.Peers), serving.IsLeaving));
            }

            return known.Brokers;
        }
    }

    /// <summary>This gateway.</summary>
    public VirtualBroker Own => new(view.NodeId, view.Host, view.Port) { Zone = view.Zone, Broker = services.Options.OwnBroker };

    /// <summary>The gateways of a standby region that clients should learn. See <see cref="Steering.RegionGateways.IsListed"/>.</summary>
    public IEnumerable<VirtualBroker> StandbysIn(string region, bool wasLeft) => region == services.Options.Region.Name
        ? AtListener(services.Peers.Serving.Peers).Append(Own)
        : AtListener(services.Routes.GatewaysOf(region) is { } gateways && gateways.IsListed(wasLeft) ? gateways.Named : []);

    /// <summary>The tenant as the gateways of another region show it. It shares the memory of this one.</summary>
    public Tenant In(RegionId region) => ImmutableInterlocked.GetOrAdd(ref _elsewhere, region, _ =>
    {
        FederatedTopic? Find(string name) => services.Options.Directory?.Image.Topics.GetValueOrDefault(name);
        return new(
            view with { Names = services.NamesIn(region, Names.Tenant), Region = region }, topicIds,
            name => Find(name)?.IsIn(region) == true,
            name => Find(name) is { } topic && topic.Mirrors.Contains(region) ? topic.Home : null, services, listener)
        {
            Incarnation = Incarnation, ProducerIds = ProducerIds, Refusals = Refusals, Applications = Applications,
            Requests = Requests, Answers = Answers, Fetches = Fetches,
        };
    });

    /// <summary>The tenant's name of an own or attached topic, by the tenant's id; null if the gateway does not know it.</summary>
    public string? NameOf(Guid id) =>
        Attachments.Granted is { IsEmpty: false } granted && granted.ByAliasId(topicIds.Decrypt(id)) is { } shared
            ? shared.Alias : topicIds.NameOf(id);

    /// <summary>The leader epochs of the tenant's topics according to the present ledger.</summary>
    public TenantEpochs Epochs()
    {
        var (image, isUpgraded) =
            services.Options.Directory is { } ledger ? (ledger.Image, ledger.HasSafeDefaults) : (FederationImage.Empty, true);
        return _epochs is { } known && known.HoldsFor(image, isUpgraded) ? known
            : _epochs = new(image, Names.Tenant.Name, view.Region, isUpgraded);
    }

    /// <summary>The ids of the tenant's topics in another region. They are computed once for each image of the ledger.</summary>
    public HomeTopicIds TopicIdsIn(FederationImage image, RegionId home) =>
        _homeIds.TryGetValue(home, out var known) && ReferenceEquals(known.Image, image)
            ? known.Ids
            : (_homeIds[home] = (image, HomeTopicIds.Of(image, Names.Tenant, view.Region, home))).Ids;

    /// <summary>Whether a topic of the cluster belongs to the tenant and is federated.</summary>
    public bool IsFederated(string clusterName) => view.Names.Owns(clusterName) && isFederated(clusterName);

    /// <summary>
    /// Whether a topic, by the tenant's name, is the log of the tenant's schema registry. Clients may read and write it, as Confluent's registry does. They may
    /// not change its settings, delete its records or delete it: schemas would be lost.
    /// </summary>
    public bool IsSchemaLog(string name) => name == FederatedTopic.SchemaLogName && IsFederated(view.Names.TopicToCluster(name));

    /// <summary>The home of a topic of the cluster, if the topic belongs to the tenant and this region mirrors it; else null.</summary>
    public RegionId? HomeOfCopy(string clusterName) => view.Names.Owns(clusterName) ? homeOfCopy(clusterName) : null;

    private IEnumerable<VirtualBroker> AtListener(IEnumerable<GatewayPeer> peers) => peers
        .Where(peer => peer.Listeners.ContainsKey(listener))
        .Select(peer => new VirtualBroker(peer.NodeId, peer.Listeners[listener].Host, peer.Listeners[listener].Port)
        {
            Zone = peer.Zone, Broker = peer.Broker,
        });

    private sealed record Gateways(ServingGateways Serving, VirtualBrokers Brokers);
}
