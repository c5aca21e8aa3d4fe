using Federation.Core.Routing;
using Kernel;

namespace Federation.Standalone.Run;

/// <summary>Reads the zone of a process, and the networks by which its gateway knows the zones of clients.</summary>
internal static class ZoneReader
{
    private const string Table = "client-zones";

    /// <summary>Null if the process has no zone.</summary>
    public static string? ReadZone(ConfigNode root)
    {
        var zone = root.Text("zone");
        if (zone is not null && ZoneNetworks.WhyInvalidName(zone) is { } why)
        {
            root.Mistake("zone", why);
        }

        return zone;
    }

    /// <summary>Gateways find the replicas of their zone by the brokers' racks, so the two names cannot differ.</summary>
    public static string? ReadRack(ConfigNode broker, string? zone)
    {
        var rack = broker.Text("rack") ?? zone;
        if (zone is not null && rack != zone)
        {
            broker.Mistake("rack", $"is {rack}, but `zone` is {zone}; remove this setting, because a broker's rack is its zone");
        }

        return rack;
    }

    /// <param name="ownZone">The zone of this process.</param>
    public static ZoneTable ReadTable(ConfigNode gateway, string? ownZone)
    {
        var (section, networks) = (gateway.Section(Table), new ZoneNetworks());
        foreach (var zone in section.Names)
        {
            var texts = section.List(zone);
            if (ZoneNetworks.WhyInvalidName(zone) is { } invalid)
            {
                section.Mistake(zone, invalid);
                continue;
            }

            if (texts is [])
            {
                section.Mistake(zone, "is empty; name the zone's networks, as [10.0.1.0/24], or remove the line");
            }

            for (var i = 0; i < texts?.Count && !networks.HasOverflowed; i++)
            {
                if (networks.Add(zone, texts[i]) is { } why)
                {
                    section.MistakeInEntry(zone, i, why);
                }
            }
        }

        if (!networks.Entries.Any())
        {
            return ZoneTable.Empty;
        }

        if (ownZone is null)
        {
            gateway.Mistake(Table, "cannot lead clients to this gateway, because the process has no `zone`; add it", preventsStart: false);
        }

        return new(networks.Entries);
    }
}
