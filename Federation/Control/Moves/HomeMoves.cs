using System.IO.Enumeration;
using Federation.Control.Bundles;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>Handles operators' requests about topics' homes: finds the topics that a request names, runs a <see cref="MoveRequest"/>, and describes moves and loss reports.</summary>
public sealed class HomeMoves(IControlLedger ledger, IMirrorView mirrors, Clock clock)
{
    /// <summary>Carries out the calls of procedures that choose new homes.</summary>
    internal RegionEffects Effects => field ??= new(ledger, clock) { Mirrors = mirrors, PeerOf = PeerOf, BundleTopics = BundleTopics };

    /// <inheritdoc cref="RegionEffects.PeerOf"/>
    internal Func<RegionId, IRegionPeer?> PeerOf { get; init; } = static _ => null;

    /// <summary>Finds the topics that bundles have not adopted yet; null if the regions cannot be asked.</summary>
    internal BundleTopics? BundleTopics { get; init; }

    /// <summary>
    /// The moves in progress, and the last move of each topic if it was a failover, or if its request was answered before it had ended. Also all other open loss reports.
    /// </summary>
    /// <param name="withAccepted">Also the losses that operators have accepted, with their names.</param>
    public MoveResource[] List(string? tenant, bool withAccepted = false)
    {
        var all = ledger.Image.Topics.Values.Where(t => tenant is null || t.Tenant.Name == tenant).ToList();
        var topics = all.FindAll(static t => t.Move is not null || (t.LastMove is { } last && (last.IsFailover || last.TookMs >= MoveRequest.WaitLimit.TotalMilliseconds)));
        var replicas = ReadDraining(topics);
        var latest = topics.Select(t => Describe(t, replicas, t.Move is null ? t.LastMove!.From.Name : null));
        List<MoveResource> moves = [.. latest, .. all.SelectMany(DescribeEarlier), .. all.SelectMany(DescribeRefused)];
        return withAccepted ? AcceptedLossList.AddTo(moves, all) : [.. moves];
    }

    /// <summary>Whether a topic that is not federated has an open loss report about a region.</summary>
    internal bool HasLocalLoss(string tenant, string name, string region) =>
        Core.Recovery.StampRules.HasLocalLoss(ledger.Image, tenant, name, region);

    /// <summary>Starts the moves in the body and waits for them. Returns an error and no moves if the request as a whole is invalid.</summary>
    public async Task<(FederationError Error, string? Message, MoveResource[] Moves)> MoveAsync(MoveBody body, CancellationToken cancel)
    {
        if ((WhyRefused(body) ?? Core.Clusters.ClusterRules.WhyNotIn(ledger.Image, body.From, body.Cluster)) is { } why)
        {
            return (FederationError.Invalid, why, []);
        }

        var chosen = Matching(body).FindAll(topic => !Stays(body, topic));
        if (chosen.Count == 0)
        {
            return (FederationError.NotFound, NothingChosen(body), []);
        }

        // A topic that a client has just created would stay behind.
        if (!body.Failover && BundleTopics is { } adopter)
        {
            await Task.WhenAll(BundlesAmong(chosen).Select(bundle => adopter.AdoptAsync(bundle, cancel))).ConfigureAwait(false);
            chosen = Matching(body).FindAll(topic => !Stays(body, topic));
        }

        var request = new MoveRequest(chosen, body.To)
        {
            IsFailover = body.Failover, AcceptsLoss = body.AcceptLoss, AcceptsWait = body.AcceptWait is true, Transactions = WaitOf(body),
            AcceptsDuplicates = body.AcceptDuplicates is true,
        };
        var isLeaving = body is { From: not null, Topics: null or [], Bundle: null };
        try
        {
            // Producers do not wait for the first.
            await Task.WhenAll(
                PreferAsync(isLeaving ? PreferredHomes.BeforeLeaving(chosen) : [], cancel),
                RegionDriver.RunAsync(request.Run, Effects, clock, cancel)).ConfigureAwait(false);
            var choices = request.Outcomes.Where(move => !isLeaving && move.Refusal is null).Select(static move => (move.Topic, move.To));
            await PreferAsync(PreferredHomes.AfterChoice(choices), cancel).ConfigureAwait(false);
        }
        catch (IOException e) when (request.Outcomes.Any(HasBegun))
        {
            return (FederationError.None, null, [.. request.Outcomes.Select(move => Interrupted(move, e.Message))]);
        }

        var replicas = ReadDraining(chosen.Select(topic => ledger.Image.Topics.GetValueOrDefault(topic.ClusterName)).OfType<FederatedTopic>());
        var results = request.Outcomes.Select(move => request.MissingOffsets.TryGetValue(move.Topic.ClusterName, out var why)
            ? Result(move, replicas) with { State = "promoting", Reason = why }
            : Result(move, replicas));
        return (FederationError.None, null, [.. results]);
    }

