using System.Net.Sockets;
using Federation.Control.Bundles;
using Federation.Control.Health;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Control.Tenants;
using Federation.Control.Topics;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Core.WriteGuards;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Wire;
using QuotaService.Core.Quotas;

namespace Federation.Control;

/// <summary>The result of a request to the control node.</summary>
/// <param name="IsComplete">True when all regions have carried out the request. If not, the topic's state has the reason.</param>
public sealed record ControlOutcome(FederationError Error, string? Message, TopicResource? Topic, bool IsComplete);

/// <summary>
/// A region's control node: answers operators' requests about the federation and its topics, and writes their changes to the ledger. It queries all regions in
/// parallel. Thread-safe.
/// </summary>
public sealed class ControlNode(ControlOptions options, IControlLedger ledger)
{
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a request still waits for a topic's other mirrors after one of them has failed.</summary>
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>Tenants and their credentials.</summary>
    public TenantAdmin Tenants { get; } = new(ledger, options.Regions, options.Clock);

    /// <summary>Checks that changes of access have reached all regions.</summary>
    internal AccessChanges Access { get; } = new(ledger, options);

    /// <summary>Consumer groups in all regions.</summary>
    public Groups.GroupAdmin Groups { get; } = new(options.Regions, options.PeerOf, options.Clock);

    /// <summary>For the commands that change groups, and for dead letters.</summary>
    internal Groups.GroupRegions GroupRegions => field ??= new(ledger, options, Groups);

    /// <summary>Topics that several regions write to.</summary>
    public ActiveActiveTopics ActiveActive => field ??= new(this, ledger);

    /// <summary>Topics, groups and transactional ids that move together.</summary>
    internal BundleAdmin Bundles => field ??= new(this, ledger, options);

    /// <summary>Finds the topics that bundles have not adopted yet.</summary>
    internal BundleTopics BundleTopics => field ??= new(ledger, options.PeerOf, options.Clock);

    /// <summary>Changes settings of topics.</summary>
    internal TopicSettings Settings => field ??= new(this, ledger, options);

    /// <summary>Finds the regions without tiered storage.</summary>
    internal RegionStores Stores { get; } = new(ledger, options);

    /// <summary>Reads settings of topics from their homes.</summary>
    internal CurrentSettings CurrentSettings { get; } = new(ledger, options);

    /// <summary>Lists the topics that are not federated.</summary>
    internal LocalTopics LocalTopics { get; } = new(ledger, options);

    /// <summary>Finds the topic that a request names.</summary>
    internal TopicFinder Finder => field ??= new(ledger, LocalTopics);

    /// <summary>Changes the topics that are not federated.</summary>
    internal LocalTopicAdmin LocalAdmin => field ??= new(this, ledger, options);

    internal RecordDeletions RecordDeletions => field ??= new(this, options);

    internal Clusters.AdminRegions Admin { get; } = new(ledger, options);

    internal Groups.GroupMembers Members => field ??= new(Admin, options);

    /// <summary>Knows the topics without a mirror, also those of a lost region.</summary>
    internal Topics.Inventory.TopicInventory Inventory { get; } = new(ledger, options, new(ledger, options));

    /// <summary>Sets whether topics have automatic failover.</summary>
    public TopicFailover Failover => field ??= new(this, ledger);

    /// <summary>Adds mirrors to existing topics.</summary>
    public TopicMirrors Mirrors => field ??= new(this, ledger, options.Regions);

    /// <summary>Takes over topics that clusters have already.</summary>
    internal TopicAdoption Adoption => field ??= new(this, ledger, options);

    /// <summary>Shares topics between tenants.</summary>
    internal Grants.GrantAdmin Grants => field ??= new(this, ledger, options);

    /// <summary>Makes existing clusters tenants.</summary>
    internal Importing.TenantImports Imports { get; } = new(ledger, options);

    internal Importing.ImportedClusters ImportedClusters => field ??= new(ledger, Membership, options.Clock);

    /// <summary>Removes mirrors and regions.</summary>
    internal Removal.RemovalRequests Removals { get; } = new(ledger, options);

    /// <summary>Adds and removes clusters.</summary>
    internal Clusters.ClusterMembership Membership { get; } = new(ledger, options);

    /// <summary>Moves tenants between clusters.</summary>
    internal TenantMoves.TenantMoveAdmin TenantMoveAdmin => field ??= new(ledger, Membership, new(ledger, options), Access);

