using System.Globalization;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Bridge.Reading;

/// <summary>What a client wants to read.</summary>
/// <param name="From">"earliest", "latest", an offset, a time or a cursor; empty for the first.</param>
internal sealed record ReadOptions(string Topic, string From)
{
    /// <summary>The default of <see cref="MaxBytes"/>.</summary>
    public const int DefaultMaxBytes = 1024 * 1024;

    /// <summary>Empty for all partitions. A cursor has its own.</summary>
    public IReadOnlyList<int> Partitions { get; init; } = [];

    /// <summary>Whether the reader stops at the offsets at which the partitions end now. A cursor that has ends keeps them.</summary>
    public bool StopsAtEnd { get; init; }

    /// <summary>Whether the records of open and aborted transactions are left out.</summary>
    public bool IsCommitted { get; init; } = true;

    /// <summary>The size of a page. The first record is returned even if it is larger.</summary>
    public int MaxBytes { get; init; } = DefaultMaxBytes;

    /// <summary>Whether the client waits if it has exceeded a quota, as in a stream. Otherwise the request fails.</summary>
    public bool IsPatient { get; init; }
}

/// <summary>The beginning of a read. One of the members is set.</summary>
/// <param name="TimestampMs">A time, or <see cref="Earliest"/> or <see cref="Latest"/>.</param>
internal readonly record struct StartPoint(long? TimestampMs = null, long? Offset = null, string? Cursor = null)
{
    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mmzzz", "yyyy-MM-dd'T'HH:mm'Z'", "yyyy-MM-dd"];

    /// <summary>Throws <see cref="ProblemException"/>.</summary>
    public static StartPoint Parse(string text) => text switch
    {
        "" or "earliest" or "start" => new(TimestampMs: Earliest),
        "latest" or "end" => new(TimestampMs: Latest),
        ['A', ..] => new(Cursor: text),
        _ when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) => new(Offset: offset),

        // A plus sign that is not encoded in a URL becomes a space.
        _ when ParseTime(text.Replace(' ', '+')) is { } time => new(TimestampMs: Math.Max(0, time)),
        _ => throw ProblemKind.Invalid.Error($"from is {Problem.Quote(text)}; write earliest, latest, an offset, a time such as 2026-01-31T12:00:00Z, or a cursor"),
    };

    /// <summary>A time of RFC 3339 or a date in UTC, in milliseconds since the Unix epoch; null for other texts.</summary>
    public static long? ParseTime(string text)
    {
        // The runtime reads at most seven digits of a second.
        var dot = text.IndexOf('.', StringComparison.Ordinal);
        var digits = dot < 0 ? 0 : text.AsSpan(dot + 1).IndexOfAnyExceptInRange('0', '9');
        text = digits > 7 ? text.Remove(dot + 8, digits - 7) : text;
        return DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time.ToUnixTimeMilliseconds() : null;
    }
}
