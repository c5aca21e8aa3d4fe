using Kernel;
using static Federation.Cli.Capacity.Amount;

namespace Federation.Cli.Capacity;

/// <summary>The arithmetic of `fed capacity`. docs/reference/capacity.md explains the model. Pure.</summary>
internal sealed class CapacityPlanner
{
    /// <summary>No company has that many brokers in a region, so a larger result comes from a wrong unit.</summary>
    public const long MaxMachines = 1_000_000;

    /// <summary>The setting gateway.number ends at 99.</summary>
    public const long MaxGatewaysPerRegion = 100;

    /// <summary>The processes that the control ledger takes.</summary>
    public const long MaxProcesses = 1_000;

    private const double MonthSeconds = 30 * 86_400;

    private readonly CapacityInput _input;
    private readonly List<CapacityStep> _steps = [];
    private readonly Amount _replicas;
    private readonly Amount _usable;

    private CapacityPlanner(CapacityInput input) =>
        (_input, _replicas, _usable) = (input, Count(input.Replicas, "replica"), new(input.UtilizationPercent / 100, $"{Of(input.UtilizationPercent).Text} %"));

    /// <summary>Throws <see cref="InvalidDataException"/> if the options contradict each other, or if the result is absurd.</summary>
    /// <param name="input">Each value by itself must be within the range of its option.</param>
    public static CapacityPlan Plan(CapacityInput input)
    {
        var plan = WhyImpossible(input) is { } why ? throw new InvalidDataException(why) : new CapacityPlanner(input).Calculate();
        var sizes = SizeSetting.All.ToDictionary(static setting => setting.Name, setting => setting.Get(input.ProcessSize));
        return plan with { Warnings = [.. WarningsOf(plan)], ProcessSize = sizes };
    }

    private static IEnumerable<string> WarningsOf(CapacityPlan plan)
    {
        if (plan.Gateways > MaxGatewaysPerRegion)
        {
            yield return $"A region has at most {MaxGatewaysPerRegion} gateways. Use faster ones (--gateway-speed), compression, more regions, or several federations.";
        }

        if (plan.Regions * (plan.Brokers + plan.Gateways + plan.LinkProcesses) > MaxProcesses)
        {
            yield return $"A federation has at most {Of(MaxProcesses).Text} processes, without brokers of Apache Kafka. "
                + "Use larger machines, several roles in one process, tiered storage, or several federations.";
        }

        if (plan.Regions * plan.Clusters > Limits.MaxRegions)
        {
            yield return $"A federation has at most {Limits.MaxRegions} clusters. Use larger clusters, or several federations.";
        }
    }

    private static string? WhyImpossible(CapacityInput input) =>
        input.Mirrors >= input.Regions ? $"--mirrors {input.Mirrors} needs --regions {input.Mirrors + 1} or more: a mirror is in another region than the home"
        : input.LocalRetentionSeconds > input.RetentionSeconds ? "--local-retention is longer than --retention: it is the part of the retention that stays on the brokers' disks"
        : input.MaxClusterPartitions < input.MaxClusterBrokers ? "--cluster-partitions is less than --cluster-brokers: each broker leads at least one partition"
        : SmallestCluster(input) > input.MaxClusterBrokers
            ? $"a cluster needs {SmallestCluster(input)} brokers for --replicas {input.Replicas} and --zones {input.Zones}, but --cluster-brokers is {input.MaxClusterBrokers}"
        : null;

    /// <summary>Each replica has its own broker, and each zone has equally many.</summary>
    private static double SmallestCluster(CapacityInput input) => Of(input.Replicas).Up(input.Zones).Value;

    private static Amount Seconds(double seconds) => Of(seconds, "s");