    internal TenantMoves.WayBack WayBack => field ??= new(ledger, Membership);

    /// <summary>Compares mirrors with their homes.</summary>
    public Verification.MirrorVerification Verification { get; } = new(ledger, options.PeerOf, options.Clock);

    /// <summary>Traffic, sizes and disks in all regions.</summary>
    internal Measurements.TrafficAdmin Traffic { get; } = new(ledger, options);

    /// <summary>The connected applications of all regions.</summary>
    internal Clients.ClientSurvey Applications { get; } = new(ledger, options.PeerOf);

    /// <summary>What tenants have used on each day.</summary>
    internal Usage.UsageReports Usage { get; } = new(options);

    /// <summary>Finds the usual mistakes.</summary>
    public FederationDoctor Doctor => field ??= new(ledger, options, AllFindingsAsync);

    /// <summary>Moves of topics' homes between regions.</summary>
    public HomeMoves Moves => field ??= new(ledger, new PeerMirrors(options.PeerOf), options.Clock)
    {
        BundleTopics = BundleTopics,
        PeerOf = options.PeerOf,
    };

    /// <summary>Forecasts what a failover would do.</summary>
    public FailoverPlanner Planner => field ??= new(ledger, Moves, Groups, options.PeerOf) { Inventory = Inventory };

    /// <summary>Operators' decisions about records that failovers left out of their topics.</summary>
    public ForkDecisions Forks { get; } = new(ledger, options.Clock);

    internal ForkTransactions ForkTransactions => field ??= new(ledger, options.PeerOf, options.Clock);

    /// <summary>The regions with their addresses, and whether each is healthy.</summary>
    public async Task<RegionResource[]> RegionsAsync(CancellationToken cancel)
    {
        var regions = options.Regions();
        var reports = await Task.WhenAll(regions.Select(region => ReportAsync(region.Region, cancel))).ConfigureAwait(false);
        return
        [
            .. regions.Zip(reports, static (region, report) => new RegionResource(
                region.Region.Name, region.Kafka ?? "", region.Broker ?? "", region.Http?.OriginalString ?? "", report.Troubles.Count == 0)),
        ];
    }

    /// <summary>The processes that have announced their addresses. Some of them may not run any more.</summary>
    public NodeResource[] Nodes
    {
        get
        {
            var image = ledger.Image;
            return
            [
                .. image.Nodes.Values.Select(node => new NodeResource(node.Region.Name, node.Name, node.Addresses.ToDictionary())
                {
                    Active = [.. ActiveRoles.All.Where(role => node.Addresses.ContainsKey(role) && ActiveRoles.IsActive(image, node.Region.Name, role, node.Name))],
                }),
            ];
        }
    }

    /// <summary>Removes the addresses of a process that will not run again. If it does run, it announces them again.</summary>
    public ValueTask<FederationReply> ForgetNodeAsync(string region, string node, CancellationToken cancel) =>
        ledger.ExecuteAsync(new FederationCommand.RemoveNode(region, node), cancel);

    /// <summary>The state of all regions and of the control quorum, with the findings of all health checks.</summary>
    /// <param name="control">The control quorum; null where one node keeps the ledger.</param>
    /// <param name="isShown">For an operator of tenants: whether a tenant is one of them. Null: all findings are shown.</param>
    public async Task<StatusResource> StatusAsync(RegionId seenFrom, QuorumResource? control, CancellationToken cancel, Func<string, bool>? isShown = null)
    {
        var regions = await ExamineAsync(cancel).ConfigureAwait(false);
        var answering = regions.Where(static one => one.Report.SilentSinceMs is null).Select(static one => one.Addresses.Region.Name);
        var split = await Applications.FindSplitGroupsAsync([.. answering], cancel).ConfigureAwait(false);
        return FederationStatus.Describe(
            seenFrom.Name, regions, control, (ledger as LedgerFollower)?.SilentNode, ledger.Image, options.Clock.WallMs, isShown, split);
    }

    /// <summary>The findings that `fed status` shows in a region.</summary>
    public async Task<IReadOnlyList<FindingResource>> FindingsAsync(RegionId seenFrom, CancellationToken cancel) =>
        (await StatusAsync(seenFrom, Quorum.QuorumEndpoint.Describe(ledger as Quorum.QuorumLedger), cancel).ConfigureAwait(false)).Findings ?? [];

