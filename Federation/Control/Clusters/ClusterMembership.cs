using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.TenantMoves;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Clusters;

/// <summary>
/// Lists, adds, drains and removes the clusters of all regions. Each method throws <see cref="RefusedException"/>, or <see cref="IOException"/> if the ledger or a region that it
/// needs does not answer. Thread-safe; keeps no state.
/// </summary>
internal sealed class ClusterMembership(IControlLedger ledger, ControlOptions options)
{
    /// <summary>The clusters of all regions, whose brokers are asked now.</summary>
    public async Task<MemberClusterList> ListAsync(CancellationToken cancel)
    {
        var image = ledger.Image;
        var regions = image.Regions.OrderBy(static region => region.Value).Select(static region => new RegionId(region.Key)).ToList();
        var answers = await Task.WhenAll(regions.Select(async region =>
        {
            var (clusters, facts) = (image.ClustersOf(region), await TryAskAsync(region, new MeasureCall.ReadClusters(null), cancel).ConfigureAwait(false));
            var tenants = image.Tenants.Tenants.Values.Where(static account => account.State != TenantState.Deleted)
                .CountBy(account => image.PlacementOf(region, account.Id.Name)).ToDictionary();
            return clusters.Select(cluster => Describe(image, cluster, tenants.GetValueOrDefault(cluster.Name), FactsOf(facts, cluster)));
        })).ConfigureAwait(false);
        var others = image.Clusters.Values.Where(cluster => cluster.State == ClusterState.Reserved || (cluster is { IsMember: true, IsDefault: false } && !regions.Contains(cluster.Region)));
        return new([.. answers.SelectMany(static clusters => clusters), .. others.Select(cluster => Describe(image, cluster, cluster.Tenants, facts: null))]);
    }

    /// <summary>Has a cluster's region check it, and then adds it.</summary>
    /// <param name="secret">The federation's secret.</param>
    public async Task<ClusterChange> AddAsync(AddClusterBody body, ReadOnlyMemory<byte> secret, CancellationToken cancel)
    {
        var (image, notes) = (ledger.Image, new List<string>());
        var wanted = Read(image, body, secret);
        var defaults = image.Regions.Keys.Select(region => (Cluster: image.ClusterOf(new(region)), Answer: TryAskAsync(new(region), new MeasureCall.ReadClusters(region), cancel))).ToList();
        var checking = await TryAskAsync(wanted.Region, new MeasureCall.CheckCluster(wanted), cancel).ConfigureAwait(false);
        if (FactsOf(checking, wanted) is var facts && facts.Problem is { } problem)
        {
            var message = $"{wanted.Region} cannot use cluster {wanted.Name}: {problem}";
            throw facts.Fault switch
            {
                ClusterFault.Denied => RefusedException.Forbidden(message),
                ClusterFault.OtherProtocol => RefusedException.Invalid(message),
                _ => RefusedException.Unavailable(message),
            };
        }

        // The ledger has the ids of the further clusters, but not always those of the default ones.
        var present = new List<ClusterFacts>();
        foreach (var (cluster, answer) in defaults)
        {
            present.Add(FactsOf(await answer.ConfigureAwait(false), cluster));
            if (present[^1].ClusterId == facts.ClusterId)
            {
                throw RefusedException.Conflict(ClusterRules.AlreadyMember(cluster, facts.ClusterId!));
            }

            if (present[^1].ClusterId is null && cluster.ClusterId is null && !body.Update)
            {
                notes.Add($"the default cluster of {cluster.Region} does not answer, so it is not checked that these brokers are other ones");
            }
        }

        // Its topics would belong to the tenants whose names they begin with, and be deleted with them.
        var isInUse = facts.Topics > 0 && !body.Update;
        if (isInUse)
        {
            notes.Add($"it already has {facts.Topics} topic(s), so it gets no new tenants. `fed tenant import NAME --cluster {wanted.Name}` makes them a tenant. "
                + $"If no application uses them, `fed cluster drain {wanted.Name} --cancel` lets it take tenants");
        }

        if (facts.MissingApis.Count > 0)
        {
            notes.Add($"it does not serve {string.Join(", ", facts.MissingApis)}. The gateways of {wanted.Region} offer clients that sign in only what all its clusters serve");
        }

        var add = new FederationCommand.AddCluster(wanted.Name, wanted.Region.Name, facts.Kind, facts.ClusterId!, wanted.Addresses, wanted.Credentials)
        {
            BrokerSlot = facts.BrokerSlot, IsDraining = body.Drain || isInUse, IsUpdate = body.Update,
        };
        var after = body.DryRun ? Check(FederationLedger.Simulate(ledger.Image, add, options.Clock.Now)) : await ExecuteAsync(add, cancel).ConfigureAwait(false);
        if (!body.DryRun)
        {
            await NoteAsync([facts, .. present.Where(one => one.Name == wanted.Region.Name)], cancel).ConfigureAwait(false);
        }

        return ChangeOf(after, after.Clusters[wanted.Name], facts, notes);
    }

