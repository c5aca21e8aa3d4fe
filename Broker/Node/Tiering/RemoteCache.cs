using Broker.Core.Tiering;
using Hosting;
using Kernel.Machines;
using Protocol.Wire.Codec;

namespace Broker.Node.Tiering;

/// <summary>
/// The chunks and indexes that a broker has downloaded or is downloading. Readers never wait here: a download belongs to the cache, serves all readers, continues if they
/// give up, and wakes the partition's fetches when it has ended. The capacity also covers running downloads, and chunks that responses still use. What is in use is not
/// evicted for another fetch, which waits instead; otherwise many readers would evict each other's downloads before any has read them. Thread-safe.
/// </summary>
/// <param name="bytesPerSecond">Returns the limit for downloads of records.</param>
internal sealed class RemoteCache(long capacityBytes, Func<long> bytesPerSecond, BufferPool buffers, Clock clock, CancellationToken stop)
{
    private const int MaxDownloads = 128;
    private const int IndexPosition = -1;
    private const int EntryBytes = 256;

    private static readonly TimeSpan InUseFor = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Dictionary<(PartitionTier Tier, SegmentName Name, int Position), Entry> _entries = [];

    // Downloaded entries, the least recently used first: chunks in use; chunks that a reader has read to their end, and failures; indexes.
    private readonly Entries _current = new();
    private readonly Entries _finished = new();
    private readonly Entries _indexes = new();
    private readonly ByteRate _rate = new();

    // Indexes have their own room. Otherwise chunks in use could keep out the index that their readers need, and the other way round.
    private readonly long _indexCapacity = Math.Max(64 * 1024, capacityBytes / 8);
    private readonly long _chunkCapacity = capacityBytes - (capacityBytes / 8);
    private long _chunkBytes;
    private int _downloads;

    /// <summary>How far one reader may read ahead.</summary>
    public long MaxAheadBytes { get; } = Math.Min(64 * 1024 * 1024, capacityBytes / 4);

    /// <summary>The memory in use.</summary>
    public long UsedBytes => Volatile.Read(ref _chunkBytes) + _indexes.Bytes;

    /// <summary>Returns a segment's index, without its producer snapshots. If it is not here, returns null, and downloads it if there is room.</summary>
    public RemoteIndex? FindIndex(PartitionTier tier, SegmentName name, bool isAhead) => Find(tier, name, new(IndexPosition, 0, 0, 0, 0), isAhead, 0, holds: false)?.Index;

    /// <summary>The same for a chunk. The caller must dispose the result.</summary>
    /// <param name="aheadBytes">How far readers of this chunk will read ahead, if this call downloads it.</param>
    public CachedChunk? FindChunk(PartitionTier tier, SegmentName name, RemoteChunk chunk, long aheadBytes) =>
        Find(tier, name, chunk, isAhead: false, aheadBytes, holds: true) is { } entry ? new(this, entry) : null;

    /// <summary>Downloads a chunk that a reader will need soon, if half of the cache stays free for those who need one now.</summary>
    public void Prefetch(PartitionTier tier, SegmentName name, RemoteChunk chunk, long aheadBytes) => Find(tier, name, chunk, isAhead: true, aheadBytes, holds: false);

    /// <summary>Releases what was not used for some time.</summary>
    public void Trim()
    {
        lock (_lock)
        {
            var before = clock.Monotonic + -KeptFor;
            foreach (var list in (Entries[])[_finished, _current, _indexes])
            {
                while (list.First?.Value is { } oldest && oldest.UsedAt < before)
                {
                    Remove(oldest);
                }
            }
        }

        buffers.Trim();
    }

    private Entry? Find(PartitionTier tier, SegmentName name, RemoteChunk chunk, bool isAhead, long aheadBytes, bool holds)
    {
        Entry? entry;
        lock (_lock)
        {
            var now = clock.Monotonic;
            if (_entries.TryGetValue((tier, name, chunk.Position), out entry) && (entry.Chunk != chunk || (entry.HasFailed && now - entry.UsedAt >= RetryAfter)) && entry.Node.List is not null)
            {
                // After a repair, the segment may have other chunks.
                Remove(entry);
                entry = null;
            }

            if (entry is not null)
            {
                if (entry.Node.List is null || entry.HasFailed)
                {
                    return null;
                }

                MoveTo(entry.IsIndex ? _indexes : _current, entry, now);
                entry.Holds += holds ? 1 : 0;
                return entry;
            }

            var bytes = chunk.Position == IndexPosition ? 0 : EntryBytes + BufferPool.LengthFor(chunk.SizeBytes);
            if (_downloads >= (isAhead ? MaxDownloads / 2 : MaxDownloads)
                || (bytes > 0 && (!MakeRoom(bytes, isAhead, now) || _rate.TryTake(chunk.SizeBytes, bytesPerSecond(), now) > TimeSpan.Zero)))
            {
                return null;
            }

            _entries[(tier, name, chunk.Position)] = entry = new(tier, name, chunk, aheadBytes) { Bytes = bytes };
            _chunkBytes += bytes;
            _downloads++;
        }

        _ = DownloadAsync(entry);
        return null;
    }

    private bool MakeRoom(int bytes, bool isAhead, Instant now)
    {
        var limit = isAhead ? _chunkCapacity / 2 : _chunkCapacity;
        while (_chunkBytes - _finished.Bytes + bytes > limit && _current.First?.Value is { } oldest && now - oldest.UsedAt >= InUseFor)
        {
            Remove(oldest);
        }

        // A chunk that is larger than the cache must be readable too.
        var busyBytes = _chunkBytes - _finished.Bytes;
        var fits = busyBytes + bytes <= limit || (!isAhead && busyBytes == 0);
        while (fits && _chunkBytes + bytes > _chunkCapacity && _finished.First?.Value is { } oldest)
        {
            Remove(oldest);
        }

        return fits;
    }