    /// <summary>What a tenant stores in each region; null if it has no quota for storage.</summary>
    public async Task<StoredResource[]?> StoredAsync(string tenant, CancellationToken cancel)
    {
        var storage = QuotaDimensions.NameOf(QuotaDimension.Storage);
        if (ledger.Image.Quotas.Values.FirstOrDefault(q => q is { Application: "", Client: "" } && q.Tenant == tenant && q.Dimension == storage) is not { Rate: var limit })
        {
            return null;
        }

        var regions = options.Regions();
        var reports = await Task.WhenAll(regions.Select(region => ReportAsync(region.Region, cancel))).ConfigureAwait(false);
        return [.. regions.Zip(reports, (region, report) => Describe(region.Region.Name, report.Stored.TryGetValue(tenant, out var bytes) ? bytes : null))];

        StoredResource Describe(string region, long? bytes) =>
            new(region, bytes, limit, $"{(bytes is { } known ? Quantity.Rounded(known) : "unknown")} of {Quantity.Text(limit, isBytes: true, isRate: false)}");
    }

    /// <summary>A tenant's Kafka clients that are connected to the gateways of all regions now.</summary>
    public async Task<TenantClientList> ClientsAsync(string tenant, CancellationToken cancel)
    {
        var regions = options.Regions();
        var reports = await Task.WhenAll(regions.Select(region => ReportAsync(region.Region, cancel))).ConfigureAwait(false);
        var known = regions.Zip(reports, static (region, report) => (Region: region.Region.Name, Report: report)).ToList();
        return new(
            [
                .. known.SelectMany(region => region.Report.Clients.Where(clients => clients.Tenant == tenant).Select(clients =>
                    new TenantClientsResource(region.Region, [.. clients.Principals], clients.Software.Name, clients.Software.Version, clients.Connections))),
            ],
            [.. known.Where(static region => region.Report.SilentSinceMs is not null).Select(static region => region.Region)]);
    }

    /// <summary>A region's present problems as messages; empty when there are none.</summary>
    public async Task<IReadOnlyList<string>> TroublesAsync(RegionId region, CancellationToken cancel) =>
        (await ReportAsync(region, cancel).ConfigureAwait(false)).Troubles;

    /// <summary>All topics, or those of one tenant, sorted by name.</summary>
    public Task<TopicResource[]> TopicsAsync(string? tenant, CancellationToken cancel) =>
        DescribeAsync([.. ledger.Image.Topics.Values.Where(t => tenant is null || t.Tenant.Name == tenant)], cancel);

    /// <summary>The states of some topics, in their order.</summary>
    internal async Task<TopicResource[]> DescribeAsync(IReadOnlyList<FederatedTopic> topics, CancellationToken cancel)
    {
        var reports = await ReportsAsync(topics, cancel).ConfigureAwait(false);
        return TopicStates.Describe(topics, reports, ledger.Image);
    }

    /// <summary>One topic, or null.</summary>
    public async Task<TopicResource?> TopicAsync(string tenant, string name, CancellationToken cancel) =>
        ledger.Image.Topics.TryGetValue(QualifiedName.Of(tenant, name), out var topic) ? await DescribeAsync(topic, cancel).ConfigureAwait(false) : null;

    /// <summary>Every mirrored partition, as reported by the region that has the mirror.</summary>
    public async Task<MirrorResource[]> MirrorsAsync(string? tenant, string? topic, CancellationToken cancel) =>
        [.. (await ReadMirrorsAsync(cancel).ConfigureAwait(false)).Partitions(name => name == (tenant ?? name)).Where(mirror => mirror.Topic == (topic ?? mirror.Topic))];

    /// <summary>Asks all regions for their mirrors.</summary>
    internal async Task<ReportedMirrors> ReadMirrorsAsync(CancellationToken cancel) =>
        new(await Task.WhenAll(options.Regions().Select(async region => (region.Region, await ReportAsync(region.Region, cancel).ConfigureAwait(false)))).ConfigureAwait(false));

    /// <summary>
    /// Creates a federated topic, and waits until its home and its mirrors exist. If a region's cluster refuses the topic or its mirror, the ledger does not change.
    /// </summary>
    /// <param name="adopt">Take over a topic that already exists on the home's cluster, with its number of partitions.</param>
    public Task<ControlOutcome> CreateTopicAsync(FederationCommand.CreateTopic command, bool adopt, CancellationToken cancel) =>
        CreateTopicAsync(command, adopt, mustExist: false, isDryRun: false, cancel);

