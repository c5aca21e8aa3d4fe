using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Verification;

/// <summary>
/// Decides which partitions of a region's mirrors are compared with their homes in the background, and keeps the differences that were
/// found. New records are compared soon after they arrive. Beside that, a pass compares each partition from its start to its end in several
/// turns, and again after a rest. Not thread-safe.
/// </summary>
public sealed class VerifySchedule(RegionId region)
{
    /// <summary>The lowest rate of passes. Each rate is what both regions together read, on average.</summary>
    public const int BytesPerSecond = 1024 * 1024;

    /// <summary>After this much, the next partition has its turn. Turns are longer at high rates.</summary>
    public const int BytesPerTurn = 16 * 1024 * 1024;

    /// <summary>The shortest time between two passes over a partition.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromHours(1);

    /// <summary>The time after which a difference is checked again, and a comparison that has failed is repeated.</summary>
    public static readonly TimeSpan Retry = TimeSpan.FromMinutes(1);

    /// <summary>The default of <see cref="MaxRate"/>.</summary>
    internal const int MaxBytesPerSecond = 64 * BytesPerSecond;

    /// <summary>How long the passes over all partitions should take together.</summary>
    internal static readonly TimeSpan PassTime = TimeSpan.FromDays(1);

    /// <summary>The time after which a partition that had no new records is asked again.</summary>
    internal static readonly TimeSpan IdleRest = TimeSpan.FromMinutes(10);

    private const int TurnSeconds = 10;

    // Keeps the sum of the estimates from overflowing.
    private const double MaxPassBytes = 1e13;

    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(100);
    private readonly Dictionary<(string Topic, int Partition), VerifyProgress> _partitions = [];
    private long _passBytes;

    /// <summary>The most that each region reads of new records in a second. Passes read up to half as much.</summary>
    internal long MaxRate { get; init; } = MaxBytesPerSecond;

    /// <summary>Why a region's mirror cannot be compared with the home now; null if it can.</summary>
    public static string? WhyNotNow(FederatedTopic topic, RegionId region) =>
        topic.HomeId is null ? "the topic is being created"
        : topic.Move is not null ? "the topic's home is moving"
        : topic.IsCutDue(region) ? $"{region} has not rejoined after a failover"
        : null;

    /// <summary>Whether two states of a topic have the same logs with the same home, so that a comparison that began with one is valid for the other.</summary>
    public static bool IsSame(FederatedTopic before, FederatedTopic? now) =>
        now is not null && (now.HomeId, now.Home, now.FencingEpoch) == (before.HomeId, before.Home, before.FencingEpoch);

    /// <summary>How long to wait after a turn at the lowest rate.</summary>
    public static TimeSpan PauseAfter(LogComparison turn) => MinPause + TimeSpan.FromSeconds((double)turn.ReadBytes / BytesPerSecond);

    /// <summary>The partitions whose pass has its turn, each with the offset from which it continues.</summary>
    public IReadOnlyList<(FederatedTopic Topic, int Partition, long From)> Due(FederationImage image, Instant now) =>
        Due(image, now, isNew: false);

    /// <summary>Notes the result of a turn of a pass.</summary>
    public void Note(FederatedTopic topic, int partition, LogComparison turn, Instant now) =>
        Note(topic, partition, turn, now, isNew: false);

    /// <summary>One finding for each topic with a difference that was seen twice in a row: after a change of leader, a log may seem shorter for a moment.</summary>
    public IReadOnlyList<Finding> Findings(FederationImage image) =>
    [
        .. from known in _partitions.Values
           where known.Confirmed is not null && IsCurrent(known.Topic, image)
           orderby known.Partition
           group known by known.Topic.ClusterName into same
           let first = same.First()
           select MirrorChecks.Differs(image, first.Topic, region.Name, same.Count(), first.Partition, first.Confirmed!),
    ];

    /// <param name="isNew">For new records, and not for passes. A host runs both side by side, so new records never wait.</param>
    internal IReadOnlyList<(FederatedTopic Topic, int Partition, long From)> Due(FederationImage image, Instant now, bool isNew)
    {
        foreach (var (key, outdated) in _partitions.Where(known => !IsCurrent(known.Value.Topic, image)).ToList())
        {
            _partitions.Remove(key);
            _passBytes -= outdated.PassBytes;
        }

        return
        [
            .. from topic in image.Topics.Values
               where IsCurrent(topic, image)
               from partition in Enumerable.Range(0, topic.Partitions)
               let progress = ProgressOf(topic, partition, now)
               let cursor = isNew ? progress.New : progress.Pass
               where cursor.DueAt <= now
               select (topic, partition, cursor.From),
        ];
    }

    /// <summary>The comparison for a partition that is due, and how much it may read.</summary>
    internal (LogComparison Turn, long Bytes) Begin(FederatedTopic topic, int partition, Instant now, bool isNew)
    {
        var progress = ProgressOf(topic, partition, now);
        var (from, to) = isNew ? (progress.New.From, long.MaxValue) : (progress.Pass.From, progress.Range.To);
        var turn = new LogComparison(topic.ClusterName, partition, from, to) { ComparesRecords = !topic.HasEqualBytes(region) };
        return (turn, Math.Max(BytesPerTurn, RateOf(isNew) * TurnSeconds));
    }

