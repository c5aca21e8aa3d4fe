using System.Collections.Concurrent;
using Federation.Clusters;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Removal;
using Federation.Core.Settings;
using Federation.Core.TenantMoves;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.TenantMoves;

/// <summary>Mirrors topics from one cluster of a region to another one. Disposing it stops it.</summary>
public interface IClusterMirror : IAsyncDisposable
{
    /// <summary>Mirrors these topics from now on, and returns the progress of each partition.</summary>
    IReadOnlyList<PartitionMirrorStatus> Follow(IReadOnlyList<FederatedTopic> topics);

    /// <summary>The same, with only the groups that the call asks for.</summary>
    IReadOnlyList<PartitionMirrorStatus> Follow(TenantCall.CopyTopics copy) => Follow(copy.Topics);
}

/// <summary>
/// Runs the moves of a region's tenants, watches their old copies, keeps the copies of shared topics, and mirrors the settings of groups.
/// Only the region's active control node runs it. Thread-safe.
/// </summary>
public sealed class TenantMoveHost : IAsyncDisposable
{
    // A cluster that hangs takes some of them for the time limit of a call.
    private const int MaxCalls = 128;

    private readonly LocalRegion _region;
    private readonly ClusterWorkers<TenantCalls> _clusters;
    private readonly Func<string, MemberCluster, MemberCluster, Task<IClusterMirror>> _startMirror;
    private readonly ConcurrentDictionary<string, (IClusterMirror Mirror, MemberCluster From, MemberCluster To)> _mirrors = new(StringComparer.Ordinal);
    private readonly RegionEffects _effects;
    private readonly TenantMover _mover;
    private readonly OldCopies _oldCopies;
    private readonly StrayTopics _strays;
    private readonly GroupSettingsMirror _groups;
    private readonly CopyKeeper _copies;
    private readonly RegionDriver _driver;

    /// <param name="peerOf">Returns a region, also this one; null if no process of it is known.</param>
    /// <param name="startMirror">Starts a mirror with a name from one cluster to another.</param>
    /// <param name="secret">The federation's secret.</param>
    public TenantMoveHost(
        LocalRegion region, IControlLedger ledger, Func<Kernel.Ids.RegionId, IRegionPeer?> peerOf, Func<string, MemberCluster, MemberCluster, Task<IClusterMirror>> startMirror,
        ReadOnlyMemory<byte> secret, Clock clock, ILogger logger)
    {
        (_region, _startMirror) = (region, startMirror);
        _clusters = new(region.Clusters.Members, cluster => new(cluster, ledger, secret, clock));
        _effects = new(ledger, clock)
        {
            Region = region.Region, PeerOf = peerOf, Mirrors = new PeerMirrors(peerOf), AwaitLedger = region.AwaitWritersAsync, Logger = logger, Divert = Divert,
        };
        var machine = new RegionMachine(region.Region, MaxCalls);
        (_mover, _oldCopies, _strays, _groups) = (new(machine), new(machine), new(machine), new(machine));
        _copies = new(machine);
        _driver = new(machine, _effects, clock);
        region.Moves = this;
    }

    public IEnumerable<Finding> Findings() => _mover.Progress.Where(static move => move.Problem is not null)
        .Select(static move => FindingKind.TenantMoveStuck.About(FindingSubject.Tenant(move.Tenant), $"move of tenant {move.Tenant}: {move.Problem}"))
        .Concat(_oldCopies.Problems.Select(static old => KindOf(old).About(FindingSubject.Tenant(old.Tenant), old.Text)))
        .Concat(_copies.Problems.Select(static copy => FindingKind.SharedCopyPaused.About(FindingSubject.Topic(copy.Topic), copy.Text)))
        .Concat(_strays.Forks.Select(static fork => FindingKind.ForkForgotten.About(
            FindingSubject.Topic(fork.Topic), $"{fork.Topic} on {fork.Cluster} has records that only a shared topic's copy had left")))
        .Concat(_strays.Found.Select(static stray =>
            FindingKind.TenantRecordsElsewhere.About(FindingSubject.Tenant(stray.Tenant.Name), stray.Text)));