    /// <summary>Takes over a topic that exists on the home's cluster, and waits until its mirrors have its records and its groups' offsets.</summary>
    /// <remarks>It replaces a topic with this name that only the ledger has, because the ledger is from a backup.</remarks>
    public Task<ControlOutcome> AdoptTopicAsync(FederationCommand.CreateTopic command, CancellationToken cancel) => Adoption.AdoptAsync(command, isDryRun: false, cancel);

    internal async Task<ControlOutcome> CreateTopicAsync(FederationCommand.CreateTopic command, bool adopt, bool mustExist, bool isDryRun, CancellationToken cancel)
    {
        FederationCommand.NoteHome? adopted = null;
        if (Preview(command with { ExistsInHome = adopt }) is { Error: FederationError.None, Topic: { } wanted })
        {
            if (options.PeerOf(wanted.Home) is not { } home)
            {
                return new(FederationError.Invalid, TopicStates.NotHere(wanted.Home), null, true);
            }

            // Ask the mirrors' regions in parallel with the home, so that the request does not have to wait later until an unreachable region times out.
            var mirrors = WhyNotMirroredAsync(wanted, cancel);

            // The federation's own set-ups go on without a mirror whose name is taken. A finding reports it.
            var taken = TakenNames.ReadAsync(ledger.Image, adopt && !mustExist ? wanted with { Mirrors = [] } : wanted, options, cancel);
            var verdict = await home.TryTopicAsync(wanted, cancel).ConfigureAwait(false);
            if (verdict.Error == ErrorCode.TopicAlreadyExists && adopt)
            {
                var partitions = verdict.Partitions > 0 ? verdict.Partitions : wanted.Partitions;
                command = command with { Partitions = partitions, ExistsInHome = true };

                // Until the ledger knows that a home is on Apache Kafka, the home's first report of its settings would remove rpo.max.
                var isOnKafka = wanted.NeedsGuard()
                    && await KafkaDifferences.IsKafkaAsync(wanted.Tenant, home, cancel).ConfigureAwait(false);
                adopted = verdict.TopicId is { } id ? new(wanted.Tenant.Name, wanted.Name, id) { IsOnKafka = isOnKafka } : null;
            }
            else if (verdict.Error != ErrorCode.None)
            {
                return Refused(wanted, wanted.Home, verdict);
            }
            else if (mustExist)
            {
                return new(FederationError.NotFound, $"tenant {wanted.Tenant} has no topic {wanted.Name} in {wanted.Home} to adopt; without --adopt, the command creates one", null, true);
            }

            if ((await mirrors.ConfigureAwait(false) ?? (await taken.ConfigureAwait(false)).WhyRefused(verdict)) is { } refusal)
            {
                return refusal;
            }

            if (!isDryRun)
            {
                // Links let records wait only for a mirror of the schemas that the ledger has.
                string[] regions = [wanted.Home.Name, .. wanted.Mirrors.Select(static mirror => mirror.Name)];
                await Mirrors.AddSchemasAsync(wanted.Tenant.Name, wanted.Name, regions, cancel).ConfigureAwait(false);
            }
        }

        var reply = isDryRun ? Preview(command) : await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        if (reply is not { Error: FederationError.None, Topic: { } topic })
        {
            return new(reply.Error, reply.Message, null, true);
        }

        // By itself, the home's region takes no mirror for a new topic. But after a restored ledger, the topic to adopt can be one.
        if (!isDryRun && topic.HomeId is null && adopted is not null)
        {
            await ledger.ExecuteAsync(adopted, cancel).ConfigureAwait(false);
        }

        return isDryRun ? new(FederationError.None, null, TopicStates.DescribePlanned(topic), true) : await CompleteAsync(topic, cancel, hasRecords: mustExist).ConfigureAwait(false);
    }

    /// <summary>Decides a command on the present image, without changing the ledger.</summary>
    internal FederationReply Preview(FederationCommand command) => FederationLedger.Preview(ledger.Image, command, options.Clock.Now);

