using System.Text;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Hosting.Durability;
using Hosting.Ledgers;

namespace Federation.Control.Ledger;

/// <summary>
/// The state in a control folder that has no ledger of its own. `federation.log` names the subfolder with an observer's replica, or has the state itself: as version 0.1.0
/// stored its ledger, and version 0.2.0 its copies. Each change replaces that file, so after a power cut the folder has the old state or the new one.
/// </summary>
internal static class StoredCopy
{
    private const string ReplicaPrefix = "observer-";

    private static ReadOnlySpan<byte> NameStart => "{\"copyIn\":\""u8;

    private static ReadOnlySpan<byte> NameEnd => "\"}"u8;

    /// <summary>The state; null if the folder has none. Throws <see cref="InvalidDataException"/> if it is damaged.</summary>
    public static FederationImage? Read(string folder) => ReadWithLevel(folder).Image;

    /// <summary>The same with its feature level; 0 if the folder does not have that.</summary>
    public static (FederationImage? Image, int Level) ReadWithLevel(string folder)
    {
        var path = Path.Combine(folder, ControlLog.Name);
        if (!File.Exists(path))
        {
            return (null, 0);
        }

        var (ledger, level) = (new FederationLedger(), 0);
        ControlLog.Read(path, entry =>
        {
            if (!entry.Span.StartsWith(NameStart))
            {
                ControlEntry.Apply(ledger, entry.Span);
                return;
            }

            var replica = Path.Combine(folder, Encoding.UTF8.GetString(entry.Span[NameStart.Length..^NameEnd.Length]));
            if (LedgerCopy.Read(replica, ledger, new ControlCodec()) is not { } copy)
            {
                throw new InvalidDataException($"{replica} has lost its copy of the control ledger: replace {folder} with that of another process of the federation");
            }

            level = copy.Level;
        });
        return (ledger.Image, level);
    }

    /// <summary>Stores a state in the file itself.</summary>
    public static void Write(string folder, FederationImage image) => Replace(folder, ControlEntry.Encode(image), kept: null);

    /// <summary>The name of the subfolder for a replica.</summary>
    public static string NameOf(Guid quorum, int node) => $"{ReplicaPrefix}{quorum:N}-{node:x8}";

    /// <summary>Makes the replica in a subfolder the state, and deletes all others.</summary>
    public static void UseReplica(string folder, string name) => Replace(folder, [.. NameStart, .. Encoding.UTF8.GetBytes(name), .. NameEnd], kept: name);

    /// <summary>Deletes the observers' replicas. `federation.log` must not name a deleted one.</summary>
    public static void DeleteReplicas(string folder, string? kept = null)
    {
        foreach (var replica in Directory.GetDirectories(folder, $"{ReplicaPrefix}*").Where(path => Path.GetFileName(path) != kept))
        {
            Directory.Delete(replica, recursive: true);
        }
    }

    private static void Replace(string folder, byte[] entry, string? kept)
    {
        // An image has password hashes and SCRAM keys.
        Disk.ReplaceFile(Path.Combine(folder, ControlLog.Name), ControlLog.Encode([entry]), isSecret: true);
        DeleteReplicas(folder, kept);
    }
}
