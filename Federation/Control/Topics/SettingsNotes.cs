using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Kernel.Ids;
using Note = (Federation.Core.Homes.FederatedTopic Topic, Federation.Core.Homes.FederationCommand.NoteSettings Command);

namespace Federation.Control.Topics;

/// <summary>Reads the settings of topics from their home's cluster, as commands for the ledger. Thread-safe.</summary>
internal sealed class SettingsNotes(RegionId region, IFederationView ledger, ClusterAdmin cluster)
{
    /// <summary>Reads the versions last, so that the settings of an old disk that returns in between get no newer one.</summary>
    /// <param name="areNews">The caller knows that the ledger lacks something about each topic.</param>
    public async Task<List<Note>> ReadAsync(FederatedTopic[] topics, bool areNews, CancellationToken cancel)
    {
        var (image, names) = (ledger.Image, Array.ConvertAll(topics, static topic => topic.ClusterName));
        var settings = await cluster.SettingsWithDefaultsAsync(names, cancel).ConfigureAwait(false);
        var notes = topics.Where(topic => settings.ContainsKey(topic.ClusterName))
            .Select(Note (topic) => (topic, SettingsRules.Note(topic, settings[topic.ClusterName]))).ToList();
        var replicas = await ReadReplicasAsync(notes.FindAll(static note => !note.Topic.Mirrors.IsEmpty), areNews, cancel)
            .ConfigureAwait(false);
        if (notes.Exists(note => note.Topic.IsOnKafka(region) && SettingsRules.IsNews(note.Topic, note.Command)))
        {
            await RequireStampsAsync(image, cancel).ConfigureAwait(false);
        }

        var byId = replicas.ToDictionary(static replica => replica.TopicId);
        return
        [
            .. from note in notes
               let own = byId.GetValueOrDefault(note.Topic.HomeId!.Value)

               // A replica that a restore has fenced may still get the ledger's settings.
               where own?.Source != region.Name
               select (note.Topic, note.Command with { Version = SettingsVersion.Of(image, note.Topic, own) }),
        ];
    }

    /// <summary>Apache Kafka does not wait for a check of its disks.</summary>
    private async Task RequireStampsAsync(FederationImage image, CancellationToken cancel)
    {
        var client = cluster.Open();
        await using (client.ConfigureAwait(false))
        {
            await StampLog.RequireAsync(client, image.StampsOf(image.ViewedCluster(region)).Stamps, cancel).ConfigureAwait(false);
        }
    }

    private async Task<IEnumerable<ReplicaState>> ReadReplicasAsync(List<Note> notes, bool areNews, CancellationToken cancel)
    {
        if (notes.Count == 0)
        {
            return [];
        }

        if (await cluster.CanHaveMirrorsAsync(cancel).ConfigureAwait(false))
        {
            var ids = notes.ConvertAll(static note => note.Topic.HomeId!.Value);
            return await cluster.Homes.ReadReplicasAsync(ids, cancel).ConfigureAwait(false) ?? [];
        }

        // The metadata log of Apache Kafka grows all the time, so its end is a version only for settings that have changed.
        var changed = notes
            .Where(note => areNews || (note.Topic.SettingsVersion is not null && SettingsRules.IsNews(note.Topic, note.Command)))
            .Select(static note => note.Topic).ToList();
        var end = changed.Count == 0 ? null : await ReadMetadataEndAsync(cancel).ConfigureAwait(false);
        return changed.Select(topic => new ReplicaState(topic.HomeId!.Value, null, topic.FencingEpoch, []) { SettingsNumber = end });
    }

    private async Task<long?> ReadMetadataEndAsync(CancellationToken cancel)
    {
        var client = cluster.Open();
        await using (client.ConfigureAwait(false))
        {
            return await client.RunAsync<long?>((_, result) => [MetadataLog.Read((_, end) => result(end))], cancel).ConfigureAwait(false);
        }
    }
}
