using System.Globalization;
using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Federation.Core.Settings;

/// <summary>
/// Apache Kafka applies retention to a mirror by itself, so the mirror may begin later than its home. This decides whether the topic's
/// settings explain that. Pure.
/// </summary>
internal static class Retention
{
    // The clocks of two regions may differ.
    private const long MarginMs = 10 * 60_000;

    /// <summary>Whether a topic with these settings must still have the first of some batches. False if that is not known.</summary>
    public static bool Keeps(FederatedTopic topic, IReadOnlyDictionary<string, string> settings, ReadOnlySpan<byte> batches, long nowMs)
    {
        long? Number(string name) =>
            long.TryParse(HomeDefaults.ValueOf(settings, name), CultureInfo.InvariantCulture, out var number) ? number : null;

        // A bundle's home trims the commit log by itself. After a failover, a mirror may have followed that further than the new home.
        if (topic.IsCommitLog || batches.Length < RecordBatchHeader.SizeBytes)
        {
            return false;
        }

        var ageMs = nowMs - new RecordBatchHeader(batches).MaxTimestamp;
        var isWithinAge = Number("retention.ms") is { } limit && (limit < 0 || ageMs + MarginMs < limit);
        return HomeDefaults.ValueOf(settings, "cleanup.policy") == "compact" || (isWithinAge && Number("retention.bytes") < 0);
    }
}
