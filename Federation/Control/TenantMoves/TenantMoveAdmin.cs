using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Control.Tenants;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Protocol.Contracts.Control;

namespace Federation.Control.TenantMoves;

/// <summary>
/// Begins, lists and cancels the moves of tenants in all regions. The regions carry them out. Each method throws <see cref="RefusedException"/>, or <see cref="IOException"/> if
/// the ledger does not answer. Thread-safe; keeps no state.
/// </summary>
internal sealed class TenantMoveAdmin(IControlLedger ledger, ClusterMembership regions, TakeOverWait takeOvers, AccessChanges access)
{
    /// <param name="tenant">Null for all tenants.</param>
    public async Task<TenantMoveList> ListAsync(string? tenant, CancellationToken cancel)
    {
        var image = ledger.Image;
        if (tenant is not null && image.Tenants.Find(tenant) is null)
        {
            throw RefusedException.NotFound($"there is no tenant {tenant}");
        }

        var all = image.MovedTenants.Values.Where(known => tenant is null || known.Tenant.Name == tenant).ToList();
        var asked = all.Where(static known => known is not { Move: null, OldCopies.IsEmpty: true }).Select(static known => known.Region).Distinct().ToList();
        var answers = asked.Zip(await Task.WhenAll(asked.Select(region => regions.TryAskAsync(region, new MeasureCall.ReadTenantMoves(), cancel))).ConfigureAwait(false)).ToDictionary();
        return new(
            [.. all.Select(known => Describe(image, known, answers.GetValueOrDefault(known.Region)))],
            [.. all.SelectMany(known => known.OldCopies.Where(old => old != TakenOver(image, known))
                .Select(old => Describe(known, old, answers[known.Region])))]);
    }

    /// <summary>Has the region check both clusters, and then begins the move. If the tenant is moving there already, this only returns that move.</summary>
    public async Task<TenantMoveResource> BeginAsync(string tenant, MoveTenantBody body, CancellationToken cancel)
    {
        var (image, usual) = (ledger.Image, new TenantMoveOptions());
        var options = new TenantMoveOptions(body.CommitWaitMs ?? usual.CommitWaitMs, body.MaxPauseMs ?? usual.MaxPauseMs, body.WatchMs ?? usual.WatchMs)
        {
            AbortsTransactions = body.AbortTransactions, KeepsOld = body.KeepOld, Replaces = body.Replace,
            ReplacesOutdated = body.ReplaceOutdated is true,
        };
        var to = body switch
        {
            { Cluster: { } named, From: null } => named,
            { Cluster: null, From: { } from } => Choose(image, tenant, from),
            _ => throw RefusedException.Invalid("name either the cluster to move to, or the one to leave"),
        };
        if (body.TakeOver is true)
        {
            return body.Cluster is null || options != usual || body.TargetDefaults is true
                ? throw RefusedException.Invalid("a take-over needs a cluster, and has no options")
                : await TakeOverAsync(tenant, to, body.DryRun, cancel).ConfigureAwait(false);
        }

        if (TenantMoveRules.WhyRefused(image, tenant, to, options) is { } refusal)
        {
            throw RefusedException.Of(refusal);
        }

        var region = image.FindCluster(to)!.Region;
        if (image.MovesOf(region, tenant) is { Move: not null } running)
        {
            return Describe(running, answer: null) with { Notes = ["this move has begun before, and keeps the options that it got then"] };
        }

        var question = new MeasureCall.PlanTenantMove(tenant, to) { Options = options };
        var answer = await regions.TryAskAsync(region, question, cancel).ConfigureAwait(false);
        if (answer.Outlook is not { Refusal: null } outlook)
        {
            throw answer.Outlook is { Refusal: { } why } ? RefusedException.Conflict(why) : RefusedException.Unavailable($"{region} cannot check the move: {answer.Problem}");
        }

        if (body.TargetDefaults is not true && outlook.NewTopics is { } kept && kept.Cluster != to)
        {
            (options, outlook) = (options with { NewTopics = kept }, outlook with { Notes = [.. outlook.Notes, kept.Describe()] });
        }

        var move = new TenantMoveResource(tenant, region.Name, image.PlacementOf(region, tenant), to, "planned");
        if (!body.DryRun)
        {
            await ExecuteAsync(new FederationCommand.BeginTenantMove(tenant, to, outlook.SourceKind, outlook.TargetKind, options), cancel).ConfigureAwait(false);
            move = Describe(ledger.Image.MovesOf(region, tenant)!, answer: null);
        }

        var replaced = image.OldCopyOn(image.FindCluster(to)!, tenant) is { } old && !old.IsContinuedBy(options)
            ? $"the {old.Topics.Count} topic(s) that the tenant has left on {to} are deleted first" : null;
        var left = outlook.SourceKind == ClusterKind.ApacheKafka || body.KeepOld ? $"stay on {move.From} until `fed tenant clean-up {tenant} --cluster {move.From}`" : $"are deleted from {move.From}";
        return move with { Topics = outlook.Topics, Records = outlook.Records, Notes = [.. outlook.Notes.Append(replaced).OfType<string>(), $"after the switch, the old topics and groups {left}"] };
    }

