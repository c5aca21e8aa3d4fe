using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Protocol.Contracts.Control;

namespace Federation.Control.Importing;

/// <summary>Makes an existing cluster a tenant: has its region read it, plans the import, and writes it to the ledger. Thread-safe; keeps no state.</summary>
internal sealed class TenantImports(IControlLedger ledger, ControlOptions options)
{
    /// <summary>Throws <see cref="RefusedException"/>, or <see cref="IOException"/> if the ledger does not answer. Repeating a request changes nothing.</summary>
    public async Task<TenantImportResource> ImportAsync(string tenant, ImportTenantBody body, CancellationToken cancel)
    {
        var (image, settings) = (ledger.Image, SettingsOf(body));
        var cluster = image.FindCluster(body.Cluster ?? throw RefusedException.Invalid("an import needs a cluster"))
            ?? throw RefusedException.NotFound($"{ClusterRules.Unknown(image, body.Cluster)}. `fed cluster add` adds one");
        if ((body.Region ?? cluster.Region.Name) != cluster.Region.Name)
        {
            throw RefusedException.Invalid($"cluster {cluster.Name} is in region {cluster.Region}, not in {body.Region}");
        }

        var present = Imported(image, cluster, tenant);
        if (present is null)
        {
            Check(FederationLedger.Preview(image, new FederationCommand.ImportTenant(tenant, cluster.Name, [], []), options.Clock.Now));
        }

        var plan = ImportPlan.Of(tenant, cluster.Name, await ReadAsync(cluster, tenant, cancel).ConfigureAwait(false), settings, present);
        if (present is null)
        {
            Check(body.DryRun ? FederationLedger.Preview(ledger.Image, plan.Command, options.Clock.Now) : await ledger.ExecuteAsync(plan.Command, cancel).ConfigureAwait(false));
        }

        return new()
        {
            Tenant = tenant,
            Cluster = cluster.Name,
            Region = cluster.Region.Name,
            State = present is not null ? "unchanged" : body.DryRun ? "planned" : "imported",
            Topics = [.. plan.Topics.Select(static topic => new ImportedTopic(topic.Name, topic.Partitions))],
            Groups = [.. plan.Groups],
            Acls = AclEndpoints.ListOf(plan.Command.Acls).Acls,
            Quotas =
            [
                .. plan.Command.Quotas.Select(static set => new ApplicationLimits(
                    set.Application.Length > 0 ? set.Application : null, set.Client.Length > 0 ? set.Client : null,
                    set.Changes.ToDictionary(static limit => limit.Dimension, static limit => QuotaPlanner.Amount(limit.Dimension, limit.Rate)!))),
            ],
            Credentials = [.. plan.Credentials.Select(static credential => new ImportedPrincipal(credential.Name, credential.Principal, credential.Exists))],
            Notes = [.. plan.Notes.Select(static note => new ImportRemark([.. note.Subjects], note.Reason, note.Remedy))],
        };
    }

    /// <summary>The tenant, if an earlier request has imported it and it still lives on the cluster.</summary>
    private static TenantAccount? Imported(FederationImage image, FederatedCluster cluster, string tenant) =>
        cluster.Owner == tenant && image.PlacementOf(cluster.Region, tenant) == cluster.Name ? image.Tenants.Find(tenant) : null;

    /// <summary>As in Kafka's setting, semicolons separate principals: their names may have commas.</summary>
    private static AuthorizerSettings SettingsOf(ImportTenantBody body)
    {
        var users = (body.SuperUsers ?? []).SelectMany(static names => (names ?? "").Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            .Select(static name => name.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? name : Acl.UserPrefix + name).Distinct().ToList();
        return users.Count > TenantLimits.MaxSuperUsers ? throw RefusedException.Invalid($"an import takes at most {TenantLimits.MaxSuperUsers} super users")
            : users.Exists(static user => user is Acl.UserPrefix or Acl.EveryUser || user.Length > AclSet.MaxNameChars)
                ? throw RefusedException.Invalid($"a super user is one principal, such as User:admin, with at most {AclSet.MaxNameChars} characters")
            : new(users, body.AllowEveryoneIfNoAclFound);
    }

    private static void Check(FederationReply reply)
    {
        if (reply.Error != FederationError.None)
        {
            throw RefusedException.Of(reply);
        }
    }

    /// <summary>The cluster may have changed since it was added, so it is checked again. Without the permissions, it would leave out topics and groups.</summary>
    private async Task<ClusterContents> ReadAsync(FederatedCluster cluster, string tenant, CancellationToken cancel)
    {
        try
        {
            var region = options.PeerOf(cluster.Region) ?? throw new IOException("no process of the region is known");
            var facts = (await region.MeasureAsync(new MeasureCall.CheckCluster(cluster with { Owner = null }), cancel).ConfigureAwait(false)).Clusters[0];
            if (facts.Problem is not null || facts.ClusterId != cluster.ClusterId)
            {
                throw new IOException(facts.Problem ?? $"the brokers at its addresses are another cluster than the one that was added, {cluster.ClusterId}");
            }

            return (await region.MeasureAsync(new MeasureCall.ReadContents(cluster, tenant), cancel).ConfigureAwait(false)).Contents!;
        }
        catch (IOException e)
        {
            throw RefusedException.Unavailable($"{cluster.Region} cannot read cluster {cluster.Name}, so nothing was changed: {e.Message}");
        }
    }
}
