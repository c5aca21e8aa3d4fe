using Federation.Control.Grants;
using Federation.Control.Ledger;
using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>A group in the regions that answer.</summary>
/// <param name="Places">The regions that have it.</param>
/// <param name="Reached">All regions that have answered.</param>
/// <param name="Troubles">A message for each other region.</param>
internal sealed record FoundGroup(string Tenant, string Name, IReadOnlyList<GroupInRegion> Places, IReadOnlyList<RegionId> Reached, IReadOnlyList<string> Troubles)
{
    public string ClusterName => QualifiedName.Of(Tenant, Name);

    /// <summary>Throws unless some region has the group.</summary>
    /// <param name="advice">Added to the message if no region has it.</param>
    public void CheckExists(string advice = "")
    {
        if (Places.Count == 0)
        {
            throw Troubles.Count > 0 ? RefusedException.Unavailable(string.Join("; ", Troubles))
                : RefusedException.NotFound($"tenant {Tenant} has no consumer group {Name} in {(Reached is [var only] ? only : "any region")}{advice}");
        }
    }

    /// <summary>Throws if the group has members, or may have some in a region that does not answer.</summary>
    public void CheckEmpty(bool skipUnreachable)
    {
        if (Places.Where(static place => place.Members > 0).Select(static place => $"{place.Members} in {place.Region}").ToList() is [_, ..] members)
        {
            throw RefusedException.Conflict(
                $"group {Name} has members ({string.Join(", ", members)}), so nothing was changed. Stop them first. One that has crashed stays a member until its session ends, by default for 45 s");
        }

        if (Troubles.Count > 0 && (!skipUnreachable || Reached.Count == 0))
        {
            throw RefusedException.Unavailable($"{string.Join("; ", Troubles)}. The group may have members there, so nothing was changed. --skip-unreachable changes the other regions");
        }
    }
}

/// <summary>A tenant's topic in one region.</summary>
/// <param name="Logs">All its partitions, sorted.</param>
internal sealed record FoundTopic(RegionId Region, IReadOnlyList<PartitionLog> Logs)
{
    /// <summary>Null if it is the tenant's own topic.</summary>
    public TopicGrant? Grant { get; init; }

    /// <summary>The tenant's name for it.</summary>
    public string Name => Grant?.Alias ?? QualifiedName.Parse(Logs[0].Partition.Topic).Name;

    /// <summary>Where a partition starts and ends. Throws if it does not exist or has no leader.</summary>
    public LogSample BoundsOf(int partition) => partition < 0 || partition >= Logs.Count
        ? throw RefusedException.NotFound($"topic {Name} has no partition {partition}, only 0 to {Logs.Count - 1}")
        : Logs[partition].Bounds ?? throw RefusedException.Unavailable($"partition {partition} of {Name} has no leader in {Region}");
}

/// <summary>
/// What the commands about groups and dead letters need from the ledger and the regions. Methods throw <see cref="RefusedException"/>. Thread-safe; keeps no state.
/// </summary>
internal sealed class GroupRegions(IControlLedger ledger, ControlOptions options, GroupAdmin groups)
{
    public FederationImage Image => ledger.Image;

    public IReadOnlyList<RegionId> All => [.. options.Regions().Select(static region => region.Region)];

    /// <summary>The tenant that a request names, or the default one.</summary>
    public string TenantOf(string? tenant) => Image.Tenants.Find(tenant ?? TenantId.Development.Name) is { State: not TenantState.Deleted } account
        ? account.Id.Name
        : throw RefusedException.NotFound($"there is no tenant {tenant}");

    /// <summary>The region that a request names; null if it names none.</summary>
    public RegionId? RegionOf(string? region) => region is null ? null : All.Contains(new(region)) ? new RegionId(region) : throw RefusedException.Invalid(Image.UnknownRegion(region));

    /// <summary>Reads a group in all regions, or in one.</summary>
    public async Task<FoundGroup> FindGroupAsync(string tenant, string name, CancellationToken cancel, RegionId? only = null)
    {
        var regions = only is { } one ? [one] : All;
        var answers = await Task.WhenAll(regions.Select(region => groups.ReadAsync(region, tenant, name, cancel))).ConfigureAwait(false);
        return new(
            tenant, name, [.. answers.SelectMany(static answer => answer.Groups).SelectMany(static group => group.Regions)],
            [.. regions.Where((_, at) => answers[at].Troubles.Length == 0)], [.. answers.SelectMany(static answer => answer.Troubles)]);
    }

    /// <summary>Finds a topic in a region; null if it is not there.</summary>
    public async Task<FoundTopic?> FindTopicAsync(RegionId region, string tenant, string name, CancellationToken cancel) =>
        (await FindTopicsAsync(region, tenant, [name], timeMs: null, cancel).ConfigureAwait(false)).FirstOrDefault();