    internal void Note(FederatedTopic topic, int partition, LogComparison turn, Instant now, bool isNew)
    {
        var progress = ProgressOf(topic, partition, now);
        var cursor = isNew ? progress.New : progress.Pass;
        if (turn.RequestedFrom > cursor.From)
        {
            // A turn of the other kind has moved the cursor back meanwhile.
            return;
        }

        if (turn.Failure is not null)
        {
            cursor = cursor with { From = cursor.Difference is null ? turn.Settled : cursor.From, DueAt = now + Retry };
            Set(isNew ? progress with { New = cursor } : progress with { Pass = cursor });
        }
        else if (turn.MirrorEnd is { } end && end < cursor.From && cursor.From != VerifyProgress.Unknown)
        {
            // The mirror was truncated or replaced, so the earlier turns prove nothing.
            Set(new(topic, partition, new(0, now), new(end, now)));
        }
        else if (turn.Difference is { } found)
        {
            cursor = new(found.Offset, now + Retry, found, IsConfirmed: cursor.Difference is not null);
            Set(isNew ? progress with { New = cursor } : progress with { Pass = cursor });
        }
        else
        {
            Set(isNew ? progress with { New = AfterNewRecords(cursor, turn, now) } : AfterPass(progress, turn, now));
        }
    }

    /// <summary>How long to wait after a turn. The time that it took counts, so round trips do not lower the rate.</summary>
    internal TimeSpan PauseAfter(LogComparison turn, TimeSpan took, bool isNew) =>
        MinPause + TimeSpan.FromSeconds(Math.Max(0, ((double)turn.ReadBytes / RateOf(isNew)) - took.TotalSeconds));

    /// <summary>The progress, for <see cref="Load"/> after a restart.</summary>
    internal byte[] Save(Now now) => VerifyProgress.Encode(_partitions.Values, region, now);

    internal void Load(byte[] saved, FederationImage image, Now now) =>
        VerifyProgress.Decode(saved, region, image, now).ToList().ForEach(Set);

    private static VerifyCursor AfterNewRecords(VerifyCursor before, LogComparison turn, Instant now)
    {
        if (turn.From == VerifyProgress.Unknown)
        {
            return new(turn.MirrorEnd ?? turn.From, now + Retry);
        }

        if (turn.IsEqual)
        {
            return new(Math.Min(turn.Next, turn.MirrorEnd!.Value), now + (turn.Next > turn.From ? Retry : IdleRest));
        }

        // If the turns do not keep up with the traffic, they continue with the newest records, and leave the others to the next pass.
        return now - before.DueAt > Rest ? new(turn.To, now) : new(turn.Next, before.DueAt);
    }

    private VerifyProgress AfterPass(VerifyProgress before, LogComparison turn, Instant now)
    {
        var range = before.Range.To == VerifyProgress.Unknown ? (turn.From, turn.To) : before.Range;
        var bytes = (double)turn.ReadBytes / Math.Max(1, turn.Next - turn.From) * (range.To - range.From);
        var after = before with
        {
            PassBytes = (long)Math.Min(bytes, MaxPassBytes),
            New = before.New.From == VerifyProgress.Unknown ? new(turn.MirrorEnd ?? turn.To, now) : before.New,
        };

        // Without a rest that grows with the logs, the repeated passes of small partitions would use up the rate.
        var rest = TimeSpan.FromSeconds(Math.Clamp(_passBytes / BytesPerSecond, Rest.TotalSeconds, PassTime.TotalSeconds));
        return turn.IsEqual
            ? after with { Pass = new(0, now + rest), Range = (0, VerifyProgress.Unknown) }
            : after with { Pass = new(turn.Next, now), Range = range };
    }

    private long RateOf(bool isNew) =>
        isNew ? 2 * MaxRate : Math.Clamp(_passBytes / (long)PassTime.TotalSeconds, BytesPerSecond, MaxRate);

    private VerifyProgress ProgressOf(FederatedTopic topic, int partition, Instant now) =>
        _partitions.GetValueOrDefault((topic.ClusterName, partition)) is { } known && IsSame(known.Topic, topic)
            ? known
            : VerifyProgress.Begin(topic, partition, now);

    private void Set(VerifyProgress progress)
    {
        var key = (progress.Topic.ClusterName, progress.Partition);
        _passBytes += progress.PassBytes - (_partitions.GetValueOrDefault(key)?.PassBytes ?? 0);
        _partitions[key] = progress;
    }

    private bool IsCurrent(FederatedTopic topic, FederationImage image) =>
        image.Topics.GetValueOrDefault(topic.ClusterName) is { } now && IsSame(topic, now) && now.Mirrors.Contains(region) && WhyNotNow(now, region) is null;
}