    /// <summary>The moves of a failback, and whether their mirrors have caught up. Throws <see cref="RefusedException"/>.</summary>
    internal async Task<MoveResource[]> PlanBackAsync(MoveBody body, CancellationToken cancel)
    {
        if ((WhyRefused(body) ?? (ledger.Image.Regions.ContainsKey(body.To!) ? null : ledger.Image.UnknownRegion(body.To))) is { } invalid)
        {
            throw Groups.RefusedException.Invalid(invalid);
        }

        var (topics, home) = (Matching(body), new RegionId(body.To!));
        var reports = await ReadMirrorsAsync(topics, cancel).ConfigureAwait(false);
        return
        [
            .. from topic in topics
               let why = PreferredHomes.WhyBehind(topic, home, reports.Of(topic, home))
               select new MoveResource
               {
                   Tenant = topic.Tenant.Name, Topic = topic.Name, From = topic.Home.Name, To = home.Name,
                   State = why is null ? "ready" : "waiting", Reason = why,
               },
        ];
    }

    /// <summary>Closes a topic's loss reports about a region.</summary>
    /// <param name="by">The operator.</param>
    public ValueTask<FederationReply> CloseLossAsync(string tenant, string name, string region, string by, CancellationToken cancel) =>
        ledger.ExecuteAsync(new FederationCommand.CloseLoss(tenant, name, region) { Operator = by }, cancel);

    /// <summary>Cancels a move, as long as the ledger does not name the new home.</summary>
    public ValueTask<FederationReply> CancelAsync(string tenant, string name, CancellationToken cancel) =>
        ledger.ExecuteAsync(new FederationCommand.CancelMove(tenant, name), cancel);

    private async Task PreferAsync(IEnumerable<FederationCommand.PreferHome> commands, CancellationToken cancel)
    {
        try
        {
            foreach (var command in commands)
            {
                await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
            }
        }
        catch (IOException)
        {
            // The ledger refuses this during a rolling upgrade, which needs drains. If it is unavailable, the moves fail with that reason.
        }
    }

    private static TransactionWait? WaitOf(MoveBody body)
    {
        var wait = body.AbortTransactions is true ? TransactionWait.Aborting : null;
        return body.MaxPauseMs is { } ms ? new(ms, Aborts: wait is not null) : wait;
    }

    /// <summary>The topic's last move, if the old home has cancelled it after the request was answered.</summary>
    private static IEnumerable<MoveResource> DescribeRefused(FederatedTopic topic)
    {
        if (topic is { Move: null, RefusedMove: var (to, reason, pauseMs) } && pauseMs > TransactionWait.Default.MaxPauseMs)
        {
            yield return new()
            {
                Tenant = topic.Tenant.Name, Topic = topic.Name, From = topic.Home.Name, To = to.Name, State = "refused", Reason = reason,
            };
        }
    }

    internal static string? WhyRefused(MoveBody body) =>
        body is { Failover: true, From: null } ? "a failover needs `from`: the region that is lost"
        : body is { Back: true } and not { To: not null, From: null, Topics: null, Bundle: null, Failover: false }
            ? "`back` needs `to`, and takes no `from`, `topics`, `bundle` or `failover`"
        : body is { DryRun: true, Back: not true } ? "`dryRun` is only for `back`"
        : body is { Bundle: not null, Topics.Length: > 0 } ? "name either topics or a bundle"
        : body is { Topics: null or [], Bundle: null, From: null, Tenant: null, Back: not true }
            ? "name the topics, their tenant, or the region to move them out of"
        : body.MaxPauseMs is < 0 or > TransactionWait.LongestPauseMs ? "--max-pause is a time from 0 to 15 minutes"
        : body.From is not null && body.From == body.To ? $"{body.To} is both the old and the new home"
        : null;

