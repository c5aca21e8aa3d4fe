using System.CommandLine;
using Kernel;
using static Federation.Cli.Capacity.CapacityUnit;

namespace Federation.Cli.Capacity;

/// <summary>`fed capacity`: calculates how many machines a workload needs, and prints the arithmetic. It needs no federation.</summary>
internal static class CapacityCommand
{
    private const double Century = 36_500 * 86_400.0;

    private static readonly CapacityOption[] Options =
    [
        new("--rate", RecordsPerSecond, (1, 1e12), static i => i.Rate, static (i, v) => i with { Rate = v }, "records per second at the peak, in all regions together, as 50k or 10M"),
        new("--size", Bytes, (1, 100e6), static i => i.RecordBytes, static (i, v) => i with { RecordBytes = v }, "an average record, before compression"),
        new("--compression", Factor, (1, 1000), static i => i.Compression, static (i, v) => i with { Compression = v }, "the factor by which producers compress"),
        new("--retention", Seconds, (1, Century), static i => i.RetentionSeconds, static (i, v) => i with { RetentionSeconds = v }, "how long records are kept"),
        new("--local-retention", Seconds, (1, Century), static i => i.LocalRetentionSeconds, static (i, v) => i with { LocalRetentionSeconds = v },
            "use tiered storage, and keep records this long on the brokers' disks"),
        new("--replicas", Count, (1, 10), static i => i.Replicas, static (i, v) => i with { Replicas = v }, "the replication factor in each region"),
        new("--groups", Count, (0, 10_000), static i => i.Groups, static (i, v) => i with { Groups = v }, "consumer groups that read each record, in any region"),
        new("--regions", Count, (1, Limits.MaxRegions), static i => i.Regions, static (i, v) => i with { Regions = v }, "regions, each the home of an equal share"),
        new("--mirrors", Count, (0, Limits.MaxRegions - 1), static i => i.Mirrors ?? (i.Regions - 1), static (i, v) => i with { Mirrors = v },
            "other regions that get each record; all unless it is given"),
        new("--partitions", Count, (0, 1e9), static i => i.Partitions, static (i, v) => i with { Partitions = v }, "partitions that a region's topics have in any case"),
        new("--zones", Count, (1, 10), static i => i.Zones, static (i, v) => i with { Zones = v }, "zones of a region; with several, there is room for the loss of one"),
        new("--utilization", Percent, (5, 100), static i => i.UtilizationPercent, static (i, v) => i with { UtilizationPercent = v },
            "how far networks, disks and processes are used at most"),
        new("--network", BitsPerSecond, (1e8, 1e13), static i => i.NetworkBitsPerSecond, static (i, v) => i with { NetworkBitsPerSecond = v }, "a broker's network, in each direction"),
        new("--disk", Bytes, (1e9, 1e15), static i => i.DiskBytes, static (i, v) => i with { DiskBytes = v }, "the size of a broker's disk"),
        new("--disk-speed", BytesPerSecond, (1e6, 1e12), static i => i.DiskBytesPerSecond, static (i, v) => i with { DiskBytesPerSecond = v }, "what a broker's disk writes"),
        new("--partition-speed", BytesPerSecond, (1e3, 1e10), static i => i.PartitionBytesPerSecond, static (i, v) => i with { PartitionBytesPerSecond = v },
            "what one partition gets at most"),
        new("--gateway-speed", BytesPerSecond, (1e6, 1e12), static i => i.GatewayBytesPerSecond, static (i, v) => i with { GatewayBytesPerSecond = v },
            "what clients write and read through one gateway"),
        new("--link-speed", BytesPerSecond, (1e6, 1e12), static i => i.LinkBytesPerSecond, static (i, v) => i with { LinkBytesPerSecond = v },
            "what one link process sends and receives"),
        new("--round-trip", Seconds, (0.001, 1), static i => i.RoundTripSeconds, static (i, v) => i with { RoundTripSeconds = v },
            "the time to another region and back"),
        new("--broker-replicas", Count, (1, 1e6), static i => i.MaxBrokerReplicas, static (i, v) => i with { MaxBrokerReplicas = v }, "the most replicas on one broker"),
        new("--cluster-brokers", Count, (1, 10_000), static i => i.MaxClusterBrokers, static (i, v) => i with { MaxClusterBrokers = v }, "the most brokers in one cluster"),
        new("--cluster-partitions", Count, (1, 1e7), static i => i.MaxClusterPartitions, static (i, v) => i with { MaxClusterPartitions = v }, "the most partitions in one cluster"),
        new("--processors", Count, (1, 4096), static i => i.Processors, static (i, v) => i with { Processors = v },
            "a machine's processors"),
        new("--memory", Bytes, (64 << 20, 1e14), static i => i.MemoryBytes, static (i, v) => i with { MemoryBytes = v },
            "a machine's memory, or 75 % of a container's"),
        new("--open-files", Count, (256, 2e9), static i => i.OpenFiles, static (i, v) => i with { OpenFiles = v },
            "a process's limit of open files"),
    ];

