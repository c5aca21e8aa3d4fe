using System.Net;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads whether a listener accepts the PROXY protocol, and from which networks.</summary>
internal static class ProxyReader
{
    public const string Switch = "proxy-protocol";
    public const string Networks = "proxy-networks";

    /// <summary>Null if the listener does not accept the protocol.</summary>
    public static ProxyProtocol? Read(ConfigNode listener)
    {
        var isOn = listener.Choice(Switch, false, ("true", true), ("false", false));
        var texts = listener.List(Networks);
        if (texts is not null && !isOn)
        {
            listener.Mistake(Networks, $"has no effect without `{Switch}: true`; add that, or remove the line");
        }
        else if (isOn && texts is null or [])
        {
            listener.Mistake(
                Networks,
                $"{(texts is null ? "is missing" : "is empty")}; name the networks of the load balancers, as [10.0.0.0/24]. "
                + "Every client in them can choose the address that ACLs see");
        }

        var networks = ReadNetworks(listener);
        return isOn ? new() { Networks = networks } : null;
    }

    /// <summary>The networks that a listener names. A listener for HTTP or gRPC trusts X-Forwarded-For only from them.</summary>
    public static List<IPNetwork> ReadNetworks(ConfigNode listener)
    {
        var networks = new List<IPNetwork>();
        foreach (var text in listener.List(Networks) ?? [])
        {
            if (Kernel.Networks.Parse(text) is { } network)
            {
                networks.Add(network);
            }
            else
            {
                listener.Mistake(Networks, $"'{text}' is not a network; {Kernel.Networks.Form}");
            }
        }

        return networks;
    }

    /// <summary>Adds a mistake for each of the settings that a listener without the protocol has.</summary>
    public static void Refuse(ConfigNode listener)
    {
        foreach (var name in new[] { Switch, Networks }.Where(name => !listener.Has(name)))
        {
            listener.Refuse(name, "is only for the gateway's Kafka listeners; remove the line, and let the load balancer connect to this port without the PROXY protocol");
        }
    }
}