    /// <summary>Finds those of a tenant's own and shared topics that it has in a region.</summary>
    /// <param name="timeMs">See <see cref="GroupCall.ReadLogs"/>.</param>
    public async Task<IEnumerable<FoundTopic>> FindTopicsAsync(
        RegionId region, string tenant, IEnumerable<string> names, long? timeMs, CancellationToken cancel)
    {
        var image = Image;
        var topics = names.Where(name => !Aliases.IsAbsent(image, tenant, name, region))
            .Select(name => image.AttachedAs(tenant, name)?.ClusterName ?? ClusterNameOf(tenant, name)).ToList();
        var grants = topics.Select(topic => image.Attached(tenant, topic)).OfType<TopicGrant>();
        if (grants.FirstOrDefault(grant => GrantResources.IsPaused(image, grant, region)) is { } paused)
        {
            // Its end is not the topic's, so a reset would choose a wrong offset.
            throw RefusedException.Unavailable($"the mirror of {paused.Alias} in {region} is catching up; try again later");
        }

        var read = new GroupCall.ReadLogs(topics, timeMs) { Reader = topics.All(one => QualifiedName.IsOf(one, tenant)) ? null : tenant };
        var logs = topics is [] ? [] : (await AskAsync(region, read, cancel).ConfigureAwait(false)).Logs;
        return logs.GroupBy(static log => log.Partition.Topic)
            .Select(topic => new FoundTopic(region, [.. topic]) { Grant = image.Attached(tenant, topic.Key) });
    }

    /// <summary>Finds the topic that a client in a region would write to by this name: a federated one at its home, else the region's own. Null if there is none.</summary>
    public Task<FoundTopic?> FindWritableAsync(RegionId region, string tenant, string name, CancellationToken cancel)
    {
        Aliases.CheckOwn(Image, tenant, name);
        name = ActiveActiveTopic.NameIn(region, Image, new(tenant), name) ?? name;
        return name == FederatedTopic.SchemaLogName ? throw RefusedException.Invalid($"{name} is the log of the schema registry")
            : FindTopicAsync(Image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name))?.Home ?? region, tenant, name, cancel);
    }

    /// <summary>A topic's name on the clusters. Throws if no topic can have it.</summary>
    public static string ClusterNameOf(string tenant, string? name) =>
        name is [_, ..] && tenant.Length + 1 + name.Length <= Kernel.Limits.MaxTopicNameChars && !TenantNames.IsKafkasOwn(name)
        && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? QualifiedName.Of(tenant, name)
            : throw RefusedException.Invalid($"'{name}' is not the name of a topic of tenant {tenant}. Write it without the tenant: topics of other tenants cannot be used");

    /// <summary>Throws while a topic or the group's bundle gets another home. Regions may then have different records at the same offsets, and a bundle's move restores offsets.</summary>
    public void CheckNotMoving(FoundGroup group, IEnumerable<string> topics)
    {
        var image = Image;
        if (image.BundleOfId(group.Tenant, group.Name) is { } bundle && image.IsMoving(bundle))
        {
            throw RefusedException.Conflict($"the group's bundle {bundle.Name} is moving to another region; try again when `fed moves` shows that it has ended");
        }

        if (topics.FirstOrDefault(topic => image.Topics.GetValueOrDefault(Aliases.Resolve(image, group.Tenant, topic)) is { } known
            && (known.Move is { IsCancelled: false } || group.Reached.Any(known.IsCutDue))) is { } moving)
        {
            throw RefusedException.Conflict($"the home of topic {moving} is moving to another region; try again when `fed moves` shows that it has ended");
        }
    }

    /// <summary>What an operator should know after changing a group's offsets; nothing unless it belongs to a bundle.</summary>
    public string[] BundleNotes(FoundGroup group) => Image.BundleOfId(group.Tenant, group.Name) is { } bundle
        ? [$"{group.Name} belongs to bundle {bundle.Name}. If it has committed offsets in transactions, a failover before its next transaction restores those."]
        : [];

    /// <summary>Changes the ledger, and returns a version that has the change. Also throws <see cref="IOException"/> when the ledger cannot be changed.</summary>
    public async Task<long> ExecuteAsync(FederationCommand.OfGroup command, CancellationToken cancel)
    {
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        var message = reply.Message ?? $"{reply.Error}";
        return reply.Error switch
        {
            FederationError.None => Image.Version,
            FederationError.NotFound => throw RefusedException.NotFound(message),
            FederationError.Conflict => throw RefusedException.Conflict(message),
            _ => throw RefusedException.Invalid(message),
        };
    }

    /// <summary>Lets a region carry out a step. Does not throw: a refusal names the region.</summary>
    public async Task<GroupAnswer> CallAsync(RegionId region, GroupCall call, CancellationToken cancel)
    {
        GroupAnswer answer;
        try
        {
            answer = await (options.PeerOf(region) ?? throw new IOException("no process of the region is known")).CallGroupsAsync(call, cancel).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            answer = new() { Refusal = RefusedException.Unavailable(e.Message).Refusal };
        }

        return answer.Refusal is { } refusal ? answer with { Refusal = refusal with { Message = $"{region}: {refusal.Message}" } } : answer;
    }

    /// <summary>Like <see cref="CallAsync"/>, but throws a refusal.</summary>
    public async Task<GroupAnswer> AskAsync(RegionId region, GroupCall call, CancellationToken cancel)
    {
        var answer = await CallAsync(region, call, cancel).ConfigureAwait(false);
        return answer.Refusal is { } refusal ? throw new RefusedException(refusal) : answer;
    }

    /// <summary>The names of all topics on one of a region's clusters. Throws <see cref="IOException"/> when it does not answer.</summary>
    public async Task<IEnumerable<string>> ListTopicsAsync(RegionId region, string cluster, CancellationToken cancel) =>
        (await (options.PeerOf(region) ?? throw new IOException("no process of the region is known")).ListTopicsAsync(cluster, cancel).ConfigureAwait(false)).Keys;
}
