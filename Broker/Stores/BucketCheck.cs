using System.Text;

namespace Broker.Stores;

/// <summary>
/// Tests that a store has ranges and conditional writes, and marks it as one cluster's. Any number of brokers may do that at the same time. It uses two small objects,
/// so an interrupted check leaves nothing else behind.
/// </summary>
public static class BucketCheck
{
    /// <summary>The object with the id of the cluster that owns the bucket.</summary>
    public const string MarkKey = "cluster";

    /// <summary>The object that the tests overwrite.</summary>
    public const string ProbeKey = "check";

    private const string ProbeText = "Brokers overwrite this object to test the store. ";
    private const int RangeStart = 8;
    private const int RangeBytes = 9;

    /// <summary>Throws <see cref="IOException"/> with a readable message if the cluster must not use the store. Writes nothing to another cluster's bucket.</summary>
    public static async Task RunAsync(IObjectStore store, string clusterId, CancellationToken cancel)
    {
        var owner = await OwnerAsync(store, cancel).ConfigureAwait(false);
        if (owner is null || owner == clusterId)
        {
            await TestAsync(store, cancel).ConfigureAwait(false);
            owner ??= await ReplaceAsync(store, MarkKey, MarkOf(clusterId), null, cancel).ConfigureAwait(false) is not null ? clusterId
                : await OwnerAsync(store, cancel).ConfigureAwait(false) ?? throw new IOException("the store does not return an object that it has");
        }

        if (owner != clusterId)
        {
            throw new IOException(
                $"the bucket belongs to cluster {owner}, and this is cluster {clusterId}. Give each cluster its own bucket or prefix. "
                + "If this cluster replaces the other one, `fed restore --take-over` takes the bucket over");
        }
    }

    /// <summary>The id of the cluster that owns the bucket; null if none does.</summary>
    public static async Task<string?> OwnerAsync(IObjectStore store, CancellationToken cancel) =>
        await store.GetAsync(MarkKey, cancel).ConfigureAwait(false) is { } mark ? IdIn(mark.Content) : null;

    /// <summary>Makes the bucket this cluster's. The brokers of the former owner stop writing to it at their next check.</summary>
    public static Task TakeOverAsync(IObjectStore store, string clusterId, CancellationToken cancel) => store.PutAsync(MarkKey, MarkOf(clusterId), cancel);

    /// <summary>For the check, a write that another broker has overtaken is the same as a refused one.</summary>
    private static async Task<string?> ReplaceAsync(IObjectStore store, string key, byte[] bytes, string? version, CancellationToken cancel)
    {
        try
        {
            return await store.ReplaceAsync(key, bytes, version, cancel).ConfigureAwait(false);
        }
        catch (OvertakenWriteException)
        {
            return null;
        }
    }

    private static byte[] MarkOf(string clusterId) => Encoding.ASCII.GetBytes($"{clusterId}\n");

    /// <summary>Messages show the id, so a damaged mark must become a short and printable one. No cluster has an id with a space.</summary>
    private static string IdIn(byte[] mark) =>
        mark is [_, .., (byte)'\n'] && mark.Length <= Kernel.Limits.MaxTopicNameChars + 1 && !mark.AsSpan(..^1).ContainsAnyExceptInRange((byte)'!', (byte)'~')
            ? Encoding.ASCII.GetString(mark.AsSpan(..^1))
            : $"(the object '{MarkKey}' is damaged)";

    /// <summary>Every write has new content, so a version never returns. Therefore the writes of other brokers cannot make a correct store fail.</summary>
    private static async Task TestAsync(IObjectStore store, CancellationToken cancel)
    {
        if (await VersionAsync().ConfigureAwait(false) is not { } version)
        {
            version = await WriteAsync(null).ConfigureAwait(false) ?? await VersionAsync().ConfigureAwait(false)
                ?? throw new IOException("the store refuses to create an object that does not exist (If-None-Match)");
        }

        if (await WriteAsync(version).ConfigureAwait(false) is null && await VersionAsync().ConfigureAwait(false) == version)
        {
            throw new IOException("the store refuses a conditional write although its condition holds (If-Match)");
        }

        if (await WriteAsync(version).ConfigureAwait(false) is not null || await WriteAsync(null).ConfigureAwait(false) is not null)
        {
            throw new IOException("the store ignores the conditions of writes (If-Match, If-None-Match), so a former leader could damage a partition's remote records");
        }

        var range = new byte[RangeBytes];
        if (!await store.ReadAsync(ProbeKey, RangeStart, range, cancel).ConfigureAwait(false) || Encoding.ASCII.GetString(range) != ProbeText.Substring(RangeStart, RangeBytes))
        {
            throw new IOException("the store returns wrong bytes for a range of an object");
        }

        async Task<string?> VersionAsync() => (await store.GetAsync(ProbeKey, cancel).ConfigureAwait(false))?.Version;

        Task<string?> WriteAsync(string? expected) =>
            ReplaceAsync(store, ProbeKey, Encoding.ASCII.GetBytes($"{ProbeText}{Guid.NewGuid():N}\n"), expected, cancel);
    }
}