    private CapacityPlan Calculate()
    {
        var (regions, mirrors) = (Count(_input.Regions, "region"), Count(_input.Mirrors ?? (_input.Regions - 1), "mirror"));
        var raw = Of(_input.Rate, RecordsPerSecond) * Of(_input.RecordBytes, Bytes);
        var total = Step("written in total", _input.Compression == 1 ? raw : raw / Of(_input.Compression, "for compression"), BytesPerSecond);
        var (written, stored, mirrored, between) = (total, total, default(Amount), default(Amount));
        if (mirrors.Value > 0)
        {
            between = Step("between all regions", total * mirrors, BytesPerSecond);
            Step("between all regions in 30 days", between * Seconds(MonthSeconds), Bytes);
            mirrored = Step("a region's links send, and receive", between / regions, BytesPerSecond);
            stored = Step("a region stores", (total / regions) + mirrored, BytesPerSecond);

            // It stores no more then: it becomes the home of topics that it has mirrored before.
            written = Step("written in a region if another is lost", total / (regions - Of(1)), BytesPerSecond);
        }
        else if (regions.Value > 1)
        {
            written = stored = Step("written in a region", total / regions, BytesPerSecond);
        }

        var read = Step("consumers read", written * Count(_input.Groups, "group"), BytesPerSecond);
        var partitions = Step("partitions by throughput", (stored / Of(_input.PartitionBytesPerSecond, BytesPerSecond)).Up());
        partitions = _input.Partitions > 0 ? Step("partitions of the topics", Max(partitions, Of(_input.Partitions))) : partitions;
        var disks = Step("on the brokers' disks", stored * Seconds(_input.LocalRetentionSeconds ?? _input.RetentionSeconds) * _replicas, Bytes);
        var objects = _input.LocalRetentionSeconds is null ? default : Step("in the object store", stored * Seconds(_input.RetentionSeconds), Bytes);
        var (clusters, perCluster, brokers) = Clusters(NeededBrokers(stored, mirrors.Value > 0 ? read + mirrored : read, disks, partitions), partitions);
        partitions = Step("partitions", Max(partitions, Count(brokers.Value, "broker")));
        Step("on each broker's disk", disks / Count(brokers.Value, "broker"), Bytes);
        if (clusters.Value > 1)
        {
            var rate = Of(_input.Rate, RecordsPerSecond);
            rate = regions.Value > 1 ? Step("records that a region stores", (mirrors.Value > 0 ? rate * (Count(1, "home") + mirrors) : rate) / regions, RecordsPerSecond) : rate;
            Step("a cluster's share: the most for one tenant", rate / Count(clusters.Value, "cluster"), RecordsPerSecond);
        }

        return new()
        {
            Regions = (long)regions.Value,
            Clusters = (long)clusters.Value,
            BrokersPerCluster = (long)perCluster.Value,
            Brokers = (long)brokers.Value,
            Gateways = Processes("gateways", "a gateway carries", written + read, _input.GatewayBytesPerSecond),
            LinkProcesses = mirrors.Value > 0 ? LinkProcesses(mirrored, mirrors) : 0,
            Partitions = (long)partitions.Value,
            DiskBytes = disks.Value,
            ObjectStoreBytes = objects.Value,
            BytesPerSecondBetweenRegions = between.Value,
            BytesPerSecondBetweenZones = BetweenZones(Of((total / regions).Value, BytesPerSecond), stored, mirrored),
            Steps = _steps,
        };
    }

    /// <summary>Clients, links, leaders and each partition's replicas are spread evenly over the zones.</summary>
    private double BetweenZones(Amount written, Amount stored, Amount mirrored)
    {
        var (zones, replicas) = ((int)_input.Zones, (int)_input.Replicas);
        if (zones == 1)
        {
            return 0;
        }

        Amount Share(int some) => new((double)some / zones, $"{some}/{zones} zones");
        var besideLeader = Enumerable.Range(0, replicas).CountBy(replica => replica % zones).Sum(static zone => zone.Value * zone.Value);
        var followers = Count(replicas - ((double)besideLeader / replicas), "follower in another zone", "followers in other zones");
        var writes = Step("between zones: producers", written * Share(zones - 1), BytesPerSecond)
            + Step("between zones: replication", stored * followers, BytesPerSecond);
        if (mirrored.Value > 0)
        {
            writes += Step("between zones: links", (mirrored + mirrored) * Share(zones - 1), BytesPerSecond);
        }

        var read = written * Count(_input.Groups, "group");
        var reads = Step("between zones: consumers", read * Share(Math.Max(0, zones - replicas)), BytesPerSecond);
        var sum = Step("between a region's zones", writes + reads, BytesPerSecond);
        Step("between a region's zones in 30 days", sum * Seconds(MonthSeconds), Bytes);
        Step("between zones if clients' zones are unknown", writes + (read * Share(zones - 1)), BytesPerSecond);
        return sum.Value;
    }

