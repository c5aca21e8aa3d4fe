using System.Collections;
using Federation.Cli.Capacity;
using Federation.Standalone.Run;
using Kernel;

namespace Tests.Unit.Operations;

public sealed class ProcessSizeTests
{
    /// <summary>Loops, flush threads, read threads, open segments, heaps, fetchers, cleaners, uploads and fetch sessions.</summary>
    [Theory]
    [InlineData(2, 4096, 65_536, "2 4 8 16384 1 1 1 4 1000", 1)]
    [InlineData(16, 65_536, 1_048_576, "16 32 32 262144 4 4 2 32 16000", 8)]
    [InlineData(64, 262_144, 1_048_576, "64 64 64 262144 16 8 8 32 32000", 16)]
    [InlineData(64, 192, 1024, "64 4 8 256 1 1 1 1 1000", 1)]
    public void A_process_grows_with_its_machine(int processors, long mebibytes, int files, string expected, int shards)
    {
        var size = ProcessSize.Of(new(processors, mebibytes << 20, files));
        Assert.Equal((expected, shards), (string.Join(' ', SizeSetting.All.Select(setting => setting.Get(size))), size.Shards));

        var plan = CapacityPlanner.Plan(new() { Rate = 1, Processors = processors, MemoryBytes = mebibytes << 20, OpenFiles = files });
        Assert.Equal(expected, string.Join(' ', plan.ProcessSize.Values));
    }

    [Fact]
    public void Each_computed_size_is_a_valid_setting_and_never_falls_on_a_larger_machine()
    {
        var random = new Random(60);
        for (var i = 0; i < 2000; i++)
        {
            var machine = new MachineSize(random.Next(1, 2 << (i % 12)), random.NextInt64(1L << (i % 47)), random.Next(1 << (i % 29)));
            var size = ProcessSize.Of(machine);
            var larger = ProcessSize.Of(new(2 * machine.Processors, 2 * machine.MemoryBytes, 2 * machine.OpenFiles));
            Assert.All(SizeSetting.All, one => Assert.InRange(one.Get(size), one.Min, Math.Min(one.Max(machine), one.Get(larger))));
        }
    }

    [Fact]
    public void Settings_override_the_machine_and_single_sizes()
    {
        var variables = new Hashtable { ["FED_SIZE_HEAPS"] = "2" };
        var file = ConfigFile.Parse("region.yaml", "region: eu\nsize: {processors: 16, memory: 8GiB, flush-threads: 5}", variables);
        var size = RegionFile.Read(file).Options!.Size.WithProperties(static name => name == "num.replica.fetchers" ? "999" : null);
        Assert.Equal((16, 8, 5, 2, 64), (size.EventLoops, size.Uploads, size.FlushThreads, size.Heaps, size.ReplicaFetchers));
    }

    [Theory]
    [InlineData("size:\n  processors: 4\n  heaps: 5", "from 1 to 4", false)]
    [InlineData("size:\n\n  memory: 8", "is not a size", false)]
    [InlineData("size:\n\n  read-threads: many", "is not a number", false)]
    [InlineData("size:\n\n  open-segments: 2000000000", "is not a number", false)]
    [InlineData("broker:\n  properties:\n    num.replica.fetchers: 0", "is not possible", false)]
    [InlineData("broker:\n  properties:\n    log.cleaner.threads: 1000", "at most 64", true)]
    public void An_invalid_size_is_reported_with_its_line(string text, string message, bool starts)
    {
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", $"region: eu\n{text}", new Hashtable()));
        Assert.Matches($"^region.yaml:4.*{message}", Assert.Single(mistakes).ToString());
        Assert.Equal(starts, options is not null);
    }
}
