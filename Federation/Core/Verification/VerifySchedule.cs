using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Verification;

/// <summary>
/// Decides which partitions of a region's mirrors are compared with their homes in the background, and keeps the differences that were found. A partition is compared from
/// its start to its end in several turns, and again after <see cref="Rest"/>. Not thread-safe.
/// </summary>
public sealed class VerifySchedule(RegionId region)
{
    /// <summary>Both regions together read at most this much per second, on average.</summary>
    public const int BytesPerSecond = 1024 * 1024;

    /// <summary>After this much, the next partition has its turn.</summary>
    public const int BytesPerTurn = 16 * 1024 * 1024;

    /// <summary>The time between two comparisons of a whole partition.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromHours(1);

    /// <summary>The time after which a difference is checked again, and a comparison that has failed is repeated.</summary>
    public static readonly TimeSpan Retry = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(100);
    private readonly Dictionary<(string Topic, int Partition), Progress> _partitions = [];

    /// <summary>Why a region's mirror cannot be compared with the home now; null if it can.</summary>
    public static string? WhyNotNow(FederatedTopic topic, RegionId region) =>
        topic.HomeId is null ? "the topic is being created"
        : topic.Move is not null ? "the topic's home is moving"
        : topic.IsCutDue(region) ? $"{region} has not rejoined after a failover"
        : null;

    /// <summary>Whether two states of a topic have the same logs with the same home, so that a comparison that began with one is valid for the other.</summary>
    public static bool IsSame(FederatedTopic before, FederatedTopic? now) =>
        now is not null && (now.HomeId, now.Home, now.FencingEpoch) == (before.HomeId, before.Home, before.FencingEpoch);

    /// <summary>How long to wait after a turn.</summary>
    public static TimeSpan PauseAfter(LogComparison turn) => MinPause + TimeSpan.FromSeconds((double)turn.ReadBytes / BytesPerSecond);

    /// <summary>The partitions whose turn it is, each with the offset from which it continues.</summary>
    public IReadOnlyList<(FederatedTopic Topic, int Partition, long From)> Due(FederationImage image, Instant now)
    {
        foreach (var outdated in _partitions.Where(known => !IsCurrent(known.Value.Topic, image)).Select(static known => known.Key).ToList())
        {
            _partitions.Remove(outdated);
        }

        return
        [
            .. from topic in image.Topics.Values
               where IsCurrent(topic, image)
               from partition in Enumerable.Range(0, topic.Partitions)
               let progress = _partitions.GetValueOrDefault((topic.ClusterName, partition))
               where progress is null || progress.DueAt <= now
               select (topic, partition, progress?.From ?? 0),
        ];
    }

    /// <summary>Notes the result of a turn.</summary>
    public void Note(FederatedTopic topic, int partition, LogComparison turn, Instant now)
    {
        var before = _partitions.GetValueOrDefault((topic.ClusterName, partition)) ?? new(topic, 0, now);
        _partitions[(topic.ClusterName, partition)] =
            turn.Failure is not null ? before with { DueAt = now + Retry }
            : turn.Difference is { } found ? new(topic, found.Offset, now + Retry, found, IsConfirmed: before.Difference is not null)
            : turn.IsEqual ? new(topic, 0, now + Rest)
            : new(topic, turn.Next, now);
    }

    /// <summary>One finding for each topic with a difference that was seen twice in a row: after a change of leader, a log may seem shorter for a moment.</summary>
    public IReadOnlyList<Finding> Findings(FederationImage image) =>
    [
        .. _partitions.Where(known => known.Value.IsConfirmed && IsCurrent(known.Value.Topic, image)).OrderBy(static known => known.Key.Partition).GroupBy(static known => known.Key.Topic)
            .Select(same => MirrorChecks.Differs(image, same.First().Value.Topic, region.Name, same.Count(), same.First().Key.Partition, same.First().Value.Difference!)),
    ];

    private bool IsCurrent(FederatedTopic topic, FederationImage image) =>
        image.Topics.GetValueOrDefault(topic.ClusterName) is { } now && IsSame(topic, now) && now.Mirrors.Contains(region) && WhyNotNow(now, region) is null;

    private sealed record Progress(FederatedTopic Topic, long From, Instant DueAt, LogDifference? Difference = null, bool IsConfirmed = false);
}
