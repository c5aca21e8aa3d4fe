using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Stores;

namespace Broker.Node.Tiering;

/// <summary>Deletes the objects of deleted topics and of discarded generations. See <see cref="RemoteGenerations"/>.</summary>
internal static class RetiredObjects
{
    /// <summary>Deletes those that the store has now. A broker that has not heard of the deletion may upload more, so call this again later. Throws <see cref="IOException"/>.</summary>
    public static async Task DeleteAsync(IObjectStore store, ClusterImage image, CancellationToken cancel)
    {
        foreach (var topic in await store.ListFoldersAsync(RemoteKeys.Topics, cancel).ConfigureAwait(false))
        {
            if (RemoteKeys.TopicOf(topic) is not { } id || RemoteGenerations.RetiredOf(image, id) is not { } retired)
            {
                continue;
            }

            foreach (var generation in (await store.ListFoldersAsync(topic, cancel).ConfigureAwait(false)).Where(folder => RemoteKeys.NumberOf(folder) <= retired))
            {
                foreach (var partition in await store.ListFoldersAsync(generation, cancel).ConfigureAwait(false))
                {
                    await store.DeleteAsync(await store.ListAsync(partition, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
                }
            }
        }
    }
}
