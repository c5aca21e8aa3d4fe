using CsCheck;
using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

public class QuantityTests
{
    [Theory]
    [InlineData("10 MB", false, 10_000_000)]
    [InlineData("10mb/s", true, 10_000_000)]
    [InlineData("10_000_000", true, 10_000_000)]
    [InlineData("1.5 GiB", false, 1_610_612_736)]
    [InlineData("2M/s", true, 2_000_000)]
    [InlineData("512k", true, 512_000)]
    [InlineData("64 KiB / s", true, 65_536)]
    [InlineData("5 MB/second", true, 5_000_000)]
    [InlineData("500 B", false, 500)]
    [InlineData("0", false, 0)]
    public void People_write_amounts_in_many_ways(string text, bool isRate, long expected)
    {
        Assert.True(Quantity.TryParse(text, isRate, out var amount, out var why), why);
        Assert.Equal(expected, amount);
    }

    [Theory]
    [InlineData("", false, "missing")]
    [InlineData("ten", false, "not an amount")]
    [InlineData("-5", false, "not an amount")]
    [InlineData("1,5 MB", false, "1.5")]
    [InlineData("1.5", false, "whole number")]
    [InlineData("10MB/s", false, "an amount at any time")]
    [InlineData("99999999 TB", false, "more than")]
    [InlineData("100Mb/s", true, "could mean bits")]
    [InlineData("1 Gib", false, "could mean bits")]
    [InlineData("100Mbps", true, "could mean bits")]
    [InlineData("100 Mbit/s", true, "could mean bits")]
    [InlineData("1e9", false, "not an amount")]
    public void What_is_none_is_refused_with_the_fix(string text, bool isRate, string expected)
    {
        Assert.False(Quantity.TryParse(text, isRate, out _, out var why));
        Assert.Contains(expected, why, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_amount_is_read_back_from_its_text() => Gen.Long[0, Quantity.Max].Select(Gen.Bool, Gen.Bool).Sample((amount, isBytes, isRate) =>
        Quantity.TryParse(Quantity.Text(amount, isBytes, isRate), isRate, out var read, out _) && read == amount);

    [Fact]
    public void An_amount_is_shown_in_the_unit_in_which_it_was_written() => Gen.Int[1, 124].Select(Gen.OneOf("kB", "MB", "GB", "KiB", "MiB", "GiB", "TiB")).Sample((number, unit) =>
        Quantity.TryParse($"{number}{unit}", isRate: false, out var amount, out _) && (Quantity.Text(amount, isBytes: true, isRate: false) == $"{number}{unit}"));

    [Fact]
    public void A_binary_amount_is_not_shown_in_kilobytes() => Assert.Equal("500GiB", Quantity.Text(500L << 30, isBytes: true, isRate: false));

    [Theory]
    [InlineData(999, "999B")]
    [InlineData(1_234_567, "1.2MB")]
    [InlineData(5_000_000_000_000, "5000GB")]
    public void Measured_amounts_are_rounded(long bytes, string expected) => Assert.Equal(expected, Quantity.Rounded(bytes));

    [Fact]
    public void No_text_throws() => Gen.String.Sample(text =>
    {
        Quantity.TryParse(text, true, out var amount, out _);
        return amount is >= 0 and <= Quantity.Max;
    });
}
