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
using Kernel.Ids;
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
        var owned = Preview(image, cluster, tenant, body.MirrorClusters ?? [], isImported: present is not null);
        var ids = new HashSet<string?>();
        var wanted = cluster with { Excluded = ExcludedBy(body, present is null ? null : cluster) };
        var contents = Without(owned.Foreign, await ReadAsync(wanted, tenant, ids, cancel).ConfigureAwait(false));
        var mirrors = new List<MirrorClusterPlan>();
        foreach (var other in (body.MirrorClusters ?? []).Distinct().Select(name => image.FindCluster(name)!))
        {
            mirrors.Add(new(other, tenant, isNew: present is null, await ReadAsync(other, tenant, ids, cancel).ConfigureAwait(false)));
        }

        var plan = ImportPlan.Of(tenant, cluster.Name, contents, settings, present);
        var refusal = present is null ? ImportExclusions.WhyRefused(tenant, contents) ?? contents.WhyHidden : null;
        if (refusal is not null && !body.DryRun)
        {
            throw RefusedException.Conflict(refusal);
        }

        if (present is null)
        {
            var import = plan.Command with { MirrorClusters = mirrors.ConvertAll(static mirror => mirror.Command) };
            await ExecuteAsync(import, body.DryRun, cancel).ConfigureAwait(false);
        }

        foreach (var mirror in present is null ? [] : mirrors)
        {
            await ExecuteAsync(mirror.Command, body.DryRun, cancel).ConfigureAwait(false);
        }

        return new()
        {
            Tenant = tenant,
            Cluster = cluster.Name,
            Region = cluster.Region.Name,
            State = present is not null ? "unchanged" : body.DryRun ? "planned" : "imported",
            Topics = [.. plan.Topics.Select(static topic => new ImportedTopic(topic.Name, topic.Partitions))],
            Groups = [.. plan.Groups],
            Refusal = refusal,
            Acls = AclEndpoints.ListOf(plan.Command.Acls).Acls,
            Quotas =
            [
                .. plan.Command.Quotas.Select(static set => new ApplicationLimits(
                    set.Application.Length > 0 ? set.Application : null, set.Client.Length > 0 ? set.Client : null,
                    set.Changes.ToDictionary(static limit => limit.Dimension, static limit => QuotaPlanner.Amount(limit.Dimension, limit.Rate)!))),
            ],
            Credentials = [.. plan.Credentials.Select(static credential => new ImportedPrincipal(credential.Name, credential.Principal, credential.Exists))],
            Notes =
            [
                .. plan.Notes.Select(static note => new ImportRemark([.. note.Subjects], note.Reason, note.Remedy)),
                .. mirrors.SelectMany(mirror => mirror.Notes(image, plan)),
            ],
        };
    }

    /// <summary>The tenant, if an earlier request has imported it and it still lives on the cluster.</summary>
    private static TenantAccount? Imported(FederationImage image, FederatedCluster cluster, string tenant) =>
        cluster.Owner == tenant && !cluster.IsForMirrors && image.PlacementOf(cluster.Region, tenant) == cluster.Name
            ? image.Tenants.Find(tenant) : null;

    private static ClusterContents Without(ForeignNames? foreign, ClusterContents contents) =>
        contents with { Topics = [.. contents.Topics.ExceptBy(foreign?.Topics ?? [], static topic => topic.Name)] };

    /// <param name="imported">The cluster, if the import is repeated.</param>
    private static string? ExcludedBy(ImportTenantBody body, FederatedCluster? imported)
    {
        var list = ExcludedNames.ListOf(body.Exclude ?? []) ?? imported?.Excluded;
        if (new ExcludedNames(list).WhyInvalid() is { } why)
        {
            throw RefusedException.Invalid(why);
        }

        return imported is null || imported.Excluded == list ? list : throw RefusedException.Conflict(
            $"the import of {imported.Name} has excluded {imported.Excluded ?? "nothing"}. To change that, undo the import and repeat it");
    }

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

    /// <summary>Refuses what the ledger would refuse, before any cluster is read. Returns the cluster as it is after the import.</summary>
    private FederatedCluster Preview(FederationImage image, FederatedCluster cluster, string tenant, string[] mirrors, bool isImported)
    {
        var adds = Array.ConvertAll(mirrors, name => new FederationCommand.AddMirrorCluster(name ?? "", tenant, ForeignNames.None));
        FederationCommand[] commands = isImported ? [.. adds]
            : [new FederationCommand.ImportTenant(tenant, cluster.Name, [], []) { MirrorClusters = adds }];
        foreach (var command in commands)
        {
            (var reply, image) = FederationLedger.Simulate(image, command, options.Clock.Now);
            Check(reply);
        }

        return image.Clusters[cluster.Name];
    }

    private async Task ExecuteAsync(FederationCommand command, bool isDryRun, CancellationToken cancel) => Check(isDryRun
        ? FederationLedger.Preview(ledger.Image, command, options.Clock.Now)
        : await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false));

    /// <summary>The cluster may have changed since it was added, so it is checked again. Without the permissions, it would leave out topics and groups.</summary>
    /// <param name="ids">The cluster ids that this import has read so far.</param>
    private async Task<ClusterContents> ReadAsync(FederatedCluster cluster, string tenant, HashSet<string?> ids, CancellationToken cancel)
    {
        try
        {
            var region = options.PeerOf(cluster.Region) ?? throw new IOException("no process of the region is known");
            var facts = (await region.MeasureAsync(new MeasureCall.CheckCluster(cluster with { Owner = null }), cancel).ConfigureAwait(false)).Clusters[0];
            if (facts.Problem is not null || (!cluster.IsDefault && facts.ClusterId != cluster.ClusterId))
            {
                throw new IOException(facts.Problem ?? $"the brokers at its addresses are another cluster than the one that was added, {cluster.ClusterId}");
            }

            if (cluster.IsDefault && facts.Kind != ClusterKind.ApacheKafka)
            {
                throw RefusedException.Conflict($"{cluster.Name} is a default cluster of Federation's brokers, which cannot be imported");
            }

            if (!ids.Add(facts.ClusterId))
            {
                throw RefusedException.Conflict($"{cluster.Name} and another cluster of this import have the same id, {facts.ClusterId}");
            }

            return (await region.MeasureAsync(new MeasureCall.ReadContents(cluster, tenant), cancel).ConfigureAwait(false)).Contents!;
        }
        catch (IOException e)
        {
            throw RefusedException.Unavailable($"{cluster.Region} cannot read cluster {cluster.Name}, so nothing was changed: {e.Message}");
        }
    }
}
