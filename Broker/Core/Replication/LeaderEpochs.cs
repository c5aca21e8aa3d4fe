using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Broker.Core.Replication;

/// <summary>Where an epoch's records begin.</summary>
public readonly record struct EpochStart(int Epoch, long StartOffset);

/// <summary>
/// The leader epochs of a log, each with the offset of its first record, in rising order (KIP-101). Stored in Kafka's format, in the file
/// leader-epoch-checkpoint. One thread at a time may change it; any thread may read it.
/// </summary>
public sealed class LeaderEpochs
{
    private ImmutableArray<EpochStart>[] _published = [[]];

    /// <summary>All of them.</summary>
    public ImmutableArray<EpochStart> Entries
    {
        get => Volatile.Read(ref _published)[0];
        private set => Volatile.Write(ref _published, [value]);
    }

    /// <summary>The newest epoch; -1 without any.</summary>
    public int Latest => Entries is [.., var last] ? last.Epoch : -1;

    /// <summary>Notes the leader epoch of the batch at an offset. Returns false if the epoch is not higher than the latest one.</summary>
    public bool Assign(int epoch, long startOffset)
    {
        if (epoch < 0 || epoch <= Latest)
        {
            return false;
        }

        Entries = Entries.Add(new EpochStart(epoch, startOffset));
        return true;
    }

    /// <summary>The epoch of the record at an offset; -1 if the first epoch begins after it.</summary>
    public int At(long offset) => At(Entries, offset);

    /// <summary>The same for entries in rising order.</summary>
    public static int At(ImmutableArray<EpochStart> entries, long offset)
    {
        for (var i = entries.Length - 1; i >= 0; i--)
        {
            if (entries[i].StartOffset <= offset)
            {
                return entries[i].Epoch;
            }
        }

        return -1;
    }

    /// <summary>
    /// Finds the largest epoch that is not above the requested one, and the offset where it ends (KIP-320). Returns (-1, -1) if the requested epoch is -1,
    /// or higher than all. If it is lower than all, returns the requested epoch and the offset where the first one begins.
    /// </summary>
    /// <param name="current">The current leader epoch, which may have no records yet; -1: only the epochs in the log count, as in a mirror.</param>
    public (int Epoch, long EndOffset) EndOf(int epoch, int current, long logEndOffset)
    {
        var entries = Entries;
        if (current > (entries is [.., var last] ? last.Epoch : -1))
        {
            entries = entries.Add(new EpochStart(current, logEndOffset));
        }

        if (epoch == -1 || entries.IsEmpty || epoch > entries[^1].Epoch)
        {
            return (-1, -1);
        }

        if (epoch == entries[^1].Epoch)
        {
            return (epoch, logEndOffset);
        }

        var above = 0;
        while (entries[above].Epoch <= epoch)
        {
            above++;
        }

        return (above == 0 ? epoch : entries[above - 1].Epoch, entries[above].StartOffset);
    }

    /// <summary>
    /// Whether a log has diverged from another replica's log (KIP-595). The first log ends at <paramref name="offset"/> with a record of
    /// <paramref name="lastEpoch"/>; the other replica answered <paramref name="end"/> (from <see cref="EndOf"/>) for that epoch.
    /// </summary>
    public static bool HasDiverged((int Epoch, long EndOffset) end, int lastEpoch, long offset) => end.Epoch < lastEpoch || end.EndOffset < offset;

    /// <summary>An independent copy.</summary>
    public LeaderEpochs Copy() => new() { Entries = Entries };

    /// <summary>Removes the epochs that begin at or above an offset, because the log is truncated there. Returns false if there are none.</summary>
    public bool TruncateTo(long endOffset)
    {
        var kept = Entries.RemoveAll(entry => entry.StartOffset >= endOffset);
        var changed = kept.Length != Entries.Length;
        Entries = kept;
        return changed;
    }

    /// <summary>Removes the epochs that end before the new log start. The epoch of the record at the log start then begins there.</summary>
    public bool RaiseStart(long startOffset)
    {
        var entries = Entries;
        var below = 0;
        while (below < entries.Length && entries[below].StartOffset < startOffset)
        {
            below++;
        }

        if (below == 0 || (below == 1 && entries[0].StartOffset == startOffset))
        {
            return false;
        }

        var floor = entries[below - 1];
        entries = entries.RemoveRange(0, below);
        Entries = entries is [var first, ..] && first.StartOffset == startOffset
            ? entries
            : entries.Insert(0, floor with { StartOffset = startOffset });
        return true;
    }

    /// <summary>Replaces all epochs. As in <see cref="Assign"/>, an entry counts only if its epoch is higher than those before it.</summary>
    public void Load(IEnumerable<EpochStart> entries)
    {
        var loaded = new LeaderEpochs();
        foreach (var entry in entries)
        {
            loaded.Assign(entry.Epoch, entry.StartOffset);
        }

        Entries = loaded.Entries;
    }

    /// <summary>Removes all epochs, because the log is emptied.</summary>
    public void Clear() => Entries = [];

    /// <summary>The file's bytes.</summary>
    public byte[] ToFile()
    {
        var text = new StringBuilder("0\n");
        var entries = Entries;
        text.Append(CultureInfo.InvariantCulture, $"{entries.Length}\n");
        foreach (var entry in entries)
        {
            text.Append(CultureInfo.InvariantCulture, $"{entry.Epoch} {entry.StartOffset}\n");
        }

        return Encoding.ASCII.GetBytes(text.ToString());
    }

    /// <summary>Reads a file. Returns false if it is incomplete; then there are no epochs.</summary>
    public bool TryLoad(byte[] file)
    {
        Clear();
        var lines = Encoding.ASCII.GetString(file).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        // If the last line feed is missing, the last number may be incomplete.
        if (file is not [.., (byte)'\n'] || lines.Length < 2 || lines[0] != "0" || !int.TryParse(lines[1], NumberStyles.None, CultureInfo.InvariantCulture, out var count) ||
            count != lines.Length - 2)
        {
            return false;
        }

        var entries = ImmutableArray.CreateBuilder<EpochStart>(count);
        foreach (var line in lines.AsSpan(2))
        {
            var space = line.IndexOf(' ', StringComparison.Ordinal);
            if (space < 0 || !int.TryParse(line.AsSpan(0, space), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch) ||
                !long.TryParse(line.AsSpan(space + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var start) ||
                (entries.Count > 0 && (entries[^1].Epoch >= epoch || entries[^1].StartOffset > start)))
            {
                return false;
            }

            entries.Add(new EpochStart(epoch, start));
        }

        Entries = entries.ToImmutable();
        return true;
    }
}
