using Broker.Node.Storage;

namespace Broker.Node.Journaling;

/// <summary>
/// The journal's names in the log directory. While there is a journal, a folder (the guard) has the name of the file that marks a clean
/// shutdown. Releases without a journal cannot read it as a file, so they refuse to start. All methods throw <see cref="IOException"/>.
/// </summary>
internal static class JournalFolder
{
    private static ReadOnlySpan<byte> Explanation => """
        Do not delete this folder. The broker is running, or was not stopped cleanly, and its .journal files have acknowledged records.
        Older releases cannot read them. Before you start one, start the release that wrote them, and stop it cleanly.

        """u8;

    public static string PathOf(string directory, long id) => LogNames.File(directory, id, LogNames.JournalSuffix);

    public static string GuardOf(string directory) => Path.Combine(directory, LogNames.CleanShutdown);

    /// <summary>The journal's files, oldest first.</summary>
    public static List<(long Id, long LengthBytes)> List(IStorage storage, string directory) =>
    [
        .. storage.ListFiles(directory)
            .Select(static file => (Id: LogNames.TryParse(file.Name, LogNames.JournalSuffix, out var id) ? id : -1, file.LengthBytes))
            .Where(static file => file.Id >= 0).Order(),
    ];

    /// <summary>Call this before the first file is created.</summary>
    public static void CreateGuard(IStorage storage, string directory)
    {
        storage.CreateDirectory(GuardOf(directory));
        storage.ReplaceAll(Path.Combine(GuardOf(directory), "README"), Explanation, durable: false);
        storage.SyncDirectory(directory);
    }

    /// <summary>Deletes the files and the guard. Needs no space on the disk.</summary>
    public static void Delete(IStorage storage, string directory)
    {
        // A newer file may cancel entries of an older one. So each deletion must be durable before the next, also that of an earlier try.
        storage.SyncDirectory(directory);
        foreach (var (id, _) in List(storage, directory))
        {
            storage.DeleteFile(PathOf(directory, id));
            storage.SyncDirectory(directory);
        }

        storage.DeleteDirectory(GuardOf(directory));
    }
}
