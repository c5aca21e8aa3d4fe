using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Control.DeadLetters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Regions;

/// <summary>One of a region's clusters, for the requests that its control node answers. Owns the admin client. Thread-safe.</summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    private readonly MemberCluster _member;

    public LocalCluster(MemberCluster member, ClusterAdmin admin, IControlLedger ledger, ReportedVersions versions, IRegionLink link)
    {
        (_member, Admin, Probe) = (member, admin, new(member, admin.Clock));
        Ping = new(admin.Cluster, admin.Clock);
        Groups = new(admin.Cluster, member.View, admin.Clock);
        var appender = new RecordAppender(ledger, link.Stored, admin.Clock) { Place = (member.Region, member.Name), Link = link };
        GroupSteps = new(Groups.Open, versions, appender, admin.Clock);
        Replicas = new(member.Region, ledger.For(member), admin.Homes, admin.Clock);
        SettingsNotes = new(member.Region, member.View, admin);
    }

    public string Name => _member.Name;

    public ClusterAdmin Admin { get; }

    public ClusterProbe Probe { get; }

    public ClusterPing Ping { get; }

    /// <summary>Measures the cluster's groups.</summary>
    public GroupSampler Groups { get; }

    public GroupSteps GroupSteps { get; }

    public ClusterReplicas Replicas { get; }

    public SettingsNotes SettingsNotes { get; }

    public RegionId Region => _member.Region;

    public FederationImage Image => _member.View.Image;

    /// <summary>Runs a request for as long as the cluster answers. Its <see cref="IOException"/> names the cluster if the region has several.</summary>
    public async Task<T> AskAsync<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancel)
    {
        try
        {
            return await Ping.WhileItAnswersAsync(request, cancel).ConfigureAwait(false);
        }
        catch (IOException e) when (Image.HasSeveralClusters(Region))
        {
            throw new IOException(Image.About(Region, Name, e.Message), e);
        }
    }

    /// <summary>See <see cref="IRegionPeer.CallGroupsAsync"/>. A change is not cancelled, because its answer says which part was made.</summary>
    public async Task<GroupAnswer> CallGroupsAsync(GroupCall call, CancellationToken cancel)
    {
        GroupAnswer answer;
        try
        {
            answer = await (call is GroupCall.ReadLogs or GroupCall.ReadRecords
                ? Ping.WhileItAnswersAsync(end => GroupSteps.RunAsync(call, end), cancel)
                : GroupSteps.RunAsync(call, cancel)).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            answer = new() { Refusal = RefusedException.Unavailable(e.Message).Refusal };
        }

        return answer.Refusal is { Status: StatusCodes.Status503ServiceUnavailable } refusal
            ? answer with { Refusal = refusal with { Message = Image.About(Region, Name, refusal.Message) } }
            : answer;
    }

    /// <summary>The findings about the cluster, which is asked now.</summary>
    /// <param name="mirrors">The region's mirrors before that.</param>
    public async Task<IEnumerable<Finding>> ExamineAsync(IReadOnlyList<PartitionMirrorStatus> mirrors, CancellationToken cancel)
    {
        var before = Image;
        bool IsMirror(string name) => before.Topics.GetValueOrDefault(name)?.Mirrors.Contains(Region) == true;
        var (findings, topics) = await Admin.Inspector.ExamineWithIdsAsync(IsMirror, cancel).ConfigureAwait(false);
        var present = topics?.Keys.Where(name => before.Holds(QualifiedName.Parse(name).Tenant)).ToHashSet();
        return ClusterFindings.On(
            before, Region, Name,
            [
                .. findings,
                .. present is null ? [] : MissingTopicChecks.Of(Region, before, mirrors, present, Image),
                .. present is null ? [] : DataRegionChecks.OfLocal(Image, Region, present),
                .. present is null ? [] : RemovalChecks.OfStranded(Region, before, present, Image),
                .. present is null ? [] : ForgottenForks.Of(Region, before, present, Image),
                .. topics is null ? [] : ReturnedTopics.Of(Region, before, topics, Image),
            ]);
    }

    /// <summary>See <see cref="IRegionPeer.ListTopicsAsync(string, CancellationToken)"/>.</summary>
    public async Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel)
    {
        var (topics, image) = (await AskAsync(end => Admin.ListAsync(end), cancel).ConfigureAwait(false), Image);
        return topics.Where(topic => image.Holds(QualifiedName.Parse(topic.Key).Tenant)).ToDictionary();
    }

    /// <summary>See <see cref="IRegionPeer.ReadGroupsAsync"/>.</summary>
    public async Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel)
    {
        var (groups, unreadable) = await AskAsync(end => Groups.SampleAsync(tenant, name, end), cancel).ConfigureAwait(false);
        var image = Image;
        return new(
            [.. groups.Select(group => GroupResources.Describe(group, Region, image))],
            [.. unreadable.Select(group => $"{GroupIndex.AboutGroup}{group.Key} cannot be read in {Region}: {group.Value}")]);
    }

    public async ValueTask DisposeAsync()
    {
        await Groups.DisposeAsync().ConfigureAwait(false);
        await Admin.DisposeAsync().ConfigureAwait(false);
    }
}
