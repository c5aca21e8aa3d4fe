using Broker.Core.Append;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Stores;
using Kernel;
using BucketPartition = Protocol.Wire.Messages.DescribeBucketResponse.BucketTopic.BucketPartition;
using BucketTopic = Protocol.Wire.Messages.DescribeBucketResponse.BucketTopic;

namespace Broker.Node.Tiering;

/// <summary>Reads from the manifests which topics a store has, whether or not the cluster knows them. Throws <see cref="IOException"/>. Create one for each request.</summary>
internal sealed class BucketContents(IObjectStore store, ClusterImage image, CancellationToken cancel)
{
    // For topics, and again for the partitions of each.
    private const int AtOnce = 8;

    // By default, the bucket has each record after 7 days (segment.ms). So older transactions are whole.
    private const int DaysOfTransactions = 8;

    /// <param name="topics">Null for all.</param>
    public async Task<List<BucketTopic>> ReadAsync(IEnumerable<Guid>? topics)
    {
        var ids = topics?.Distinct() ?? (await store.ListFoldersAsync(RemoteKeys.Topics, cancel).ConfigureAwait(false)).Select(RemoteKeys.TopicOf).OfType<Guid>();

        // A home that repairs itself asks for its topics, and does not need to know of transactions.
        var found = await ForEachAsync([.. ids], id => ReadAsync(id, findsTransactions: topics is null)).ConfigureAwait(false);
        return [.. found.OfType<BucketTopic>()];
    }

    private static BucketTopic Describe(Guid topicId, List<(int Index, RemoteManifest? Manifest, BucketPartition Described)> found)
    {
        // Partitions may have been added, and settings changed, since some manifests were written.
        var manifests = found.Select(static partition => partition.Manifest).OfType<RemoteManifest>().ToList();
        var newest = manifests.MaxBy(static manifest => (manifest.Owner.Term.FencingEpoch, manifest.Topic.PartitionCount, manifest.Segments.LastOrDefault()?.NewestMs));
        var count = Math.Min(Limits.MaxPartitionsPerRequest, manifests.Select(static manifest => manifest.Topic.PartitionCount).Append(found.Max(static at => at.Index) + 1).Max());
        var described = found.ToDictionary(static partition => partition.Index, static partition => partition.Described);
        return new()
        {
            TopicId = topicId,
            Name = newest?.Topic.Name ?? "",
            FencingEpoch = newest?.Owner.Term.FencingEpoch ?? 0,
            Configs =
            [
                .. newest?.Topic.Configs.Where(static config => config.Key == RemoteGenerations.Config || TopicConfigs.Find(config.Key) is not null)
                    .Select(static config => new BucketTopic.BucketConfig { Name = config.Key, Value = config.Value, IsHidden = config.Key == RemoteGenerations.Config }) ?? [],
            ],
            Partitions = [.. Enumerable.Range(0, count).Select(i => described.GetValueOrDefault(i) ?? new())],
        };
    }

