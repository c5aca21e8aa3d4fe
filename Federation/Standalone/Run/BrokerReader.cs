using System.Globalization;
using System.Net;
using Broker.Node;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Run;

/// <summary>Reads `broker`: this process's node of one of the region's clusters, which is a broker, a controller, or both.</summary>
/// <param name="region">The region's name. It is also the name of the default cluster, and a cluster's name is its id if the file names none.</param>
internal sealed class BrokerReader(ConfigNode broker, ListenerReader listeners, string region, string? zone, Kernel.ProcessSize size)
{
    /// <param name="data">The data folder of the process.</param>
    /// <param name="isBroker">Whether this process has the role broker.</param>
    /// <param name="isController">Whether this process has the role controller.</param>
    public BrokerRole Read(string data, bool isBroker, bool isController)
    {
        var id = broker.Number("id", 1, 0, int.MaxValue - 1);
        var own = listeners.ReadBroker(broker, isBroker || isController);
        var controllers = ReadControllers();
        var further = ReadCluster(isBroker || isController);
        if (isBroker || isController)
        {
            CheckControllers(id, own, controllers, isOnlyController: !isBroker);
        }

        var section = broker.Section("properties");
        var properties = BrokerProperties.Read(section, isUsed: isBroker || isController, isAlone: controllers.Count == 0);
        SizeReader.CheckProperties(section, properties, size.Machine);
        var (tiering, hasStore) = TieringReader.Read(broker.Section("tiering"), isBroker);
        if (isBroker && Kernel.Choice.Find(properties.GetValueOrDefault(TieringReader.SystemProperty), "true", "false") is { } word && (word == "true") != hasStore)
        {
            section.Mistake(TieringReader.SystemProperty, $"is {word}, but a broker has tiered storage if `broker.tiering` names a store; remove this line", preventsStart: false);
        }

        return new BrokerRole
        {
            NodeId = id,
            Cluster = further is null ? null : new(further, [own[0].Advertised]),
            DataFolder = further is null ? Path.Combine(data, region) : FurtherCluster.FolderIn(data, further),
            ClusterId = broker.Text("cluster-id") ?? further ?? (controllers.Count > 0 ? region : null),
            Controllers = controllers,
            IsOnlyController = !isBroker,
            Rack = ZoneReader.ReadRack(broker, zone),
            Flush = broker.Choice("flush", FlushMode.Batch, ("batch", FlushMode.Batch), ("os", FlushMode.Os)),
            Properties = hasStore && !isBroker ? new Dictionary<string, string>(properties, StringComparer.Ordinal) { [TieringReader.SystemProperty] = "true" } : properties,
            Tiering = tiering,
            Listeners = own,
        };
    }

    /// <summary>The name of a further cluster; null for the default cluster.</summary>
    private string? ReadCluster(bool isUsed)
    {
        var name = broker.Text("cluster");
        var why = name is null || name == region ? null
            : !Kernel.Ids.RegionId.IsLegal(name) ? $"'{name}' is not a cluster's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter"
            : !isUsed ? "has no effect without the role broker or controller; `fed cluster add` tells the other processes about a cluster"
            : null;
        if (why is not null)
        {
            broker.Mistake("cluster", why);
        }

        return why is null && name != region ? name : null;
    }

    private List<(int NodeId, DnsEndPoint Address)> ReadControllers()
    {
        var controllers = new List<(int NodeId, DnsEndPoint Address)>();
        foreach (var text in broker.List("controllers") ?? [])
        {
            var at = text.IndexOf('@', StringComparison.Ordinal);
            if (at < 1 || !int.TryParse(text.AsSpan(0, at), NumberStyles.None, CultureInfo.InvariantCulture, out var id) || Address.Parse(text[(at + 1)..]) is not { } address)
            {
                broker.Mistake("controllers", $"'{text}' is not a controller; write id@host:port, as 1@broker-1.example:19092");
            }
            else if (controllers.Exists(known => known.NodeId == id || IsSame(known.Address, address)))
            {
                broker.Mistake("controllers", $"'{text}' has the id or the address of another one; each controller has its own");
            }
            else
            {
                controllers.Add((id, address));
            }
        }

        return controllers;
    }

    private void CheckControllers(int id, IReadOnlyList<ListenerOptions> own, List<(int NodeId, DnsEndPoint Address)> controllers, bool isOnlyController)
    {
        var self = controllers.Find(controller => controller.NodeId == id).Address;
        if (self is null && isOnlyController)
        {
            broker.Mistake("controllers", $"does not name {id}, the `id` of this process, which has the role controller without broker; add it as {id}@{own[0].Address}");
        }

        // The usual reason is a file that was copied from another machine: two nodes would have the same id.
        if (self is not null && !own.Any(listener => IsSame(listener.Advertised, self) || (listener.Inside is { } inside && IsSame(inside, self))))
        {
            broker.Mistake("controllers", $"says that {id} is at {self.Host}:{self.Port}, but this process has that `id` and is at {own[0].Address}; correct one of them");
        }

        if (controllers.Count > 0 && controllers.Count % 2 == 0)
        {
            broker.Mistake("controllers", $"names {controllers.Count}, which tolerate no more failures than {controllers.Count - 1} would; name an odd number", preventsStart: false);
        }
    }

    private static bool IsSame(DnsEndPoint one, DnsEndPoint other) => one.Port == other.Port && string.Equals(one.Host, other.Host, StringComparison.OrdinalIgnoreCase);
}
