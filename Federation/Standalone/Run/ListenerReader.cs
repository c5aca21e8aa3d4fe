using System.Net;
using Federation.Control.Peers;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Run;

/// <summary>
/// Reads the listeners of roles. The process's `bind` and `host` are the defaults for the address that a listener binds to and the host that it advertises.
/// </summary>
internal sealed class ListenerReader
{
    /// <summary>What to write instead of a text that is no local address.</summary>
    public const string BindForm = "write address:port with a port from 1 to 65535, as 0.0.0.0:9092, [::]:9092 or *:9092";

    /// <summary>Listeners that use mutual TLS whenever the machine has a certificate. Only machines of the federation connect to them.</summary>
    private static readonly string[] BetweenMachines = ["link", "peers"];

    private const string ReadSecrets = "everybody on the network could read the passwords and tokens that are sent to";

    /// <summary>Listeners that ask for no credential, with what a client can do there. Only the federation's processes need them.</summary>
    private static readonly Dictionary<string, string> Harms = new(StringComparer.Ordinal)
    {
        ["link"] = "read the records of all tenants",
        ["peers"] = "join the federation, get its secret, and read the records of all tenants",
        ["quota"] = "use up the quotas of all tenants",
    };

    private static readonly string[] ListenerSettings =
        ["bind", "advertise", "security", "certificate", "key", "certificates", "authority", "client-authority", ProxyReader.Switch, ProxyReader.Networks, "advertise-inside"];

    private readonly List<(ConfigNode Section, IPEndPoint Bind, bool IsDefault)> _listeners = [];
    private readonly List<(ConfigNode Section, string Why)> _unprotected = [];
    private readonly bool _hasTls;
    private readonly string _bind;
    private readonly string _host;
    private readonly CertificateReader _certificates;

    /// <param name="tls">The machine's certificate, for listeners without one of their own; null if it has none.</param>
    public ListenerReader(ConfigNode root, TlsFiles? tls)
    {
        (_certificates, _hasTls) = (new CertificateReader(tls), tls is not null);
        _bind = WithBrackets(root.Text("bind") ?? "127.0.0.1");
        if (Address.ParseBind(_bind, 1) is null)
        {
            root.Mistake("bind", $"'{_bind}' is not a local address; write an IP address of this machine, or * for all");
            _bind = "127.0.0.1";
        }

        var local = Address.ParseBind(_bind, 1)!.Address;
        var isLoopback = IPAddress.IsLoopback(local);

        // There are several loopback addresses, as 127.0.0.1 and ::1. A listener on one of them does not accept connections to another one.
        _host = root.Text("host") ?? (isLoopback ? local.ToString() : "127.0.0.1");
        if (Address.Parse(_host.Contains(':', StringComparison.Ordinal) && !_host.StartsWith('[') ? $"[{_host}]" : _host, 1) is not { } host)
        {
            root.Mistake("host", $"'{_host}' is not a host name or an IP address");
            _host = "127.0.0.1";
        }
        else
        {
            _host = host.Host;
            var advertisesLoopback = IsLoopback(_host);
            if (isLoopback && !advertisesLoopback)
            {
                root.Mistake("host", $"is {_host}, but all listeners bind to loopback, so other machines cannot connect; add `bind: \"*\"`");
            }
            else if (!isLoopback && advertisesLoopback)
            {
                root.Mistake("host", $"{(root.Names.Contains("host") ? $"is {_host}" : "is missing")}, but `bind` admits other machines; write the name or address that they use");
            }
        }
    }

    /// <summary>Reads the listeners of a role with a fixed set of listeners, each with its default port.</summary>
    public IReadOnlyList<ListenerOptions> Read(ConfigNode role, params (string Name, int Port)[] known)
    {
        var section = role.Section("listeners");
        return [.. known.Select(listener => Read(section.Section(listener.Name), listener.Name, listener.Port, Secure))];

        ListenerOptions Secure(ConfigNode node, ListenerOptions listener)
        {
            var port = listener.Bind.Port;
            if (!Harms.TryGetValue(listener.Name, out var harm))
            {
                RequireSecurity(node, listener, $"{ReadSecrets} port {port}; write mtls, which needs the files of `fed cert` under `tls`");
            }
            else if (!_hasTls)
            {
                RequireSecurity(
                    node, listener, $"everybody who can connect to port {port} could {harm}; name the files of `fed cert` under `tls`");
            }

            var needsProtection = harm is not null && !IPAddress.IsLoopback(listener.Bind.Address);
            return BetweenMachines.Contains(listener.Name) ? SecureForMachines(node, listener)
                : SecureForServices(node, listener, needsProtection && _hasTls ? ListenerSecurity.Mtls : ListenerSecurity.Open);
        }
    }

