using System.Collections.Immutable;

namespace SchemaRegistry.Core.Keys;

/// <summary>A tenant's encryption keys, including pending and softly deleted ones. Immutable.</summary>
internal sealed class KeySet(ImmutableSortedSet<EncryptionKey> keys)
{
    public static readonly KeySet Empty = new(
        ImmutableSortedSet.Create<EncryptionKey>(Comparer<EncryptionKey>.Create(static (a, b) => KeyId.Order.Compare(a.Id, b.Id))));

    /// <summary>In <see cref="KeyId.Order"/>.</summary>
    public IReadOnlyCollection<EncryptionKey> All => keys;

    public EncryptionKey? Find(KeyId id) => keys.TryGetValue(new(id), out var key) ? key : null;

    public IEnumerable<EncryptionKey> DeksOf(string kek) => After(new(kek)).TakeWhile(key => key.Id.Kek == kek);

    /// <summary>All versions of a DEK, oldest first. The version of the id is ignored.</summary>
    public IEnumerable<EncryptionKey> VersionsOf(KeyId id) =>
        After(id with { Version = 0 }).TakeWhile(key => key.Id with { Version = id.Version } == id);

    public KeySet With(KeyRecord record)
    {
        var others = keys.Remove(new(record.Id));
        return new(record.Key is { } key ? others.Add(key) : others);
    }

    private IEnumerable<EncryptionKey> After(KeyId id)
    {
        var found = keys.IndexOf(new(id));
        for (var i = found < 0 ? ~found : found + 1; i < keys.Count; i++)
        {
            yield return keys[i];
        }
    }
}
