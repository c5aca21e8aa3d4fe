using System.Globalization;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>Reads partitions, offsets and times from the command line. Methods throw <see cref="CliException"/> with the form that is expected.</summary>
internal static class OffsetText
{
    public static long Number(string text, string option, bool isSigned = false) =>
        long.TryParse(text.Trim(), isSigned ? NumberStyles.AllowLeadingSign : NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw Wrong($"{option} {text}: a whole number{(isSigned ? "" : " from 0")} is expected");

    /// <inheritdoc cref="Moments.TryParse"/>
    public static long TimeMs(string text, DateTimeOffset now) => Moments.TryParse(text, now, out var ms, out var why) ? ms : throw Wrong(why);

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
