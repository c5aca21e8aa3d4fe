using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>
/// Handles operators' decisions about forks: writes them to the ledger, and waits until the <see cref="ForkSettler"/> of the region concerned has carried them out.
/// </summary>
public sealed class ForkDecisions(IControlLedger ledger, Clock clock)
{
    /// <summary>How long a request waits. The work continues after that.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>The forks that are not discarded. They remain when their topics get another home.</summary>
    /// <param name="tenant">The tenant whose forks to list; null for all tenants.</param>
    public ForkResource[] List(string? tenant) =>
    [
        .. ledger.Image.Topics.Values.Where(topic => tenant is null || topic.Tenant.Name == tenant).SelectMany(static topic =>
            topic.Forks.Where(static fork => fork.Ranges.Count > 0 && fork.State != ForkState.Discarded).Select(fork => Describe(topic, fork))),
    ];

    /// <summary>Has a fork's records appended to the topic, or deletes the fork. Returns the fork's state, or an error.</summary>
    /// <param name="fork">The name of the fork's topic.</param>
    /// <param name="by">The operator.</param>
    public async Task<(FederationError Error, string? Message, ForkResource? Fork)> SettleAsync(
        string tenant, string fork, bool discard, string by, CancellationToken cancel)
    {
        if (Find(ledger.Image, tenant, fork) is not { Topic.Name: var name, Fork: var before })
        {
            return (FederationError.NotFound, $"tenant {tenant} has no fork {fork}; `fed moves` shows the forks", null);
        }

        // An older control node would append the records, which registries ignore.
        if (name == FederatedTopic.SchemaLogName && !discard && !ledger.HasSafeDefaults)
        {
            return (FederationError.Conflict, "schemas can be restored when all control nodes are upgraded", null);
        }

        var settle = new FederationCommand.SettleFork(tenant, name, fork, discard) { Operator = by };
        var reply = await ledger.ExecuteAsync(settle, cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            return (reply.Error, reply.Message, null);
        }

        using var late = new CancellationTokenSource(Patience, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await ledger.UntilAsync(
                image => Find(image, tenant, fork) is not { Fork.State: ForkState.Reconciling or ForkState.Discarding }, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The answer shows how far it has come.
        }

        var wasReconciled = !discard && before.State == ForkState.Reconciled;
        return Find(ledger.Image, tenant, fork) is not { } now ? (FederationError.NotFound, $"topic {name} was deleted", null)
            : !discard && now.Fork is { State: not ForkState.Reconciling, Missing: { Count: > 0 } missing }
                ? (FederationError.Conflict, $"{now.Fork.Reconciled.Sum(static range => range.Appended)} records of {fork} are appended, but {now.Fork.Region} has lost "
                    + $"{missing.Sum(static range => range.To - range.From)}; `fed moves` shows which", null)
            : now.Fork.State == ForkState.Kept
                ? (FederationError.Conflict, $"{now.Fork.Region} has further records of {fork}. Check `fed moves`, and try again", null)
            : (FederationError.None, null, Describe(now.Topic, now.Fork) with { WasReconciled = wasReconciled });
    }

    private static (FederatedTopic Topic, TopicFork Fork)? Find(FederationImage image, string tenant, string fork)
    {
        foreach (var topic in image.Topics.Values.Where(topic => topic.Tenant.Name == tenant))
        {
            if (ForkRules.Find(topic, fork) is { } found)
            {
                return (topic, found);
            }
        }

        return null;
    }

    private static ForkResource Describe(FederatedTopic topic, TopicFork fork) => new(
        topic.Tenant.Name,
        topic.Name,
        ForkRules.KeyOf(topic, fork),
        fork.Region.Name,
        fork.State == ForkState.Kept && fork.Waiting().Count == 0 ? "lost" : fork.State.ToString().ToLowerInvariant(),
        fork.Ranges.Sum(static range => range.To - range.From),
        fork.Reconciled.Sum(static range => range.Appended),
        fork.Reconciled.Sum(static range => range.Present),
        fork.Ranges.Count,
        fork.Reconciled.Count);
}
