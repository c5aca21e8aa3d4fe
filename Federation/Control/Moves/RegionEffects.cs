using Federation.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Regions;
using Federation.Core.Removal;
using Federation.Core.Settings;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Verification;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Federation.Control.Moves;

/// <summary>Carries out the calls of a <see cref="RegionMachine"/>, and decides nothing. Set the members that its procedures need.</summary>
internal sealed record RegionEffects(IControlLedger Ledger, Clock Clock)
{
    private readonly TopicsById _topics = new();

    /// <summary>The connections to Apache Kafka that all calls share; null: each has its own.</summary>
    public IKafkaBrokers? Kafka { get; init; }

    /// <summary>The region that the machine acts for.</summary>
    public RegionId Region { get; init; }

    /// <summary>The region's cluster.</summary>
    public IHomeCluster Cluster { get; init; } = null!;

    /// <summary>The region's brokers, for leases.</summary>
    public ILeasedBrokers Brokers { get; init; } = null!;

    /// <summary>See <see cref="RegionCall.SkipLeaderEpochs"/>.</summary>
    public Func<IReadOnlyList<Guid>, CancellationToken, Task> SkipLeaderEpochs { get; init; } = null!;

    /// <summary>See <see cref="RegionCall.SweepTenant"/>.</summary>
    public Func<RegionCall.SweepTenant, CancellationToken, Task<RemovedRemains>> SweepTenant { get; init; } = null!;

    /// <summary>See <see cref="RegionCall.AwaitLedger"/>; null if the region has only this process.</summary>
    public Func<long, CancellationToken, Task<IReadOnlyList<string>>>? AwaitLedger { get; init; }

    /// <summary>Returns another region; null if no process of it is known.</summary>
    public Func<RegionId, IRegionPeer?> PeerOf { get; init; } = static _ => null;

    /// <summary>Carries out some calls instead of this, and returns null for the others.</summary>
    public Func<RegionCall, CancellationToken, Task<object?>?>? Divert { get; init; }

    /// <summary>See <see cref="Core.Drills.AdoptTopics"/>; null if the regions cannot be asked.</summary>
    public Bundles.BundleTopics? BundleTopics { get; init; }

    /// <summary>The regions' mirrors.</summary>
    public IMirrorView Mirrors { get; init; } = null!;

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Reads the regions' last reports. Call it once for all topics, because each report has all partitions of a region.</summary>
    public MirrorReports LastReports(IEnumerable<RegionId> regions) => new([.. regions.Distinct().Select(region => (region, Mirrors.StatusOf(region), Mirrors.GatewaysOf(region)))]);

