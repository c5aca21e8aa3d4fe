using System.Net;
using System.Text.RegularExpressions;
using Kernel;
using Kernel.Ids;

namespace Federation.Cli.Machines;

/// <summary>A region with the hosts of its machines, as the operator names them.</summary>
internal sealed record RegionHosts(string Name, IReadOnlyList<string> Hosts);

/// <summary>A machine of a new federation.</summary>
/// <param name="Number">Its place in the region, from 1.</param>
internal sealed record PlannedMachine(RegionHosts Region, int Number)
{
    /// <summary>The name of its process, and of its folder.</summary>
    public string Name => Number == 1 ? Region.Name : $"{Region.Name}-{Number}";

    public string Host => Region.Hosts[Number - 1];

    public bool IsWitness => Region.Name == FederationLayout.Witness;

    /// <summary>Whether it runs all roles. Further machines only add brokers and gateways.</summary>
    public bool HasAllRoles => !IsWitness && Number <= FederationLayout.Replicated;

    /// <summary>The host and a port, with brackets around an IPv6 address.</summary>
    public string At(int port) => Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{port}" : $"{Host}:{port}";
}

/// <summary>The machines of a new federation, and which of them vote on the control ledger. Pure.</summary>
internal sealed partial class FederationLayout
{
    /// <summary>The name of the machine that gives two regions a third vote.</summary>
    public const string Witness = "witness";

    /// <summary>The number of machines of which a region can lose one.</summary>
    public const int Replicated = 3;

    /// <summary>Each machine has a gateway, and their numbers end at 99.</summary>
    public const int MaxMachines = 100;

    /// <summary>Leaves room for the machine's number in the name of a control node.</summary>
    public const int MaxNameChars = 30;

    /// <summary>The limit of a name in DNS.</summary>
    public const int MaxHostChars = 253;

    // More votes make each change slower.
    private const int MaxVotingRegions = 5;

    /// <summary>Throws <see cref="InvalidDataException"/> with the reason if the machines cannot be a federation.</summary>
    /// <param name="witness">The witness's host; null for none.</param>
    public FederationLayout(IReadOnlyList<RegionHosts> regions, string? witness)
    {
        Regions = regions;
        List<RegionHosts> places = witness is null ? [.. regions] : [.. regions, new(Witness, [witness])];
        Machines = [.. places.SelectMany(static place => place.Hosts.Select((_, i) => new PlannedMachine(place, i + 1)))];
        var why = WhyNoNames([.. regions.Select(static region => region.Name)])
            ?? places.Select(static place => WhyNoHosts(place.Hosts)).FirstOrDefault(static why => why is not null)
            ?? WhyNotTogether(witness is not null);
        if (why is not null)
        {
            throw new InvalidDataException(why);
        }

        // An odd number of places with equal votes, so that none has a majority. Three votes each let a region's standbys take over from any machine.
        var voting = places.Take(Math.Min(places.Count % 2 == 0 ? places.Count - 1 : places.Count, MaxVotingRegions)).ToList();
        var votes = voting.Count <= Replicated && voting.TrueForAll(static place => place.Name == Witness || place.Hosts.Count >= Replicated) ? Replicated : 1;
        ControlNodes = [.. Machines.Where(machine => voting.Contains(machine.Region) && machine.Number <= votes)];
    }

    /// <summary>The regions, without the witness.</summary>
    public IReadOnlyList<RegionHosts> Regions { get; }

    /// <summary>All machines, with the witness as the last one.</summary>
    public IReadOnlyList<PlannedMachine> Machines { get; }

    /// <summary>The machines that vote on the control ledger.</summary>
    public IReadOnlyList<PlannedMachine> ControlNodes { get; }

    /// <summary>Splits a list at commas and blanks. Names of regions and hosts are the same in upper and lower case.</summary>
    public static string[] Split(string list) => list.ToLowerInvariant().Split([',', ' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Why these cannot be the names of all regions; null if they can.</summary>
    public static string? WhyNoNames(IReadOnlyList<string> names) =>
        names.Count is 0 or > Limits.MaxRegions ? $"a federation has 1 to {Limits.MaxRegions} regions"
        : names.FirstOrDefault(static name => !RegionId.IsLegal(name) || name.Length > MaxNameChars) is { } wrong
            ? $"'{wrong}' is not a region's name: 1 to {MaxNameChars} of a-z, 0-9 and '-', beginning with a letter"
        : names.Contains(Witness) ? $"{Witness} is the name of the machine that gives two regions a third vote; give the region another name"
        : Repeated(names) is { } twice ? $"region {twice} is named twice"
        : null;

    /// <summary>Why these cannot be the machines of a region; null if they can.</summary>
    public static string? WhyNoHosts(IReadOnlyList<string> hosts) =>
        hosts.Select(WhyNoHost).FirstOrDefault(static why => why is not null)
        ?? (hosts.Count is 0 or 2 or > MaxMachines
            ? $"a region has one machine, or {Replicated} to {MaxMachines}, not {hosts.Count}{(hosts.Count == 2 ? ": two would stop when either one fails" : "")}"
            : null);

    /// <summary>Why other machines cannot reach a machine under this name; null if they can.</summary>
    public static string? WhyNoHost(string host)
    {
        // IPAddress also accepts short forms such as 10.1, ports and zones, which certificates cannot have.
        var isHost = IPAddress.TryParse(host, out var ip)
            ? ip.ToString() == host && !host.Contains('%', StringComparison.Ordinal) && !ip.IsIPv4MappedToIPv6 && !ip.Equals(IPAddress.Any) && !ip.Equals(IPAddress.IPv6Any)
            : host.Length <= MaxHostChars && HostName().IsMatch(host);
        return isHost ? null : $"'{host}' is not a machine's host name or IP address; write it without a port, as eu-west.example, 10.0.0.7 or fd00::7";
    }

    /// <summary>The address of a host that only its own machine can reach; null for other hosts.</summary>
    public static IPAddress? LoopbackOf(string host) => host == "localhost" ? IPAddress.Loopback : IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip) ? ip : null;

    private static string? Repeated(IEnumerable<string> texts) => texts.CountBy(static text => text).FirstOrDefault(static text => text.Value > 1).Key;

    [GeneratedRegex(@"^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?\z")]
    private static partial Regex HostName();

    private string? WhyNotTogether(bool hasWitness) =>
        Regions.Count == 2 && !hasWitness ? "two regions need a third vote, so that one continues without the other: name a small machine in a third place with --witness"
        : Regions.Count != 2 && hasWitness ? "only two regions need a witness; remove --witness"
        : Repeated(Machines.Select(static machine => machine.Name)) is { } name ? $"{name} is the name of a region, and of a machine of another one; give the region another name"
        : Repeated(Machines.Select(static machine => LoopbackOf(machine.Host)?.ToString() ?? machine.Host)) is { } host ? $"{host} is named twice; each machine needs a host of its own"
        : Machines.DistinctBy(static machine => LoopbackOf(machine.Host) is null).Count() > 1
            ? $"other machines cannot reach {Machines.First(static machine => LoopbackOf(machine.Host) is not null).Host}; use loopback addresses for all machines, or for none"
        : null;
}
