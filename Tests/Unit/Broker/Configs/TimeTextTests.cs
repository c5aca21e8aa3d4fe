using Broker.Core.Configs;

namespace Tests.Unit.Configs;

public class TimeTextTests
{
    [Theory]
    [InlineData("5s", 5000L)]
    [InlineData("500ms", 500L)]
    [InlineData("0", 0L)]
    [InlineData("0s", 0L)]
    [InlineData("999999999s", 999_999_999_000L)]
    [InlineData("1000000000s", null)]
    [InlineData("5", null)]
    [InlineData("", null)]
    [InlineData("s", null)]
    [InlineData("ms", null)]
    [InlineData("-5s", null)]
    [InlineData("1.5s", null)]
    [InlineData("5 s", null)]
    [InlineData("5S", null)]
    [InlineData("5m", null)]
    public void A_time_has_a_unit_unless_it_is_zero(string text, long? milliseconds) => Assert.Equal(milliseconds, (long?)TimeText.Read(text)?.TotalMilliseconds);
}