    /// <summary>Reads the listeners of the gateway, to which tenants' clients connect.</summary>
    public IReadOnlyList<ListenerOptions> ReadGateway(ConfigNode role) =>
        ReadAny(role, ("clients", 9092), (section, listener) => BehindLoadBalancer(section, SecureForTenants(section, listener)));

    /// <summary>Reads the listeners of the node of the region's cluster, to which only the region's own processes connect.</summary>
    /// <param name="isUsed">Whether this process runs the node.</param>
    public IReadOnlyList<ListenerOptions> ReadBroker(ConfigNode role, bool isUsed) => ReadAny(role, ("internal", 19092), isUsed ? SecureBroker : SecureForMachines);

    /// <summary>Reads the role http. It has a listener with TLS, and one for gRPC, only if a setting names them.</summary>
    public HttpRole ReadHttp(ConfigNode role)
    {
        var section = role.Section("listeners");
        var origins = role.List("origins") ?? [];
        foreach (var origin in origins.Where(static origin => HttpRole.ParseOrigin(origin) is null))
        {
            role.Mistake("origins", $"'{origin}' is not an origin; write a scheme, a host and an optional port, as https://shop.example");
        }

        return new(Read(section.Section("http"), "http", 8080, Forwarded(SecureForPlainHttp)), IfNamed("https", 8443, SecureForHttp))
        {
            Grpc = IfNamed("grpc", 8084, SecureForGrpc),
            IdleTimeout = role.Seconds("idle-timeout") is { Ticks: > 0 } idle ? idle : null,
            Origins = [.. origins.Select(HttpRole.ParseOrigin).OfType<string>()],
            AllowsAnonymous = role.Choice("anonymous", true, ("true", true), ("false", false)),
        };

        ListenerOptions? IfNamed(string name, int port, Func<ConfigNode, ListenerOptions, ListenerOptions> secure) =>
            section.Section(name) is var listener && (section.Names.Contains(name) || listener.Text("bind") is not null)
                ? Read(listener, name, port, Forwarded(secure)) : null;

        static Func<ConfigNode, ListenerOptions, ListenerOptions> Forwarded(Func<ConfigNode, ListenerOptions, ListenerOptions> secure) =>
            (node, listener) => secure(node, listener) with { ProxyNetworks = [.. ProxyReader.ReadNetworks(node)] };
    }

    /// <summary>Adds a mistake for each listener that would be open to other machines, or show them credentials, by default.</summary>
    /// <param name="used">The roles of this process, or the paths of the listeners that it opens.</param>
    public void CheckProtected(IReadOnlyCollection<string> used)
    {
        foreach (var (section, why) in _unprotected)
        {
            if (used.Contains(section.Place) || used.Contains(section.Place.Split('.')[0]))
            {
                section.Mistake("security", $"is missing, so {why}, or write open if your network protects the port");
            }
        }
    }

    /// <summary>Adds a mistake for each listener of the roles that uses the port of another one.</summary>
    public void CheckPorts(IReadOnlySet<string> roles)
    {
        // Listeners with a default port come first, because the file has no line to correct for them.
        var listeners = _listeners.Where(listener => roles.Contains(listener.Section.Place.Split('.')[0])).OrderByDescending(static listener => listener.IsDefault).ToList();
        for (var i = 1; i < listeners.Count; i++)
        {
            var (section, bind, _) = listeners[i];
            var first = listeners.FindIndex(0, i, other => HaveSamePort(other.Bind, bind));
            if (first >= 0)
            {
                section.Mistake("bind", $"uses port {bind.Port}, which {listeners[first].Section.Place} has already; write another port");
            }
        }
    }

    /// <summary>Whether only one of two listeners can be opened, because both use the same port of an address.</summary>
    public static bool HaveSamePort(IPEndPoint one, IPEndPoint other) =>
        one.Port == other.Port && (one.Address.Equals(other.Address) || IsAny(one.Address) || IsAny(other.Address));