    private async Task DownloadAsync(Entry entry)
    {
        var isDamaged = false;
        try
        {
            if (entry.IsIndex)
            {
                entry.Index = await entry.Tier.Objects.ReadIndexAsync(entry.Name, stop).ConfigureAwait(false) with { ProducersBefore = [], ProducersAfter = [] };
            }
            else
            {
                entry.Buffer = await entry.Tier.Objects.ReadChunkAsync(entry.Name, entry.Chunk, stop).ConfigureAwait(false);
            }
        }
        catch (Exception failure)
        {
            // The store has counted and reported its own errors. Readers try again with their next fetch.
            (entry.HasFailed, isDamaged) = (true, failure is DamagedSegmentException);
        }

        lock (_lock)
        {
            var bytes = EntryBytes + (entry.Buffer?.Length ?? (32 * (entry.Index?.Chunks.Length + entry.Index?.Aborted.Length)) ?? 0);
            (_chunkBytes, entry.Bytes) = (_chunkBytes + (entry.IsIndex ? 0 : bytes - entry.Bytes), bytes);
            _downloads--;
            while (entry.IsIndex && _indexes.Bytes + bytes > _indexCapacity && _indexes.First?.Value is { } oldest)
            {
                Remove(oldest);
            }

            MoveTo(entry.IsIndex ? _indexes : entry.HasFailed ? _finished : _current, entry, clock.Monotonic);
            if (isDamaged && _entries.GetValueOrDefault((entry.Tier, entry.Name, IndexPosition)) is { HasFailed: false, Node.List: not null } index)
            {
                // It may be from before a repair.
                Remove(index);
            }
        }

        if (isDamaged)
        {
            entry.Tier.ReportDamage(entry.Name);
        }
        else if (!entry.HasFailed)
        {
            entry.Tier.Partition.Commits.ReadWaiters.CallAll();
        }
    }

    private static void MoveTo(Entries? list, Entry entry, Instant now)
    {
        if (entry.Node.List is Entries before)
        {
            before.Remove(entry.Node);
            before.Bytes -= entry.Bytes;
        }

        list?.AddLast(entry.Node);
        list?.Bytes += entry.Bytes;
        entry.UsedAt = now;
    }

    private void Remove(Entry entry)
    {
        _entries.Remove((entry.Tier, entry.Name, entry.Chunk.Position));
        MoveTo(null, entry, entry.UsedAt);
        Release(entry);
    }

    private void Release(Entry entry)
    {
        if (--entry.Holds == 0)
        {
            _chunkBytes -= entry.IsIndex ? 0 : entry.Bytes;
            if (entry.Buffer is { } buffer)
            {
                buffers.Return(buffer);
            }
        }
    }

    /// <summary>A downloaded chunk, or a range of it. Its memory stays until it is disposed, once.</summary>
    internal sealed class CachedChunk(RemoteCache cache, Entry entry) : IExternalBytes
    {
        private int _start;
        private bool _isDisposed;

        public int LengthBytes { get; private set; } = entry.Chunk.SizeBytes;

        public ReadOnlySpan<byte> Bytes => entry.Buffer.AsSpan(_start, LengthBytes);

        /// <summary>How far its readers read ahead. It doubles with each chunk that was downloaded ahead, so a single read downloads little.</summary>
        public long AheadBytes => entry.AheadBytes;

        /// <summary>Narrows this to a range. A range that reaches the end lets the cache evict the chunk first.</summary>
        public void Narrow(int start, int length)
        {
            (_start, LengthBytes) = (start, length);
            lock (cache._lock)
            {
                if (start + length == entry.Chunk.SizeBytes && entry.Node.List is not null)
                {
                    MoveTo(cache._finished, entry, entry.UsedAt);
                }
            }
        }

        public int CopyTo(int offset, Span<byte> destination)
        {
            var count = Math.Min(destination.Length, LengthBytes - offset);
            Bytes.Slice(offset, count).CopyTo(destination);
            return count;
        }

        public void Dispose()
        {
            lock (cache._lock)
            {
                if (!_isDisposed)
                {
                    _isDisposed = true;
                    cache.Release(entry);
                }
            }
        }
    }

    private sealed class Entries : LinkedList<Entry>
    {
        public long Bytes { get; set; }
    }

    /// <summary>It is in no list while it is downloaded, and after it was evicted.</summary>
    internal sealed class Entry
    {
        public Entry(PartitionTier tier, SegmentName name, RemoteChunk chunk, long aheadBytes) => (Tier, Name, Chunk, AheadBytes, Node) = (tier, name, chunk, aheadBytes, new(this));

        public PartitionTier Tier { get; }

        public SegmentName Name { get; }

        public RemoteChunk Chunk { get; }

        public long AheadBytes { get; }

        public LinkedListNode<Entry> Node { get; }

        public bool IsIndex => Chunk.Position == IndexPosition;

        public int Bytes { get; set; }

        /// <summary>The cache counts as one until it evicts the entry.</summary>
        public int Holds { get; set; } = 1;

        public Instant UsedAt { get; set; }

        public bool HasFailed { get; set; }

        public RemoteIndex? Index { get; set; }

        public byte[]? Buffer { get; set; }
    }
}
