using System.Buffers.Binary;
using System.Collections.Immutable;
using Broker.Core.Replication;
using Kernel;

namespace Broker.Core.Tiering;

/// <summary>
/// The records that truncations have removed from a replica of a tiered log. The manifest changes later, perhaps after a restart or an
/// election, and only these records may then leave the store at once. Immutable.
/// </summary>
internal sealed class RemovedRecords
{
    /// <summary>The newest ranges are kept. If a manifest still has an older one, its objects stay for some days.</summary>
    public const int MaxRanges = 64;

    private const byte Version = 0;
    private const int RangeBytes = sizeof(int) + (2 * sizeof(long));

    private readonly ImmutableArray<Range> _ranges;

    private RemovedRecords(IEnumerable<Range> ranges) => _ranges = [.. ranges.TakeLast(MaxRanges)];

    public static RemovedRecords None { get; } = new([]);

    /// <summary>Reads a file. Returns <see cref="None"/> if it is missing, damaged or of another version.</summary>
    public static RemovedRecords Read(byte[]? file)
    {
        if (file is null || file.Length % RangeBytes != 1 + sizeof(uint))
        {
            return None;
        }

        var read = new RemovedRecords(file[1..^sizeof(uint)].Chunk(RangeBytes).Select(static bytes => new Range(
            BinaryPrimitives.ReadInt32BigEndian(bytes),
            BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(sizeof(int))),
            BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(sizeof(int) + sizeof(long))))));
        return read.ToFile().AsSpan().SequenceEqual(file) ? read : None;
    }

    /// <summary>Adds the records from an offset to the end of a log that has these leader epochs.</summary>
    public RemovedRecords With(ImmutableArray<EpochStart> epochs, long offset, long logEnd)
    {
        long[] starts = [offset, .. epochs.Select(static entry => entry.StartOffset).Where(start => start > offset && start < logEnd)];
        var ranges = starts.Zip([.. starts.Skip(1), logEnd], (start, end) => new Range(LeaderEpochs.At(epochs, start), start, end));
        return new(_ranges.Concat(ranges.Where(static range => range.Start < range.End)));
    }

    /// <summary>
    /// Whether a manifest ends with one of these records. If it does not, the store may have the last copy of records that this replica
    /// has never had, or has lost with its disk.
    /// </summary>
    public bool IncludeEndOf(RemoteManifest manifest)
    {
        var last = manifest.EndOffset - 1;
        var epoch = manifest.EpochAt(last);

        // No epoch is known before the log start, where the records were deleted already.
        return _ranges.Any(range => range.Start <= last && last < range.End && (range.Epoch == epoch || range.Epoch < 0 || epoch < 0));
    }

    /// <summary>The file's bytes: the version, the ranges, and a checksum.</summary>
    public byte[] ToFile()
    {
        var file = new byte[1 + (_ranges.Length * RangeBytes) + sizeof(uint)];
        file[0] = Version;
        foreach (var (index, range) in _ranges.Index())
        {
            var to = file.AsSpan(1 + (index * RangeBytes));
            BinaryPrimitives.WriteInt32BigEndian(to, range.Epoch);
            BinaryPrimitives.WriteInt64BigEndian(to[sizeof(int)..], range.Start);
            BinaryPrimitives.WriteInt64BigEndian(to[(sizeof(int) + sizeof(long))..], range.End);
        }

        BinaryPrimitives.WriteUInt32BigEndian(file.AsSpan(^sizeof(uint)), Crc32C.Compute(file.AsSpan(..^sizeof(uint))));
        return file;
    }

    private readonly record struct Range(int Epoch, long Start, long End);
}
