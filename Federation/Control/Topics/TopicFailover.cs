using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>Sets whether control gives a topic another home by itself when its region is lost.</summary>
public sealed class TopicFailover(ControlNode control, IControlLedger ledger)
{
    private const int MinVoters = 3;

    /// <summary>The reason why no topic can have automatic failover here; null if topics can.</summary>
    public string? WhyNotAutomatic()
    {
        var quorum = (ledger as QuorumLedger)?.Status;
        return quorum is null || quorum.Voters.Count < MinVoters
            ? $"automatic failover needs {MinVoters} control nodes, which decide together that a region is lost; this federation has {quorum?.Voters.Count ?? 1}: "
                + "name more `control-nodes` in the configuration"
            : null;
    }

    /// <summary>Why a change needs the operator's consent: the topic could then fail over to Apache Kafka by itself. Null if not.</summary>
    /// <param name="mode">The new mode; null if it stays.</param>
    /// <param name="added">The regions that get the topic.</param>
    internal async Task<string?> WhyDuplicatesAsync(
        string tenant, string name, FailoverMode? mode, IEnumerable<string> added, CancellationToken cancel)
    {
        var topic = ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name));
        var present = topic?.Mirrors.Add(topic.Home) ?? [];
        if ((mode ?? topic?.Failover) != FailoverMode.Auto || (topic?.Failover == FailoverMode.Auto && present.Any(topic.IsOnKafka)))
        {
            return null;
        }

        string[] regions = [.. added, .. present.Select(static region => region.Name)];
        var differences = await control.DifferencesAsync(new() { Tenant = tenant }, regions, cancel).ConfigureAwait(false);
        return regions is [] || differences is [] ? null
            : $"topic {name} would fail over to Apache Kafka by itself, which stores again what the lost home has stored without an "
                + "acknowledgement: accept that with --accept-duplicates of `fed topic create` or `fed topic alter`";
    }

    /// <summary>Changes a topic's mode, and waits until its home has confirmed it.</summary>
    public async Task<ControlOutcome> SetAsync(string tenant, string name, FailoverMode mode, CancellationToken cancel)
    {
        if (ledger.Image.ActiveActive.ContainsKey(QualifiedName.Of(tenant, name)))
        {
            // Its regional topics are always manual.
            return mode == FailoverMode.Auto
                ? new(FederationError.Invalid, $"topic {name} is active-active and has no automatic failover: if a region is lost, the others still accept writes", null, true)
                : new(FederationError.None, null, await control.ActiveActive.DescribeAsync(tenant, name, null, cancel).ConfigureAwait(false), true);
        }

        if (mode == FailoverMode.Auto && WhyNotAutomatic() is { } why)
        {
            return new(FederationError.Invalid, why, null, true);
        }

        // The home's cluster may refuse the topic with this mode.
        if (mode == FailoverMode.Auto && ledger.Image.Topics.TryGetValue(QualifiedName.Of(tenant, name), out var topic)
            && await control.WhyRefusedAsync(topic with { Failover = mode }, topic.Home, cancel).ConfigureAwait(false) is { Error: FederationError.Invalid } refused)
        {
            return refused;
        }

        var reply = await ledger.ExecuteAsync(new FederationCommand.SetFailover(tenant, name, mode), cancel).ConfigureAwait(false);
        return reply is { Error: FederationError.None, Topic: { } changed }
            ? await control.CompleteAsync(changed, cancel).ConfigureAwait(false)
            : new(reply.Error, reply.Message, null, true);
    }
}
