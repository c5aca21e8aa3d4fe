using Broker.Core.Cleaning;

namespace Broker.Node.Storage;

/// <summary>
/// The <see cref="CleanerCheckpoint"/> of one log, in the log's folder. Changes need the partition's flush lock, and throw <see cref="IOException"/>. Any thread may
/// read the properties.
/// </summary>
internal sealed class CleanerCheckpointFile(IStorage storage, string folder)
{
    private volatile CleanerCheckpoint _current = CleanerCheckpoint.None;
    private volatile int _truncations;

    public CleanerCheckpoint Current => _current;

    /// <summary>How often the log has lost its end. A pass that began before may have read records that the log no longer has.</summary>
    public int Truncations => _truncations;

    private string FilePath => Path.Combine(folder, LogNames.CleanerCheckpoint);

    /// <summary>Reads the file while the log is being opened.</summary>
    public void Load(long logEnd)
    {
        _current = CleanerCheckpoint.Read(storage.TryReadAll(FilePath));
        TruncateTo(logEnd);
    }

    /// <summary>Stores a checkpoint. Even if the disk refuses it, it applies until the log is opened again.</summary>
    public void Store(CleanerCheckpoint checkpoint)
    {
        _current = checkpoint;
        storage.ReplaceAll(FilePath, checkpoint.ToFile(), durable: true);
    }

    /// <summary>Call this before the records from an offset on are removed, because the records that take their offsets are dirty. Needs no space on the disk.</summary>
    public void TruncateTo(long offset)
    {
        _truncations++;
        if (offset < _current.FirstDirtyOffset)
        {
            storage.DeleteFile(FilePath);
            storage.SyncDirectory(folder);
            _current = CleanerCheckpoint.None;
        }
    }
}