    /// <summary>Why a region's cluster would not create a topic; null when it would.</summary>
    internal async Task<ControlOutcome?> WhyRefusedAsync(FederatedTopic topic, RegionId region, CancellationToken cancel)
    {
        if (options.PeerOf(region) is not { } peer)
        {
            return new(FederationError.Invalid, TopicStates.NotHere(region), null, true);
        }

        var verdict = await peer.TryTopicAsync(topic with { Home = region }, cancel).ConfigureAwait(false);
        return verdict.Error == ErrorCode.None ? null : Refused(topic, region, verdict);
    }

    /// <summary>The guarantees that new mirrors in some regions would lack on Apache Kafka; without regions, those that a move would lack.</summary>
    internal Task<string[]> DifferencesAsync(MoveBody move, string[] mirrors, CancellationToken cancel) => mirrors.Length == 0
        ? Moves.DifferencesAsync(move, cancel)
        : KafkaDifferences.OfMirrorsAsync(
            move.Tenant is { } name && TenantId.IsLegal(name) ? new(name) : TenantId.Development,
            mirrors.Distinct().Where(static region => RegionId.IsLegal(region)).Select(region => options.PeerOf(new(region))).OfType<IRegionPeer>(),
            cancel);

    /// <summary>The refusal of a region whose cluster cannot have a mirror of the topic; null if there is none.</summary>
    internal async Task<ControlOutcome?> WhyNotMirroredAsync(FederatedTopic topic, CancellationToken cancel) =>
        await ImportedClusters.WhyNotCopiedAsync(topic, cancel).ConfigureAwait(false) is { } why
            ? new(FederationError.Conflict, why, null, true)
            : (await WithoutMirrorsAsync(topic, cancel).ConfigureAwait(false)).Values.FirstOrDefault();

