using System.Globalization;
using Hosting;

namespace Tests.Unit.Partitions;

public sealed class SystemClockTests
{
    /// <summary>
    /// The uptime includes suspensions. Linux's clocks differ only on a machine that was suspended, or in a time namespace:
    /// `unshare --map-root-user --time --boottime 1000 COMMAND`.
    /// </summary>
    [Fact]
    public void Leases_end_on_a_clock_that_counts_suspension()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux has /proc/uptime");
        var before = Uptime();
        var now = TimeSpan.FromTicks(Clock.System.Monotonic.Ticks);
        Assert.InRange(now.TotalSeconds, before - 1, Uptime() + 1);

        static double Uptime() => double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[0], CultureInfo.InvariantCulture);
    }
}
