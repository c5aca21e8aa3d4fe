using Kernel;

namespace Federation.Cli.Machines;

/// <summary>The zones of a new federation's machines, and the networks of their clients, from `fed init --zone`. Pure.</summary>
internal sealed class MachineZones
{
    private readonly FederationLayout _layout;
    private readonly Dictionary<PlannedMachine, string> _zones = [];
    private readonly Dictionary<RegionHosts, ZoneNetworks> _networks;

    /// <summary>Throws <see cref="InvalidDataException"/> with the reason if an option is invalid.</summary>
    /// <param name="options">Each is NAME=HOST,NETWORK, with any number of hosts and networks.</param>
    public MachineZones(FederationLayout layout, IEnumerable<string> options)
    {
        _layout = layout;
        _networks = layout.Regions.ToDictionary(static region => region, static _ => new ZoneNetworks());
        foreach (var option in options)
        {
            if (Add(option) is { } why)
            {
                throw new InvalidDataException($"--zone {option.Split('=')[0]}: {why}");
            }
        }

        // A broker without a zone would count as one more zone, so two replicas of a partition could share a real one.
        var zoned = _zones.Keys.Select(static machine => machine.Region).ToHashSet();
        var hasOnlyNetworks = zoned.Count == 0 && _networks.Values.Any(static networks => networks.Entries.Any());
        if (layout.Machines.FirstOrDefault(one => Of(one) is null && (hasOnlyNetworks || zoned.Contains(one.Region))) is { } left)
        {
            throw new InvalidDataException($"{left.Host} is in no zone; name all machines of {left.Region.Name} with --zone");
        }
    }

    /// <summary>A machine's zone; null if its region has no zones.</summary>
    public string? Of(PlannedMachine machine) => _zones.GetValueOrDefault(machine);

    /// <summary>The networks of each zone, for a machine's gateway.</summary>
    public IEnumerable<IGrouping<string, string>> NetworksOf(PlannedMachine machine) => Of(machine) is null ? []
        : _networks[machine.Region].Entries.GroupBy(static entry => entry.Zone, static entry => entry.Network.ToString());

    /// <summary>Names the zones whose loss would stop their region, although it has other zones.</summary>
    public IEnumerable<string> Warnings() =>
        from machine in _zones.Keys
        where machine.HasAllRoles && _zones.Any(other => other.Key.Region == machine.Region && other.Value != Of(machine))
        group machine by (Region: machine.Region.Name, Zone: Of(machine)) into voters
        where voters.Count() > 1
        select $"{voters.Key.Region} may not survive the loss of {voters.Key.Zone}: its first three machines vote, so use three zones";

    private string? Add(string option)
    {
        if (option.Split('=', 2) is not [var zone, var list] || FederationLayout.Split(list) is not { Length: > 0 } members)
        {
            return "write the zone's name, its machines and its clients' networks, as use1-az1=eu-1.example,10.0.1.0/24";
        }

        if (ZoneNetworks.WhyInvalidName(zone) is { } invalid)
        {
            return invalid;
        }

        var networks = Array.FindAll(members, static member => member.Contains('/', StringComparison.Ordinal));
        var regions = new List<RegionHosts>();
        foreach (var host in members.Except(networks))
        {
            if (_layout.Machines.FirstOrDefault(machine => machine.Host == host && !machine.IsWitness) is not { } named)
            {
                return $"'{host}' is neither a host of a --region nor a network, as 10.0.1.0/24";
            }

            if (!_zones.TryAdd(named, zone) && Of(named) != zone)
            {
                return $"{host} is already in zone {Of(named)}";
            }

            regions.Add(named.Region);
        }

        // Regions may use the same private addresses and names of zones, so the hosts say which region is meant.
        return (regions.Count > 0 ? regions.Distinct() : _layout.Regions)
            .SelectMany(region => networks.Select(network => _networks[region].Add(zone, network)))
            .FirstOrDefault(static why => why is not null);
    }
}
