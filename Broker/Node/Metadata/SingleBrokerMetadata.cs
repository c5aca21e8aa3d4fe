using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Metadata;

/// <summary>
/// The metadata of a cluster that has only one broker: a ledger with this broker as its only voter. Earlier releases kept another kind of log in the same folder. The first start
/// reads that log and creates the ledger from it. The old log is valid until the new one is complete on disk.
/// </summary>
internal static class SingleBrokerMetadata
{
    // The host also keeps the changes since the last snapshot in memory, so snapshots are made more often than in a quorum.
    private const long MinGrowthBytes = 256 * 1024;

    /// <summary>See <see cref="MetadataStore.Open"/>.</summary>
    public static QuorumMetadataStore Open(string directory, StaticBrokerConfigs configs, Clock clock, ILogger logger, bool holdsLevel)
    {
        // The folder above may have other new folders, whose names must be durable too.
        Directory.CreateDirectory(directory);
        Disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(directory))!);

        var ledger = new ClusterLedger(configs);
        var hasOldLog = TryReadOldLog(directory, ledger);
        var host = LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>.Open(
            new LedgerOptions
            {
                Folder = directory,
                Name = "cluster metadata",
                MinGrowthBytes = MinGrowthBytes,
                Raft = new() { RaisesLevel = !holdsLevel },

                // The number in the old file's name is the version of an earlier image.
                ReplacesOldLogAt = hasOldLog ? ledger.Image.Version + 1 : null,
            },
            ledger,
            new ClusterLedgerCodec(configs),
            NoPeers.Instance,
            clock,
            logger);
        var store = new QuorumMetadataStore(host, connections: null, host.Image.ClusterId, expectedBrokers: 1, configs, clock, logger);
        store.NoteController(configs.NodeId);
        return store;
    }

    /// <summary>
    /// Reads the metadata without changing the folder. Returns null if there is none. Throws <see cref="IOException"/> or <see cref="InvalidDataException"/> if it cannot be read.
    /// </summary>
    public static ClusterLedger? Read(string directory, StaticBrokerConfigs configs)
    {
        if (!LedgerFolder.Exists(directory))
        {
            return null;
        }

        var ledger = new ClusterLedger(configs);
        if (!TryReadOldLog(directory, ledger) && LedgerCopy.Read(directory, ledger, new ClusterLedgerCodec(configs)) is { LacksEntries: true })
        {
            throw new InvalidDataException(
                $"The metadata log in {directory} lacks changes that the broker has acknowledged: the end of the file was damaged or removed. Start the broker without other "
                + "controllers, as before: it then says how to repair the log.");
        }

        return ledger.Image.ClusterId.Length > 0 ? ledger : null;
    }

    /// <summary>Reads the log of an earlier release into an empty ledger. Returns false if the folder has none, or if a newer log has replaced it.</summary>
    private static bool TryReadOldLog(string directory, ClusterLedger ledger)
    {
        var path = Directory.EnumerateFiles(directory, "*.log").Max(StringComparer.Ordinal);
        if (path is null || !HasOldFormat(path))
        {
            return false;
        }

        try
        {
            // An unfinished write at the end was never acknowledged, and is left out.
            MetadataLogFormat.Replay(File.ReadAllBytes(path), ledger);
            return true;
        }
        catch (MetadataLogException e)
        {
            throw new IOException($"The metadata log {path} cannot be used: {e.Message}. Nothing was changed; restore the file from a copy.", e);
        }
    }

    private static bool HasOldFormat(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        Span<byte> start = stackalloc byte[MetadataLogFormat.HeaderBytes];
        return MetadataLogFormat.IsLog(start[..RandomAccess.Read(file, start, 0)]);
    }
}