    /// <summary>Returns the result of a call. Throws if it fails.</summary>
    public async Task<object?> CarryOutAsync(RegionCall call, CancellationToken cancel) => call switch
    {
        _ when Divert?.Invoke(call, cancel) is { } diverted => await diverted.ConfigureAwait(false),
        RegionCall.ReadKind => await Cluster.KindAsync(cancel).ConfigureAwait(false),
        KafkaCall kafka => await SendAsync(kafka, cancel).ConfigureAwait(false),
        _ when KafkaHomes.Serves(call) && await Cluster.KindAsync(cancel).ConfigureAwait(false) == ClusterKind.ApacheKafka => await OnKafkaAsync(call, cancel).ConfigureAwait(false),
        ProbeLog(var region, var topic, var partition, var offset, var withRecord) =>
            await Peer(region).ProbeAsync(topic.ClusterName, partition, offset, withRecord, cancel).ConfigureAwait(false),
        RegionCall.AwaitGateways wait => await Peer(wait.Region).AwaitLedgerAsync(wait.Version, cancel).ConfigureAwait(false),
        RegionCall.Execute execute => MoveSpans.Follow(execute.Command, await Ledger.ExecuteAsync(execute.Command, cancel).ConfigureAwait(false), Ledger, Clock),
        RegionCall.RenewLease renew => await GrantAsync(renew.LedgerLimit, cancel).ConfigureAwait(false),
        RegionCall.CountPartitions count => await Cluster.PartitionsAsync(count.TopicId, cancel).ConfigureAwait(false),
        RegionCall.AlterHome alter => await AlterAsync(alter, cancel).ConfigureAwait(false),
        RegionCall.SkipLeaderEpochs skip => await SkipAsync(skip.Topics, cancel).ConfigureAwait(false),
        RegionCall.Compare(var topic, var cut, var ends) => await Cluster.CompareAsync(topic, cut, ends, Peer(topic.Home), cancel).ConfigureAwait(false),
        RegionCall.KeepFork keep => await Cluster.KeepAsync(keep.Topic, keep.Fork, cancel).ConfigureAwait(false),
        RegionCall.ReconcileFork(var topic, var fork, var range) => await Cluster.ReconcileAsync(topic, fork, range, Peer(fork.Region), cancel).ConfigureAwait(false),
        RegionCall.DiscardFork discard => await Cluster.DiscardAsync(discard.Topic, discard.Fork, cancel).ConfigureAwait(false),
        RegionCall.DeleteTopic delete => await Cluster.DeleteAsync(delete.TopicId, cancel).ConfigureAwait(false),
        Core.Drills.AdoptTopics adopt => await AdoptAsync(adopt, cancel).ConfigureAwait(false),
        RegionCall.SweepTenant sweep => await SweepTenant(sweep, cancel).ConfigureAwait(false),
        RegionCall.AwaitLedger wait => AwaitLedger is null ? Array.Empty<string>() : await AwaitLedger(wait.Version, cancel).ConfigureAwait(false),
        RegionCall.OpenReplica open => await Cluster.OpenAsync(open.Topic, open.Partitions, cancel).ConfigureAwait(false),
        RegionCall.RestoreLogs restore => await Cluster.RestoreLogsAsync(restore.Topic, cancel).ConfigureAwait(false),
        RegionCall.AppendRecords append => await Cluster.AppendAsync(append, cancel).ConfigureAwait(false),
        RegionCall.ReadRecords read => await Peer(read.Region).ReadForkAsync(read.Topic.ClusterName, read.Partition, read.Offset, cancel).ConfigureAwait(false),
        RegionCall.ReadReplicas { Region: { } region } read => await Mirrors.ReadReplicasAsync(region, read.Topics, cancel).ConfigureAwait(false),
        RegionCall.ReadReplicas read => await Cluster.ReadReplicasAsync(read.Topics, cancel).ConfigureAwait(false),
        RegionCall.ReadReports read => await ReadReportsAsync(read.Regions, cancel).ConfigureAwait(false),
        RegionCall.WhyNoMirror ask => await Mirrors.WhyNoMirrorAsync(ask.Topic, ask.To, cancel).ConfigureAwait(false),
        RegionCall.HasTopic ask => await Mirrors.HasTopicAsync(ask.Topic, ask.Region, cancel).ConfigureAwait(false),
        ReadRegionSettings read =>
            (await Peer(read.Region).MeasureAsync(new MeasureCall.ReadSettings(read.Topics), cancel).ConfigureAwait(false)).Settings,
        StoreCheck check => await CheckStoreAsync(check.Topic, cancel).ConfigureAwait(false),
        ReadGroupOffsets read =>
            GroupResources.OffsetsOf(await Mirrors.ReadGroupsAsync(read.Region, read.Tenant, cancel).ConfigureAwait(false), Ledger.Image),
        ReadClients read =>
            (await Peer(read.Region).MeasureAsync(new MeasureCall.ReadApplications(read.Tenant), cancel).ConfigureAwait(false)).Clients,
        ReadTenantFacts read =>
            (await Peer(read.Region).MeasureAsync(new MeasureCall.ReadTenant(read.Tenant), cancel).ConfigureAwait(false)).Tenant,
        RemoveMembers remove =>
            await Peer(remove.Region).CallGroupsAsync(new GroupCall.RemoveMembers(remove.Group), cancel).ConfigureAwait(false),
        RegionCall.Log log => Write(log),
        _ => await Cluster.CarryOutAsync(call, cancel).ConfigureAwait(false),
    };

