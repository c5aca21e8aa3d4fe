using CsCheck;
using Kernel;

namespace Tests.Unit.Kernel;

public sealed class DurationsTests
{
    [Theory]
    [InlineData("0", 0)]
    [InlineData("500ms", 500)]
    [InlineData("5m", 300_000)]
    [InlineData("1.5h", 5_400_000)]
    [InlineData("1h 30min", 5_400_000)]
    [InlineData("24H", 86_400_000)]
    [InlineData(" 7 days ", 604_800_000)]
    [InlineData("2w", 1_209_600_000)]
    public void People_write_durations_in_many_ways(string text, long expected)
    {
        Assert.True(Durations.TryParse(text, out var ms, out var why), why);
        Assert.Equal(expected, ms);
    }

    [Theory]
    [InlineData("", "not a duration")]
    [InlineData("7", "not a duration")]
    [InlineData("1h30", "not a duration")]
    [InlineData("5m5m", "not a duration")]
    [InlineData("-5s", "not a duration")]
    [InlineData("1,5h", "not a duration")]
    [InlineData("1y", "not a duration")]
    [InlineData("1M", "minutes or months")]
    [InlineData("0.5ms", "whole number")]
    [InlineData("999999999999999999w", "longer than")]
    [InlineData("9999999999999999999999999999w", "longer than")]
    public void What_is_none_is_refused_with_the_fix(string text, string expected)
    {
        Assert.False(Durations.TryParse(text, out _, out var why));
        Assert.Contains(expected, why, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("90", 90L)]
    [InlineData("24h", 86_400L)]
    [InlineData("1500ms", null)]
    public void A_setting_in_seconds_takes_numbers_and_whole_seconds(string text, long? expected) =>
        Assert.Equal(expected, Durations.TryParse(text, unitMs: 1000, out var seconds, out _) ? seconds : null);

    [Fact]
    public void Every_duration_is_read_back_from_its_text() => Gen.Long[0, Durations.MaxMs].Select(Gen.OneOf(1L, 1_000L, 60_000L, 3_600_000L, 86_400_000L)).Sample((any, unit) =>
        Durations.TryParse(Durations.Text(any / unit * unit), out var read, out _) && read == any / unit * unit);

    [Fact]
    public void No_text_throws() => Gen.OneOf(Gen.String, Gen.String[Gen.Char["0199. mshdwM"], 0, Durations.MaxChars + 1]).Sample(text =>
        Durations.TryParse(text, out var ms, out var why) ? ms is >= 0 and <= Durations.MaxMs : why.Length > 0);
}
