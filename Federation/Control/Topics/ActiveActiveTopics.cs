using Federation.Control.Ledger;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>
/// Creates and deletes active-active topics, which several regions write to. Each is a plain name in the ledger, and an ordinary federated topic for each
/// region.
/// </summary>
public sealed class ActiveActiveTopics(ControlNode control, IControlLedger ledger)
{
    /// <summary>
    /// Creates the topic and waits for its homes and replicas. Refuses it if one of its names already exists on one of its clusters: the plain name would hide
    /// the existing topic.
    /// </summary>
    public async Task<ControlOutcome> CreateAsync(FederationCommand.JoinRegions command, CancellationToken cancel)
    {
        if (control.Preview(command) is { Error: FederationError.None, Topic: { } first })
        {
            var names = command.Parts.Select(part => part.Name).Prepend(command.Name);
            var checks = names.SelectMany(name => first.Mirrors.Add(first.Home).Select(region => control.WhyRefusedAsync(first with { Name = name }, region, cancel)));
            if (Array.Find(await Task.WhenAll(checks).ConfigureAwait(false), refusal => refusal is not null) is { } refused)
            {
                return refused;
            }
        }

        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error != FederationError.None
            ? new(reply.Error, reply.Message, null, true)
            : First(await Task.WhenAll(command.Parts.Select(part => control.CompleteAsync(ledger.Image.Topics[QualifiedName.Of(part.Tenant, part.Name)], cancel))).ConfigureAwait(false));
    }

    /// <summary>
    /// Lets more regions write to a topic, and waits until their topics and all new mirrors exist. Refuses it if one of the clusters has another topic with one of the names,
    /// or cannot have the mirrors. Throws <see cref="IOException"/> when one does not answer.
    /// </summary>
    public async Task<ControlOutcome> AddAsync(FederationCommand.AddWriters command, CancellationToken cancel)
    {
        var (tenant, name) = (command.Tenant, command.Name);
        var before = ledger.Image;
        if (control.Preview(command) is { Error: FederationError.None, Topic: { } first } && before.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var whole))
        {
            var writers = command.Regions.Select(static region => new RegionId(region)).Except(whole.Regions).ToList();
            var parts = whole.RegionalNames.Concat(writers.Select(region => ActiveActiveTopic.RegionalName(name, region.Name))).ToList();
            var missing = first.Mirrors.Add(first.Home)
                .SelectMany(region => parts.Where(part => !Has(before.Topics.GetValueOrDefault(QualifiedName.Of(tenant, part)), region)).Select(part => (Name: part, Region: region)))
                .Concat(writers.Select(region => (Name: name, Region: region)));
            var checks = missing.Select(topic => control.WhyRefusedAsync(first with { Name = topic.Name }, topic.Region, cancel))
                .Append(control.WhyNotMirroredAsync(first with { Home = whole.Regions[0], Mirrors = [.. writers] }, cancel));
            if (Array.Find(await Task.WhenAll(checks).ConfigureAwait(false), static refusal => refusal is not null) is { } refused)
            {
                return refused;
            }
        }

        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            return new(reply.Error, reply.Message, null, true);
        }

        // The new topics come first, because the caller sees the first outcome. Of the other topics, wait only for the new mirrors: those in a lost region do not open.
        var image = ledger.Image;
        var opening = image.ActiveActive[QualifiedName.Of(tenant, name)].RegionalNames.Reverse().Select(part => image.Topics[QualifiedName.Of(tenant, part)])
            .Select(part => command.Regions.Contains(part.Home.Name) ? part : part with { Mirrors = part.Mirrors.RemoveAll(region => !command.Regions.Contains(region.Name)) });
        var completing = opening.Select(part => control.CompleteAsync(part, cancel, hasRecords: !command.Regions.Contains(part.Home.Name)));
        return First(await Task.WhenAll(completing).ConfigureAwait(false));
    }

    /// <summary>Deletes the topics of all regions. Null: there is no active-active topic of this name.</summary>
    public Task<ControlOutcome?> DeleteAsync(string tenant, string name, CancellationToken cancel) =>
        DeleteAsync(tenant, name, endsGrants: false, cancel);

    internal async Task<ControlOutcome?> DeleteAsync(string tenant, string name, bool endsGrants, CancellationToken cancel)
    {
        if (!ledger.Image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var topic))
        {
            return null;
        }

        var parts = topic.AllNames().Select(part => ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, part))).OfType<FederatedTopic>().ToList();
        var command = new FederationCommand.PartRegions(tenant, name) { EndsGrants = endsGrants };
        var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error != FederationError.None || parts.Count == 0
            ? new(reply.Error, reply.Message, null, true)
            : First(await Task.WhenAll(parts.Select(part => control.RemoveAsync(part, cancel))).ConfigureAwait(false));
    }

    /// <summary>Describes the topics of all regions. Null: there is no active-active topic of this name.</summary>
    /// <param name="first">The regional topic whose members the description itself has, if there is one with this name.</param>
    internal async Task<TopicResource?> DescribeAsync(string tenant, string name, string? first, CancellationToken cancel)
    {
        var names = ledger.Image.ActiveActive.GetValueOrDefault(QualifiedName.Of(tenant, name))?.RegionalNames.Order(StringComparer.Ordinal) ?? Enumerable.Empty<string>();
        var parts = (await Task.WhenAll(names.Select(part => control.TopicAsync(tenant, part, cancel))).ConfigureAwait(false)).OfType<TopicResource>().ToArray();
        return parts.Length == 0 ? null : (Array.Find(parts, part => part.Name == first) ?? parts[0]) with { RegionalTopics = parts };
    }

    /// <summary>The topic's real name in a region. It differs from the given name only for active-active topics.</summary>
    public string NameIn(RegionId region, string tenant, string name) => ActiveActiveTopic.NameIn(region, ledger.Image, new(tenant), name) ?? name;

    private static bool Has(FederatedTopic? topic, RegionId region) => topic is not null && (topic.Home == region || topic.Replicas().Contains(region));

    /// <summary>The outcome for the caller: that of an incomplete part if there is one. If there are several parts, its topic lists all of them.</summary>
    internal static ControlOutcome First(ControlOutcome[] outcomes)
    {
        var first = Array.Find(outcomes, outcome => !outcome.IsComplete) ?? outcomes[0];
        return outcomes.Length == 1 || first.Topic is null ? first : first with
        {
            Topic = first.Topic with { RegionalTopics = [.. outcomes.Select(static part => part.Topic).OfType<TopicResource>().OrderBy(static part => part.Name, StringComparer.Ordinal)] },
        };
    }
}
