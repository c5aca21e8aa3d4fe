using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Terms;

/// <summary>The <see cref="ReplicaEpochs"/> of a tenant's own and attached topics in one region. Pure and immutable.</summary>
internal sealed class TenantEpochs
{
    private readonly FederationImage _image;
    private readonly string _tenant;
    private readonly RegionId _region;
    private readonly bool _isUpgraded;
    private readonly Dictionary<string, ReplicaEpochs> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<Guid, ReplicaEpochs> _byId = [];

    /// <param name="isUpgraded">See <see cref="IFederationView.HasSafeDefaults"/>.</param>
    public TenantEpochs(FederationImage image, string tenant, RegionId region, bool isUpgraded)
    {
        (_image, _tenant, _region, _isUpgraded) = (image, tenant, region, isUpgraded);
        foreach (var topic in Topics.Where(topic => ReplicaEpochs.IsRebuiltFor(image, topic, tenant, region)))
        {
            if (Of(topic) is { Source: not EpochSource.Cluster } epochs && IdOf(topic) is { } id)
            {
                _byName[topic.ClusterName] = _byId[id] = epochs;
            }
        }
    }

    /// <summary>Whether clients see the cluster's epochs for all topics.</summary>
    public bool IsEmpty => _byName.Count == 0;

    private IEnumerable<FederatedTopic> Topics => _image.TopicsOf(new TenantId(_tenant)).Concat(
        _image.GrantsTo(_tenant).Where(static grant => grant.Alias is not null)
            .Select(grant => _image.Topics.GetValueOrDefault(grant.ClusterName)).OfType<FederatedTopic>());

    /// <summary>Whether it also holds for another image. Most changes of the ledger are about other things.</summary>
    public bool HoldsFor(FederationImage image, bool isUpgraded) => isUpgraded == _isUpgraded
        && (image.Topics, image.SharedCopies, image.Grants, image.MovedTenants, image.Placements)
            == (_image.Topics, _image.SharedCopies, _image.Grants, _image.MovedTenants, _image.Placements);

    /// <summary>Whether requests and answers that were translated for another state of the ledger are still right.</summary>
    public bool Continues(TenantEpochs earlier) => this == earlier || (_byName.Count == earlier._byName.Count && _byName.All(
        one => earlier._byName.GetValueOrDefault(one.Key) is { } was && (was.Source, was.Lowest) == (one.Value.Source, one.Value.Lowest)));

    /// <summary>
    /// Finds a topic whose clients do not simply see the cluster's epochs, by the cluster's id, or by its name without one.
    /// </summary>
    public ReplicaEpochs? FindRebuilt(string? name, Guid id) =>
        id == Guid.Empty ? _byName.GetValueOrDefault(name ?? "") : _byId.GetValueOrDefault(id);

    /// <summary>Finds any federated topic. By id, that takes long.</summary>
    public ReplicaEpochs? Find(string? name, Guid id) => FindRebuilt(name, id)
        ?? ((id == Guid.Empty ? _image.Topics.GetValueOrDefault(name ?? "") : Topics.FirstOrDefault(one => IdOf(one) == id)) is { } topic
            ? Of(topic) : null);

    /// <summary>Finds a topic if the cluster may not know what a client's epoch means.</summary>
    public ReplicaEpochs? FindFor(string? name, Guid id, int epoch) => HomeEpochs.IsLabel(epoch) ? Find(name, id) : FindRebuilt(name, id);

    private ReplicaEpochs Of(FederatedTopic topic) => new(_image, topic, _tenant, _region, _isUpgraded);

    private Guid? IdOf(FederatedTopic topic) => _image.IdOn(topic, _region, _image.PlacementOf(_region, _tenant));
}
