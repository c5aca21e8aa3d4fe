using System.Buffers.Binary;
using Hosting.Durability;
using Kernel;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Service.State;

/// <summary>A registry's state at an offset of its log.</summary>
/// <param name="Identity">Of the log.</param>
/// <param name="Next">The first offset that is not in it.</param>
/// <param name="Overwritten">Records whose keys still have to be written again.</param>
/// <param name="OtherKeys">Keys in other layouts than the registry's own, whose records the log holds.</param>
public sealed record Snapshot(
    Guid Identity, long Next, IReadOnlyList<RegistryRecord> Records, IReadOnlyList<RegistryRecord> Overwritten, IReadOnlyList<byte[]> OtherKeys)
{
    /// <summary>The leader epoch of the last record in it, which shows whether the log still has that record; -1 if it is unknown.</summary>
    public int LastEpoch { get; init; } = -1;

    /// <summary>An earlier release wrote it, which skips the records of encryption keys.</summary>
    internal bool MayLackKeys { get; init; }
}

/// <summary>
/// Keeps one snapshot in a file, so that starting does not replay the log. A file that cannot be read is as good as none: the log has it all.
/// Layout, big-endian: magic, log identity, next offset, three counts, then records (timestamp, key and value with their lengths, -1 for
/// null), keys in other layouts (with their lengths), the last leader epoch, the revision (both not in all earlier releases), CRC-32C.
/// </summary>
public sealed class SnapshotFile(string path)
{
    // Increase it if a release needs state that older snapshots lack. Then old snapshots are ignored, and the log is read from the start.
    private const uint Magic = 0x46535233;

    // 1: it has the encryption keys. Earlier releases ignore this number, and do not write it.
    private const int Revision = 1;
    private const int HeaderBytes = 4 + 16 + 8 + 4 + 4 + 4;

    // The file is read and written in pieces: it is as large as all schemas together.
    private const int BufferBytes = 16 * 1024;

    /// <summary>Replaces the file. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
    public void Write(Snapshot snapshot)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        Disk.ReplaceFile(path, file => new Writer(file).Write(snapshot));
    }

    /// <summary>
    /// Removes the file, for good also in a power cut. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.
    /// </summary>
    public void Delete()
    {
        if (File.Exists(path))
        {
            File.Delete(path);
            Disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
    }

    /// <summary>The snapshot of this log; null when there is none that can be used.</summary>
    public Snapshot? Read(Guid identity)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, BufferBytes);
            return IsIntact(file) ? Read(file, identity) : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static bool IsIntact(FileStream file)
    {
        if (file.Length < HeaderBytes + sizeof(uint))
        {
            return false;
        }

        var crc = uint.MaxValue;
        var buffer = new byte[BufferBytes];
        for (var left = file.Length - sizeof(uint); left > 0; left -= BufferBytes)
        {
            var piece = buffer.AsSpan(0, (int)Math.Min(left, BufferBytes));
            file.ReadExactly(piece);
            crc = Crc32C.Update(crc, piece);
        }

        return (uint)ReadNumber(file) == ~crc;
    }

    /// <summary>The checksum holds, so the lengths are those that were written.</summary>
    private static Snapshot? Read(FileStream file, Guid identity)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        file.Position = 0;
        file.ReadExactly(header);
        if (BinaryPrimitives.ReadUInt32BigEndian(header) != Magic || new Guid(header.Slice(4, 16), bigEndian: true) != identity)
        {
            return null;
        }

        var records = ReadRecords(file, BinaryPrimitives.ReadInt32BigEndian(header[28..]));
        var overwritten = ReadRecords(file, BinaryPrimitives.ReadInt32BigEndian(header[32..]));
        var otherKeys = new byte[BinaryPrimitives.ReadInt32BigEndian(header[36..])][];
        for (var i = 0; i < otherKeys.Length; i++)
        {
            otherKeys[i] = ReadBytes(file) ?? [];
        }

        return new Snapshot(identity, BinaryPrimitives.ReadInt64BigEndian(header[20..]), records, overwritten, otherKeys)
        {
            LastEpoch = file.Length - file.Position > sizeof(uint) ? ReadNumber(file) : -1,
            MayLackKeys = file.Length - file.Position <= sizeof(uint),
        };
    }

    private static List<RegistryRecord> ReadRecords(Stream file, int count)
    {
        var records = new List<RegistryRecord>(count);
        Span<byte> timestamp = stackalloc byte[sizeof(long)];
        for (var i = 0; i < count; i++)
        {
            file.ReadExactly(timestamp);
            var key = ReadBytes(file) ?? [];
            var value = ReadBytes(file);
            if (RecordCodec.Decode(key, value is null ? default(ReadOnlyMemory<byte>?) : value, BinaryPrimitives.ReadInt64BigEndian(timestamp)) is { } record)
            {
                records.Add(record);
            }
        }

        return records;
    }

    private static byte[]? ReadBytes(Stream file)
    {
        var length = ReadNumber(file);
        if (length < 0)
        {
            return null;
        }

        var bytes = new byte[length];
        file.ReadExactly(bytes);
        return bytes;
    }

    private static int ReadNumber(Stream file)
    {
        Span<byte> number = stackalloc byte[sizeof(int)];
        file.ReadExactly(number);
        return BinaryPrimitives.ReadInt32BigEndian(number);
    }

    /// <summary>Writes one snapshot, and keeps the checksum of what it has written.</summary>
    private sealed class Writer(Stream file)
    {
        private uint _crc = uint.MaxValue;

        public void Write(Snapshot snapshot)
        {
            Span<byte> header = stackalloc byte[HeaderBytes];
            BinaryPrimitives.WriteUInt32BigEndian(header, Magic);
            snapshot.Identity.TryWriteBytes(header[4..], bigEndian: true, out _);
            BinaryPrimitives.WriteInt64BigEndian(header[20..], snapshot.Next);
            BinaryPrimitives.WriteInt32BigEndian(header[28..], snapshot.Records.Count);
            BinaryPrimitives.WriteInt32BigEndian(header[32..], snapshot.Overwritten.Count);
            BinaryPrimitives.WriteInt32BigEndian(header[36..], snapshot.OtherKeys.Count);
            Add(header);
            Span<byte> timestamp = stackalloc byte[sizeof(long)];
            foreach (var record in snapshot.Records.Concat(snapshot.Overwritten))
            {
                BinaryPrimitives.WriteInt64BigEndian(timestamp, record is SchemaRecord { Schema: { } schema } ? schema.TimestampMs : 0);
                Add(timestamp);
                AddBytes(RecordCodec.EncodeKey(record));
                AddBytes(RecordCodec.EncodeValue(record));
            }

            foreach (var key in snapshot.OtherKeys)
            {
                AddBytes(key);
            }

            AddNumber(snapshot.LastEpoch);
            AddNumber(Revision);
            AddNumber((int)~_crc);
        }

        private void AddBytes(byte[]? bytes)
        {
            AddNumber(bytes?.Length ?? -1);
            Add(bytes);
        }

        private void AddNumber(int value)
        {
            Span<byte> number = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(number, value);
            Add(number);
        }

        private void Add(ReadOnlySpan<byte> bytes)
        {
            _crc = Crc32C.Update(_crc, bytes);
            file.Write(bytes);
        }
    }
}
