using Federation.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Regions;

/// <summary>Passes the requests to a region on to the clusters of their tenants, and puts the answers together. Clusters are asked in parallel. Thread-safe.</summary>
internal sealed class LocalClusters : IAsyncDisposable
{
    private readonly IControlLedger _ledger;
    private readonly ClusterWorkers<LocalCluster> _workers;
    private volatile Owners _owners = new(FederationImage.Empty.Topics, []);

    /// <param name="configured">The admin client of the default cluster; disposed with this.</param>
    public LocalClusters(MemberClusters members, ClusterAdmin configured, IControlLedger ledger, ReportedVersions versions, IRegionLink link)
    {
        (Members, Clock, _ledger) = (members, configured.Clock, ledger);
        var first = members.Default is { Address.Names: null } plain ? plain : null;
        _workers = new(members, member => new(member, member == first ? configured : new(member.Address, Clock), ledger, versions, link));
    }

    public MemberClusters Members { get; }

    public Clock Clock { get; }

    public IEnumerable<LocalCluster> All => _workers.All.Select(static one => one.Worker);

    /// <summary>The cluster on which a tenant lives.</summary>
    public LocalCluster Of(TenantId tenant) => _workers.Of(tenant.Name);

    /// <summary>The cluster of a topic or a group, by its name with the tenant's prefix.</summary>
    public LocalCluster OfName(string qualified) => _workers.Of(QualifiedName.Parse(qualified).Tenant);

    /// <summary>Throws <see cref="IOException"/> if the region has no such cluster, or does not know it yet.</summary>
    public LocalCluster Named(string cluster) => _workers.Find(cluster) ?? throw new IOException($"{Members.Region} has no cluster {cluster}");

    /// <summary>See <see cref="IRegionPeer.ListTopicsAsync(CancellationToken)"/>.</summary>
    public async Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel) =>
        Join(await Task.WhenAll(All.Select(cluster => cluster.ListTopicsAsync(cancel))).ConfigureAwait(false));

    /// <summary>See <see cref="IRegionPeer.ReadSettingsAsync"/>.</summary>
    public async Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> topics, CancellationToken cancel) =>
        Join(await Task.WhenAll(topics.GroupBy(OfName).Select(some => some.Key.AskAsync(end => some.Key.Admin.ReadSettingsAsync([.. some], end), cancel))).ConfigureAwait(false));

    /// <summary>See <see cref="IRegionPeer.ReadReplicasAsync"/>. All clusters are asked for an id that the ledger does not have.</summary>
    public async Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        if (_workers.All is [var only])
        {
            return await only.Worker.Replicas.ReadAsync(topics, cancel).ConfigureAwait(false);
        }

        var owners = OwnersOf(topics);
        var asked = topics.SelectMany(id => (owners.TryGetValue(id, out var tenant) ? [Of(tenant)] : All).Select(cluster => (Cluster: cluster, Id: id)))
            .GroupBy(static replica => replica.Cluster, static replica => replica.Id);
        var answers = await Task.WhenAll(asked.Select(ids => ids.Key.AskAsync(end => ids.Key.Replicas.ReadAsync([.. ids], end), cancel))).ConfigureAwait(false);
        return answers.Contains(null) ? null : [.. answers.SelectMany(static replicas => replicas!).DistinctBy(static replica => replica.TopicId)];
    }

    /// <summary>See <see cref="IRegionPeer.ReadGroupsAsync"/>. Among the groups of all tenants, a cluster that does not answer is one of the answer's troubles.</summary>
    public async Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel)
    {
        if (tenant is not null || _workers.All.Count == 1)
        {
            return await _workers.Of(tenant ?? "").ReadGroupsAsync(tenant, name, cancel).ConfigureAwait(false);
        }

        var answers = await Task.WhenAll(All.Select(async cluster =>
        {
            try
            {
                return await cluster.ReadGroupsAsync(tenant, name, cancel).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                return new GroupList([], [$"some groups of {Members.Region} cannot be read: {e.Message}"]);
            }
        })).ConfigureAwait(false);
        return new([.. answers.SelectMany(static answer => answer.Groups)], [.. answers.SelectMany(static answer => answer.Troubles)]);
    }

    /// <summary>See <see cref="IRegionPeer.CallGroupsAsync"/>.</summary>
    public async Task<GroupAnswer> CallGroupsAsync(GroupCall call, CancellationToken cancel)
    {
        if (call.Reader is { } reader)
        {
            return await _workers.Of(reader).CallGroupsAsync(call, cancel).ConfigureAwait(false);
        }

        if (call is GroupCall.ReadLogs { Topics.Count: > 0 } read)
        {
            var answers = await Task.WhenAll(read.Topics.GroupBy(OfName).Select(some => some.Key.CallGroupsAsync(read with { Topics = [.. some] }, cancel))).ConfigureAwait(false);
            return Array.Find(answers, static answer => answer.Refusal is not null) ?? new() { Logs = [.. answers.SelectMany(static answer => answer.Logs)] };
        }

        var subject = call switch
        {
            GroupCall.ReadRecords records => records.Partition.Topic,
            GroupCall.Append append => append.Partition.Topic,
            GroupCall.StoreDeadLetters store => store.Partition.Topic,
            GroupCall.SetOffsets set => set.Group,
            GroupCall.Advance advance => advance.Group,
            GroupCall.RemoveMembers remove => remove.Group,
            GroupCall.Delete delete => delete.Group,
            _ => "",
        };
        return await OfName(subject).CallGroupsAsync(call, cancel).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _workers.DisposeAsync();

    private static IReadOnlyDictionary<string, T> Join<T>(IReadOnlyDictionary<string, T>[] parts) =>
        parts is [var only] ? only : parts.SelectMany(static part => part).DistinctBy(static entry => entry.Key).ToDictionary();

    /// <summary>The tenants of federated topics by id. An id never changes its tenant, so the ledger is only searched again if one is missing.</summary>
    private Dictionary<Guid, TenantId> OwnersOf(IReadOnlyList<Guid> wanted)
    {
        var (known, topics) = (_owners, _ledger.Image.Topics);
        return ReferenceEquals(known.From, topics) || wanted.All(known.Tenants.ContainsKey) ? known.Tenants
            : (_owners = new(topics, topics.Values.Where(static topic => topic.HomeId is not null).DistinctBy(static topic => topic.HomeId)
                .ToDictionary(static topic => topic.HomeId!.Value, static topic => topic.Tenant))).Tenants;
    }

    private sealed record Owners(object From, Dictionary<Guid, TenantId> Tenants);
}
