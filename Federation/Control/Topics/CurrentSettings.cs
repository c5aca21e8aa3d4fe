using System.Collections.Immutable;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>
/// Reads the settings of federated topics from their homes' clusters, which decide them. The ledger's copy is a few seconds behind after a client's change, an adoption
/// or a failover, so it is used only for a home that does not answer. Thread-safe; changes nothing.
/// </summary>
internal sealed class CurrentSettings(IControlLedger ledger, ControlOptions options)
{
    /// <summary>Brokers answer from memory. Operators also describe topics while a region is lost, and should not wait long for it.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    /// <summary>Returns the ledger's image, in which the chosen topics have their homes' settings, and a warning for each home that has not answered.</summary>
    public async Task<(FederationImage Image, string[] Warnings)> ReadAsync(Func<FederatedTopic, bool> isChosen, CancellationToken cancel)
    {
        var image = ledger.Image;
        var homes = image.Topics.Values.Where(topic => topic.HomeId is not null && isChosen(topic))
            .GroupBy(topic => (topic.Home, Cluster: image.PlacementOf(topic.Home, topic.Tenant.Name)));
        var answers = await Task.WhenAll(homes.Select(topics => ReadAsync(topics.Key.Home, topics.Key.Cluster, topics, cancel))).ConfigureAwait(false);
        var read = answers.SelectMany(static answer => answer.Topics).Select(static topic => KeyValuePair.Create(topic.ClusterName, topic));
        return (image with { Topics = image.Topics.SetItems(read) }, [.. answers.Select(static answer => answer.Warning).OfType<string>()]);
    }

    /// <summary>Gives the description of a topic, and those of its regional topics, their homes' settings.</summary>
    public async Task<TopicResource> AddToAsync(TopicResource described, CancellationToken cancel)
    {
        var names = (described.RegionalTopics ?? [described]).Select(static part => part.Name).ToList();
        var (image, warnings) = await ReadAsync(topic => topic.Tenant.Name == described.Tenant && names.Contains(topic.Name), cancel).ConfigureAwait(false);
        return WithSettings(described) with { RegionalTopics = described.RegionalTopics?.Select(WithSettings).ToArray(), Warnings = warnings.Length > 0 ? warnings : null };

        TopicResource WithSettings(TopicResource part) =>
            image.Topics.TryGetValue(QualifiedName.Of(part.Tenant, part.Name), out var topic) ? part with { Configs = topic.Configs.ToDictionary() } : part;
    }

    private async Task<(List<FederatedTopic> Topics, string? Warning)> ReadAsync(RegionId home, string cluster, IEnumerable<FederatedTopic> topics, CancellationToken cancel)
    {
        var read = new List<FederatedTopic>();
        try
        {
            var peer = options.PeerOf(home) ?? throw new IOException("no process of the region is known");
            foreach (var some in topics.Chunk(ClusterAdmin.TopicsPerRead))
            {
                // The call has a longer limit of its own. Cancelling it would close a connection that other requests use.
                var settings = await peer.ReadSettingsAsync([.. some.Select(static topic => topic.ClusterName)], cancel)
                    .WaitAsync(Limit, options.Clock.Provider, cancel).ConfigureAwait(false);
                read.AddRange(some.Where(topic => settings.ContainsKey(topic.ClusterName))
                    .Select(topic => topic with { Configs = settings[topic.ClusterName].ToImmutableSortedDictionary(StringComparer.Ordinal) }));
            }

            return (read, null);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            var why = e is IOException ? e.Message : ledger.Image.About(home, cluster, $"no answer within {Limit.TotalSeconds:0} s");
            return (read, $"the settings of topics whose home is {home} are the last known ones: {why}");
        }
    }
}