    /// <param name="cluster">The target; null if the tenant moves in only one region.</param>
    public async Task<TenantMoveResource> CancelAsync(string tenant, string? cluster, CancellationToken cancel)
    {
        var running = ledger.Image.MovedTenants.Values.Where(known => known.Tenant.Name == tenant && known.Move is { } move && (cluster ?? move.To) == move.To).ToList();
        if (running is not [var only])
        {
            throw running.Count == 0 ? RefusedException.Conflict($"tenant {tenant} is not moving{(cluster is null ? "" : $" to {cluster}")}")
                : RefusedException.Invalid($"tenant {tenant} is moving to {string.Join(" and ", running.Select(static known => known.Move!.To))}; name one with --to-cluster");
        }

        await ExecuteAsync(new FederationCommand.CancelTenantMove(tenant, only.Region), cancel).ConfigureAwait(false);
        return Describe(ledger.Image.MovesOf(only.Region, tenant)!, answer: null);
    }

    /// <summary>Has the region delete an old copy, and does not wait for that.</summary>
    public async Task<TenantMoveList> CleanUpAsync(string tenant, string cluster, bool acceptsLoss, CancellationToken cancel)
    {
        await ExecuteAsync(new FederationCommand.DeleteOldCopy(tenant, cluster, acceptsLoss), cancel).ConfigureAwait(false);
        return await ListAsync(tenant, cancel).ConfigureAwait(false);
    }

    private async Task<TenantMoveResource> TakeOverAsync(string tenant, string to, bool isDryRun, CancellationToken cancel)
    {
        var (image, command) = (ledger.Image, new FederationCommand.TakeOverCopy(tenant, to, default));
        void Check()
        {
            if (TakeOverRules.Decide(image, command).Reply is { Error: not FederationError.None } refusal)
            {
                throw RefusedException.Of(refusal);
            }
        }

        Check();
        var region = image.FindCluster(to)!.Region;
        var answer = await regions.TryAskAsync(region, new MeasureCall.PlanTakeOver(tenant, to), cancel).ConfigureAwait(false);
        var outlook = answer.Outlook ?? throw RefusedException.Unavailable($"{region} cannot read cluster {to}: {answer.Problem}");
        command = outlook.Refusal is { } why ? throw RefusedException.Conflict(why) : command with { ClusterKind = outlook.TargetKind };
        Check();
        var move = new TenantMoveResource(tenant, region.Name, image.PlacementOf(region, tenant), to, "planned");
        if (!isDryRun)
        {
            await ExecuteAsync(command, cancel).ConfigureAwait(false);

            // A gateway that does not know of the take-over still writes to the other cluster.
            var gateways = access.UnconfirmedAsync(region, ledger.Image.Version, cancel);
            var unfinished = await takeOvers.UnfinishedAsync(region, [tenant], cancel).ConfigureAwait(false);
            var lagging = string.Join(", ", await gateways.ConfigureAwait(false));
            var problem = unfinished.FirstOrDefault()
                ?? (lagging.Length == 0 ? null : $"{lagging} has not confirmed the take-over, and may still use cluster {move.From}");
            move = Describe(ledger.Image.MovesOf(region, tenant)!, answer: null);
            move = problem is null ? move : move with { State = "switching", Problem = problem };
        }

        return move with { Topics = outlook.Topics, Records = outlook.Records, Notes = [.. outlook.Notes] };
    }