    /// <summary>
    /// Those of the topic's mirror regions whose cluster cannot have such a mirror, with their refusals. Regions that do not answer are not among them: they get their mirrors
    /// when they return.
    /// </summary>
    internal async Task<IReadOnlyDictionary<RegionId, ControlOutcome>> WithoutMirrorsAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var reports = await ReportsAsync(topic.Mirrors, cancel).ConfigureAwait(false);
        var asked = topic.Mirrors.Where(region => reports.GetValueOrDefault(region) is { SilentSinceMs: null }).Select(options.PeerOf).OfType<IRegionPeer>();
        var answers = await Task.WhenAll(asked.Select(async region => (region.Region, Refusal: await WhyNotMirroredAsync(topic, region, cancel).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return answers.Where(static answer => answer.Refusal is not null).ToDictionary(static answer => answer.Region, static answer => answer.Refusal!);
    }

    /// <summary>The command without the mirrors in regions whose cluster cannot have them.</summary>
    internal async Task<FederationCommand.CreateTopic> WithPossibleMirrorsAsync(FederationCommand.CreateTopic create, CancellationToken cancel) =>
        Preview(create).Topic is { } wanted && await WithoutMirrorsAsync(wanted, cancel).ConfigureAwait(false) is { Count: > 0 } refusals
            ? create with { Mirrors = [.. wanted.Mirrors.Where(mirror => !refusals.ContainsKey(mirror)).Select(static mirror => mirror.Name)] }
            : create;

    private async Task<ControlOutcome?> WhyNotMirroredAsync(FederatedTopic topic, IRegionPeer region, CancellationToken cancel)
    {
        try
        {
            var verdict = await region.TryTopicAsync(topic, cancel).ConfigureAwait(false);
            return verdict.Error == ErrorCode.UnsupportedVersion ? Refused(topic, region.Region, verdict) : null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }

    /// <summary>Waits until a topic that was written to the ledger has its home and its mirrors.</summary>
    /// <param name="hasRecords">Whether the topic existed before these mirrors. Then they are complete when they have caught up.</param>
    /// <param name="bundle">See <see cref="MirrorCatchUp.Bundle"/>.</param>
    internal async Task<ControlOutcome> CompleteAsync(
        FederatedTopic topic, CancellationToken cancel, bool hasRecords = false, FederatedBundle? bundle = null)
    {
        var catchUp = hasRecords ? new MirrorCatchUp(topic, options.PeerOf, options.Clock) { Bundle = bundle } : null;
        var isReady = await IsReadyInTimeAsync(topic, catchUp, cancel).ConfigureAwait(false);
        var description = await DescribeAsync(topic, cancel).ConfigureAwait(false);

        // A region's report can be older than its confirmation.
        description = isReady && description.State == "creating" ? description with { State = "ready", Reason = null } : description;
        return new(
            FederationError.None, null, description.State == "ready" && catchUp?.Missing is { } missing ? description with { State = TopicStates.CatchingUp, Reason = missing } : description,
            isReady);
    }

    /// <summary>Gives a topic more partitions, and waits until its home and its mirrors have them.</summary>
    /// <param name="partitions">The new total number of partitions.</param>
    public async Task<ControlOutcome> AddPartitionsAsync(string tenant, string name, int partitions, CancellationToken cancel)
    {
        var reply = await ledger.ExecuteAsync(new FederationCommand.AddPartitions(tenant, name, partitions), cancel).ConfigureAwait(false);
        if (reply is not { Error: FederationError.None, Topic: { } topic })
        {
            return new(reply.Error, reply.Message, null, true);
        }

        TopicResource description = null!;
        var isReady = await InTimeAsync(
            async c =>
            {
                // Regions do not announce their progress, so ask them until they are done.
                while ((description = await DescribeAsync(topic, c).ConfigureAwait(false)).State is "creating" or TopicStates.Degraded)
                {
                    await Task.Delay(LookAgainAfter, options.Clock.Provider, c).ConfigureAwait(false);
                }
            },
            cancel).ConfigureAwait(false);
        return new(FederationError.None, null, description ?? await DescribeAsync(topic, cancel).ConfigureAwait(false), isReady && description!.State is "ready" or TopicStates.CatchingUp);
    }

    /// <summary>Deletes a topic, and waits until no cluster has it.</summary>
    public Task<ControlOutcome> DeleteTopicAsync(string tenant, string name, CancellationToken cancel) =>
        DeleteTopicAsync(new(tenant, name), cancel);

    internal async Task<ControlOutcome> DeleteTopicAsync(FederationCommand.DeleteTopic command, CancellationToken cancel)
    {
        var known = ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(command.Tenant, command.Name));
        if (await TakenNames.WhyNotDeletedAsync(ledger.Image, known, options, cancel).ConfigureAwait(false) is { } refusal)
        {
            return refusal;
        }

        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        if (reply is not { Error: FederationError.None, Topic: { } topic })
        {
            return new(reply.Error, reply.Message, null, true);
        }

        // For some seconds after a restore, this node's copy of the ledger still has the newer topic.
        var older = topic.HomeId == known?.HomeId ? null : topic;
        return await TakenNames.WhyNotDeletedAsync(ledger.Image, older, options, cancel).ConfigureAwait(false)
            ?? await RemoveAsync(topic, cancel).ConfigureAwait(false);
    }

    /// <summary>Waits until no cluster has a deleted topic.</summary>
    internal async Task<ControlOutcome> RemoveAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var isGone = await InTimeAsync(c => ledger.UntilAsync(image => !image.Leaving.ContainsKey(topic.ClusterName), c), cancel).ConfigureAwait(false);
        var removed = isGone ? null : ledger.Image.Leaving.GetValueOrDefault(topic.ClusterName);
        var description = removed is null ? TopicStates.DescribeRemoved(topic) : TopicStates.DescribeRemoval(removed, await ReportsAsync([removed], cancel).ConfigureAwait(false));
        return new(FederationError.None, null, description, isGone);
    }

    /// <summary>Throws <see cref="IOException"/> if the cluster could not decide: then nothing is wrong with the topic, and the request may be repeated.</summary>
    private ControlOutcome Refused(FederatedTopic topic, RegionId region, TopicVerdict verdict)
    {
        var why = (verdict.Message ?? verdict.Error.ToString()).Replace(QualifiedName.PrefixOf(topic.Tenant), "", StringComparison.Ordinal);
        var place = Core.Health.ClusterFindings.PlaceOf(ledger.Image, region, topic.Tenant);
        return verdict.Error is ErrorCode.RequestTimedOut or ErrorCode.NotController or ErrorCode.KafkaStorageError
            ? throw new IOException($"{(place == region.Name ? $"the cluster of {region}" : place)} cannot create topics at the moment: {why}")
            : new(verdict.Error == ErrorCode.TopicAlreadyExists ? FederationError.Conflict : FederationError.Invalid, $"{place} refuses the topic: {why}", null, true);
    }

    private Task<bool> IsReadyInTimeAsync(FederatedTopic topic, MirrorCatchUp? catchUp, CancellationToken cancel) => InTimeAsync(
        async c =>
        {
            // The ledger has the home's topic id as soon as the home exists. A topic that is deleted in the meantime has no home to wait for. If the topic has a new
            // failover mode, its home also has to confirm that.
            await ledger.UntilAsync(
                image => !image.Topics.TryGetValue(topic.ClusterName, out var now) || now is { HomeId: not null, Move: not { IsCancelled: true } }, c).ConfigureAwait(false);
            await UntilMirroredAsync(topic, c).ConfigureAwait(false);
            await (catchUp?.WaitAsync(c) ?? Task.CompletedTask).ConfigureAwait(false);
        },
        cancel);

    /// <summary>
    /// Waits until all mirrors of a topic are open. If one of them fails, the others get only <see cref="AfterFailure"/> more, because the topic is incomplete in
    /// any case. Then throws the failure.
    /// </summary>
    private async Task UntilMirroredAsync(FederatedTopic topic, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var mirrors = topic.Mirrors.Select(region => options.PeerOf(region)?.WaitUntilMirroredAsync(topic, both.Token) ?? Task.Delay(Timeout.Infinite, both.Token)).ToList();
        await foreach (var mirror in Task.WhenEach(mirrors).ConfigureAwait(false))
        {
            if (mirror.IsFaulted)
            {
                late.CancelAfter(AfterFailure);
            }
        }

        await Task.WhenAll(mirrors).ConfigureAwait(false);
    }

    private async Task<bool> InTimeAsync(Func<CancellationToken, Task> wait, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(options.Patience, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await wait(both.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e) when (e is MirrorFailedException or IOException or SocketException)
        {
            // The mirror needs an operator, or the region does not answer. The topic's state has the reason.
            return false;
        }
    }

    private async Task<TopicResource> DescribeAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var now = ledger.Image.Topics.GetValueOrDefault(topic.ClusterName, topic);
        return TopicStates.Describe(now, await ReportsAsync([now], cancel).ConfigureAwait(false), ledger.Image);
    }

    /// <summary>The reports of all regions that have at least one of the topics. Regions without a known process are left out.</summary>
    private Task<IReadOnlyDictionary<RegionId, RegionReport>> ReportsAsync(
        IReadOnlyList<FederatedTopic> topics, CancellationToken cancel) =>
        ReportsAsync(topics.SelectMany(static topic => topic.Mirrors.Add(topic.Home)), cancel);

    private async Task<IReadOnlyDictionary<RegionId, RegionReport>> ReportsAsync(IEnumerable<RegionId> wanted, CancellationToken cancel)
    {
        var regions = wanted.Distinct().Where(region => options.PeerOf(region) is not null).ToList();
        var reports = await Task.WhenAll(regions.Select(region => ReportAsync(region, cancel))).ConfigureAwait(false);
        return regions.Zip(reports).ToDictionary(static pair => pair.First, static pair => pair.Second);
    }

    private async Task<IReadOnlyList<Core.Health.Finding>> AllFindingsAsync(CancellationToken cancel) => FederationStatus.Find(
        await ExamineAsync(cancel).ConfigureAwait(false), Quorum.QuorumEndpoint.Describe(ledger as Quorum.QuorumLedger), (ledger as LedgerFollower)?.SilentNode, ledger.Image,
        options.Clock.WallMs);

    private Task<(RegionAddresses Addresses, RegionReport Report)[]> ExamineAsync(CancellationToken cancel) =>
        Task.WhenAll(options.Regions().Select(async region => (region, await ExamineAsync(region.Region, cancel).ConfigureAwait(false))));

    /// <summary>A region's report, with the findings about its cluster and its other processes.</summary>
    private async Task<RegionReport> ExamineAsync(RegionId region, CancellationToken cancel)
    {
        var report = await ReportAsync(region, cancel).ConfigureAwait(false);
        try
        {
            return report.SilentSinceMs is null && options.PeerOf(region) is { } peer
                ? report with { Findings = [.. report.Findings, .. await peer.ExamineAsync(cancel).ConfigureAwait(false)] }
                : report;
        }
        catch (IOException e)
        {
            return report with { Findings = [.. report.Findings, .. RegionReport.Unreachable($"its cluster cannot be examined: {e.Message}").Findings] };
        }
    }

    private async Task<RegionReport> ReportAsync(RegionId region, CancellationToken cancel) =>
        options.PeerOf(region) is { } peer ? await peer.ReportAsync(cancel).ConfigureAwait(false) : RegionReport.Unreachable($"{region} does not run here");
}