    /// <summary>
    /// The topics without a mirror that a request for a whole region leaves there. If the request names such a topic, the topic is refused with the reason instead.
    /// </summary>
    internal List<FederatedTopic> Staying(MoveBody body) => Matching(body).FindAll(topic => Stays(body, topic));

    /// <summary>The topics of bundles that a region has, and that are not federated. Empty if the region does not answer.</summary>
    /// <param name="topics">The bundles are those whose commit logs are among these.</param>
    private async Task<IEnumerable<StayingTopic>> UnadoptedAsync(
        RegionId region, IEnumerable<FederatedTopic> topics, CancellationToken cancel) => BundleTopics is null ? []
        : (await BundleTopics.AtRiskAsync(region, BundlesAmong(topics), cancel).ConfigureAwait(false)).Select(static topic => new StayingTopic(topic.Bundle.Tenant.Name, topic.Topic));

    /// <summary>The topics that bundles have left in their old homes, because they had not adopted them.</summary>
    internal async Task<IEnumerable<StayingTopic>> LeftBehindAsync(IEnumerable<MoveResource> moves, CancellationToken cancel)
    {
        // A home that a failover has given up does not answer.
        var image = ledger.Image;
        var homes = moves.Where(static move => move is { State: not "refused", AtRisk: null } && move.From != move.To)
            .ToLookup(static move => new RegionId(move.From), move => image.Topics.GetValueOrDefault(QualifiedName.Of(move.Tenant, move.Topic)));
        return (await Task.WhenAll(homes.Select(home => UnadoptedAsync(home.Key, home.OfType<FederatedTopic>(), cancel))).ConfigureAwait(false)).SelectMany(static topics => topics);
    }

    private List<FederatedBundle> BundlesAmong(IEnumerable<FederatedTopic> topics) => [.. topics.Where(static topic => topic.IsCommitLog).Select(ledger.Image.BundleOf).OfType<FederatedBundle>()];

    private static bool Stays(MoveBody body, FederatedTopic topic) => body is { Topics: null or [], Bundle: null } && topic.Mirrors.IsEmpty;

    internal List<FederatedTopic> Matching(MoveBody body)
    {
        var tenant = body.Tenant ?? (body is { Topics.Length: > 0 } or { Bundle: not null } ? TenantId.Development.Name : null);
        var image = ledger.Image;
        return [.. image.Topics.Values.Where(topic =>
            (tenant is null || topic.Tenant.Name == tenant)
            && (body.Bundle is null || image.BundleOf(topic)?.Name == body.Bundle)
            && (body.From is null || topic.Home.Name == body.From)
            && (body is not { Back: true, To: { } usual } || PreferredHomes.IsAwayFrom(image, topic, new(usual)))
            && (body.Cluster is null || image.PlacementOf(topic.Home, topic.Tenant.Name) == body.Cluster)
            && (body.Topics is not { Length: > 0 } names || Array.Exists(names, name => FileSystemName.MatchesSimpleExpression(name, topic.Name, ignoreCase: false))))];
    }

    private static string NothingChosen(MoveBody body) =>
        (body.Bundle is { } bundle ? $"no bundle {bundle}" : "no federated topic") + (body.Topics is { Length: > 0 } names ? $" {string.Join(", ", names)}" : "")
        + (body.Tenant is { } tenant ? $" of tenant {tenant}" : "") + (body.Cluster is { } cluster ? $" on cluster {cluster}" : "")
        + (body.Back == true ? $" is away from {body.To}" : "")
        + (body.From is { } from ? $" has its home in {from} and a mirror in another region" : "");

