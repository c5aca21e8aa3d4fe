using SchemaRegistry.Core.Keys;

namespace SchemaRegistry.Service.Keys;

/// <summary>
/// Protects a tenant's keys against the loss of a region. Its calls have timeouts, and throw <see cref="IOException"/> with a reason for
/// the client. Thread-safe.
/// </summary>
internal interface IKeyGuard
{
    /// <summary>Whether another region is the log's home, and is known not to answer. Does not wait.</summary>
    bool IsHomeDown { get; }

    /// <summary>The fingerprint of the key that was confirmed for an id, even if the log has lost it; null if there is none.</summary>
    string? FingerprintOf(KeyId id);

    /// <summary>Waits until the log's mirrors have a key at an offset, then records its fingerprint. Fails if the id has another.</summary>
    Task ConfirmAsync(EncryptionKey key, long offset, CancellationToken cancel);

    /// <summary>Removes the fingerprints of some ids.</summary>
    Task ForgetAsync(IReadOnlyList<KeyId> ids, CancellationToken cancel);
}
