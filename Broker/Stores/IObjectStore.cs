namespace Broker.Stores;

/// <summary>
/// The object store of tiered storage. Keys are paths with slashes. A change is durable, and visible to all brokers, when its call returns. Every call has a time
/// limit, and throws <see cref="IOException"/> with a readable message if it fails. A change whose call has failed may still take effect, also later. A missing bucket
/// is a failure, not a missing object. Thread-safe.
/// </summary>
public interface IObjectStore : IDisposable
{
    /// <summary>Reads a whole object; null if there is none.</summary>
    Task<StoredObject?> GetAsync(string key, CancellationToken cancel);

    /// <summary>Fills the destination, which is not empty, with a range of an object. Returns false if the object is missing, or ends before the range does.</summary>
    Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel);

    /// <summary>Creates or overwrites an object. Readers get the old or the new content, never a part of it.</summary>
    Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel);

    /// <summary>Writes an object only if it still has a version. Returns its new version; null if it had another one.</summary>
    /// <param name="version">Null: the object must not exist.</param>
    Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel);

    /// <summary>The keys of all objects below a prefix, which ends with a slash, in no order.</summary>
    Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel);

    /// <summary>The prefixes that continue a prefix up to the next slash, such as a/b/ and a/c/ for a/, in no order. Some of them may have no objects.</summary>
    Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel);

    /// <summary>Deletes any number of objects. Missing ones are no error.</summary>
    Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel);

    /// <summary>Why the store keeps the content of deleted objects forever, in words for operators; null if it does not.</summary>
    Task<string?> WhyKeepsDeletedAsync(CancellationToken cancel) => Task.FromResult<string?>(null);
}

/// <summary>The content of an object.</summary>
/// <param name="Version">Differs for each content that the key has had, like an ETag.</param>
public sealed record StoredObject(byte[] Content, string Version);
