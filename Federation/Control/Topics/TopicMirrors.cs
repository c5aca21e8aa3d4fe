using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>Adds mirrors to existing topics, for example because a region with a mirror was lost.</summary>
/// <param name="addresses">Returns the present regions.</param>
public sealed class TopicMirrors(ControlNode control, IControlLedger ledger, Func<IReadOnlyList<RegionAddresses>> addresses)
{
    /// <summary>
    /// Adds mirrors in the given regions, and waits until they have caught up. An active-active topic gets them for the topics of all its regions. Regions that already have the
    /// topic are left as they are. If one of the regions refuses, nothing is changed. Throws <see cref="IOException"/> when one does not answer.
    /// </summary>
    public async Task<ControlOutcome> AddAsync(string tenant, string name, IReadOnlyList<string> regions, CancellationToken cancel)
    {
        var names = ledger.Image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var whole) ? whole.RegionalNames : [name];

        // JSON may have null instead of a name.
        var commands = names.SelectMany(topic => regions.Select(region => new FederationCommand.AddMirror(tenant, topic, region ?? ""))).ToList();
        var refusals = await Task.WhenAll(commands.Select(add => WhyRefusedAsync(add, cancel))).ConfigureAwait(false);
        if (Array.Find(refusals, static refusal => refusal is not null) is { } refused)
        {
            return refused;
        }

        var schemas = await AddSchemasAsync(tenant, name, regions, cancel).ConfigureAwait(false);
        var topics = new Dictionary<string, FederatedTopic>(StringComparer.Ordinal);
        foreach (var add in commands)
        {
            var reply = await ledger.ExecuteAsync(add, cancel).ConfigureAwait(false);
            if (reply is not { Error: FederationError.None, Topic: { } topic })
            {
                return new(reply.Error, reply.Message, null, true);
            }

            topics[topic.ClusterName] = topic;
        }

        // Wait only for the new mirrors: those in a lost region do not open.
        var opening = topics.Values.Select(topic => topic with { Mirrors = topic.Mirrors.RemoveAll(region => !regions.Contains(region.Name)) });
        var outcomes = await Task.WhenAll(opening.Concat(schemas is null ? [] : [schemas])
            .Select(topic => control.CompleteAsync(topic, cancel, hasRecords: true))).ConfigureAwait(false);
        var outcome = ActiveActiveTopics.First(outcomes[..topics.Count]);
        return outcome is { IsComplete: true, Topic: { } ready } && outcomes[^1] is { IsComplete: false, Topic: { } log }
            ? outcome with { IsComplete = false, Topic = ready with { State = log.State, Reason = $"its schemas: {log.Reason}" } }
            : outcome;
    }

    /// <summary>Why one of the regions gets no mirror although <see cref="AddAsync"/> accepts it; null if none of them is the topic's home.</summary>
    internal string? WhyNotNeeded(string tenant, string name, IReadOnlyList<string> regions) =>
        ledger.Image.Topics.TryGetValue(QualifiedName.Of(tenant, name), out var topic) && regions.Contains(topic.Home.Name) ? $"{topic.Home} is the home: it needs no mirror" : null;

    /// <summary>
    /// Mirrors the tenant's schemas before its records. Returns their log with only the new mirrors; null if there are none. A region that
    /// cannot have them reports that itself (<see cref="SchemaMirrors"/>).
    /// </summary>
    internal async Task<FederatedTopic?> AddSchemasAsync(
        string tenant, string name, IReadOnlyList<string> regions, CancellationToken cancel)
    {
        if (ledger.Image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant)) is not { } log || name == log.Name)
        {
            return null;
        }

        var added = new List<RegionId>();
        foreach (var region in addresses().Where(one => one.Registry is not null && regions.Contains(one.Region.Name)))
        {
            var add = new FederationCommand.AddMirror(tenant, log.Name, region.Region.Name);
            if (SchemaCoverage.MayGet(ledger.Image, log, region.Region)
                && await control.WhyNotMirroredAsync(log with { Mirrors = [region.Region] }, cancel).ConfigureAwait(false) is null
                && await ledger.ExecuteAsync(add, cancel).ConfigureAwait(false) is { Error: FederationError.None })
            {
                added.Add(region.Region);
            }
        }

        return added.Count == 0 ? null : log with { Mirrors = [.. added] };
    }

    /// <summary>Why a region cannot have the mirror: the ledger refuses it, or the region's cluster has another topic with this name or is Apache Kafka.</summary>
    private async Task<ControlOutcome?> WhyRefusedAsync(FederationCommand.AddMirror add, CancellationToken cancel)
    {
        var reply = control.Preview(add);
        if (reply is not { Error: FederationError.None, Topic: { } topic })
        {
            return new(reply.Error, reply.Message, null, true);
        }

        var region = new RegionId(add.Region);
        return ledger.Image.Topics.GetValueOrDefault(topic.ClusterName) is { } present && (present.Home == region || present.Replicas().Contains(region)) ? null
            : await control.WhyRefusedAsync(topic, region, cancel).ConfigureAwait(false)
                ?? await control.WhyNotMirroredAsync(topic with { Mirrors = [region] }, cancel).ConfigureAwait(false);
    }
}
