using System.Globalization;
using Federation.Bridge.Reading;
using Kernel;

namespace Federation.Bridge.Http;

/// <summary>The parameters of a request that reads records.</summary>
/// <param name="Limit">The most records; null if the request does not say.</param>
internal sealed record ReadQuery(ReadOptions Options, RecordFormat Format, long? Limit, TimeSpan Wait, bool IsStream)
{
    public const string Ticket = "ticket";

    private const string LastEventHeader = "Last-Event-ID";
    private const int MaxWaitSeconds = 50;

    /// <summary>Whether each event of a stream has its cursor as its id, however long that is.</summary>
    public bool HasAllIds { get; init; }

    public static IReadOnlyList<RouteParameter> Parameters { get; } =
    [
        new("from", "earliest (the default), latest, an offset, a time such as 2026-01-31T12:00:00Z, or a cursor"),
        new("partition", "Partitions, separated by commas; by default all. A cursor has its own"),
        new("format", "text (the default), binary or json"),
        new("dates", "With format=json, Avro's dates and times: number (the default) or iso"),
        new("limit", $"The most records: 500 by default, at most {Limits.MaxBridgeRecords}"),
        new("max_bytes", $"The most bytes of records: {ReadOptions.DefaultMaxBytes} by default. The first record is returned even if it is larger"),
        new("wait", $"Seconds to wait for a first record: 0 by default, at most {MaxWaitSeconds}"),
        new("until", "end: the cursor stops where the partitions end now"),
        new("isolation", "read_committed (the default) or read_uncommitted"),
        new("ids", "all: each event of a stream has a cursor as its id. By default, only some have one if there are many partitions"),
        new(Ticket, "A ticket, instead of a credential"),
        new(LastEventHeader, "A cursor. It takes the place of from", IsHeader: true),
    ];

    /// <summary>Whether Avro's dates and times are shown in ISO 8601.</summary>
    public bool ShowsDates { get; init; }

    /// <summary>Throws <see cref="ProblemException"/>.</summary>
    public static ReadQuery Of(HttpCall call)
    {
        var isStream = EventStream.IsWanted(call.Context.Request);
        var limit = call.Number("limit", 1, Limits.MaxBridgeRecords);
        if (isStream && limit is not null)
        {
            throw ProblemKind.Invalid.Error("an event stream has no limit, because browsers connect again when it ends; use until=end, or close it");
        }

        var options = new ReadOptions(call.Topic, call.Header(LastEventHeader) is { Length: > 0 } last ? last : call.Query("from") ?? "")
        {
            Partitions = [.. call.Query("partition")?.Split(',').Select(PartitionOf) ?? []],
            StopsAtEnd = call.Word("until", "end") is not null,
            IsCommitted = call.Word("isolation", "read_committed", "read_uncommitted") != "read_uncommitted",
            MaxBytes = (int)(call.Number("max_bytes", 1, Limits.MaxBridgeBodyBytes) ?? ReadOptions.DefaultMaxBytes),
            IsPatient = isStream,
        };
        var format = call.Word("format", "text", "binary", "json") switch { "binary" => RecordFormat.Binary, "json" => RecordFormat.Json, _ => RecordFormat.Text };
        return new(options, format, limit, TimeSpan.FromSeconds(call.Number("wait", 0, MaxWaitSeconds) ?? 0), isStream)
        {
            ShowsDates = call.Word("dates", "number", "iso") == "iso",
            HasAllIds = call.Word("ids", "all") is not null,
        };
    }

    private static int PartitionOf(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
        ? partition
        : throw ProblemKind.Invalid.Error($"partition has {Problem.Quote(text)}; write numbers, separated by commas");
}
