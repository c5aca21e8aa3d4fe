using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Protocol.Wire.Records;

namespace Federation.Core.Consumers;

/// <summary>Where a dead letter comes from, as its headers say. Any client can write these, so each part may be missing. Immutable.</summary>
/// <param name="Format">kip-1191, connect, streams or spring.</param>
/// <param name="Message">Why it was parked.</param>
public sealed record DeadLetterOrigin(string Format, string? Topic, int? Partition, long? Offset, string? Group, int? DeliveryCount, string? Message)
{
    /// <summary>The format of share groups and of `fed group park`.</summary>
    public const string OwnFormat = "kip-1191";

    /// <summary>The header of a replayed record that names its dead letter, as TOPIC:PARTITION:OFFSET.</summary>
    public const string ReplayHeader = "__dlq.replayed.from";

    private static readonly HeaderNames[] Formats =
    [
        new(OwnFormat, DeadLetter.HeaderPrefix, "", "group", Exception: null, "message"),
        new("connect", "__connect.errors.", "", "connector.name", "exception.class.name", "exception.message") { GroupPrefix = "connect-" },
        new("streams", "__streams.errors.", "", Group: null, "exception", "message"),
        new("spring", "kafka_dlt-", "original-", "original-consumer-group", "exception-fqcn", "exception-message") { IsBinary = true },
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

        byte[]? Bytes(string? name) => name is null ? null : headers.LastOrDefault(header => header.Key == names.Prefix + name).Value;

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
        FormatOf(headers) is { } names ? headers.Where(header => !header.Key.StartsWith(names.Prefix, StringComparison.Ordinal)) : headers;

    private static HeaderNames? FormatOf(IReadOnlyList<RecordHeader> headers) =>
        headers.Select(static header => Array.Find(Formats, names => header.Key.StartsWith(names.Prefix, StringComparison.Ordinal))).LastOrDefault(static names => names is not null);

    /// <param name="Position">What stands between the prefix and topic, partition or offset.</param>
    private sealed record HeaderNames(string Format, string Prefix, string Position, string? Group, string? Exception, string Message)
    {
        /// <summary>Numbers are big-endian integers instead of text.</summary>
        public bool IsBinary { get; init; }

        /// <summary>What makes the header's value the name of a group.</summary>
        public string GroupPrefix { get; init; } = "";
    }
}
