using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.WriteGuards;

/// <summary>Whether writes to some partitions of a topic may be acknowledged.</summary>
/// <param name="Waiting">The partitions for which they must not.</param>
/// <param name="Reason">Why not; null if no partition waits.</param>
/// <param name="Pause">How long to throttle the producer.</param>
internal sealed record WriteVerdict(IReadOnlyList<int> Waiting, string? Reason, TimeSpan Pause = default)
{
    public static WriteVerdict Allowed { get; } = new([], null);

    public static WriteVerdict Join(IReadOnlyList<WriteVerdict> parts) => new(
        [.. parts.SelectMany(static part => part.Waiting)],
        parts.Select(static part => part.Reason).FirstOrDefault(static why => why is not null),
        parts.Select(static part => part.Pause).DefaultIfEmpty().Max());
}

/// <summary>
/// Applies rpo.max to one partition of a home on Apache Kafka, as Federation's brokers do to theirs. It learns of writes from all
/// gateways, and of the mirrors' end offsets from the link. Pure; not thread-safe.
/// </summary>
internal sealed class CopyWatch
{
    private const int MaxMarks = 64;

    // The link repeats its reports every second. An older one may be about records that the home or the mirror has lost since.
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProblemAfter = TimeSpan.FromSeconds(1);

    private readonly Dictionary<RegionId, (long End, Instant At)> _copies = [];

    // Since when the records before an offset have been missing, the oldest first.
    private readonly List<(long End, Instant Since)> _marks = [];
    private Instant? _delayedAt;

    /// <summary>A mirror has every committed record below this offset.</summary>
    public void Copied(FederatedTopic topic, RegionId mirror, long end, Instant now)
    {
        _copies[mirror] = (end, now);
        DropCopiedMarks(topic, now);
    }

    /// <summary>Records a write that ends before an offset, and decides about it. Ask again after <see cref="Copied"/>.</summary>
    public WriteVerdict Judge(FederatedTopic topic, int partition, long end, Instant now)
    {
        if (RpoRules.MaxOf(topic.Configs) is not { } max || end <= DropCopiedMarks(topic, now))
        {
            return WriteVerdict.Allowed;
        }

        if (_marks.Count == 0 || (end > _marks[^1].End && _marks.Count < MaxMarks && now - _marks[^1].Since >= max / MaxMarks))
        {
            _marks.Add((end, now));
        }

        _marks[^1] = (Math.Max(end, _marks[^1].End), _marks[^1].Since);
        var age = now - _marks[0].Since;
        if (age < max)
        {
            return new([], null, TimeSpan.FromTicks(Math.Clamp((age - (max / 2)).Ticks, 0, LongestPause.Ticks)));
        }

        _delayedAt = now;
        return new([partition], Explain(topic, max, age));
    }

    /// <summary>Why producers wait longer than usual at present; null if they do not.</summary>
    public string? Problem(FederatedTopic topic, Instant now)
    {
        // When another link process takes the partition over, gateways stop asking this one.
        var isAsked = _delayedAt is { } at && now - at < ReportLifetime;
        return isAsked && _marks is [var oldest, ..] && RpoRules.MaxOf(topic.Configs) is { } max && now - oldest.Since >= max + ProblemAfter
            ? Explain(topic, max, now - oldest.Since) : null;
    }

    private static string Explain(FederatedTopic topic, TimeSpan max, TimeSpan age)
    {
        var regions = RpoRules.RegionsOf(topic.Configs);
        return $"{(regions == 1 ? "no other region has" : $"fewer than {regions} other regions have")} the newest records. "
            + $"The first of them is {age.TotalSeconds:0.#} s old, and rpo.max is {max.TotalSeconds:0.###} s";
    }

    /// <summary>Returns the offset up to which enough mirrors have the records.</summary>
    private long DropCopiedMarks(FederatedTopic topic, Instant now)
    {
        var copied = _copies.Values.Where(copy => now - copy.At < ReportLifetime).Select(static copy => copy.End)
            .OrderDescending().ElementAtOrDefault(RpoRules.RegionsOf(topic.Configs) - 1);
        _marks.RemoveAll(mark => mark.End <= copied);
        return copied;
    }
}