    private async Task<TResult[]> ForEachAsync<T, TResult>(List<T> items, Func<T, Task<TResult>> read)
    {
        var results = new TResult[items.Count];
        await Parallel.ForAsync(
            0, items.Count, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancel }, async (i, _) => results[i] = await read(items[i]).ConfigureAwait(false))
            .ConfigureAwait(false);
        return results;
    }

    private async Task<List<int>> NumbersAsync(string folder) =>
        [.. (await store.ListFoldersAsync(folder, cancel).ConfigureAwait(false)).Select(RemoteKeys.NumberOf).OfType<int>().Distinct().OrderDescending()];

    /// <summary>The last generation that has objects; null if there is none that the cluster is not deleting.</summary>
    private async Task<BucketTopic?> ReadAsync(Guid topicId, bool findsTransactions)
    {
        var retired = RemoteGenerations.RetiredOf(image, topicId) ?? -1;
        foreach (var generation in (await NumbersAsync(RemoteKeys.Folder(topicId)).ConfigureAwait(false)).Where(generation => generation > retired))
        {
            var partitions = (await NumbersAsync($"{RemoteKeys.Folder(topicId)}{generation}/").ConfigureAwait(false)).FindAll(static index => index < Limits.MaxPartitionsPerRequest);
            var found = await ForEachAsync(partitions, index => ReadAsync(new RemoteLogId(topicId, generation, index), findsTransactions))
                .ConfigureAwait(false);
            if (Array.Exists(found, static partition => partition.Manifest is not null || partition.Described.IsDamaged))
            {
                return Describe(topicId, [.. found]);
            }
        }

        return null;
    }

    private async Task<(int Index, RemoteManifest? Manifest, BucketPartition Described)> ReadAsync(RemoteLogId log, bool findsTransactions)
    {
        var (manifest, version) = await new ManifestObjects(log, store).LoadAsync(cancel).ConfigureAwait(false);
        if (manifest is null || version is null)
        {
            return (log.Partition, null, new() { IsDamaged = manifest is null });
        }

        var described = new BucketPartition
        {
            StartOffset = manifest.StartOffset,
            EndOffset = manifest.EndOffset,
            Bytes = manifest.Bytes,
            MaxTimestampMs = manifest.Segments.Select(static segment => segment.MaxTimestamp).Append(-1).Max(),
        };

        // The leaders of a topic that the cluster has report missing objects themselves, and may delete some while this reads. An index can be computed again.
        if (image.Find(log.TopicId) is null && !manifest.Segments.IsEmpty)
        {
            var keys = (await store.ListAsync(RemoteKeys.Folder(log), cancel).ConfigureAwait(false)).ToHashSet(StringComparer.Ordinal);
            foreach (var segment in manifest.Segments.Where(segment => !keys.Contains(RemoteKeys.Records(log, segment.Name))))
            {
                if (described.Missing is [.., var last] && last.To == segment.BaseOffset)
                {
                    last.To = segment.EndOffset;
                }
                else
                {
                    described.Missing.Add(new() { From = Math.Max(segment.BaseOffset, manifest.StartOffset), To = segment.EndOffset });
                }
            }

            // A log can continue only where an index has the producers' state, or can be computed.
            var usable = manifest.Segments.LastOrDefault(segment => keys.Contains(RemoteKeys.Records(log, segment.Name)) || keys.Contains(RemoteKeys.Index(log, segment.Name)));
            described.EndOffset = usable?.EndOffset ?? manifest.StartOffset;
            described.HasTransactions = findsTransactions && await HasTransactionsAsync(manifest, keys).ConfigureAwait(false);
        }

        return (log.Partition, manifest, described);
    }

    /// <summary>An index has the producers of the day before it, so one for each day is enough. A damaged one may have any.</summary>
    private async Task<bool> HasTransactionsAsync(RemoteManifest manifest, HashSet<string> keys)
    {
        var indexes = manifest.Segments.Reverse()
            .Select(segment => (Key: RemoteKeys.Index(manifest.Log, segment.Name), segment.EndOffset, segment.NewestMs))
            .Where(index => keys.Contains(index.Key))
            .DistinctBy(static index => index.NewestMs / TimeSpan.MillisecondsPerDay);
        foreach (var (key, endOffset, _) in indexes.Take(DaysOfTransactions))
        {
            var producers = new ProducerStates(TimeSpan.MaxValue);
            if (await store.GetAsync(key, cancel).ConfigureAwait(false) is not { } stored
                || RemoteIndex.TryRead(stored.Content) is not { } index
                || !producers.TryLoad(index.ProducersAfter, endOffset, nowMs: 0)
                || producers.Describe().Exists(static producer => producer.MarkerOffset >= 0 || producer.OpenTransactionOffset >= 0))
            {
                return true;
            }
        }

        return false;
    }
}