    /// <summary>Call it before a tenant is created. The ledger chooses its clusters by the last notes, so this notes which of them have stopped answering since.</summary>
    /// <param name="named">The clusters that the request names. Their regions have no choice.</param>
    public async Task PrepareChoiceAsync(string tenant, IReadOnlyList<string> named, CancellationToken cancel)
    {
        var image = ledger.Image;
        if (image.Clusters.IsEmpty || image.Tenants.Find(tenant) is { State: not TenantState.Deleted })
        {
            return;
        }

        var choices = image.Regions.Keys.Select(region => image.ClustersOf(new(region)).Where(static cluster => cluster is { TakesTenants: true, Load.IsReachable: true }).ToList())
            .Where(clusters => clusters.Count > 1 && !clusters.Exists(cluster => named.Contains(cluster.Name)) && options.PeerOf(clusters[0].Region) is { Latest.SilentSinceMs: null });
        var answers = await Task.WhenAll(choices.SelectMany(static clusters => clusters)
            .Select(cluster => TryAskAsync(cluster.Region, new MeasureCall.ReadClusters(cluster.Name, IsPing: true), cancel))).ConfigureAwait(false);
        await NoteAsync(answers.SelectMany(static answer => answer.Clusters).Where(static facts => facts.Problem is not null), cancel).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ForeignTopics.WhyRefusedAsync"/>
    public Task<string?> WhyNameTakenAsync(string tenant, IReadOnlyList<string> named, CancellationToken cancel) =>
        new ForeignTopics(ledger.Image, options).WhyRefusedAsync(tenant, named, cancel);

    /// <summary>Gives a cluster no new tenants, or gives it new tenants again.</summary>
    public async Task<ClusterChange> DrainAsync(string name, bool isDraining, CancellationToken cancel)
    {
        var after = await ExecuteAsync(new FederationCommand.DrainCluster(name, isDraining), cancel).ConfigureAwait(false);
        return ChangeOf(after, after.FindCluster(name) ?? throw RefusedException.NotFound(ClusterRules.Unknown(after, name)), facts: null, []);
    }

    /// <param name="acceptsLoss">See <see cref="FederationCommand.RemoveCluster"/>. It is refused while the cluster answers, because its tenants can then be moved.</param>
    /// <returns>It is not complete while a tenant is still taking over a copy.</returns>
    public async Task<(ClusterChange Change, bool IsComplete)> RemoveAsync(
        string name, bool acceptsLoss, bool isDryRun, CancellationToken cancel)
    {
        var before = ledger.Image;
        var cluster = before.FindCluster(name) ?? before.Clusters.GetValueOrDefault(name);
        var tenants = cluster is null ? [] : TenantsOn(before, cluster);
        var isLost = acceptsLoss && cluster is { IsMember: true, IsDefault: false } && before.Regions.ContainsKey(cluster.Region.Name)
            && (TenantPlacements.On(before, cluster).Any() || SharedCopyRules.WhyNeeded(before, cluster) is not null
                || before.MovedTenants.Values.Any(known => known.Move?.To == name));
        if (isLost)
        {
            var answer = await TryAskAsync(cluster!.Region, new MeasureCall.ReadClusters(name), cancel).ConfigureAwait(false);
            if (answer.Problem is not null || FactsOf(answer, cluster).Problem is null)
            {
                throw answer.Problem is { } problem ? RefusedException.Unavailable($"{cluster.Region} does not say whether cluster {name} is lost: {problem}")
                    : RefusedException.Conflict($"cluster {name} answers, so it is not lost. Move or delete its tenants, and then remove it");
            }
        }

        var remove = new FederationCommand.RemoveCluster(name, isLost);
        var after = isDryRun ? Check(FederationLedger.Simulate(ledger.Image, remove, options.Clock.Now)) : await ExecuteAsync(remove, cancel).ConfigureAwait(false);
        var notes = tenants.Where(_ => isLost).Select(tenant =>
        {
            var next = after.ClusterOf(cluster!.Region, new(tenant));
            var hasCopy = before.OldCopyOn(next, tenant) is not null || before.MoveOf(next.Region, tenant)?.To == next.Name;
            var copy = hasCopy ? ", with what a move has copied or left there" : "";
            return $"tenant {tenant} {(isDryRun ? "would be" : "is now")} on cluster {next.Name}{copy}";
        });
        var unfinished = isDryRun || !isLost ? []
            : await new TakeOverWait(ledger, options).UnfinishedAsync(cluster!.Region, tenants, cancel).ConfigureAwait(false);
        var removed = isDryRun ? Describe(before, cluster!, tenants.Length, facts: null)
            : Describe(after, after.Clusters[name], 0, facts: null);
        return (new(removed, tenants, [.. notes, .. unfinished]), unfinished.Length == 0);
    }

    /// <summary>The cluster as the request describes it.</summary>
    private static FederatedCluster Read(FederationImage image, AddClusterBody body, ReadOnlyMemory<byte> secret)
    {
        var name = body.Name ?? throw RefusedException.Invalid("a cluster needs a name");
        var known = image.Clusters.GetValueOrDefault(name) is { State: not ClusterState.Removed } entry ? entry : null;
        var started = image.Nodes.Values.Where(node => node.Addresses.GetValueOrDefault(RegionAddresses.FurtherCluster) == name && node.Addresses.ContainsKey("broker")).ToList();
        var region = body.Region ?? known?.Region.Name ?? started.FirstOrDefault()?.Region.Name ?? (image.Regions.Count == 1 ? image.Regions.Keys.First() : null)
            ?? throw RefusedException.Invalid($"name the region of cluster {name}: {string.Join(", ", image.Regions.Keys)}");
        IReadOnlyList<string> addresses = body.Bootstrap is { Length: > 0 } given ? given
            : started.Count > 0 ? [.. started.Select(static node => node.Addresses["broker"]).Take(ClusterLimits.MaxAddresses)]
            : known?.Addresses ?? [];
        if (ClusterRules.WhyNotAdded(image, name, region, addresses, body.Update) is { } refusal)
        {
            throw RefusedException.Of(refusal);
        }

        var credentials = ClusterSecurity.Read(body with { Bootstrap = [.. addresses] })
            ?? (started.Exists(static node => node.Addresses.ContainsKey(RegionAddresses.OnlyForMachines)) ? new ClusterCredentials { IsForMachines = true } : null);
        return new(name, new(region), Incarnation: 0) { Addresses = [.. addresses], Credentials = credentials is null ? known?.Credentials : credentials.Encrypt(secret.Span, name) };
    }

    private static ClusterFacts FactsOf(MeasureAnswer answer, FederatedCluster cluster) => answer.Clusters.FirstOrDefault(facts => facts.Name == cluster.Name)
        ?? new(cluster.Name, answer.Problem is { } problem ? $"the region does not answer: {problem}" : "the region does not know it yet");

    private static string[] TenantsOn(FederationImage image, FederatedCluster cluster) =>
        [.. TenantPlacements.On(image, cluster).Where(static account => account.State != TenantState.Deleted).Select(static account => account.Id.Name)];

    private static ClusterChange ChangeOf(FederationImage image, FederatedCluster cluster, ClusterFacts? facts, List<string> notes)
    {
        var tenants = TenantsOn(image, cluster);
        return new(Describe(image, cluster, tenants.Length, facts), tenants, [.. notes]);
    }

    /// <param name="facts">Null if the brokers were not asked.</param>
    private static MemberClusterResource Describe(FederationImage image, FederatedCluster cluster, int tenants, ClusterFacts? facts)
    {
        var live = facts is { Problem: null } ? facts : null;
        var state = cluster.IsMember && !image.Regions.ContainsKey(cluster.Region.Name) ? "region-removed"
            : cluster is { State: ClusterState.Active, Owner: not null } ? "imported"
            : cluster.State.ToString().ToLowerInvariant();
        return new(cluster.Name, cluster.Region.Name, state, tenants)
        {
            Kind = (live?.Kind ?? cluster.Kind) switch { ClusterKind.Federation => "federation", ClusterKind.ApacheKafka => "kafka", _ => null },
            ClusterId = live?.ClusterId ?? cluster.ClusterId,
            Bootstrap = cluster.Addresses.IsEmpty ? null : [.. cluster.Addresses],
            Owner = cluster.Owner,
            Brokers = live?.Brokers,
            Partitions = live?.Partitions,
            Problem = facts?.Problem
                ?? (!cluster.IsDefault && live is not null && live.ClusterId != cluster.ClusterId ? $"the brokers at its addresses are another cluster than the one that was added, {cluster.ClusterId}" : null),
        };
    }

    private static FederationImage Check((FederationReply Reply, FederationImage After) outcome) => outcome.Reply.Error == FederationError.None ? outcome.After : throw RefusedException.Of(outcome.Reply);

    private async Task<FederationImage> ExecuteAsync(FederationCommand command, CancellationToken cancel) =>
        Check((await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false), ledger.Image));

    /// <summary>Notes loads at once, so that a tenant that is created next gets the right cluster.</summary>
    private async Task NoteAsync(IEnumerable<ClusterFacts> clusters, CancellationToken cancel)
    {
        try
        {
            foreach (var facts in clusters)
            {
                await ledger.ExecuteAsync(facts.ToNote(ledger.Image.FindCluster(facts.Name)?.Load ?? ClusterLoad.Unknown), cancel).ConfigureAwait(false);
            }
        }
        catch (IOException)
        {
            // The region notes the loads later.
        }
    }

    /// <summary>If the region does not answer, the answer has the reason.</summary>
    internal async Task<MeasureAnswer> TryAskAsync(RegionId region, MeasureCall call, CancellationToken cancel)
    {
        try
        {
            return await (options.PeerOf(region) ?? throw new IOException("no process of it is known")).MeasureAsync(call, cancel).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return new() { Problem = e.Message };
        }
    }
}