    private static string Choose(FederationImage image, string tenant, string from)
    {
        var region = (image.FindCluster(from) ?? throw RefusedException.NotFound(ClusterRules.Unknown(image, from))).Region;
        return image.PlacementOf(region, tenant) != from ? throw RefusedException.Conflict($"tenant {tenant} is not on cluster {from}")
            : image.MoveOf(region, tenant)?.To ?? TenantPlacements.LeastLoaded(image.ClustersOf(region).Where(cluster => cluster.Name != from && cluster.TakesTenants))?.Name
                ?? throw RefusedException.Conflict($"no other cluster of {region} takes tenants");
    }

    /// <summary>The copy that the last move has taken over, until its topics accept writes.</summary>
    private static OldCopy? TakenOver(FederationImage image, MovedTenant known) =>
        known is { Move: null, Last.Phase: TenantMovePhase.Rejoining } ? TakeOverWait.CopyOf(image, known.Region, known.Tenant.Name) : null;

    private static TenantMoveResource Describe(FederationImage image, MovedTenant known, MeasureAnswer? answer)
    {
        var move = Describe(known, answer);
        return TakenOver(image, known) is not { } copy ? move : move with
        {
            State = "switching",
            Problem = answer?.OldCopies.FirstOrDefault(one => one.Number == copy.Number)?.Text ?? Silence(known, answer),
        };
    }

    /// <param name="answer">Null if the region was not asked.</param>
    private static TenantMoveResource Describe(MovedTenant known, MeasureAnswer? answer)
    {
        var move = known.Move ?? known.Last!;
        var state = known.Move is not null ? $"{move.Phase}".ToLowerInvariant() : move.Phase == TenantMovePhase.Rejoining ? "done" : "cancelled";
        var progress = known.Move is null ? null : answer?.Moves.FirstOrDefault(one => one.Number == move.Number);
        var counted = progress is { Topics: > 0 } ? progress : null;
        return new(known.Tenant.Name, known.Region.Name, move.From, move.To, state)
        {
            Number = move.Number, Topics = counted?.Topics, Records = counted?.Records, LeftRecords = counted?.LeftRecords,
            HeldMs = move.Phase == TenantMovePhase.Rejoining ? move.HeldMs : null,
            Notes = AbortedIds.Describe(move.Aborted) is { } aborted ? [aborted] : null,
            Problem = (known.Move is null ? null : progress?.Problem ?? Silence(known, answer)) ?? move.Reason,
        };
    }

    private static OldCopyResource Describe(MovedTenant known, OldCopy old, MeasureAnswer answer)
    {
        var problem = answer.OldCopies.FirstOrDefault(one => one.Number == old.Number && !(one.IsInUse && old.AcceptsLoss));
        var state = problem switch
        {
            { IsLastCopy: true } => "last-copy",
            { IsInUse: true } => "in-use",
            _ => old.IsGivenUp ? "deleting" : "kept",
        };
        return new(known.Tenant.Name, known.Region.Name, old.Cluster, old.Topics.Count, state)
        {
            Problem = problem?.Text ?? Silence(known, answer),
        };
    }

    private static string? Silence(MovedTenant known, MeasureAnswer? answer) => answer?.Problem is { } problem ? $"{known.Region} does not answer: {problem}" : null;

    private async Task ExecuteAsync(FederationCommand command, CancellationToken cancel)
    {
        if (await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false) is { Error: not FederationError.None } refusal)
        {
            throw RefusedException.Of(refusal);
        }
    }
}
