using System.Text.Json.Nodes;
using Federation.Cli.Capacity;
using Tests.Harness;

namespace Tests.Unit.Cli;

public sealed class CapacityTests
{
    /// <summary>Calculated by hand for 1 kB, three replicas, two groups, 25 Gbit/s and 16 TB, both used to 80 %, and the loss of one of three zones.</summary>
    [Theory]
    [InlineData(1e6, 3, 21, 3)]
    [InlineData(10e6, 24, 203, 24)]
    [InlineData(100e6, 240, 2025, 240)]
    public void Brokers_are_those_of_the_worked_example(double rate, int byNetwork, int forOneDay, int tiered)
    {
        var input = new CapacityInput { Rate = rate, RetentionSeconds = 86_400 };
        var plan = CapacityPlanner.Plan(input);
        Assert.Equal(rate * 1000, ValueOf(plan, "written in total"));
        Assert.Equal(byNetwork, ValueOf(plan, "brokers by network"));
        Assert.Equal(forOneDay, ValueOf(plan, "brokers by disk size"));
        Assert.Equal(forOneDay, ValueOf(plan, "brokers at least"));
        Assert.Equal(tiered, ValueOf(CapacityPlanner.Plan(input with { LocalRetentionSeconds = 7200 }), "brokers at least"));
    }

    /// <summary>Calculated by hand, in GB for each GB that is written in a region and read by three groups.</summary>
    [Theory]
    [InlineData(1, 3, 1, 0)]
    [InlineData(3, 3, 1, 2.67)]
    [InlineData(3, 2, 1, 2.67)]
    [InlineData(4, 3, 1, 3.5)]
    [InlineData(2, 3, 1, 1.83)]
    [InlineData(3, 3, 2, 6)]
    public void Bytes_between_zones_are_calculated(int zones, int replicas, int regions, double expected)
    {
        var plan = CapacityPlanner.Plan(new() { Rate = regions * 1e6, Groups = 3, Zones = zones, Replicas = replicas, Regions = regions });
        Assert.Equal(expected, plan.BytesPerSecondBetweenZones / 1e9, precision: 2);
    }