    private IRegionPeer Peer(RegionId region) => PeerOf(region) ?? throw new IOException($"{region} does not run");

    private async Task<string?> CheckStoreAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var call = new MeasureCall.CheckStore(topic.Tenant.Name, topic.HomeId!.Value);
        var answer = await Peer(topic.Home).MeasureAsync(call, cancel).ConfigureAwait(false);
        return answer.Problem is { } problem ? throw new IOException(problem) : answer.Objection;
    }

    private async Task<object> SendAsync(KafkaCall call, CancellationToken cancel)
    {
        await using var own = Kafka is null ? Cluster.OpenKafka() : null;
        return await (Kafka ?? own!).SendAsync(call, cancel).ConfigureAwait(false);
    }

    private async Task<object?> OnKafkaAsync(RegionCall call, CancellationToken cancel)
    {
        KafkaHomes homes = null!;
        var brokers = Cluster.OpenKafka();
        await using (brokers.ConfigureAwait(false))
        {
            await RegionDriver.RunAsync(machine => (homes = new(machine, Region, id => _topics.Find(Ledger.Image, id))).CarryOut(call), this with { Kafka = brokers }, Clock, cancel)
                .ConfigureAwait(false);
        }

        return homes.Result;
    }

    private object? Write(RegionCall.Log log)
    {
        Logger.Log(log.IsWarning ? LogLevel.Warning : LogLevel.Information, "{Text}", log.Text);
        return null;
    }

    private async Task<AlterAnswer> AlterAsync(RegionCall.AlterHome alter, CancellationToken cancel)
    {
        var answer = await Cluster.AlterHomeAsync(alter.TopicId, alter.Task, alter.Cuts, cancel).ConfigureAwait(false);
        return new(answer.Error, answer.Message, answer.Ends, answer.Skipped);
    }

    private async Task<object?> AdoptAsync(Core.Drills.AdoptTopics adopt, CancellationToken cancel)
    {
        await (BundleTopics?.AdoptAsync(adopt.Bundle, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
        return null;
    }

    private async Task<object?> SkipAsync(IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        await SkipLeaderEpochs(topics, cancel).ConfigureAwait(false);
        return null;
    }

    private async Task<MirrorReports> ReadReportsAsync(IReadOnlyList<RegionId> regions, CancellationToken cancel)
    {
        await Task.WhenAll(regions.Select(region => Mirrors.RefreshAsync(region, cancel))).ConfigureAwait(false);
        return LastReports(regions);
    }

    private async Task<object?> GrantAsync(TimeSpan ledgerLimit, CancellationToken cancel)
    {
        var before = Ledger.Image;
        var duration = RoundTrip.Shortest(before).Scale(HomeLease.Writes);
        await Brokers.GrantAsync(() => RenewAsync(before, ledgerLimit, cancel), duration, cancel).ConfigureAwait(false);
        return null;
    }

    /// <summary>Returns the topics that the lease is for. They are read after the renewal, when the image has every earlier change of a home.</summary>
    private async Task<IReadOnlyList<Guid>> RenewAsync(FederationImage before, TimeSpan limit, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(limit, Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var cluster = Ledger.Image.ViewedCluster(Region);
            var reply = await Ledger.ExecuteAsync(new FederationCommand.RenewLease(Region.Name) { Cluster = cluster == Region.Name ? null : cluster }, both.Token).ConfigureAwait(false);
            if (RoundTrip.WasLowered(before, Ledger.Image))
            {
                throw new IOException("max-round-trip was lowered during the renewal");
            }

            return reply.Error == FederationError.None ? HomeLease.TopicsOf(Ledger.Image, Region) : throw new IOException(reply.Message);
        }
        catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException("no majority of the control nodes answers", e);
        }
    }
}
