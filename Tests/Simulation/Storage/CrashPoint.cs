using Kernel.Machines;

namespace Tests.Simulation.Storage;

/// <summary>
/// The disks that a power cut may leave behind after the first operations of a process. Each has everything that was synced. Of the unsynced operations,
/// a folder has the first few, and a file has any subset. If the last operation was a write, a part of its bytes may be missing.
/// </summary>
internal sealed class CrashPoint
{
    /// <summary>If a file has more unsynced writes than this, the oldest ones count as written to disk.</summary>
    private const int MaxOptionalWrites = 12;

    private readonly CrashingDisk _disk;
    private readonly int _count;
    private readonly Dictionary<DiskNode, Unsynced> _nodes = [];
    private readonly List<Unsynced> _unsynced = [];

    public CrashPoint(CrashingDisk disk, int count)
    {
        (_disk, _count) = (disk, count);
        var synced = new Dictionary<DiskNode, long>();
        for (var i = 0; i < count; i++)
        {
            if (disk.Operations[i] is { Action: DiskAction.Sync } sync)
            {
                synced[sync.Node] = sync.Position;
            }
        }

        for (var i = 0; i < count; i++)
        {
            var operation = disk.Operations[i];
            if (operation.Action == DiskAction.Sync || operation.IsLost)
            {
                continue;
            }

            if (!_nodes.TryGetValue(operation.Node, out var node))
            {
                _nodes.Add(operation.Node, node = new Unsynced());
            }

            if (i < synced.GetValueOrDefault(operation.Node))
            {
                node.Durable.Add(operation);
                continue;
            }

            if (node.Optional.Count == 0)
            {
                _unsynced.Add(node);
            }

            node.Optional.Add(operation);
            if (operation.Action is DiskAction.Write or DiskAction.SetLength && node.Optional.Count > MaxOptionalWrites)
            {
                node.Durable.Add(node.Optional[0]);
                node.Optional.RemoveAt(0);
            }
        }

        foreach (var node in _unsynced)
        {
            node.Torn = ReferenceEquals(node.Optional[^1], disk.Operations[count - 1]) ? Tear(node.Optional[^1]) : null;
            States *= node.States;
        }
    }

    /// <summary>How many states there are. It may be too many to try them all.</summary>
    public double States { get; private set; } = 1;

    /// <summary>State 0 has only what was synced.</summary>
    public CrashingDisk After(int state)
    {
        foreach (var node in _unsynced)
        {
            (state, node.State) = Math.DivRem(state, node.States);
        }

        return Build();
    }

    /// <summary>A random state.</summary>
    public CrashingDisk After(Prng random)
    {
        foreach (var node in _unsynced)
        {
            // Often everything is there, as if only the process had ended.
            node.State = random.Chance(0.3) ? node.Complete : random.Next(node.States);
        }

        return Build();
    }

    private CrashingDisk Build() => new(_disk.Bug, Copy(_disk.Tree));

    /// <summary>Copies a file, or a folder with everything that is in it now.</summary>
    private DiskNode Copy(DiskNode old)
    {
        var copy = old.Replay(_nodes.TryGetValue(old, out var node) ? node.Kept() : []);
        foreach (var (name, child) in copy.Names?.ToArray() ?? [])
        {
            copy.Names![name] = Copy(child);
        }

        return copy;
    }

    /// <summary>
    /// Two versions of a write that ended in the middle: the file is shorter, or it is extended with zeros. Bytes that it had before stay.
    /// </summary>
    private DiskOperation[]? Tear(DiskOperation operation)
    {
        if (operation is not { Action: DiskAction.Write, Bytes: { Length: > 1 } bytes })
        {
            return null;
        }

        var kept = bytes[..(1 + (_count * 31 % (bytes.Length - 1)))];
        return [operation with { Bytes = kept }, operation with { Bytes = kept, MissingBytes = bytes.Length - kept.Length }];
    }

    /// <summary>The operations on one file or folder that were not synced.</summary>
    private sealed class Unsynced
    {
        public List<DiskOperation> Durable { get; } = [];

        public List<DiskOperation> Optional { get; } = [];

        public DiskOperation[]? Torn { get; set; }

        /// <summary>Which of them have reached the disk.</summary>
        public int State { get; set; }

        /// <summary>The state in which all have.</summary>
        public int Complete => IsFolder ? Optional.Count : Subsets - 1;

        public int States => IsFolder ? Optional.Count + 1 : Torn is null ? Subsets : 2 * Subsets;

        private bool IsFolder => Optional[0].Node.Names is not null;

        private int Subsets => 1 << Optional.Count;

        public IEnumerable<DiskOperation> Kept()
        {
            if (Optional.Count == 0 || IsFolder)
            {
                return Durable.Concat(Optional.Take(State));
            }

            // In the second half of the states the last write is torn, and its bit says how.
            var last = Subsets / 2;
            var kept = Durable.Concat(Optional.SkipLast(1).Where((_, i) => (State & (1 << i)) != 0));
            return State >= Subsets ? kept.Append(Torn![(State & last) == 0 ? 0 : 1])
                : (State & last) != 0 ? kept.Append(Optional[^1])
                : kept;
        }
    }
}