    /// <param name="fetched">What consumers and links read.</param>
    private Amount NeededBrokers(Amount stored, Amount fetched, Amount disks, Amount partitions)
    {
        var received = Step("brokers receive and write", stored * _replicas, BytesPerSecond);
        var sent = Step("brokers send", fetched + (stored * (_replicas - Of(1))), BytesPerSecond);
        var network = new Amount(_input.NetworkBitsPerSecond, $"{Of(_input.NetworkBitsPerSecond / 1e9).Text} Gbit/s") / Of(8) * _usable;
        List<Amount> needs =
        [
            Step("brokers by network", (Max(received, sent) / Step("a broker's network carries", AfterZoneLoss(network), BytesPerSecond)).Up()),
            Step("brokers by disk size", (disks / (Of(_input.DiskBytes, Bytes) * _usable)).Up()),

            // The loss of a zone moves leaders, but no replicas. So the other disks write no more than before.
            Step("brokers by disk speed", (received / (Of(_input.DiskBytesPerSecond, BytesPerSecond) * _usable)).Up()),
            Step("brokers by replicas", (Count(partitions.Value, "partition") * _replicas / Of(_input.MaxBrokerReplicas)).Up()),
        ];
        if (_input.LocalRetentionSeconds is not null)
        {
            // While a zone is lost, the uploads take the place of what was sent to its replicas.
            needs.Add(Step("brokers by network, with uploads", ((sent + stored) / network).Up()));
        }

        return Machines("brokers at least", Max([.. needs]));
    }

    private (Amount Clusters, Amount PerCluster, Amount Brokers) Clusters(Amount needed, Amount partitions)
    {
        var largest = Math.Floor(_input.MaxClusterBrokers / _input.Zones) * _input.Zones;
        var byPartitions = Count(partitions.Value, "partition") / Of(_input.MaxClusterPartitions);
        var clusters = Step("clusters", Max(Count(needed.Value, "broker") / Of(largest), byPartitions).Up());
        var perCluster = Step("brokers in each cluster", Max(needed / Count(clusters.Value, "cluster"), _replicas).Up(_input.Zones));
        return (clusters, perCluster, Machines("brokers", Count(clusters.Value, "cluster") * perCluster));
    }

    /// <summary>Each process has a stream to each process of another region, so their number squared is that of the streams.</summary>
    private long LinkProcesses(Amount mirrored, Amount mirrors)
    {
        // A mirror's measured rate at 200 ms, in docs/evaluate/speed.md. At shorter distances, the processors were the limit.
        const double BytesPerRoundTrip = 54e6 * 0.2;
        var rate = Of(BytesPerRoundTrip, Bytes) / Seconds(_input.RoundTripSeconds) * _usable;
        var streams = Step("streams to each mirror's region", (mirrored / mirrors / Step("a stream carries", rate, BytesPerSecond)).Up());
        var byDistance = Step("link processes by distance", new Amount(Math.Sqrt(streams.Value), $"square root of {streams.Text}").Up());
        return Processes("link processes", "a link process carries", mirrored + mirrored, _input.LinkBytesPerSecond, byDistance.Value);
    }

    /// <summary>At least two, so that one can restart, and equally many in each zone.</summary>
    private long Processes(string name, string eachCarries, Amount traffic, double bytesPerSecond, double atLeast = 0)
    {
        var each = Step(eachCarries, AfterZoneLoss(Of(bytesPerSecond, BytesPerSecond) * _usable), BytesPerSecond);
        return (long)Machines(name, Max(traffic / each, Of(Math.Max(2, atLeast))).Up(_input.Zones)).Value;
    }

    /// <summary>What a machine may carry normally, so that it can carry its share of a lost zone.</summary>
    private Amount AfterZoneLoss(Amount capacity) =>
        _input.Zones == 1 ? capacity : capacity * new Amount((_input.Zones - 1) / _input.Zones, $"{_input.Zones - 1}/{_input.Zones} zones");

    private Amount Machines(string name, Amount arithmetic) => arithmetic.Value <= MaxMachines ? Step(name, arithmetic)
        : throw new InvalidDataException($"a region would need more than {Of(MaxMachines).Text} {name.Replace(" at least", "", StringComparison.Ordinal)}: check the units of the options");

    /// <summary>Adds a line, and returns its result as a single number for the next ones.</summary>
    private Amount Step(string name, Amount arithmetic, string unit = "")
    {
        _steps.Add(new(name, arithmetic.Value, unit, arithmetic.Text));
        return Of(arithmetic.Value, unit);
    }
}
