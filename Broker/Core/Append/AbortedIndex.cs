using System.Runtime.InteropServices;

namespace Broker.Core.Append;

/// <summary>
/// The aborted transactions of a partition, in the order of their markers. The newest are in memory, and the older ones in files that the host writes. A producer
/// snapshot has the former and names the latter. So the index is recovered and truncated together with the producers' state: from a snapshot, and the batches after
/// it. Guarded by the partition's lock.
/// </summary>
public sealed class AbortedIndex
{
    private readonly List<AbortedFile> _files = [];
    private readonly List<AbortedTransaction> _recent = [];

    /// <summary>The files, oldest first.</summary>
    public IReadOnlyList<AbortedFile> Files => _files;

    /// <summary>The transactions that are in no file yet.</summary>
    public IReadOnlyList<AbortedTransaction> Recent => _recent;

    /// <summary>Transactions whose markers are below this offset are forgotten, although the first file may still have some.</summary>
    public long StartOffset { get; private set; }

    /// <summary>No marker of the index is below this offset; long.MaxValue if it is empty.</summary>
    public long FirstMarkerOffset => _files.Count > 0 ? Math.Max(StartOffset, _files[0].FirstMarkerOffset) : _recent.Count > 0 ? _recent[0].MarkerOffset : long.MaxValue;

    /// <summary>The offset of the newest marker; -1 if the index is empty.</summary>
    public long LastMarkerOffset => _recent.Count > 0 ? _recent[^1].MarkerOffset : _files.Count > 0 ? _files[^1].LastMarkerOffset : -1;

    /// <summary>
    /// Finds the transactions that overlap a range of offsets. The caller reads the files, from <c>FromOffset</c> on. Their transactions come before the recent
    /// ones.
    /// </summary>
    public (long FromOffset, List<AbortedFile> Files, List<AbortedTransaction> Recent) Find(long fromOffset, long toOffset)
    {
        var from = Math.Max(fromOffset, StartOffset);
        var (files, recent) = (new List<AbortedFile>(), new List<AbortedTransaction>());
        for (var i = _files.Count - 1; i >= 0 && _files[i].LastMarkerOffset >= from; i--)
        {
            if (_files[i].LowestOffset < toOffset)
            {
                files.Add(_files[i]);
            }
        }

        for (var i = _recent.Count - 1; i >= 0 && _recent[i].MarkerOffset >= from; i--)
        {
            if (_recent[i].FirstOffset < toOffset)
            {
                recent.Add(_recent[i]);
            }
        }

        files.Reverse();
        recent.Reverse();
        return (from, files, recent);
    }

    /// <summary>The next file to write; null if fewer transactions than <paramref name="count"/> are in memory. Call <see cref="OnStored"/> once it is durable.</summary>
    public (AbortedFile File, byte[] Content)? NextFile(int count) =>
        _recent.Count < count ? null : AbortedFile.Of(CollectionsMarshal.AsSpan(_recent)[..count]);

    /// <summary>Releases the memory of the transactions that a file has now.</summary>
    public void OnStored(AbortedFile file)
    {
        _recent.RemoveAll(transaction => transaction.MarkerOffset <= file.LastMarkerOffset);
        _recent.TrimExcess();
        _files.Add(file);
    }

    /// <summary>Forgets the transactions whose markers are below an offset, because their records are gone. Returns the files that are no longer needed.</summary>
    public List<AbortedFile> ForgetBefore(long offset)
    {
        StartOffset = Math.Max(StartOffset, offset);
        _recent.RemoveAll(transaction => transaction.MarkerOffset < offset);
        var needless = _files.FindAll(file => file.LastMarkerOffset < offset);
        _files.RemoveRange(0, needless.Count);
        return needless;
    }

    internal void Add(AbortedTransaction transaction) => _recent.Add(transaction);

    internal void Add(AbortedFile file) => _files.Add(file);

    /// <summary>Forgets the markers from an offset on. Returns false if that would take a part of a file.</summary>
    internal bool TruncateTo(long endOffset)
    {
        _recent.RemoveAll(transaction => transaction.MarkerOffset >= endOffset);
        return _files.RemoveAll(file => file.LastMarkerOffset >= endOffset) == 0;
    }

    internal void Clear()
    {
        _files.Clear();
        _recent.Clear();
        StartOffset = 0;
    }
}