    public static Command Build()
    {
        var command = new Command("capacity", "Calculates the brokers, clusters, gateways, links, partitions, disks and traffic that a workload needs. It asks no server");
        Options[0].Option.Required = true;
        Array.ForEach(Options, option => command.Add(option.Option));
        return command.Runs(static (parsed, _) => Task.FromResult(Run(parsed)));
    }

    private static int Run(ParseResult parsed)
    {
        var input = Options.Aggregate(new CapacityInput { Rate = 0 }, (read, option) => option.Apply(read, parsed));
        var plan = CapacityPlanner.Plan(input) with { Assumptions = [.. Options.Select(option => option.Describe(input, parsed)).OfType<CapacityAssumption>()] };
        var to = parsed.InvocationConfiguration.Output;
        if (CommandTree.FormatOf(parsed) == Output.Json)
        {
            Output.PrintJson(plan, CapacityJson.Default.CapacityPlan, to);
            return ExitCode.Ok;
        }

        void Print(string[] columns, IEnumerable<string[]> rows)
        {
            Output.Print(plan, CapacityJson.Default.CapacityPlan, Output.Table, columns, rows, to);
            to.WriteLine();
        }

        Print(["OPTION", "VALUE", "MEANING"], plan.Assumptions.Select(static one => new[] { one.Option, one.IsDefault ? $"{one.Value} (default)" : one.Value, one.Meaning }));
        Print(["STEP", "RESULT", "ARITHMETIC"], plan.Steps.Select(static step => new[] { step.Name, Amount.Of(step.Value, step.Unit).Text, step.Arithmetic }));
        to.WriteLine($"Each process is sized for {input.ProcessSize}.");
        to.WriteLine(Summary(plan));
        foreach (var warning in plan.Warnings)
        {
            Output.Line(to, warning, "yellow");
        }

        return ExitCode.Ok;
    }

    private static string Summary(CapacityPlan plan)
    {
        static string Many(long count, string one, string? many = null) => Amount.Count(count, one, many).Text;
        static string Size(double bytes, string unit = Amount.Bytes) => Amount.Of(bytes, unit).Text;

        return $"{(plan.Regions == 1 ? "The region" : $"Each of the {plan.Regions} regions")} needs {Many(plan.Brokers, "broker")} in {Many(plan.Clusters, "cluster")}, "
            + $"{Many(plan.Gateways, "gateway")}{(plan.LinkProcesses > 0 ? $", {Many(plan.LinkProcesses, "link process", "link processes")}" : "")} and {Many(plan.Partitions, "partition")}.\n"
            + $"It keeps {Size(plan.DiskBytes)} on disks{(plan.ObjectStoreBytes > 0 ? $" and {Size(plan.ObjectStoreBytes)} in its object store" : "")}."
            + (plan.LinkProcesses > 0 ? $" The links between all regions carry {Size(plan.BytesPerSecondBetweenRegions, Amount.BytesPerSecond)}." : "");
    }
}
