using System.Buffers;
using Broker.Node.Storage;
using Kernel;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Journaling;

/// <summary>
/// After a crash, copies the journal's entries into the segment files, syncs these, and only then deletes the journal. So a replay can be
/// interrupted and repeated. It runs before any log is opened.
/// </summary>
internal sealed class JournalReplay(IStorage storage, string directory, ILogger logger)
{
    private const int WriteBytes = 64 * 1024;

    /// <summary>Throws <see cref="IOException"/>, and then keeps the journal.</summary>
    /// <param name="threads">How many syncs may run at once.</param>
    public void Run(int threads)
    {
        var folders = storage.ListDirectories(directory).ToHashSet(StringComparer.Ordinal);
        var files = JournalFolder.List(storage, directory);
        if (!folders.Contains(LogNames.CleanShutdown))
        {
            if (files.Count > 0)
            {
                throw new IOException($"{directory} has .journal files, but the folder {LogNames.CleanShutdown} was removed. "
                    + "If an older release has run since, delete these files. Otherwise create the folder again.");
            }

            return;
        }

        var logs = Read(files).Where(log => folders.Contains(log.Key.Folder)).ToArray();
        Exception? failure = null;
        FlushQueue.FlushAll(threads, logs.Select(log => new FlushAction(() =>
        {
            try
            {
                Restore(log.Key, log.Value);
            }
            catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
            {
                // A failed sync may also have lost later bytes of the log, which the journal does not have.
                new FailureNote(storage, logger).Write(Path.Combine(directory, log.Key.Folder));
                failure = refused;
            }
        })));
        if (failure is not null)
        {
            throw new IOException($"The journal in {directory} could not be replayed, and is kept: {failure.Message}", failure);
        }

        JournalFolder.Delete(storage, directory);
        logger.LogInformation("The journal in {Directory} was replayed into {Count} logs", directory, logs.Length);
    }

    /// <summary>Also writes bytes that the file seems to have: after a failed sync, they are only in the kernel's cache.</summary>
    private static void Write(IStorageFile file, IEnumerable<Piece> pieces)
    {
        var (run, position) = (new ArrayBufferWriter<byte>(), 0);
        foreach (var piece in pieces)
        {
            if (run.WrittenCount >= WriteBytes || (run.WrittenCount > 0 && piece.Position != position + run.WrittenCount))
            {
                file.Write(run.WrittenSpan, position);
                run.ResetWrittenCount();
            }

            position = piece.Position - run.WrittenCount;
            run.Write(piece.Bytes.Span);
        }

        file.Write(run.WrittenSpan, position);
    }

    private Dictionary<LogKey, List<Piece>> Read(List<(long Id, long LengthBytes)> files)
    {
        var logs = new Dictionary<LogKey, List<Piece>>();
        foreach (var (id, lengthBytes) in files)
        {
            var path = JournalFolder.PathOf(directory, id);
            try
            {
                if (lengthBytes > Limits.MaxJournalFileBytes)
                {
                    throw new InvalidDataException($"it is larger than {Limits.MaxJournalFileBytes} bytes");
                }

                foreach (var entry in JournalFormat.Read(storage.TryReadAll(path), id))
                {
                    if (entry.Bytes.IsEmpty)
                    {
                        logs.Remove(entry.Log);
                        continue;
                    }

                    var pieces = logs.GetValueOrDefault(entry.Log) ?? (logs[entry.Log] = []);
                    pieces.Add(new(entry.BaseOffset, entry.Position, entry.Bytes));
                }
            }
            catch (InvalidDataException invalid)
            {
                throw new IOException($"{path} cannot be replayed: {invalid.Message}. See docs/reference/journal.md.", invalid);
            }
        }

        return logs;
    }

    /// <summary>Creates no file. Names are durable before they are in the journal, so a missing file was deleted on purpose.</summary>
    private void Restore(LogKey log, List<Piece> pieces)
    {
        var folder = Path.Combine(directory, log.Folder);
        if (!SegmentedLog.IsOf(storage.TryReadAll(Path.Combine(folder, LogNames.PartitionMetadata)), log.TopicId))
        {
            return;
        }

        foreach (var segment in pieces.GroupBy(static piece => piece.BaseOffset))
        {
            try
            {
                using var file = storage.Open(LogNames.File(folder, segment.Key, LogNames.LogSuffix), create: false);
                Write(file, segment);
                file.Sync();
            }
            catch (FileNotFoundException)
            {
                // Retention or tiering has deleted the segment.
            }
        }
    }

    private readonly record struct Piece(long BaseOffset, int Position, ReadOnlyMemory<byte> Bytes);
}
