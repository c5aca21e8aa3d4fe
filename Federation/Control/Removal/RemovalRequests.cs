using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Removal;

/// <summary>
/// Carries out operators' removals of mirrors and regions: finds out what the ledger cannot know, executes the command, and waits until the region has deleted its replicas.
/// Thread-safe.
/// </summary>
internal sealed class RemovalRequests(IControlLedger ledger, ControlOptions options)
{
    /// <summary>A single voter could not be replaced if it were lost.</summary>
    private const int MinVoters = 2;

    /// <summary>Returns the steps with their states, or the refusal.</summary>
    /// <param name="isPlan">Change nothing.</param>
    public async Task<(FederationReply Reply, RemovalResource? Removal)> RunAsync(FederationCommand.OfRemoval command, bool isPlan, CancellationToken cancel)
    {
        var region = new RegionId(command.Region);
        command = await WithLocalTopicsAsync(command, cancel).ConfigureAwait(false);
        var before = ledger.Image;
        var (reply, planned) = FederationLedger.Simulate(before, command, options.Clock.Now);
        if (reply.Error != FederationError.None)
        {
            return (reply, null);
        }

        var removed = RemovalSteps.TopicsOf(before, command).Where(topic => topic.Mirrors.Contains(region) && !RemovalSteps.IsLost(command));
        if (((command is FederationCommand.RemoveRegion ? WhyNeededForControl(region) : null) ?? await WhyUnsafeAsync(removed, cancel).ConfigureAwait(false)) is { } why)
        {
            return (new(FederationError.Conflict, why), null);
        }

        if (isPlan)
        {
            return (reply, RemovalSteps.Describe(command, before, planned, after: null));
        }

        reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            return (reply, null);
        }

