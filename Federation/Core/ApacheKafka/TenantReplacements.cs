using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.ApacheKafka;

/// <summary>The replacements of a tenant's own replicas in one region. Pure and immutable.</summary>
internal sealed class TenantReplacements
{
    private readonly Dictionary<string, ReplacedCopy> _byName = [];
    private readonly Dictionary<Guid, ReplacedCopy> _byId = [];

    public TenantReplacements(FederationImage image, TenantId tenant, RegionId region)
    {
        Image = image;
        foreach (var topic in image.TopicsOf(tenant))
        {
            if (topic.ReplacementIn(region) is { } replaced && topic.IdIn(region) is { } id)
            {
                _byName[topic.ClusterName] = _byId[id] = replaced;
            }
        }
    }

    public FederationImage Image { get; }

    public IReadOnlyCollection<ReplacedCopy> All => _byName.Values;

    /// <summary>Finds a topic by the cluster's id, or by the cluster's name if the id is zero; null if it was not replaced.</summary>
    public ReplacedCopy? Find(string name, Guid id) => id == Guid.Empty ? _byName.GetValueOrDefault(name) : _byId.GetValueOrDefault(id);
}
