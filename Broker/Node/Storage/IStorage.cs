namespace Broker.Node.Storage;

/// <summary>
/// The file operations that logs need. Tests use an implementation in memory that simulates power failures and disk errors. All methods
/// throw <see cref="IOException"/> if the disk refuses. A power failure may lose any writes that are not synced, also earlier ones without
/// later ones. Thread-safe.
/// </summary>
public interface IStorage
{
    /// <summary>Creates a folder if there is none. Durable once the parent folder is synced.</summary>
    void CreateDirectory(string path);

    /// <summary>Names (not paths) of the folders in a folder, in no order.</summary>
    IReadOnlyList<string> ListDirectories(string path);

    /// <summary>The files in a folder, in no order; empty when the folder is missing.</summary>
    IReadOnlyList<StoredFile> ListFiles(string path);

    /// <summary>Opens a file for reading and writing.</summary>
    /// <param name="create">
    /// Whether to create the file if it does not exist; it is durable once the folder is synced. If false, a missing file causes a
    /// <see cref="FileNotFoundException"/>.
    /// </param>
    IStorageFile Open(string path, bool create);

    /// <summary>The whole content of a small file; null when it is missing.</summary>
    byte[]? TryReadAll(string path);

    /// <summary>
    /// Replaces the whole content of a file. Writes a temporary file and renames it, so that after a crash of the process, the file has
    /// either the old or the new content. If <paramref name="durable"/>, this is also so after a power failure, and the new content is on
    /// disk when the call returns. Otherwise, a power failure may leave any content.
    /// </summary>
    void ReplaceAll(string path, ReadOnlySpan<byte> content, bool durable);

    /// <summary>Renames a file or a folder. Durable once the folder is synced.</summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file if it exists. Threads that have opened it can still read it.</summary>
    void DeleteFile(string path);

    /// <summary>Deletes a folder and its content, if it exists.</summary>
    void DeleteDirectory(string path);

    /// <summary>Makes creations, renames and deletions in a folder durable.</summary>
    void SyncDirectory(string path);

    /// <summary>Syncs all files and folders below a folder. For many small files, this is faster than one sync for each.</summary>
    void SyncAll(string path);

    /// <summary>The size of the disk with a folder, and what is left of it; null if that is not known. Does not throw.</summary>
    DiskSpace? SpaceOf(string path) => null;
}

/// <summary>A disk's size, and the part of it that this process can still use.</summary>
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes);

/// <summary>A file in a folder.</summary>
/// <param name="Name">Without the folder.</param>
/// <param name="LengthBytes">When it was listed.</param>
/// <param name="ModifiedMs">Last change, ms since the Unix epoch.</param>
public readonly record struct StoredFile(string Name, long LengthBytes, long ModifiedMs);
