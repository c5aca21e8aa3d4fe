using System.Globalization;
using System.Text;
using System.Text.Json;
using Hosting.Durability;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>
/// A folder of numbered files with one entry in each line, as JSON. When the newest file is full, the oldest one is deleted. One thread at a time may append, while others read.
/// Methods throw <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.
/// </summary>
internal sealed class AuditFiles(string folder, int maxFiles, int maxFileBytes)
{
    private const string Extension = ".jsonl";
    private const byte LineEnd = (byte)'\n';

    public static byte[] Write(AuditEntry entry) => JsonSerializer.SerializeToUtf8Bytes(entry, AccessJson.Default.AuditEntry);

    /// <summary>Null for anything but a complete entry, such as a line that a power cut has left.</summary>
    public static AuditEntry? Parse(ReadOnlySpan<byte> line)
    {
        try
        {
            var entry = JsonSerializer.Deserialize(Kernel.Utf8Text.WithoutMark(line), AccessJson.Default.AuditEntry);
            return entry is { Region: not null, Operator: not null, Method: not null, Path: not null, Details: not null } ? entry : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns when the entries are on the disk. After a failure, the same entries can be appended again.</summary>
    public void Append(IEnumerable<AuditEntry> entries)
    {
        Disk.CreateDirectory(folder);
        var numbers = Numbers();
        var path = PathOf(numbers.FirstOrDefault() + (numbers.Count == 0 || new FileInfo(PathOf(numbers[0])).Length >= maxFileBytes ? 1 : 0));
        using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
        var length = RandomAccess.GetLength(file);
        if (length == 0)
        {
            Numbers().Skip(maxFiles).Select(PathOf).ToList().ForEach(File.Delete);
            Disk.SyncDirectory(folder);
        }

        Span<byte> last = [LineEnd];
        RandomAccess.Read(file, last, Math.Max(0, length - 1));
        List<byte> lines = last[0] == LineEnd ? [] : [LineEnd];
        foreach (var entry in entries)
        {
            lines.AddRange([.. Write(entry), LineEnd]);
        }

        Disk.AllowOnlyOwner(file);
        try
        {
            RandomAccess.Write(file, lines.ToArray().AsSpan(), length);
            Disk.SyncData(file, path);
        }
        catch (IOException)
        {
            // A full disk may have taken some of the lines.
            RandomAccess.SetLength(file, length);
            throw;
        }
    }

    /// <summary>The last entries that match.</summary>
    public List<AuditEntry> Read(AuditQuery query, CancellationToken cancel)
    {
        // Searching the bytes is much faster than parsing them.
        var (found, names) = (new List<AuditEntry>(), query.Tenants?.Append(AuditQueue.Gap).Select(static name => Encoding.UTF8.GetBytes($"\"{name}\"")).ToArray());
        foreach (var number in Numbers().TakeWhile(_ => found.Count < query.Limit))
        {
            cancel.ThrowIfCancellationRequested();
            for (var rest = ReadFile(number).AsSpan(); !rest.IsEmpty && found.Count < query.Limit;)
            {
                var end = rest.LastIndexOf(LineEnd);
                var line = rest[(end + 1)..];
                rest = rest[..Math.Max(0, end)];
                if (!line.IsEmpty && (names is null || HasAny(line, names)) && Parse(line) is { } entry && query.Matches(entry))
                {
                    found.Add(entry);
                }
            }
        }

        return found;
    }

    private static bool HasAny(ReadOnlySpan<byte> line, byte[][] names)
    {
        foreach (var name in names)
        {
            if (line.IndexOf(name) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The last request may have made a file longer than the limit, but not by as much again.</summary>
    private byte[] ReadFile(long number)
    {
        try
        {
            using var file = File.OpenHandle(PathOf(number), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            var length = RandomAccess.GetLength(file);
            var bytes = new byte[Math.Min(length, 2L * Kernel.Limits.MaxAuditFileBytes)];
            RandomAccess.Read(file, bytes.AsSpan(), length - bytes.Length);
            return bytes;
        }
        catch (FileNotFoundException)
        {
            // It was the oldest one.
            return [];
        }
    }

    /// <summary>The numbers of the files, the newest first.</summary>
    private List<long> Numbers() => !Directory.Exists(folder) ? [] :
    [
        .. Directory.EnumerateFiles(folder, "*" + Extension)
            .Select(path => long.TryParse(Path.GetFileNameWithoutExtension(path), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && path == PathOf(number) ? number : 0)
            .Where(static number => number > 0).OrderDescending(),
    ];

    private string PathOf(long number) => Path.Combine(folder, $"{number:D10}{Extension}");
}
