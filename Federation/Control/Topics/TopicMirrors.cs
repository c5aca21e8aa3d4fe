using Federation.Control.Ledger;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>Adds mirrors to existing topics, for example because a region with a mirror was lost.</summary>
public sealed class TopicMirrors(ControlNode control, IControlLedger ledger)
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
        return ActiveActiveTopics.First(await Task.WhenAll(opening.Select(topic => control.CompleteAsync(topic, cancel, hasRecords: true))).ConfigureAwait(false));
    }

    /// <summary>Why one of the regions gets no mirror although <see cref="AddAsync"/> accepts it; null if none of them is the topic's home.</summary>
    internal string? WhyNotNeeded(string tenant, string name, IReadOnlyList<string> regions) =>
        ledger.Image.Topics.TryGetValue(QualifiedName.Of(tenant, name), out var topic) && regions.Contains(topic.Home.Name) ? $"{topic.Home} is the home: it needs no mirror" : null;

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
