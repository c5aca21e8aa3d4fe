using System.Buffers;
using Broker.Node.Storage;

namespace Broker.Node.Journaling;

/// <summary>
/// An open file of the journal. Blocks overwrite existing bytes where possible, because such a sync changes no metadata of the file system.
/// One thread at a time uses it. All methods throw <see cref="IOException"/>.
/// </summary>
internal sealed class JournalFile(IStorage storage, string directory, long id) : IDisposable
{
    private const int PageBytes = 4096;
    private const int MaxGrowthBytes = 256 * 1024;

    private readonly IStorageFile _file = storage.Open(JournalFolder.PathOf(directory, id), create: true);
    private int _lengthBytes;

    /// <summary>The file's name. Only blocks with this id count. A newer file has a higher id.</summary>
    public long Id { get; private set; } = id;

    /// <summary>The bytes of the blocks.</summary>
    public int UsedBytes { get; private set; }

    /// <summary>Writes and syncs a block. If this throws, the disk may have the block, until the next one overwrites it.</summary>
    public void Append(ReadOnlySpan<byte> entries)
    {
        var end = UsedBytes + JournalFormat.BlockHeaderBytes + entries.Length;

        // To change only a part of a page that has left the cache, the kernel would have to read it first.
        var pageEnd = (end + PageBytes - 1) / PageBytes * PageBytes;
        var paddedEnd = end > _lengthBytes ? end + Math.Min(end, MaxGrowthBytes) : Math.Min(pageEnd, _lengthBytes);
        var buffer = ArrayPool<byte>.Shared.Rent(paddedEnd - UsedBytes);
        try
        {
            var padded = buffer.AsSpan(0, paddedEnd - UsedBytes);
            JournalFormat.WriteBlock(padded, Id, entries);
            padded[(end - UsedBytes)..].Clear();
            _file.Write(padded, UsedBytes);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        _file.Sync();
        (UsedBytes, _lengthBytes) = (end, Math.Max(_lengthBytes, paddedEnd));
    }

    /// <summary>Removes all blocks at once, by giving the file another id. The caller must then sync the directory.</summary>
    public void Reuse(long newId)
    {
        storage.Rename(JournalFolder.PathOf(directory, Id), JournalFolder.PathOf(directory, newId));
        (Id, UsedBytes) = (newId, 0);
    }

    public void Dispose() => _file.Dispose();
}
