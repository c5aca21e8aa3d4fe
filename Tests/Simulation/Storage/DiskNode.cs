namespace Tests.Simulation.Storage;

/// <summary>What a process did to a file or a folder.</summary>
internal enum DiskAction : byte
{
    /// <summary>Wrote bytes at a position of a file.</summary>
    Write,

    /// <summary>Set the length of a file.</summary>
    SetLength,

    /// <summary>Put a new file or folder into a folder.</summary>
    Create,

    /// <summary>Removed a name from a folder.</summary>
    Remove,

    /// <summary>Renamed a file or folder within its folder.</summary>
    Rename,

    /// <summary>Synced a file or folder. Its earlier operations are durable.</summary>
    Sync,
}

/// <summary>One operation on one file or folder.</summary>
/// <param name="Position">Where bytes were written; the new length; or, for a sync, how many operations of the disk began before it.</param>
internal sealed record DiskOperation(DiskNode Node, DiskAction Action, long Position = 0, byte[]? Bytes = null, string Name = "", string NewName = "", DiskNode? Child = null)
{
    /// <summary>The next sync after this write failed: the bytes do not reach the disk, although the process can still read them.</summary>
    public bool IsLost { get; init; }

    /// <summary>How many further bytes of a torn write are missing, although the file has the length for them.</summary>
    public int MissingBytes { get; init; }
}

/// <summary>A file with its bytes, or a folder with its names. Keeps its initial state, so that operations can be replayed on it.</summary>
internal sealed class DiskNode(bool isFolder)
{
    private byte[] _bytes = [];
    private byte[] _firstBytes = [];
    private int _firstLength;
    private KeyValuePair<string, DiskNode>[] _firstNames = [];

    /// <summary>The files and folders in this folder; null for a file.</summary>
    public Dictionary<string, DiskNode>? Names { get; } = isFolder ? new(StringComparer.Ordinal) : null;

    public int Length { get; private set; }

    public Span<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Makes the present state the initial state, for a new disk.</summary>
    public void Begin()
    {
        (_firstBytes, _firstLength) = (_bytes, Length);
        _firstNames = Names is null ? [] : [.. Names];
    }

    /// <summary>A new node with this node's initial state and some of the operations since.</summary>
    public DiskNode Replay(IEnumerable<DiskOperation> operations)
    {
        var node = new DiskNode(Names is not null);
        (node._bytes, node._firstBytes, node.Length) = (_firstBytes, _firstBytes, _firstLength);
        foreach (var (name, child) in _firstNames)
        {
            node.Names!.Add(name, child);
        }

        foreach (var operation in operations)
        {
            node.Apply(operation);
        }

        return node;
    }

    public void Apply(DiskOperation operation)
    {
        switch (operation.Action)
        {
            case DiskAction.Write:
                var end = (int)operation.Position + operation.Bytes!.Length + operation.MissingBytes;
                Own(Math.Max(Length, end));
                operation.Bytes.CopyTo(_bytes, (int)operation.Position);
                Length = Math.Max(Length, end);
                break;
            case DiskAction.SetLength:
                var length = (int)operation.Position;
                Own(Math.Max(Length, length));
                _bytes.AsSpan(Math.Min(Length, length)).Clear();
                Length = length;
                break;
            case DiskAction.Create:
                Names![operation.Name] = operation.Child!;
                break;
            case DiskAction.Remove:
                Names!.Remove(operation.Name);
                break;
            case DiskAction.Rename:
                Names!.Remove(operation.Name, out var renamed);
                Names[operation.NewName] = renamed!;
                break;
            default:
                break;
        }
    }

    /// <summary>Makes room, in an array that no other node uses. Bytes beyond the length are zero.</summary>
    private void Own(int capacity)
    {
        if (capacity > _bytes.Length || _bytes == _firstBytes)
        {
            var larger = new byte[Math.Max(capacity, Math.Min(2 * _bytes.Length, capacity + (1 << 20)))];
            Bytes.CopyTo(larger);
            _bytes = larger;
        }
    }
}