    /// <summary>The guarantees that a move would lack.</summary>
    internal async Task<string[]> DifferencesAsync(MoveBody move, CancellationToken cancel)
    {
        var (image, topics) = (ledger.Image, Matching(move));
        List<string> lacking = [.. KafkaDifferences.OfMoves(topics, move.To, move.Failover)];
        var bundles = topics.Where(topic => move.Failover && topic.IsCommitLog).Select(image.BundleOf).OfType<FederatedBundle>();
        await RegionDriver.RunAsync(_ => CutForecast.Read(image, bundles, lacking), Effects, clock, cancel).ConfigureAwait(false);
        return [.. lacking];
    }

    /// <summary>Asks the regions with mirrors of some topics what they have now.</summary>
    internal async Task<MirrorReports> ReadMirrorsAsync(IReadOnlyList<FederatedTopic> topics, CancellationToken cancel)
    {
        MirrorReports reports = null!;
        await RegionDriver.RunAsync(_ => MirrorReports.Read(ledger.Image, topics, read => reports = read), Effects, clock, cancel).ConfigureAwait(false);
        return reports;
    }

    private bool HasBegun(TopicOutcome move) => move.Refusal is null
        && ledger.Image.Topics.GetValueOrDefault(move.Topic.ClusterName) is { } now
        && (now.Home != move.Topic.Home || now.Move is { IsCancelled: false });

    /// <summary>What the ledger has of a move whose request has failed halfway.</summary>
    private MoveResource Interrupted(TopicOutcome move, string why)
    {
        var (topic, failure) = (move.Topic, $"the request has failed: {why}");
        if (HasBegun(move))
        {
            var result = Result(move, ReadDraining([]));
            return result with { Reason = result.State == "done" ? $"its groups' offsets were not compared, because {failure}" : failure };
        }

        return new()
        {
            Tenant = topic.Tenant.Name, Topic = topic.Name, From = topic.Home.Name, To = move.To, State = "refused",
            Reason = move.Refusal ?? failure,
        };
    }

    private MoveResource Result(TopicOutcome move, MirrorReports replicas)
    {
        var before = move.Topic;
        return move.Refusal is null && ledger.Image.Topics.GetValueOrDefault(before.ClusterName) is { } now ? Describe(now, replicas, before.Home.Name, move.To)
            : new MoveResource
            {
                Tenant = before.Tenant.Name, Topic = before.Name, From = before.Home.Name, To = move.To, State = "refused", Reason = move.Refusal ?? "the topic was deleted",
            };
    }

    /// <summary>Reads the last reports of the regions that still copy records to become the home.</summary>
    private MirrorReports ReadDraining(IEnumerable<FederatedTopic> topics) =>
        Effects.LastReports(topics.Where(static topic => topic.Move is { Phase: MovePhase.Draining }).Select(static topic => topic.Move!.To));

    /// <summary>How many records the new home still has to copy; null if the move does not wait for that, or if the region does not report it.</summary>
    private static string? Progress(FederatedTopic topic, MirrorReports replicas) =>
        topic.Move is { Phase: MovePhase.Draining, To: var to } && replicas.Of(topic, to).Count > 0 ? $"{to} still has to copy {replicas.CountMissing(topic, to)} records" : null;

    private static MoveResource Describe(FederatedTopic topic, MirrorReports replicas, string? from = null, string? to = null)
    {
        if (topic.Move is not { } move)
        {
            var (last, report) = (topic.LastMove, LossReport.Of(topic));
            var done = Describe(topic, report);
            return done with
            {
                From = report.Home?.Region.Name ?? from ?? done.From,
                To = to ?? done.To,
                Cause = last?.Cause,
                Reason = done.Reason ?? AbortedIds.Describe(last?.Aborted),
                TookMs = last?.To.Name == (to ?? last?.To.Name) ? last?.TookMs : null,
            };
        }

        return new MoveResource
        {
            Tenant = topic.Tenant.Name,
            Topic = topic.Name,
            From = from ?? move.From.Name,
            To = to ?? move.To.Name,
            State = move switch
            {
                { IsCancelled: true, Cause: not null } => "altering",
                { IsCancelled: true } => "cancelling",
                { Phase: MovePhase.Fencing } => "fencing",
                { Phase: MovePhase.Draining } => "draining",
                _ => "promoting",
            },
            Reason = move.AwaitedTransaction is { } id ? $"waits for open transactions, first that of {id}"
                : Progress(topic, replicas) ?? AbortedIds.Describe(move.Aborted),
            Cause = move.Cause,
            AtRisk = move.AtRisk?.Ranges.Select(static range => new AtRiskResource(range.Partition, range.From, range.To)).ToArray(),
            SilentMs = move.AtRisk?.SilentMs,
        };
    }

