using Kernel;

namespace Broker.Core.Cleaning;

/// <summary>
/// The latest offset of each key in a part of a log. It stores a hash of 128 bits in place of the key, so it needs the same memory for keys of any length. Its size
/// never changes.
/// </summary>
public sealed class OffsetMap
{
    /// <summary>The memory for one key, as in Kafka.</summary>
    public const int EntryBytes = 24;

    private readonly Entry[] _entries;
    private readonly int _maxCount;
    private readonly UInt128 _secret;

    /// <param name="maxBytes">log.cleaner.dedupe.buffer.size.</param>
    /// <param name="loadFactor">log.cleaner.io.buffer.load.factor: the share of the entries that may be used.</param>
    /// <param name="maxKeys">There are no more keys than this, so a small log needs little memory.</param>
    /// <param name="secret">Random, so that producers cannot choose keys with equal hashes.</param>
    public OffsetMap(long maxBytes, double loadFactor, long maxKeys, UInt128 secret)
    {
        // A search ends at a free entry, and it takes long if there are few.
        loadFactor = double.IsNaN(loadFactor) ? 0.9 : Math.Clamp(loadFactor, 0.1, 0.95);
        var wanted = Math.Min((maxKeys + 1.0) * Math.Max(2, 1 / loadFactor), Math.Min(maxBytes, int.MaxValue) / EntryBytes);
        _entries = new Entry[Math.Max(2, (int)wanted)];
        _maxCount = Math.Max(1, (int)(_entries.Length * loadFactor));
        _secret = secret;
    }

    /// <summary>The number of keys.</summary>
    public int Count { get; private set; }

    /// <summary>Notes that a key has a record at an offset, which is higher than all before. Returns false if the key is new and the map is full.</summary>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        var hash = SipHash.Of(key, _secret);
        ref var entry = ref Find(hash);
        if (entry.NextOffset == 0)
        {
            if (Count == _maxCount)
            {
                return false;
            }

            Count++;
        }

        entry = new((ulong)hash, (ulong)(hash >> 64), offset + 1);
        return true;
    }

    /// <summary>The latest offset of a key; -1 if it is unknown.</summary>
    public long LatestOf(ReadOnlySpan<byte> key) => Count == 0 ? -1 : Find(SipHash.Of(key, _secret)).NextOffset - 1;

    private ref Entry Find(UInt128 hash)
    {
        var (low, high) = ((ulong)hash, (ulong)(hash >> 64));
        var entries = _entries;
        for (var at = (int)(((low >> 32) * (ulong)entries.Length) >> 32); ; at = at + 1 == entries.Length ? 0 : at + 1)
        {
            ref var entry = ref entries[at];
            if (entry.NextOffset == 0 || (entry.Low == low && entry.High == high))
            {
                return ref entry;
            }
        }
    }

    /// <param name="NextOffset">The offset plus one; 0 in a free entry.</param>
    private readonly record struct Entry(ulong Low, ulong High, long NextOffset);
}
