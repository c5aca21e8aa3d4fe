using System.Globalization;
using Kernel;

namespace Federation.Cli.Records;

/// <summary>Where `fed consume` starts in each partition: the value of --from.</summary>
internal abstract record ReadStart
{
    /// <summary>Throws <see cref="CliException"/>.</summary>
    public static ReadStart Parse(string text, DateTimeOffset now)
    {
        if (Choice.Find(text, ["start", "earliest", "beginning", "end", "latest"]) is { } word)
        {
            return word is "end" or "latest" ? new BeforeEnd(0) : new First();
        }

        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number > long.MinValue)
        {
            return text.StartsWith('-') ? new BeforeEnd(-number) : new AtOffset(number);
        }

        if (DateTimeOffset.TryParseExact(text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var day))
        {
            return new AtTime(Math.Max(0, day.ToUnixTimeMilliseconds()));
        }

        try
        {
            return new AtTime(OffsetText.TimeMs(text.TrimStart('-'), now));
        }
        catch (CliException)
        {
            throw new CliException(
                $"--from {text}: expected start, end, an offset, -N for the last N records, an age such as 10m, a day, "
                    + "or a time with its zone, such as 2026-01-31T10:00Z", ExitCode.Usage);
        }
    }

    public sealed record First : ReadStart;

    public sealed record BeforeEnd(long Offsets) : ReadStart;

    public sealed record AtOffset(long Offset) : ReadStart;

    /// <param name="Timestamp">Milliseconds since 1970.</param>
    public sealed record AtTime(long Timestamp) : ReadStart;
}