    /// <summary>Whether a host is a loopback address, which other machines cannot use to connect to this one.</summary>
    public static bool IsLoopback(string host) => host == "localhost" || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>Puts an IPv6 address into brackets, which <see cref="Address"/> expects also if there is no port. Returns other texts as they are.</summary>
    private static string WithBrackets(string text) =>
        text.Contains(':', StringComparison.Ordinal) && !text.StartsWith('[') && IPAddress.TryParse(text, out _) ? $"[{text}]" : text;

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>The federation's own processes may not reach the load balancer whose address clients get, so the listener can have another address for them.</summary>
    private static ListenerOptions BehindLoadBalancer(ConfigNode section, ListenerOptions listener)
    {
        var inside = listener.Inside;
        if (section.Text("advertise-inside") is { } text && (inside = Address.Parse(text, listener.Bind.Port)) is null)
        {
            section.Mistake("advertise-inside", $"'{text}' is not an address; {Address.Form}");
        }

        return listener with { Inside = inside, Proxy = ProxyReader.Read(section) };
    }

    /// <summary>Reads the listeners of a role with any number of listeners. If the file names none, there is a default one.</summary>
    /// <param name="secure">Reads the settings for encryption and authentication.</param>
    private IReadOnlyList<ListenerOptions> ReadAny(ConfigNode role, (string Name, int Port) first, Func<ConfigNode, ListenerOptions, ListenerOptions> secure)
    {
        var section = role.Section("listeners");

        // A listener's setting directly under `listeners` is indented too little. It is not read here, so it is reported as unknown.
        var names = section.Names.Where(name => !ListenerSettings.Contains(name) || !section.HasValue(name)).ToList();
        return names.Count == 0
            ? [Read(section.Section(first.Name), first.Name, first.Port, secure)]
            : [.. names.Select(name => Read(section.Section(name), name, name == first.Name ? first.Port : 0, secure))];
    }

    /// <param name="secure">Reads the settings for encryption and authentication.</param>
    private ListenerOptions Read(ConfigNode section, string name, int port, Func<ConfigNode, ListenerOptions, ListenerOptions> secure)
    {
        var bindText = section.Text("bind");
        if (bindText is null && port == 0)
        {
            section.Mistake("bind", "is missing: this listener has no default port; write address:port, as *:9093");
            port = 1;
        }

        var bind = Address.ParseBind(bindText ?? _bind, port);
        if (bind is null)
        {
            section.Mistake("bind", $"'{bindText}' is not a local address; {BindForm}");
            bind = new(IPAddress.Loopback, Math.Max(port, 1));
        }
        else if (bindText is not null || port > 1)
        {
            _listeners.Add((section, bind, bindText is null));
        }

        var advertised = new DnsEndPoint(_host, bind.Port);
        if (section.Text("advertise") is { } text)
        {
            if (Address.Parse(text, bind.Port) is { } address)
            {
                advertised = address;
            }
            else
            {
                section.Mistake("advertise", $"'{text}' is not an address; {Address.Form}");
            }
        }

        if (IPAddress.TryParse(advertised.Host, out var ip) && IsAny(ip))
        {
            section.Mistake("advertise", $"is {ip}, to which clients cannot connect; write the name or address at which they reach this machine");
        }

        var listener = secure(section, new ListenerOptions(name, bind, advertised)
        {
            // Other machines cannot use a loopback address, so they get the process's host.
            Inside = IsLoopback(advertised.Host) && !IsLoopback(_host) ? new(_host, bind.Port) : null,
        });
        ProxyReader.Refuse(section);
        return listener;
    }

    /// <summary>A listener to which other machines can connect is open only if its settings say so.</summary>
    /// <param name="why">What would happen, and how to prevent that.</param>
    private void RequireSecurity(ConfigNode section, ListenerOptions listener, string why)
    {
        if (!section.HasText("security") && !IPAddress.IsLoopback(listener.Bind.Address))
        {
            _unprotected.Add((section, why));
        }
    }

    private ListenerOptions SecureForMachines(ConfigNode section, ListenerOptions listener)
    {
        var security = section.Choice("security", ListenerSecurity.Open, ("open", ListenerSecurity.Open), ("mtls", ListenerSecurity.Mtls));
        return security == ListenerSecurity.Open ? listener : listener with { Security = security, Certificate = _certificates.ReadMachine(section, listener.Advertised.Host) };
    }

