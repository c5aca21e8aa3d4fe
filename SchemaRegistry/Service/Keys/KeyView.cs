using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Http;

namespace SchemaRegistry.Service.Keys;

/// <summary>
/// The confirmed keys that one request may see. The reader of a shared topic sees only the DEKs of the topic's subjects, under its own
/// name for the topic, and their KEKs.
/// </summary>
internal sealed class KeyView(Call call)
{
    // For a reader: the owner's subjects, by the reader's names for them.
    private readonly Dictionary<string, string>? _shared = call.Shared?.Topic.SubjectsIn(call.Registry);

    public IEnumerable<EncryptionKey> Keks => Shown(call.Keys.Stored.All.Where(key => key.Id.IsKek && StoredId(key.Id) is not null));

    public IEnumerable<EncryptionKey> DeksOf(string kek) => Shown(StoredDeksOf(kek));

    /// <inheritdoc cref="KeySet.VersionsOf"/>
    public IEnumerable<EncryptionKey> VersionsOf(KeyId id) => StoredId(id) is { } stored ? Shown(call.Keys.Stored.VersionsOf(stored)) : [];

    /// <inheritdoc cref="TenantKeys.FindAsync"/>
    public async Task<EncryptionKey?> FindAsync(KeyId id) =>
        StoredId(id) is { } stored && await call.Keys.FindAsync(stored, call.Http.RequestAborted) is { } key ? ForCaller(key) : null;

    private IEnumerable<EncryptionKey> StoredDeksOf(string kek) =>
        call.Keys.Stored.DeksOf(kek).Where(key => _shared?.ContainsValue(key.Id.Subject) != false);

    private IEnumerable<EncryptionKey> Shown(IEnumerable<EncryptionKey> keys) => keys.Where(call.Keys.IsConfirmed).Select(ForCaller);

    /// <summary>Null if the caller must not learn whether the key exists.</summary>
    private KeyId? StoredId(KeyId id)
    {
        if (_shared is null || (id.IsKek && StoredDeksOf(id.Kek).Any()))
        {
            return id;
        }

        return _shared.TryGetValue(id.Subject, out var subject) ? id with { Subject = subject } : null;
    }

    private EncryptionKey ForCaller(EncryptionKey key)
    {
        if (_shared is null)
        {
            return key;
        }

        // Other properties describe the owner's account at its key service.
        var hidden = key.KmsProperties.Keys.Where(static name => !name.StartsWith("encrypt.", StringComparison.Ordinal));
        return key.Id.IsKek
            ? key with { Doc = null, KmsProperties = key.KmsProperties.RemoveRange(hidden) }
            : key with { Id = key.Id with { Subject = _shared.First(pair => pair.Value == key.Id.Subject).Key } };
    }
}