    private static MoveResource Describe(FederatedTopic topic, LossReport report)
    {
        var evidence = report.Home?.AtRisk;
        var mayHaveHadMore = report is { Loss: Loss.Possible, Evidence: LossEvidence.Heartbeat or LossEvidence.None };
        return new MoveResource
        {
            Tenant = topic.Tenant.Name,
            Topic = topic.Name,
            From = (report.Home?.Region ?? topic.Home).Name,
            To = topic.Home.Name,
            State = "done",
            Loss = report.Loss.ToString().ToLowerInvariant(),
            Evidence = report is { Loss: Loss.Possible, Evidence: LossEvidence.Fence or LossEvidence.Return } or { Loss: Loss.None, Evidence: LossEvidence.Return, Home.AtRisk: not { IsFenced: true } }
                ? report.Evidence.ToString().ToLowerInvariant() : null,
            AtRisk = report.Home is null ? null : report.Ranges.Select(range => new AtRiskResource(range.Partition, range.From, range.To)
            {
                Evidence = !mayHaveHadMore || range.To == range.From ? null
                    : report.Skipped.Contains(range) ? "sequences"
                    : report.Acknowledged.Contains(range) ? "acknowledgement"
                    : "heartbeat",
            }).ToArray(),
            Unknown = ((mayHaveHadMore ? Unheard(evidence?.Gateways) : null) ?? []).Concat(Aborted(report)).ToArray() is { Length: > 0 } unknown ? unknown : null,
            SilentMs = report.Evidence is LossEvidence.Heartbeat or LossEvidence.None ? evidence?.SilentMs : null,
            Fork = report.Fork is { } fork ? ForkRules.KeyOf(topic, fork) : null,
            Reason = report is { Loss: Loss.Kept or Loss.Reconciled, Fork.InTopic: not null }
                ? $"{report.Fork.Region} follows again after `fed moves discard`"
                : report is { IsOpen: true, Rollback: { } rollback } ? $"{report.Home!.Region} has lost data: {rollback.Describe()}" : null,
        };
    }

    /// <summary>The open loss reports, without the one that the description of the last move has. Those that say the same about a region are joined.</summary>
    private static IEnumerable<MoveResource> DescribeEarlier(FederatedTopic topic) => LossRules.Open(topic)
        .Where(report => topic.Move is not null || LossReport.Of(topic) is not { IsOpen: true } last
            || (report.Home?.Region, report.FencingEpoch) != (last.Home?.Region, last.FencingEpoch))
        .GroupBy(static report => (report.Home!.Region, report.Loss, report.Evidence)).Select(same => Describe(topic, LossReport.Join(same)));

    /// <summary>The transactions that the new home has aborted without knowing their outcome, until an operator has decided about the missing records.</summary>
    private static IEnumerable<string> Aborted(LossReport report) => report.Loss is Loss.Reconciled or Loss.Discarded or Loss.Closed ? []
        : report.Aborted.Select(static partition =>
            $"whether the old home had committed the transactions that were open in partition {partition.Partition}. The new home has aborted "
            + $"{partition.Aborted!.Transactions}, with records from offset {partition.Aborted.FirstOffset} on");

    /// <summary>The gateways that could not be asked what the old home had acknowledged; null if all answered.</summary>
    private static string[]? Unheard(GatewayEvidence? evidence) => evidence switch
    {
        null => ["no gateway was asked which records the old home had acknowledged"],
        { Missing.Count: 0 } => null,
        _ => [.. evidence.Missing.Select(static gateways => $"the gateways of {gateways} could not be asked which records the old home had acknowledged")],
    };
}
