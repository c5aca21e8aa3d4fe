using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.LogCopies;

/// <summary>Offsets of a partition in some region. Each <see cref="LogReader"/> has an instance of its own, which identifies it.</summary>
/// <param name="topic">The name on the clusters, of a replica or of a fork.</param>
internal sealed class LogRange(RegionId region, string topic, int partition, long from, long to)
{
    public RegionId Region => region;

    public string Topic => topic;

    public int Partition => partition;

    public long From => from;

    /// <summary>Exclusive.</summary>
    public long To => to;
}

/// <summary>
/// Takes the next batches of a range from the link, which reads ahead. They may begin before the offset. The result is null if the link
/// cannot deliver them, for whatever reason. A read at the range's end frees what the link has kept for it.
/// </summary>
internal sealed record LinkRead(LogRange Range, long Offset) : RegionCall.Of<byte[]?>;
