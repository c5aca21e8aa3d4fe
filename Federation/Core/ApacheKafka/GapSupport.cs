using Federation.Core.RegionControl;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.ApacheKafka;

/// <summary>Finds out whether a cluster accepts the markers that fill gaps. Hosted services may not. Pure.</summary>
public static class GapSupport
{
    // No topic can have this name, so the marker is written nowhere.
    private const string NoTopic = "__federation gaps";

    /// <summary>The procedure that asks. It changes nothing.</summary>
    /// <param name="result">Gets why the cluster refuses them; null if it does not.</param>
    public static IEnumerable<RegionCall> Ask(Action<string?> result)
    {
        const string Need = "which fills the gaps that compaction and transactions leave between offsets";
        var versions = new KafkaCall<ApiVersionsRequest, ApiVersionsResponse>(null, new(), 0);
        yield return versions;
        if (!versions.Answer.ApiKeys.Exists(static api => api.ApiKey == (short)ApiKey.WriteTxnMarkers && api.MaxVersion >= 1))
        {
            result($"the cluster does not serve WriteTxnMarkers, {Need}");
            yield break;
        }

        var write = new KafkaCall<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(null, default(GapMarkers).Fill(NoTopic, 0, 1, null).Request, 1);
        yield return write;
        result(ErrorIn(write.Answer) is ErrorCode.ClusterAuthorizationFailed or ErrorCode.PolicyViolation or ErrorCode.UnsupportedVersion or ErrorCode.InvalidRequest
            ? $"the cluster refuses WriteTxnMarkers ({ErrorIn(write.Answer)}), {Need}. Give the federation's user the right Alter on the cluster" : null);
    }

    internal static ErrorCode ErrorIn(WriteTxnMarkersResponse answer) => answer.Markers.SelectMany(static marker => marker.Topics).SelectMany(static topic => topic.Partitions)
        .Select(static partition => (ErrorCode)partition.ErrorCode).FirstOrDefault(static error => error != ErrorCode.None);

    internal static string WhyTooLong(int partition, long gapEnd) =>
        $"compaction has left more than {Limits.MaxKafkaGap} offsets without a record before offset {gapEnd} of partition {partition}, "
        + "and such a gap cannot be filled on Apache Kafka. Copy its records to a new topic, and delete this one";

    internal static string WhyTooHigh(int partition, long start) =>
        $"partition {partition} begins at offset {start}. A log on Apache Kafka begins at 0, and at most {Limits.MaxKafkaLogStart} offsets are filled before its first record";
}
