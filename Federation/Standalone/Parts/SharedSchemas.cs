using Federation.Control.Grants;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;
using Federation.Standalone.Regions;
using Kernel.Ids;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service;
using SchemaRegistry.Service.Grants;

namespace Federation.Standalone.Parts;

/// <summary>Tells a region's schema registry about the shared topics. Thread-safe.</summary>
internal sealed class SharedSchemas(RegionContext context)
{
    /// <inheritdoc cref="RegistryOptions.SharedTopicOf"/>
    public SharedTopic? Find(string reader, string alias) =>
        context.Ledger.Image is var image && image.AttachedAs(reader, alias) is { } grant ? Describe(image, grant) : null;

    /// <summary>The tenant demo counts from 1 until it shares topics, and so do tenants that only the registry has.</summary>
    public OwnIds OwnIdsOf(string tenant)
    {
        var image = context.Ledger.Image;
        var shares = image.AllGrants().Any(grant => grant.Owner == tenant || grant.Reader == tenant);
        var account = image.Tenants.Find(tenant);
        var countsFromOne = account is null || tenant == TenantId.Development.Name;
        return countsFromOne && !shares ? default : OwnIds.Of(tenant, account?.Incarnation ?? 0, shares);
    }

    /// <summary>Opens the owners' registries. That mirrors their logs, so readers here keep their schemas if the home is lost.</summary>
    public void Open(RegistryNode registry)
    {
        var image = context.Ledger.Image;
        foreach (var grant in image.AllGrants().Where(grant => Describe(image, grant).IsHere && image.Serves(grant, context.Region)))
        {
            registry.Registry(grant.Owner);
        }
    }

    /// <summary>Of the regions that have the schemas of both tenants, only the first one reports.</summary>
    public IEnumerable<Finding> Findings(RegistryNode registry)
    {
        var image = context.Ledger.Image;
        return from grant in image.AllGrants()
            where grant.Alias is not null && FirstWithBoth(image, grant) == context.Region.Name
            let view = Describe(image, grant).ViewOf(registry.Registry(grant.Owner))
            let ids = TopicSchemas.CollidingIds(view, registry.Registry(grant.Reader).Image)
            where ids.Length > 0
            select FindingKind.SharedIdsCollide.About(
                FindingSubject.Topic(QualifiedName.Of(grant.Reader, grant.Alias!)), SchemaConflicts.Describe(grant, ids));
    }

    private static FederatedTopic? LogOf(FederationImage image, string tenant) =>
        image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant));

    private static string? FirstWithBoth(FederationImage image, TopicGrant grant) => image.Regions.Keys
        .FirstOrDefault(name => LogOf(image, grant.Owner)?.IsIn(new(name)) == true && LogOf(image, grant.Reader)?.IsIn(new(name)) == true);

    private SharedTopic Describe(FederationImage image, TopicGrant grant)
    {
        var (log, region) = (LogOf(image, grant.Owner), context.Region);
        var isHere = log?.IsIn(region) == true || (image.Serves(grant, region) && log?.FormerMirrorIn(region) is null);
        return new(grant.Owner, grant.Topic, grant.Alias!, isHere, GatewayToken.HeaderOf(context.Federation.Secret, grant.Reader));
    }
}
