using System.Globalization;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>Reads partitions, offsets and times from the command line. Methods throw <see cref="CliException"/> with the form that is expected.</summary>
internal static class OffsetText
{
    private static readonly string[] TimeForms =
    [
        .. from time in (string[])["HH:mm", "HH:mm:ss.FFFFFFF"] from separator in (string[])["'T'", " "] from zone in (string[])["'Z'", "zzz"] select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    public static long Number(string text, string option, bool isSigned = false) =>
        long.TryParse(text.Trim(), isSigned ? NumberStyles.AllowLeadingSign : NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw Wrong($"{option} {text}: a whole number{(isSigned ? "" : " from 0")} is expected");

    /// <summary>A time with its zone, or how long ago, in milliseconds since the Unix epoch. Without a zone, people mean different times.</summary>
    public static long TimeMs(string text, DateTimeOffset now) =>
        DateTimeOffset.TryParseExact(text.Trim(), TimeForms, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? Math.Max(0, time.ToUnixTimeMilliseconds())
        : text.Trim() != "0" && Durations.TryParse(text, out var agoMs, out _) ? Math.Max(0, now.ToUnixTimeMilliseconds() - agoMs)
        : throw Wrong($"'{text}' is not a time. Write it with its zone, as 2027-01-31T08:00:00Z or 2027-01-31T09:00+01:00, or write how long ago it was, as 2h");

    /// <summary>TOPIC or TOPIC:PARTITION,PARTITION.</summary>
    public static ResetTopic Topic(string text) => text.Trim().Split(':') switch
    {
        [[_, ..] topic] => new(topic),
        [[_, ..] topic, var list] when list.Split(',').Select(Partition).ToList() is var partitions && !partitions.Contains(null) => new(topic, [.. partitions.OfType<int>()]),
        _ => throw Wrong($"'{text}' is not TOPIC or TOPIC:PARTITION,PARTITION, as orders or orders:0,1"),
    };

    /// <summary>TOPIC:PARTITION:OFFSET.</summary>
    public static (string Topic, int Partition, long Offset) Record(string text) =>
        text.Trim().Split(':') is [[_, ..] topic, var first, var second] && (Partition(first), Offset(second)) is ({ } partition, { } offset) ? (topic, partition, offset)
        : throw Wrong($"'{text}' is not one record; write TOPIC:PARTITION:OFFSET, as orders:0:42");

    /// <summary>PARTITION:OFFSET.</summary>
    public static DeadLetterPosition Position(string text) =>
        text.Trim().Split(':') is [var first, var second] && (Partition(first), Offset(second)) is ({ } partition, { } offset) ? new(partition, offset)
        : throw Wrong($"'{text}' is not PARTITION:OFFSET, as 0:42");

    private static int? Partition(string text) => Offset(text) is <= int.MaxValue and var number ? (int)number : null;

    private static long? Offset(string text) => long.TryParse(text.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static CliException Wrong(string message) => new(message, ExitCode.Usage);
}
