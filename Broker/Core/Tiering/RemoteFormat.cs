using System.Buffers.Binary;
using System.Collections.Immutable;
using Broker.Core.Append;
using Broker.Core.Replication;
using Kernel;

namespace Broker.Core.Tiering;

/// <summary>
/// The bytes of manifests and indexes: <c>magic(4) version(2) fields crc(4)</c>. Numbers are little-endian, lists have their length in front, and the checksum covers
/// everything before it.
/// </summary>
internal static class RemoteFormat
{
    // "FRMA", "FRPG" and "FRIX" in ASCII.
    private const int ManifestMagic = 0x414D5246;
    private const int PageMagic = 0x47505246;
    private const int IndexMagic = 0x58495246;
    private const short Version = 1;
    private const int FrameBytes = 4 + 2 + 4;

    // A root with the names of pages at its end. Manifests without pages keep the first version.
    private const short PagedVersion = 2;

    public static byte[] Write(ManifestRoot root) => Write(ManifestMagic, root.Pages.IsEmpty ? Version : PagedVersion, to =>
    {
        var manifest = root.Rest;
        to.Write(manifest.Log.TopicId.ToByteArray());
        to.Write(manifest.Log.Generation);
        to.Write(manifest.Log.Partition);
        to.Write(manifest.Topic.Name);
        to.Write(manifest.Topic.PartitionCount);
        WriteList(to, manifest.Topic.Configs, config =>
        {
            to.Write(config.Key);
            to.Write(config.Value);
        });
        Write(to, manifest.Owner.Term);
        to.Write(manifest.Owner.IsHome);
        to.Write(manifest.Revision);
        to.Write(manifest.StartOffset);
        WriteList(to, manifest.Segments, segment => Write(to, segment));
        WriteList(to, manifest.Epochs, entry => Write(to, entry));
        WriteList(to, manifest.Abandoned, segment =>
        {
            Write(to, segment.Name);
            to.Write(segment.UntilMs);
        });
        if (!root.Pages.IsEmpty)
        {
            WriteList(to, root.Pages, name => Write(to, name));
        }
    });

    public static byte[] Write(ManifestPage page) => Write(PageMagic, Version, to =>
    {
        Write(to, page.Name);
        WriteList(to, page.Segments, segment => Write(to, segment));
        WriteList(to, page.Epochs, entry => Write(to, entry));
    });

    public static byte[] Write(RemoteIndex index) => Write(IndexMagic, Version, to =>
    {
        Write(to, index.Name);
        WriteList(to, index.Chunks, chunk =>
        {
            to.Write(chunk.Position);
            to.Write(chunk.SizeBytes);
            to.Write(chunk.Crc);
            to.Write(chunk.EndOffset);
            to.Write(chunk.MaxTimestamp);
        });
        WriteList(to, index.Aborted, aborted =>
        {
            to.Write(aborted.ProducerId);
            to.Write(aborted.FirstOffset);
            to.Write(aborted.MarkerOffset);
        });
        foreach (var snapshot in (byte[][])[index.ProducersBefore, index.ProducersAfter])
        {
            to.Write(snapshot.Length);
            to.Write(snapshot);
        }
    });

    public static ManifestRoot? TryReadRoot(byte[] content) => TryRead(
        content,
        ManifestMagic,
        static root => root.Pages.Length <= Limits.MaxRemoteSegments && root.Pages.Distinct().Count() == root.Pages.Length,
        from => new ManifestRoot(ReadManifest(from), VersionOf(content) == Version ? [] : ReadList(from, () => ReadName(from))));

    /// <summary>Null if the content is missing or damaged, or that of another page.</summary>
    public static ManifestPage? TryReadPage(byte[]? content, SegmentName name) => TryRead(
        content ?? [],
        PageMagic,
        page => page.Name == name && page.Segments is [var first, ..] && first.BaseOffset == name.BaseOffset,
        static from => new ManifestPage(ReadName(from), ReadList(from, () => ReadSegment(from)), ReadList(from, () => ReadEpoch(from))));

    private static RemoteManifest ReadManifest(BinaryReader from) => new(
        new(new Guid(from.ReadBytes(16)), from.ReadInt32(), from.ReadInt32()),
        new(
            from.ReadString(),
            from.ReadInt32(),
            ImmutableSortedDictionary.CreateRange(StringComparer.Ordinal, ReadList(from, () => KeyValuePair.Create(from.ReadString(), from.ReadString())))),
        new(ReadTerm(from), from.ReadBoolean()),
        from.ReadUInt64(),
        from.ReadInt64(),
        ReadList(from, () => ReadSegment(from)),
        ReadList(from, () => ReadEpoch(from)),
        ReadList(from, () => new AbandonedSegment(ReadName(from), from.ReadInt64())));

    public static RemoteIndex? TryReadIndex(byte[] content) => TryRead(content, IndexMagic, IsValid, static from => new RemoteIndex(
        ReadName(from),
        ReadList(from, () => new RemoteChunk(from.ReadInt32(), from.ReadInt32(), from.ReadUInt32(), from.ReadInt64(), from.ReadInt64())),
        ReadList(from, () => new AbortedTransaction(from.ReadInt64(), from.ReadInt64(), from.ReadInt64())),
        from.ReadBytes(ReadCount(from)),
        from.ReadBytes(ReadCount(from))));