    /// <summary>
    /// Without `security: mtls`, every client that can connect to a broker can read and write all records. So if other machines can connect, `security` must be set.
    /// </summary>
    private ListenerOptions SecureBroker(ConfigNode section, ListenerOptions listener)
    {
        if (!section.HasText("security") && !IPAddress.IsLoopback(listener.Bind.Address))
        {
            var port = listener.Bind.Port;
            section.Mistake(
                "security",
                $"is missing, so everybody who can connect to port {port} could read and write the records of all tenants; write mtls, or open if your network protects the port. "
                + $"If only this process uses the broker, write `bind: \"127.0.0.1:{port}\"` and `advertise: \"127.0.0.1:{port}\"` instead");
        }

        return SecureForMachines(section, listener);
    }

    private ListenerOptions SecureForServices(ConfigNode section, ListenerOptions listener, ListenerSecurity otherwise)
    {
        var security = section.Choice(
            "security", otherwise, ("open", ListenerSecurity.Open), ("tls", ListenerSecurity.Tls), ("mtls", ListenerSecurity.Mtls));
        if (security == ListenerSecurity.Open)
        {
            return listener;
        }

        // The region's processes trust only the federation's certificates, so the listener cannot have another one.
        var certificate = _certificates.ReadMachine(section, listener.Advertised.Host);
        return listener with { Security = security, Certificate = security == ListenerSecurity.Mtls || certificate is null ? certificate : certificate with { ClientAuthority = null } };
    }

    private ListenerOptions SecureForPlainHttp(ConfigNode section, ListenerOptions listener)
    {
        var port = listener.Bind.Port;
        RequireSecurity(
            section, listener, $"{ReadSecrets} port {port}; add the listener https and write `bind: \"127.0.0.1:{port}\"` here");
        return listener with { Security = section.Choice("security", ListenerSecurity.Open, ("open", ListenerSecurity.Open)) };
    }

    private ListenerOptions SecureForHttp(ConfigNode section, ListenerOptions listener)
    {
        var security = section.Choice("security", ListenerSecurity.Tls, ("tls", ListenerSecurity.Tls), ("mtls", ListenerSecurity.Mtls));
        var certificate = _certificates.Read(section, isEncrypted: true, listener.Advertised.Host);

        // With `tls`, only operators may have certificates: schema clients need none.
        var clientAuthority = CertificateReader.ReadClientAuthority(section, isRequired: security == ListenerSecurity.Mtls, isPossible: true);
        return listener with { Security = security, Certificate = certificate is null ? null : certificate with { ClientAuthority = clientAuthority } };
    }

    private ListenerOptions SecureForGrpc(ConfigNode section, ListenerOptions listener)
    {
        RequireSecurity(section, listener, $"{ReadSecrets} port {listener.Bind.Port}; write tls");
        var security = section.Choice(
            "security",
            ListenerSecurity.Open,
            ("open", ListenerSecurity.Open),
            ("tls", ListenerSecurity.Tls),
            ("mtls", ListenerSecurity.Mtls));
        return WithCertificates(section, listener, security);
    }

    private ListenerOptions SecureForTenants(ConfigNode section, ListenerOptions listener)
    {
        var port = listener.Bind.Port;
        RequireSecurity(section, listener, $"everybody who can connect to port {port} could use records without a credential; write sasl");
        var security = section.Choice(
            "security",
            ListenerSecurity.Open,
            ("open", ListenerSecurity.Open),
            ("tls", ListenerSecurity.Tls),
            ("sasl", ListenerSecurity.Sasl),
            ("sasl-plaintext", ListenerSecurity.SaslPlaintext),
            ("mtls", ListenerSecurity.Mtls));
        listener = WithCertificates(section, listener, security);
        return listener with { Implies = ImpliedTenantsReader.Read(section, listener) };
    }

    private ListenerOptions WithCertificates(ConfigNode section, ListenerOptions listener, ListenerSecurity security)
    {
        var certificate = _certificates.Read(section, security is ListenerSecurity.Tls or ListenerSecurity.Sasl or ListenerSecurity.Mtls, listener.Advertised.Host);
        var clientAuthority = CertificateReader.ReadClientAuthority(section, isRequired: security == ListenerSecurity.Mtls, isPossible: security == ListenerSecurity.Mtls);
        return listener with { Security = security, Certificate = certificate is null ? null : certificate with { ClientAuthority = clientAuthority } };
    }
}
