using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Protocol.Wire.Records;

namespace Federation.Core.Consumers;

/// <summary>Where a dead letter comes from, as its headers say. Any client can write these, so each part may be missing. Immutable.</summary>
/// <param name="Format">kip-1191, connect, streams, spring, spring-retry, spring-cloud-stream, quarkus or quarkus-retry.</param>
/// <param name="Message">Why it was parked.</param>
public sealed record DeadLetterOrigin(string Format, string? Topic, int? Partition, long? Offset, string? Group, int? DeliveryCount, string? Message)
{
    /// <summary>The format of share groups and of `fed group park`.</summary>
    public const string OwnFormat = "kip-1191";

    /// <summary>The header of a replayed record that names its dead letter, as TOPIC:PARTITION:OFFSET.</summary>
    public const string ReplayHeader = "__dlq.replayed.from";

    /// <summary>With the counts of its earlier attempts, a replayed record would get no further ones.</summary>
    private static readonly string[] SpringCounts = ["retry_topic-", "kafka_deliveryAttempt", "deliveryAttempt"];

    /// <summary>With the marks of a failed deserialization, Quarkus would park a replayed record again.</summary>
    private static readonly string[] QuarkusMarks = ["dead-letter-", "delayed-retry-", "deserialization-failure-"];

    private static readonly HeaderNames[] Formats =
    [
        new(OwnFormat, DeadLetter.HeaderPrefix, "", "group", Exception: null, "message"),
        new("connect", "__connect.errors.", "", "connector.name", "exception.class.name", "exception.message") { GroupPrefix = "connect-" },
        new("streams", "__streams.errors.", "", Group: null, "exception", "message"),
        new("spring", "kafka_dlt-", "original-", "original-consumer-group", "exception-fqcn", "exception-message")
        {
            IsBinary = true, Added = ["kafka_dlt-", .. SpringCounts],
        },
        new("spring-retry", "kafka_", "original-", "dlt-original-consumer-group", "exception-fqcn", "exception-message")
        {
            IsBinary = true, NeedsTopic = true, BeginsWithOrigin = true,
            Added = ["kafka_original-", "kafka_exception-", "kafka_key-exception-", "kafka_dlt-", .. SpringCounts],
        },
        new("spring-cloud-stream", "x-", "original-", Group: null, "exception-fqcn", "exception-message")
        {
            IsBinary = true, NeedsTopic = true,
            Added =
                ["x-original-topic", "x-original-partition", "x-original-offset", "x-original-timestamp", "x-exception-", .. SpringCounts],
        },
        new("quarkus", "dead-letter-", "", Group: null, "exception-class-name", "reason") { NeedsTopic = true, Added = QuarkusMarks },

        // Each retry puts its headers before the earlier ones, so the last ones name the original topic.
        new("quarkus-retry", "delayed-retry-", "", Group: null, "exception-class-name", "reason")
        {
            NeedsTopic = true, Added = QuarkusMarks,
        },
    ];

    /// <summary>Null if the headers have none of the formats. If a record was parked several times, the last time counts.</summary>
    public static DeadLetterOrigin? Read(IReadOnlyList<RecordHeader> headers)
    {
        if (FormatOf(headers) is not { } names)
        {
            return null;
        }

        var (exception, message, group) = (Text(names.Exception), Text(names.Message), Text(names.Group));
        return new(
            names.Format, Text($"{names.Position}topic"), (int?)Number($"{names.Position}partition", int.MaxValue), Number($"{names.Position}offset", long.MaxValue),
            group is null ? null : names.GroupPrefix + group, (int?)Number("delivery.count", int.MaxValue),
            exception is null || message is null ? exception ?? message : $"{exception}: {message}");

        byte[]? Bytes(string? name)
        {
            var found = headers.Where(header => name is not null && header.Key == names.Prefix + name);
            var isFirst = names.BeginsWithOrigin && name?.StartsWith(names.Position, StringComparison.Ordinal) == true;
            return (isFirst ? found.FirstOrDefault() : found.LastOrDefault()).Value;
        }

        string? Text(string? name) => Bytes(name) is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

        long? Number(string name, long most)
        {
            var number = (names.IsBinary, Bytes(name)) switch
            {
                (true, { Length: sizeof(int) } bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes),
                (true, { Length: sizeof(long) } bytes) => BinaryPrimitives.ReadInt64BigEndian(bytes),
                (false, { } bytes) when long.TryParse(bytes, NumberStyles.None, CultureInfo.InvariantCulture, out var parsed) => parsed,
                _ => -1,
            };
            return number >= 0 && number <= most ? number : null;
        }
    }

    /// <summary>The headers that the record had before it was parked.</summary>
    public static IEnumerable<RecordHeader> OriginalHeaders(IReadOnlyList<RecordHeader> headers) =>
        FormatOf(headers) is { } names ? headers.Where(header => !names.Added.Any(start => Begins(header, start))) : headers;

    private static bool Begins(RecordHeader header, string start) => header.Key.StartsWith(start, StringComparison.Ordinal);

    private static HeaderNames? FormatOf(IReadOnlyList<RecordHeader> headers)
    {
        return Last(static (header, names) => header.Key == names.TopicHeader)
            ?? Last(static (header, names) => !names.NeedsTopic && Begins(header, names.Prefix));

        HeaderNames? Last(Func<RecordHeader, HeaderNames, bool> belongs) =>
            headers.Select(header => Array.Find(Formats, names => belongs(header, names))).LastOrDefault(static names => names is not null);
    }

    /// <param name="Position">What stands between the prefix and topic, partition or offset.</param>
    private sealed record HeaderNames(string Format, string Prefix, string Position, string? Group, string? Exception, string Message)
    {
        public string TopicHeader { get; } = $"{Prefix}{Position}topic";

        /// <summary>The beginnings of the headers that the framework has added to the record.</summary>
        public string[] Added { get; init; } = [Prefix];

        /// <summary>Applications use the prefix too, so only the header with the topic shows this format.</summary>
        public bool NeedsTopic { get; init; }

        /// <summary>Later headers with a position name the topics for retries.</summary>
        public bool BeginsWithOrigin { get; init; }

        /// <summary>Numbers are big-endian integers instead of text.</summary>
        public bool IsBinary { get; init; }

        /// <summary>What makes the header's value the name of a group.</summary>
        public string GroupPrefix { get; init; } = "";
    }
}