    public static bool IsValid(RemoteManifest manifest) => manifest.StartOffset >= 0
        && manifest.Segments.All(static segment => segment is { BaseOffset: >= 0, SizeBytes: >= 0 } && segment.BaseOffset < segment.EndOffset)
        && manifest.Segments.Zip(manifest.Segments.Skip(1)).All(static pair => pair.First.EndOffset == pair.Second.BaseOffset)
        && (manifest.Segments is not [var first, ..] || (first.BaseOffset <= manifest.StartOffset && manifest.StartOffset < first.EndOffset))
        && manifest.Epochs.Zip(manifest.Epochs.Skip(1)).All(static pair => pair.First.Epoch < pair.Second.Epoch && pair.First.StartOffset <= pair.Second.StartOffset);

    private static bool IsValid(RemoteIndex index) => index.Chunks.All(static chunk => chunk is { Position: >= 0, SizeBytes: > 0 and <= Limits.MaxRemoteChunkBytes });

    private static byte[] Write(int magic, short version, Action<BinaryWriter> write)
    {
        using var stream = new MemoryStream();
        using var to = new BinaryWriter(stream);
        to.Write(magic);
        to.Write(version);
        write(to);
        to.Write(Crc32C.Compute(stream.GetBuffer().AsSpan(0, (int)stream.Length)));
        return stream.ToArray();
    }

    private static T? TryRead<T>(byte[] content, int magic, Func<T, bool> isValid, Func<BinaryReader, T> read)
        where T : class
    {
        if (content.Length < FrameBytes || BinaryPrimitives.ReadInt32LittleEndian(content) != magic
            || BinaryPrimitives.ReadUInt32LittleEndian(content.AsSpan(^4)) != Crc32C.Compute(content.AsSpan(..^4)))
        {
            return null;
        }

        // It must not count as damaged: the leader would replace it.
        if (VersionOf(content) is not Version and var version && (magic, version) != (ManifestMagic, PagedVersion))
        {
            throw new IOException($"an object of tiered storage has version {version}, which only a later release can read");
        }

        using var from = new BinaryReader(new MemoryStream(content, 6, content.Length - FrameBytes));
        try
        {
            return read(from) is var value && from.BaseStream.Position == from.BaseStream.Length && isValid(value) ? value : null;
        }
        catch (Exception malformed) when (malformed is IOException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static short VersionOf(byte[] content) => BinaryPrimitives.ReadInt16LittleEndian(content.AsSpan(4));

    private static void WriteList<T>(BinaryWriter to, IReadOnlyCollection<T> items, Action<T> write)
    {
        to.Write(items.Count);
        foreach (var item in items)
        {
            write(item);
        }
    }

    private static ImmutableArray<T> ReadList<T>(BinaryReader from, Func<T> read)
    {
        var items = ImmutableArray.CreateBuilder<T>();
        for (var left = ReadCount(from); left > 0; left--)
        {
            items.Add(read());
        }

        return items.ToImmutable();
    }

    private static int ReadCount(BinaryReader from) =>
        from.ReadInt32() is >= 0 and var count && count <= from.BaseStream.Length - from.BaseStream.Position ? count : throw new EndOfStreamException();

    private static void Write(BinaryWriter to, EpochStart entry)
    {
        to.Write(entry.Epoch);
        to.Write(entry.StartOffset);
    }

    private static EpochStart ReadEpoch(BinaryReader from) => new(from.ReadInt32(), from.ReadInt64());

    private static void Write(BinaryWriter to, RemoteTerm term)
    {
        to.Write(term.FencingEpoch);
        to.Write(term.LeaderEpoch);
    }

    private static RemoteTerm ReadTerm(BinaryReader from) => new(from.ReadInt64(), from.ReadInt32());

    private static void Write(BinaryWriter to, SegmentName name)
    {
        to.Write(name.BaseOffset);
        Write(to, name.Term);
        to.Write(name.Attempt);
    }

    private static SegmentName ReadName(BinaryReader from) => new(from.ReadInt64(), ReadTerm(from), from.ReadUInt64());

    private static void Write(BinaryWriter to, RemoteSegment segment)
    {
        Write(to, segment.Name);
        to.Write(segment.EndOffset);
        to.Write(segment.SizeBytes);
        to.Write(segment.MaxTimestamp);
        to.Write(segment.NewestMs);
        to.Write(segment.AbortedFrom);
        to.Write(segment.LastBatchCrc.HasValue);
        if (segment.LastBatchCrc is { } crc)
        {
            to.Write(crc);
        }

        to.Write(segment.IsCut);
    }

    private static RemoteSegment ReadSegment(BinaryReader from) => new(
        ReadName(from), from.ReadInt64(), from.ReadInt32(), from.ReadInt64(), from.ReadInt64(), from.ReadInt64(), from.ReadBoolean() ? from.ReadUInt32() : null, from.ReadBoolean());
}