        // From here on, nothing is a refusal, because that would promise that nothing has changed.
        var unfinished = await FinishAsync(command, cancel).ConfigureAwait(false);
        return (reply, RemovalSteps.Describe(command, before, planned, ledger.Image) with { Unfinished = unfinished });
    }

    /// <summary>Takes the steps after the ledger has accepted the command. Returns why the removal is not finished; null if it is.</summary>
    private async Task<string?> FinishAsync(FederationCommand.OfRemoval command, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(options.Patience, options.Clock.Provider);
        try
        {
            while (true)
            {
                if (await WhyNotDeletedAsync(command, late.Token, cancel).ConfigureAwait(false) is { } waiting)
                {
                    return waiting;
                }

                if (command is not FederationCommand.RemoveRegion whole || !ledger.Image.Regions.ContainsKey(whole.Region))
                {
                    return command is FederationCommand.RemoveTenantRegion left ? await WhyNotLeftAsync(left, cancel).ConfigureAwait(false) : null;
                }

                // The region may have got topics or mirrors meanwhile. If it has stopped answering now, it is not lost for that reason.
                var last = await WithLocalTopicsAsync(whole with { AcceptsLoss = false }, cancel).ConfigureAwait(false);
                if (await ledger.ExecuteAsync(last, cancel).ConfigureAwait(false) is { Error: not FederationError.None } refused)
                {
                    return refused.Message;
                }
            }
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    /// <summary>Until the region's gateways knew of the removal, the tenant's clients could create topics there.</summary>
    private async Task<string?> WhyNotLeftAsync(FederationCommand.RemoveTenantRegion command, CancellationToken cancel)
    {
        if (command.LocalTopics is null || options.PeerOf(new(command.Region)) is not { } peer)
        {
            return null;
        }

        await peer.AwaitLedgerAsync(ledger.Image.Version, cancel).ConfigureAwait(false);
        var again = await WithLocalTopicsAsync(command, cancel).ConfigureAwait(false);
        return FederationLedger.Preview(ledger.Image, again, options.Clock.Now) is { Error: not FederationError.None } refused
            ? $"{refused.Message}\nThe tenant's clients can connect there again after `fed tenant add-region {command.Tenant} --region {command.Region}`"
            : null;
    }

    private async Task<FederationCommand.OfRemoval> WithLocalTopicsAsync(FederationCommand.OfRemoval command, CancellationToken cancel) => command switch
    {
        FederationCommand.RemoveTenantRegion remove => remove with { LocalTopics = await LocalTopicsAsync(new(remove.Region), remove.Tenant, cancel).ConfigureAwait(false) },
        FederationCommand.RemoveRegion remove => remove with { LocalTopics = await LocalTopicsAsync(new(remove.Region), null, cancel).ConfigureAwait(false) },
        _ => command,
    };

    /// <summary>Null if the region or its cluster does not answer.</summary>
    private async Task<IReadOnlyList<string>?> LocalTopicsAsync(RegionId region, string? tenant, CancellationToken cancel)
    {
        try
        {
            if (options.PeerOf(region) is not { } peer)
            {
                return null;
            }

            // A replica that is deleted during the request belongs to the ledger's state before it.
            var image = ledger.Image;
            var present = tenant is null ? peer.ListTopicsAsync(cancel) : peer.ListTopicsAsync(image.PlacementOf(region, tenant), cancel);
            return RegionRemovalRules.LocalTopics(image, region, tenant, (await present.ConfigureAwait(false)).Keys);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }

    /// <summary>The region would keep its replica in any case. But a removed mirror cannot become the home, and the operator may not know that the home is lost.</summary>
    private async Task<string?> WhyUnsafeAsync(IEnumerable<FederatedTopic> topics, CancellationToken cancel)
    {
        var reasons = await Task.WhenAll(topics.DistinctBy(static topic => topic.Home).Select(async topic =>
            options.PeerOf(topic.Home) is { } home && await home.ReportAsync(cancel).ConfigureAwait(false) is { SilentSinceMs: null } ? null
            : $"{topic.Home}, the home of {topic.ClusterName}, does not answer, so the mirror may be the only copy: start {topic.Home}, or run `fed failover --region {topic.Home}` first"))
            .ConfigureAwait(false);
        return Array.Find(reasons, static reason => reason is not null);
    }

    /// <summary>The processes of a removed region stop. The single control node of a federation refuses its own removal itself.</summary>
    private string? WhyNeededForControl(RegionId region)
    {
        if (options.PeerOf(region) is LocalRegion)
        {
            return $"{region} runs in the process that got this request: use the address of another region. With `fed up`, start it without {region} first";
        }

        var own = ledger.Image.Nodes.Values.Where(node => node.Region == region).Select(static node => node.Name).Append(region.Name).Select(QuorumOptions.IdOf).ToList();
        return (ledger as QuorumLedger)?.Status is { Voters: var voters } && voters.Count(voter => !own.Contains(voter.Key.Id)) is var left && left < Math.Min(MinVoters, voters.Count)
            ? $"without {region}, the control quorum would have {left} voter{(left == 1 ? "" : "s")}: first name other nodes in `control-nodes`"
            : null;
    }

    /// <summary>Waits until the region has deleted its replicas, and returns null. Otherwise returns the reason; the region then continues by itself.</summary>
    private async Task<string?> WhyNotDeletedAsync(FederationCommand.OfRemoval command, CancellationToken late, CancellationToken cancel)
    {
        var region = new RegionId(command.Region);
        bool IsDeleted(FederationImage image) => !RemovalSteps.TopicsOf(image, command).Any(topic => topic.FormerMirrorIn(region)?.HasReplica() == true);
        if (IsDeleted(ledger.Image))
        {
            return null;
        }

        if (options.PeerOf(region) is not { } peer || await peer.ReportAsync(cancel).ConfigureAwait(false) is { SilentSinceMs: not null })
        {
            return IsDeleted(ledger.Image) ? null : $"{region} does not answer. It deletes its replicas when it returns";
        }

        using var both = CancellationTokenSource.CreateLinkedTokenSource(late, cancel);
        await ledger.UntilAsync(IsDeleted, both.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
        return IsDeleted(ledger.Image) ? null : $"{region} has not deleted all its replicas within {options.Patience.TotalSeconds:0} s. `fed status` shows those that it still has, and why";
    }
}
