using System.Globalization;
using System.Text.Json;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Federation.Control.Quorum;

/// <summary>A backup of the control ledger as a file.</summary>
/// <param name="Entries">The number of entries in the log.</param>
/// <param name="Unconfirmed">Entries at its end that were not known to be committed.</param>
public sealed record ControlBackup(int Format, string Node, long TakenMs, long Entries, long Unconfirmed, byte[] Secret, FederationImage Image)
{
    /// <summary>The newest format that this version reads.</summary>
    public const int KnownFormat = 1;

    /// <summary>Whether the node's disk had lost entries at the end of the log that the node had acknowledged. The backup lacks them too.</summary>
    public bool LacksEntries { get; init; }
}

/// <summary>
/// Makes backups of the control ledger, and starts a new quorum if a majority of the control nodes is lost for ever. The new quorum has one voter; the other
/// nodes join it with empty folders. It refuses replicas of the old quorum. Also restores the ledger of a single control node from a backup.
/// </summary>
public static class ControlRecovery
{
    /// <summary>With this, operators rename the control folders of a quorum that was replaced.</summary>
    public const string OldSuffix = "-old";

    /// <summary>Reads the ledger in a control folder, which may be in use. Throws <see cref="InvalidDataException"/> when there is none or it is damaged.</summary>
    public static ControlBackup Read(string folder, string node, Clock clock)
    {
        var ledger = new FederationLedger();
        var copy = LedgerCopy.Read(folder, ledger, new ControlCodec());
        if (copy is null && MovedLog.Read(Path.Combine(folder, ControlLog.Name)) is not null)
        {
            throw MovedLog.Lost(folder);
        }

        if (copy is null)
        {
            ledger.Return(StoredCopy.Read(folder) ?? throw new InvalidDataException($"{folder} has no control ledger: check the configuration's data folder"));
        }

        var secret = FederationSecret.Read(folder) ?? throw new InvalidDataException($"{folder} has no file named secret, without which the ledger is of no use");
        return new ControlBackup(ControlBackup.KnownFormat, node, clock.WallMs, copy?.Entries ?? ledger.Image.Version, copy?.Unconfirmed ?? 0, secret, ledger.Image)
        {
            LacksEntries = copy is { LacksEntries: true },
        };
    }

    /// <summary>Writes a backup, readable by its owner alone: it holds the federation's secret and the tenants' credentials.</summary>
    public static void Save(ControlBackup backup, string path) =>
        Disk.ReplaceFile(path, JsonSerializer.SerializeToUtf8Bytes(backup, LedgerJson.Options), isSecret: true);

    /// <summary>Reads a backup. Throws <see cref="InvalidDataException"/> for anything else.</summary>
    public static ControlBackup Load(string path)
    {
        try
        {
            var backup = JsonSerializer.Deserialize<ControlBackup>(File.ReadAllBytes(path), LedgerJson.Options);
            return backup is not { Image: not null, Secret.Length: FederationSecret.Bytes } ? throw new InvalidDataException($"{path} is not a backup of a control ledger")
                : backup.Format > ControlBackup.KnownFormat ? throw new InvalidDataException($"{path} was written by a newer version (format {backup.Format})")
                : backup;
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new InvalidDataException($"{path} is not a backup of a control ledger: {e.Message}", e);
        }
    }

    /// <summary>
    /// Starts a new quorum in a control folder, with this node as its only voter. Moves the old content of the folder to a folder beside it and returns that
    /// path; null if there was no content. No process may use the folder. If it has a newer ledger, the operator returns to the backup on
    /// purpose. Then the revocations stay, and a new generation keeps the node from taking newer copies over.
    /// </summary>
    /// <param name="address">The node's address for other control nodes; null if it is the only one.</param>
    public static string? Begin(string folder, string node, Uri? address, ControlBackup backup, Clock clock)
    {
        var ledger = new FederationLedger { Generation = Guid.NewGuid() };
        ledger.Return(RepairRules.AfterRestore(backup.Image));
        if (ReadIfAny(folder, backup.Secret, clock) is { } replaced && LostChanges.Report(replaced, ledger.Image) is { } lost)
        {
            ledger.Decide(lost, clock.Now).Records.ToList().ForEach(ledger.Apply);
        }

        // The folder keeps its ledger until the next one is complete.
        var next = $"{folder}-next";
        if (Directory.Exists(next))
        {
            Directory.Delete(next, recursive: true);
        }

        Disk.CreateDirectory(next);
        FederationSecret.Write(next, backup.Secret);
        var options = new LedgerOptions
        {
            Folder = next, Name = "control ledger", NodeId = QuorumOptions.IdOf(node), Endpoint = address?.ToString() ?? "",
        };
        LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>.Open(options, ledger, new ControlCodec(), NoPeers.Instance, clock, NullLogger.Instance)
            .Dispose();
        File.WriteAllBytes(Path.Combine(next, ControlLog.Name), MovedLog.Of(options.NodeId));
        var before = Empty(folder, clock);
        Directory.Delete(folder);
        Directory.Move(next, folder);
        Disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(folder))!);
        return before;
    }

    /// <summary>The ledger in a folder; null if it has none of this federation, or if that is damaged.</summary>
    internal static FederationImage? ReadIfAny(string folder, byte[] secret, Clock clock)
    {
        try
        {
            return Directory.Exists(folder) && Read(folder, "", clock) is var copy && copy.Secret.SequenceEqual(secret) ? copy.Image : null;
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            return null;
        }
    }

    /// <summary>
    /// If this node kept the ledger before, makes its state the copy with which it begins to follow another node. Moves the ledger itself to a folder beside it and returns
    /// that path, because it may have changes that no other node has. Returns null if the node has no ledger of its own.
    /// </summary>
    internal static string? MakeCopy(string folder, Clock clock)
    {
        if (!LedgerFolder.Exists(folder))
        {
            return null;
        }

        var own = Read(folder, "", clock);
        var before = Empty(folder, clock);

        // The secret is last: a node that has one starts with the copy.
        StoredCopy.Write(folder, own.Image);
        FederationSecret.Write(folder, own.Secret);
        return before;
    }

    /// <summary>Creates an empty folder. If the folder has content, moves that to a folder beside it and returns its path.</summary>
    private static string? Empty(string folder, Clock clock)
    {
        string? before = null;
        if (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any())
        {
            before = $"{folder}-before-{DateTimeOffset.FromUnixTimeMilliseconds(clock.WallMs).ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture)}";

            // A control node may take a newer copy over in the same second in which it was restored.
            while (Directory.Exists(before))
            {
                before += "-again";
            }

            Directory.Move(folder, before);
        }

        Disk.CreateDirectory(folder);
        return before;
    }
}
