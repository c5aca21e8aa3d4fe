using System.Globalization;
using System.Text;
using Kernel;

namespace Broker.Core.Cleaning;

/// <summary>How far a log is cleaned. If this is lost, the next pass only takes longer.</summary>
/// <param name="FirstDirtyOffset">Below this offset, the log has at most one record of each key, and no aborted records.</param>
/// <param name="NextExpiryMs">When the first tombstone or marker may be removed, ms since the epoch; long.MaxValue if there is none.</param>
public sealed record CleanerCheckpoint(long FirstDirtyOffset, long NextExpiryMs)
{
    /// <summary>The checkpoint of a log that was never cleaned.</summary>
    public static CleanerCheckpoint None { get; } = new(0, long.MaxValue);

    /// <summary>Reads a file. Returns <see cref="None"/> if it is missing, damaged or of another version.</summary>
    public static CleanerCheckpoint Read(byte[]? file) =>
        file is not null && Encoding.ASCII.GetString(file).Split('\n') is ["0", var first, var second, _, ""]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var expiryMs)
        && new CleanerCheckpoint(offset, expiryMs) is var read && read.ToFile().AsSpan().SequenceEqual(file)
            ? read
            : None;

    /// <summary>The file's bytes: a line with the version, one for each number, and a checksum. With too high an offset, aborted records would count as committed.</summary>
    public byte[] ToFile()
    {
        var lines = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"0\n{FirstDirtyOffset}\n{Math.Max(0, NextExpiryMs)}\n"));
        return [.. lines, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Crc32C.Compute(lines):x8}\n"))];
    }
}