    [Fact]
    public async Task The_arithmetic_is_printed_line_by_line()
    {
        var run = await Fed.RunAsync("capacity", "--rate", "6M/s", "--size", "2kB", "--compression", "4", "--regions", "3", "--mirrors", "1", "--local-retention", "2h");
        Assert.Equal((0, ""), (run.Code, run.Errors));
        Assert.All(
            [
                "--rate\t6M/s\t", "--network\t25Gbit/s (default)\t", "--disk\t16TB (default)\t",
                "written in total\t3 GB/s\t6,000,000 records/s x 2 kB / 4 for compression\n",
                "a region stores\t2 GB/s\t3 GB/s / 3 regions + 1 GB/s\n",
                "written in a region if another is lost\t1.5 GB/s\t3 GB/s / (3 regions - 1)\n",
                "brokers send\t8 GB/s\t3 GB/s + 1 GB/s + 2 GB/s x (3 replicas - 1)\n",
                "a broker's network carries\t1.667 GB/s\t25 Gbit/s / 8 x 80 % x 2/3 zones\n",
                "brokers by network\t5\tmax(6 GB/s; 8 GB/s) / 1.667 GB/s, rounded up\n",
                "Each of the 3 regions needs 6 brokers in 1 cluster, 18 gateways, 9 link processes and 200 partitions.\n"
                    + "It keeps 43.2 TB on disks and 1.21 PB in its object store. The links between all regions carry 3 GB/s.\n",
            ],
            line => Assert.Contains(line, run.Output, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0.01, 3)]
    [InlineData(0.3, 6)]
    public void Fast_link_processes_still_need_enough_streams_for_the_distance(double roundTrip, int processes) => Assert.Equal(
        processes,
        CapacityPlanner.Plan(new() { Rate = 2e6, Regions = 2, LinkBytesPerSecond = 5e9, RoundTripSeconds = roundTrip }).LinkProcesses);

    [Fact]
    public void The_share_of_a_cluster_is_calculated_in_records()
    {
        var plan = CapacityPlanner.Plan(new() { Rate = 6e6, Regions = 3, Mirrors = 1, RetentionSeconds = 2 * 86_400 });
        Assert.Equal(4e6, ValueOf(plan, "records that a region stores"));
        Assert.Equal("4,000,000 records/s / 2 clusters", plan.Steps.Single(step => step.Name.StartsWith("a cluster's share", StringComparison.Ordinal)).Arithmetic);
    }

    [Fact]
    public async Task The_assumptions_in_the_json_give_the_same_plan_again()
    {
        var first = JsonNode.Parse((await Fed.RunAsync("capacity", "--rate", "100M", "--retention", "36h", "--network", "3GB/s", "--utilization", "62.5", "-o", "json")).Output)!;
        var options = first["assumptions"]!.AsArray().SelectMany(static one => new[] { (string)one!["option"]!, (string)one["value"]! });
        var second = JsonNode.Parse((await Fed.RunAsync(["capacity", "-o", "json", .. options])).Output)!;
        Assert.Equal((40, 99, 3960), ((int)first["clusters"]!, (int)first["brokersPerCluster"]!, (int)first["brokers"]!));
        Assert.True(JsonNode.DeepEquals(first["steps"], second["steps"]));
    }

    [Theory]
    [InlineData("--rate 1M --retention 1d")]
    [InlineData("--rate 10M --retention 1d", "100 gateways")]
    [InlineData("--rate 10M --retention 7d --gateway-speed 1GB/s", "1,000 processes")]
    [InlineData("--rate 100M --retention 7d", "100 gateways", "1,000 processes", "64 clusters")]
    public async Task A_plan_names_the_limits_of_a_federation_that_it_exceeds(string options, params string[] limits)
    {
        var output = (await Fed.RunAsync(["capacity", .. options.Split(' ')])).Output;
        Assert.Equal(limits.Length, output.Split(" has at most ").Length - 1);
        Assert.All(limits, limit => Assert.Contains($" has at most {limit}", output, StringComparison.Ordinal));
        Assert.Equal(CapacityPlanner.MaxProcesses, Federation.Core.Regions.RegionLimits.MaxNodes);
    }

    [Theory]
    [InlineData("", "--rate")]
    [InlineData("--rate 0", "--rate takes 1/s to 1000G/s, not 0")]
    [InlineData("--rate 10MB/s", "not a whole number of records per second")]
    [InlineData("--rate 9000000T", "from 1/s to 1000G/s")]
    [InlineData("--rate NaN", "not a whole number of records per second")]
    [InlineData("--rate 1M --size 1GB", "--size takes 1B to 100MB")]
    [InlineData("--rate 1M --retention 7", "--retention: '7' is not a duration")]
    [InlineData("--rate 1M --replicas 0", "--replicas takes 1 to 10")]
    [InlineData("--rate 1M --groups -1", "not a whole number from 0 to 10k")]
    [InlineData("--rate 1M --compression 0.25", "--compression takes 1 to 1000")]
    [InlineData("--rate 1M --compression Infinity", "cannot be read")]
    [InlineData("--rate 1M --utilization 0.8", "--utilization takes 5% to 100%")]
    [InlineData("--rate 1M --network 25G", "in bits, as 25Gbit/s, or in bytes")]
    [InlineData("--rate 1M --mirrors 1", "--mirrors 1 needs --regions 2 or more")]
    [InlineData("--rate 1M --retention 1h --local-retention 2h", "--local-retention is longer than --retention")]
    [InlineData("--rate 1M --replicas 4 --cluster-brokers 5", "a cluster needs 6 brokers")]
    [InlineData("--rate 1M --cluster-partitions 50", "each broker leads at least one partition")]
    [InlineData("--rate 1000G --size 100MB --retention 36500d", "more than 1,000,000 brokers: check the units")]
    public async Task Absurd_input_gets_an_error_and_no_plan(string options, string error)
    {
        var run = await Fed.RunAsync(["capacity", .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        Assert.Equal((2, ""), (run.Code, run.Output));
        Assert.Contains(error, run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_plan_carries_its_load_within_its_limits()
    {
        var random = new Random(RandomSeed.Choose());
        double Between(double min, double max) => Math.Round(min * Math.Pow(max / min, random.NextDouble()));
        for (var i = 0; i < 2000; i++)
        {
            var (regions, retention) = (random.Next(1, 6), Between(60, 1e6));
            var input = new CapacityInput
            {
                Rate = Between(1, 1e7), RecordBytes = Between(10, 1e4), Compression = random.Next(1, 5), RetentionSeconds = retention,
                LocalRetentionSeconds = random.Next(2) == 0 ? null : Between(1, retention), Replicas = random.Next(1, 6), Groups = random.Next(10), Regions = regions,
                Mirrors = random.Next(regions), Partitions = Between(1, 1e6) - 1, Zones = random.Next(1, 5), UtilizationPercent = random.Next(40, 101),
                NetworkBitsPerSecond = Between(1e9, 1e11), DiskBytes = Between(4e12, 1e14), DiskBytesPerSecond = Between(1e8, 1e10), MaxClusterBrokers = random.Next(8, 200),
            };
            var plan = CapacityPlanner.Plan(input);
            AssertCarries(input, plan);
            Assert.True(ValueOf(CapacityPlanner.Plan(input with { Rate = 1.5 * input.Rate }), "brokers at least") >= ValueOf(plan, "brokers at least"));
        }
    }

    /// <summary>Divides the load among the machines of the plan, also without one zone and one region.</summary>
    private static void AssertCarries(CapacityInput input, CapacityPlan plan)
    {
        var (total, mirrors, left) = (input.Rate * input.RecordBytes / input.Compression, input.Mirrors!.Value, input.Zones == 1 ? 1 : 1 - (1 / input.Zones));
        var (written, mirrored) = (total / (mirrors > 0 ? input.Regions - 1 : input.Regions), total * mirrors / input.Regions);
        var stored = (total / input.Regions) + mirrored;
        var sent = (written * input.Groups) + mirrored + (stored * (input.Replicas - 1));
        void Fits(double load, double machines, double each) => Assert.True(load <= machines * each * input.UtilizationPercent / 100 * 1.000001, $"{input}");

        Fits(Math.Max(sent, stored * input.Replicas), plan.Brokers * left, input.NetworkBitsPerSecond / 8);
        Fits(sent + (input.LocalRetentionSeconds is null ? 0 : stored), plan.Brokers, input.NetworkBitsPerSecond / 8);
        Fits(stored * input.Replicas, plan.Brokers, input.DiskBytesPerSecond);
        Fits(stored * input.Replicas * (input.LocalRetentionSeconds ?? input.RetentionSeconds), plan.Brokers, input.DiskBytes);
        Fits(written * (1 + input.Groups), plan.Gateways * left, input.GatewayBytesPerSecond);
        Fits(2 * mirrored, plan.LinkProcesses * left, input.LinkBytesPerSecond);
        Assert.Equal((plan.Clusters * plan.BrokersPerCluster, 0), (plan.Brokers, plan.BrokersPerCluster % input.Zones));
        Assert.InRange(plan.BrokersPerCluster, input.Replicas, input.MaxClusterBrokers);
        Assert.InRange(plan.Partitions, Math.Max(input.Partitions, plan.Brokers), plan.Clusters * input.MaxClusterPartitions);
        Assert.InRange(plan.Partitions * input.Replicas / plan.Brokers, 0, input.MaxBrokerReplicas);

        // Rounding adds less than the smallest cluster to each one.
        Assert.InRange(plan.Brokers - ValueOf(plan, "brokers at least"), 0, plan.Clusters * (input.Replicas + input.Zones));
    }

    private static double ValueOf(CapacityPlan plan, string step) => plan.Steps.Single(one => one.Name == step).Value;
}