    public async ValueTask DisposeAsync()
    {
        _region.Moves = _region.Moves == this ? null : _region.Moves;
        await _driver.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_mirrors.Keys.Select(StopAsync)).ConfigureAwait(false);
        await _clusters.DisposeAsync().ConfigureAwait(false);
    }

    internal async Task<MeasureAnswer> AnswerAsync(MeasureCall.OfTenantMoves call, CancellationToken cancel)
    {
        if (call is MeasureCall.ReadTenantMoves)
        {
            return new() { Moves = [.. _mover.Progress], OldCopies = [.. _oldCopies.Problems] };
        }

        try
        {
            MeasureAnswer answer = null!;
            await RegionDriver.RunAsync(machine => Answer(machine, call, result => answer = result), _effects, _effects.Clock, cancel)
                .ConfigureAwait(false);
            return answer;
        }
        catch (IOException e)
        {
            return new() { Problem = e.Message };
        }
    }

    private static FindingKind KindOf(OldCopyProblem problem) => problem switch
    {
        { IsLastCopy: true } => FindingKind.TenantRecordsElsewhere,
        { IsInUse: true } => FindingKind.OldCopyInUse,
        _ => FindingKind.TenantMoveStuck,
    };

    private IEnumerable<RegionCall> Answer(RegionMachine machine, MeasureCall.OfTenantMoves call, Action<MeasureAnswer> result)
    {
        switch (call)
        {
            case MeasureCall.PlanTenantMove(var tenant, var cluster) asked:
                var plan = new MovePlan(machine, new(tenant), cluster) { Options = asked.Options ?? new() { Replaces = true } };
                yield return RegionCall.All.One(plan.Run());
                result(new() { Outlook = plan.Outlook });
                break;
            case MeasureCall.CheckOffsetLimits(var tenant, var names):
                var own = machine.Image.PlacementOf(_region.Region, tenant);
                var check = OffsetLimits.Ask(machine, new(tenant), own, names, why => result(new() { Objection = why }));
                yield return RegionCall.All.One(check);
                break;
            case MeasureCall.UnmarkCommits(var cluster, var version):
                // Links store further commits until they know of the release.
                List<string> left = [];
                yield return new RegionCall.AwaitLedger(version);
                yield return RegionCall.All.One(CommitMarks.RemoveAll(left)) with { Cluster = cluster };
                var refusal = $"Kafka refuses commits for {MovePlan.Named(left)}, as it does while a group has members";
                result(new() { Objection = left.Count == 0 ? null : refusal });
                break;
            case MeasureCall.PlanTakeOver(var tenant, var cluster):
                var from = machine.Image.PlacementOf(_region.Region, tenant);
                var takeOver = TakeOver.Plan(machine, new(tenant), from, cluster, outlook => result(new() { Outlook = outlook }));
                yield return RegionCall.All.One(takeOver);
                break;
            case MeasureCall.FindDirectClients(var tenant, var cluster, var passed):
                var direct = new DirectClients(machine, _region.Region, new(tenant), passed);
                yield return RegionCall.All.One(direct.Find()) with { Cluster = cluster };
                result(new() { DirectClients = [.. direct.Found.Select(static one => new DirectClient(one.Kind, one.Name, one.Details))] });
                break;
            case MeasureCall.FindOldFormats(var topic, var cluster):
                var search = new OldFormatSearch(machine);
                yield return RegionCall.All.One(search.Run([topic])) with { Cluster = cluster };
                result(new() { HasOldFormats = search.Found.Count > 0 });
                break;
            case MeasureCall.CheckStore(var tenant, var id):
                var store = StoreCheck.Answer(id, why => result(new() { Objection = why }));
                yield return RegionCall.All.One(store) with { Cluster = machine.Image.PlacementOf(_region.Region, tenant) };
                break;
            case MeasureCall.ReadSettings(var topics):
                yield return RegionCall.All.One(_groups.Answer(machine.Image, topics, settings => result(new() { Settings = settings })));
                break;
        }
    }

    private Task<object?>? Divert(RegionCall call, CancellationToken cancel) => call switch
    {
        TenantCall.CopyTopics copy => CopyAsync(copy),
        TenantCall.StopCopying stop => StopAsync(stop.Name),
        _ when TenantCall.ClusterOf(call) is { } cluster => (_clusters.Find(cluster) ?? throw Removed(cluster)).CarryOutAsync(call, cancel),
        _ => null,
    };

    private static IOException Removed(string cluster) => new($"cluster {cluster} was removed");

    /// <summary>The calls about one move come one after the other.</summary>
    private async Task<object?> CopyAsync(TenantCall.CopyTopics copy)
    {
        var members = _region.Clusters.Members;
        var (from, to) = (members.Find(copy.From) ?? throw Removed(copy.From), members.Find(copy.To) ?? throw Removed(copy.To));
        if (!_mirrors.TryGetValue(copy.Name, out var running) || (running.From, running.To) != (from, to))
        {
            await StopAsync(copy.Name).ConfigureAwait(false);
            _mirrors[copy.Name] = running = (await _startMirror(copy.Name, from, to).ConfigureAwait(false), from, to);
        }

        return running.Mirror.Follow(copy);
    }

    private async Task<object?> StopAsync(string name)
    {
        await (_mirrors.TryRemove(name, out var running) ? running.Mirror.DisposeAsync() : default).ConfigureAwait(false);
        return null;
    }
}
