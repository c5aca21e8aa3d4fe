using System.Net;
using Federation.Standalone.Regions;
using Kernel.Ids;

namespace Federation.Standalone.Run;

/// <summary>Reads the addresses of all regions' control nodes.</summary>
internal static class ControlNodes
{
    private const int DefaultPort = 18082;

    /// <summary>The control nodes in the file's order. Each has the name of its region, or that of its process.</summary>
    /// <param name="nodes">The section `control-nodes`.</param>
    /// <param name="region">The name that this process has among them.</param>
    /// <param name="own">This process's listener for other control nodes; null if it has no control node.</param>
    public static List<KeyValuePair<string, Uri>> Read(ConfigNode root, ConfigNode nodes, string region, string scheme, ListenerOptions? own)
    {
        var addresses = new List<KeyValuePair<string, Uri>>();
        foreach (var node in nodes.Names)
        {
            if (!RegionId.IsLegal(node))
            {
                nodes.Mistake(node, "is not a region's name; write the address of each region's control node, as `eu-west: eu-west.example:18082`");
            }

            if (nodes.Text(node) is not { } text)
            {
                continue;
            }

            if (Address.Parse(text, DefaultPort) is not { } parsed)
            {
                nodes.Mistake(node, $"'{text}' is not an address; {Address.Form}");
                continue;
            }

            var address = UriOf(scheme, parsed);
            if (addresses.Find(known => known.Value == address).Key is { } other)
            {
                nodes.Mistake(node, $"has the same address as {other}; write the address of its own control node", preventsStart: false);
            }

            addresses.Add(new(node, address));
        }

        if (own is null && nodes.Names.Count == 0)
        {
            root.Mistake("control-nodes", "is missing: without the role control, name the control nodes, as `control-nodes: {eu-west: eu-west.example:18082}`");
        }

        var here = own is null || region == RegionFile.Unnamed ? [] : addresses.FindAll(known => known.Value == UriOf(scheme, own.Inside ?? own.Advertised));
        if (here.Count > 0 && here.TrueForAll(known => known.Key != region))
        {
            nodes.Mistake(
                here[0].Key,
                nodes.Names.Contains(region)
                    ? $"is the address of this machine, but `region` is {region}; write {here[0].Key} there, or correct the address"
                    : $"is the address of this region, which is named {region}; write the same name in both places",
                preventsStart: false);
        }

        if (addresses.Count > 2 && addresses.Count % 2 == 0)
        {
            root.Mistake(
                "control-nodes",
                $"has {addresses.Count} regions: they tolerate the loss of {(addresses.Count / 2) - 1}, as {addresses.Count - 1} do; remove one, which then follows the others",
                preventsStart: false);
        }

        return addresses;
    }

    private static Uri UriOf(string scheme, DnsEndPoint address) => new UriBuilder(scheme, address.Host, address.Port).Uri;
}
