using System.Collections;
using System.Net;
using Federation.Control.Http;
using Federation.Control.Peers;
using Federation.Core.Regions;
using Federation.Standalone.Regions;
using Kernel;
using Kernel.Ids;
using Protocol.Transport;
using QuotaService.Service.Store;

namespace Federation.Standalone.Run;

/// <summary>
/// Reads the options of a region's process from a configuration file and environment variables. Only the region's name is required; all other settings have
/// defaults. docs/reference/settings.md describes the settings.
/// </summary>
internal sealed class RegionFile
{
    /// <summary>Replaces a region's name that is missing or invalid.</summary>
    internal const string Unnamed = "region";

    /// <summary>The role of a process that only votes on the control ledger.</summary>
    private const string Witness = "witness";

    private static readonly string[] AllRoles = ["broker", "controller", "gateway", "control", "link", "registry", "http", "quota"];

    /// <summary>The roles that a region on Apache Kafka does not have.</summary>
    private static readonly string[] BrokerRoles = ["broker", "controller"];

    // Two voters would be worse than a single control node: the loss of either would make the ledger read-only.
    private const int MinQuorum = 3;
    private readonly ConfigNode _root;
    private readonly ConfigNode _tlsSection;
    private readonly TlsFiles? _tls;
    private readonly ListenerReader _listeners;
    private readonly HashSet<string> _roles;
    private readonly string _region;

    // Whether the region uses Apache Kafka instead of brokers of its own: `cluster: kafka`, with Kafka's brokers under `kafka`.
    private readonly bool _isOnKafka;

    private RegionFile(ConfigNode root)
    {
        _root = root;
        _region = ReadRegion();
        _tlsSection = root.Section("tls");
        _tls = ReadTls(_tlsSection);
        _listeners = new ListenerReader(root, _tls);
        _isOnKafka = root.HasText("cluster") && root.Choice("cluster", true, ("kafka", true));
        _roles = ReadRoles();
    }

    /// <summary>The options from the file, and all mistakes. The options are null if one of these prevents the start.</summary>
    public static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string path, IDictionary environment) => Read(ConfigFile.Read(path, environment));

    public static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(ConfigFile file)
    {
        if (file.Root is not { } root)
        {
            return (null, file.Mistakes);
        }

        var options = ReportingReader.Read(root, new RegionFile(root).Read());
        file.CheckRest();
        return (file.Mistakes.Any(static mistake => mistake.PreventsStart) ? null : options, file.Mistakes);
    }

    /// <summary>Whether the process keeps the feature level of its data.</summary>
    public static bool ReadHold(ConfigNode root) => root.Choice("feature-level", false, ("auto", false), ("hold", true));

    private FederationOptions Read()
    {
        var security = _tls is null ? ListenerSecurity.Open : ListenerSecurity.Mtls;
        var data = ReadDataFolder();
        var folder = Path.Combine(data, _region);
        var zone = ZoneReader.ReadZone(_root);
        var size = SizeReader.Read(_root, ThisProcess.Measure());
        var broker = new BrokerReader(_root.Section("broker"), _listeners, _region, zone, size)
            .Read(data, Has("broker"), Has("controller"));
        var gateway = ReadGateway(zone);
        var linkSection = _root.Section("link");
        var link = _listeners.Read(linkSection, ("link", 18080));
        var compresses = linkSection.Choice("compression", true, ("zstd", true), ("none", false));
        var verifyRate = linkSection.ByteRate("verify-rate", minMebibytes: 1);
        var controlSection = _root.Section("control");
        var operators = controlSection.ExistingFile("operators", static path => _ = new Operators(path, null));
        var adminToken = controlSection.Secret("admin-token");
        var isStandby = controlSection.Choice("standby", false, ("true", true), ("false", false));
        var control = _listeners.Read(controlSection, ("api", 8082), ("peers", 18082));
        var (registry, tenants) = ReadRegistry();
        var http = ReadHttp();
        var quota = _root.Section("quota");
        var store = quota.Secret("store", RedisAddress.HasPassword);
        if (store is not null && RedisAddress.WhyInvalid(store) is { } why)
        {
            quota.Mistake("store", why);
        }

        var quotas = _listeners.Read(quota, ("quota", 8083));
        var cluster = ReadClusterSection();
        var bootstrap = ReadCluster(cluster, broker);
        if (broker.Cluster is { } further)
        {
            broker = broker with { Cluster = further with { Bootstrap = bootstrap } };
        }

        var region = new RegionOptions
        {
            Region = new RegionId(_region),
            Zone = zone,
            Cluster = bootstrap,
            Access = ClusterAccessReader.Read(cluster, Has("broker") && !_isOnKafka, _tls) ?? ReadOwnAccess(broker),
            Brokers = Has("broker") || Has("controller") ? [broker] : [],
            Gateways = Has("gateway") ? [gateway] : [],
            Link = Has("link") ? new(link[0] with { Security = security }) { Compresses = compresses, VerifyRate = verifyRate } : null,
            Control = Has("control") ? new(control[0], control[1] with { Security = security }) : null,
            Registry = Has("registry") ? new(registry, Path.Combine(folder, "registry")) : null,
            Http = Has("http") ? http : null,
            Quotas = Has("quota") ? new(quotas[0], store) : null,
            Metrics = ReadMetrics(),
        };
        var witness = Has(Witness) ? control[1] with { Security = security } : null;

        // The process with the region's first control node has the region's name.
        var name = _root.Text("node") ?? (broker.Cluster is { } own ? $"{own.Name}-{broker.NodeId}"
            : broker.Controllers.Count > 0 && (isStandby || !Has("control")) ? $"{_region}-{broker.NodeId}" : _region);
        if (Has("link") && !Has("control") && name == _region)
        {
            _root.Mistake("roles", $"has link without control, so this process needs a name that differs from the region's; add it, as `node: {_region}-link-1`");
        }

        var listed = _root.Section("control-nodes");
        var controlName = Has("control") && (isStandby || listed.Names.Contains(name)) ? name : _region;
        var controlNodes = ControlNodes.Read(_root, listed, controlName, _tls is null ? "http" : "https", region.Control?.Peers ?? witness);
        if (broker.Cluster is not null)
        {
            CheckFurtherCluster(broker.Cluster.Name, controlNodes.Count);
        }

        if (isStandby)
        {
            CheckStandby(controlSection, name, controlNodes);
        }

        if (witness is not null && (controlNodes.Count < MinQuorum || controlNodes.All(node => node.Key != _region)))
        {
            _root.Mistake("control-nodes", $"needs at least {MinQuorum} nodes for the role witness, with this one; name it {_region}, as in `region`");
        }

        if (Has("control") && operators is null && adminToken is null && new[] { control[0], http.Listener, http.Https }.OfType<ListenerOptions>().Any(static l => !IPAddress.IsLoopback(l.Bind.Address)))
        {
            _root.Mistake("control", "can be reached from other machines and has no operators: name a file, as `control: {operators: operators}`, which `fed operator` writes, "
                + "or set FED_CONTROL_ADMIN_TOKEN");
        }

        if (_tls is not null)
        {
            var hosts = new[] { region.Link?.Listener, region.Control?.Peers, witness }.OfType<ListenerOptions>().Select(static listener => listener.Advertised.Host);
            CertificateReader.CheckMachine(_tlsSection, _tls, hosts.Where(static host => !ListenerReader.IsLoopback(host)).Distinct());
        }

        if (tenants is null)
        {
            CheckOpenRegistry(region);
        }

        _listeners.CheckProtected(Has(Witness) ? ["control.listeners.peers"] : _roles);
        _listeners.CheckPorts(Has("controller") ? _roles.Append("broker").ToHashSet() : _roles);
        CheckMetricsPort(region, witness);
        return new FederationOptions
        {
            DataFolder = data,
            Regions = [region],
            Node = name,
            ControlName = controlName,
            ControlNode = controlNodes.Count < MinQuorum ? ControlNodeOf(controlNodes, controlName) : null,
            OwnControlNode = controlNodes.Find(node => node.Key == controlName).Value,
            ControlQuorum = controlNodes.Count < MinQuorum ? [] : controlNodes,
            Witness = witness,
            HoldsFeatureLevel = ReadHold(_root),
            MaxRoundTrip = ReadRoundTrip(),
            Size = size,
            Tls = _tls,
            OperatorsFile = operators,
            AdminToken = adminToken,
            MetricsNeedOperator = ReadMetricsSecurity(hasOperators: (operators ?? adminToken) is not null),
            SignOn = SignOnReader.Read(
                controlSection, (operators ?? adminToken) is not null || !Has("control"), needsUrl: Has("control") && !Has("http"),
                gateway.Tokens?.Audience),
            TenantsFile = tenants,
        };
    }

    private TimeSpan ReadRoundTrip()
    {
        var text = _root.Text("max-round-trip") ?? $"{RoundTrip.DefaultMs}ms";
        if (Kernel.Durations.TryParse(text, out var ms, out _) && ms is > 0 and <= RoundTrip.MaxMs)
        {
            return TimeSpan.FromMilliseconds(ms);
        }

        _root.Mistake("max-round-trip", $"'{text}' is not possible; write at most {RoundTrip.MaxMs}ms, with a unit, as 600ms");
        return default;
    }

    /// <summary>The certificate files for TLS between machines; null if the file names none.</summary>
    private static TlsFiles? ReadTls(ConfigNode tls)
    {
        var (certificate, key, authority) = (tls.ExistingFile("certificate"), tls.ExistingFile("key"), tls.ExistingFile("authority"));
        if (certificate is null && key is null && authority is null)
        {
            return null;
        }

        foreach (var (name, file) in new[] { ("certificate", certificate), ("key", key), ("authority", authority) })
        {
            if (file is null)
            {
                tls.Mistake(name, "is missing; `fed cert` creates the three files certificate, key and authority");
            }
        }

        return certificate is not null && key is not null && authority is not null ? new(certificate, key, authority) : null;
    }

    private void CheckStandby(ConfigNode control, string name, List<KeyValuePair<string, Uri>> controlNodes)
    {
        if (!Has("control"))
        {
            control.Mistake("standby", "is for a process with the role control; add the roles control and link, or remove the setting");
        }
        else if (name == _region)
        {
            control.Mistake("standby", $"needs a name for this process that differs from the region's; add it, as `node: {_region}-2`");
        }
        else if (controlNodes.Count == 0)
        {
            control.Mistake("standby", "needs the control nodes; add the same `control-nodes` as in all other processes");
        }
        else if (controlNodes.Count < MinQuorum && controlNodes[0].Key == _region)
        {
            control.Mistake(
                "standby", $"cannot take over from {_region}, because only that node keeps the ledger; name at least {MinQuorum} `control-nodes`", preventsStart: false);
        }
    }

    /// <summary>Without a tenants file, the schemas of the tenant demo need no credential, also behind listeners with TLS.</summary>
    private void CheckOpenRegistry(RegionOptions region)
    {
        var registry = region.Registry?.Listener;
        var isChosen = region.Gateways.SelectMany(static gateway => gateway.Listeners).Append(registry)
            .Any(static listener => IsReachable(listener) && listener!.Security == ListenerSecurity.Open);
        if (registry is not null && !isChosen && (IsReachable(registry) || IsReachable(region.Http?.Https)))
        {
            _root.Section("registry").Mistake(
                "tenants",
                "is missing, so everybody who can connect could read and change the schemas of the tenant demo; "
                + """name a file that has { "tenants": [ { "name": "demo" } ] }""");
        }

        static bool IsReachable(ListenerOptions? listener) => listener is not null && !IPAddress.IsLoopback(listener.Bind.Address);
    }

    /// <summary>The other roles would take the cluster of this process for the region's default cluster.</summary>
    private void CheckFurtherCluster(string name, int controlNodes)
    {
        if (!_roles.IsSubsetOf(BrokerRoles))
        {
            _root.Mistake("roles", $"a process of the further cluster {name} runs only its broker; write `roles: [broker]`");
        }

        if (controlNodes == 0)
        {
            _root.Mistake("control-nodes", $"is missing: the brokers of cluster {name} belong to a running federation; add the same `control-nodes` as in its other processes");
        }
    }

    private bool Has(string role) => _roles.Contains(role);

    private string ReadDataFolder()
    {
        var data = ServiceData.Read(_root);
        for (var folder = data; folder is not null; folder = Path.GetDirectoryName(folder))
        {
            if (File.Exists(folder))
            {
                _root.Mistake("data", $"needs a folder, but {folder} is a file; write the path of a folder");
            }
        }

        return data;
    }

    private string ReadRegion()
    {
        var name = _root.Text("region");
        if (name is null)
        {
            _root.Mistake("region", "is missing; write the region's name, as `region: eu-west`");
        }
        else if (!RegionId.IsLegal(name))
        {
            _root.Mistake("region", $"'{name}' is not a region's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter");
        }

        return name is not null && RegionId.IsLegal(name) ? name : Unnamed;
    }

    private HashSet<string> ReadRoles()
    {
        IReadOnlyList<string> roles = _root.List("roles")?.Select(static role => Choice.Find(role, [.. AllRoles, Witness]) ?? role).ToArray()
            ?? (_isOnKafka ? [.. AllRoles.Except(BrokerRoles)] : AllRoles);
        string[] known = [.. AllRoles, Witness];
        foreach (var role in roles.Where(role => !known.Contains(role)))
        {
            var nearest = Spelling.Nearest(role, known);
            _root.Mistake("roles", $"'{role}' is not a role{(nearest is null ? "." : $"; did you mean {nearest}?")} Possible are {string.Join(", ", known)}");
        }

        if (roles.Contains(Witness) && roles.Count > 1)
        {
            _root.Mistake("roles", "witness is for a process that does nothing else; remove it, or the other roles");
        }

        if (roles.Count == 0)
        {
            _root.Mistake("roles", $"is empty; name at least one of {string.Join(", ", AllRoles)}, or remove the line for all of them");
        }

        if (_isOnKafka && roles.FirstOrDefault(static role => BrokerRoles.Contains(role)) is { } own)
        {
            _root.Mistake("roles", $"{own} is for regions with brokers of their own, but `cluster` is kafka; remove the role, or the line `cluster`");
        }

        if (roles.Contains("control") && !roles.Contains("link"))
        {
            _root.Mistake("roles", "has control, which needs link in the same process; add that role");
        }

        return [.. roles];
    }

    private ListenerOptions? ReadMetrics()
    {
        if (_root.Text("metrics") is not { } text)
        {
            return null;
        }

        if (Address.ParseBind(text, defaultPort: 0) is { } bind)
        {
            return new("metrics", bind, new(bind.Address.ToString(), bind.Port));
        }

        _root.Mistake("metrics", $"'{text}' is not a local address; {ListenerReader.BindForm}");
        return null;
    }

    private bool ReadMetricsSecurity(bool hasOperators)
    {
        var needsOperator = _root.Choice("metrics-security", false, ("open", false), ("operators", true));
        if (needsOperator && !hasOperators)
        {
            _root.Mistake("metrics-security", "is operators, but this process has none; name their file in `control.operators`");
        }

        return needsOperator;
    }

    /// <summary>Adds a mistake if `metrics` uses the port of a listener. Otherwise the start would fail without the setting's name.</summary>
    private void CheckMetricsPort(RegionOptions region, ListenerOptions? witness)
    {
        if (region.Metrics is not { } metrics)
        {
            return;
        }

        var listeners = region.Listeners.Where(used => !ReferenceEquals(used.Listener, metrics)).ToList();
        if (witness is not null)
        {
            listeners.Add((witness, "other control nodes"));
        }

        var taken = listeners.FindIndex(used => ListenerReader.HaveSamePort(used.Listener.Bind, metrics.Bind));
        if (taken >= 0)
        {
            _root.Mistake("metrics", $"uses port {metrics.Bind.Port}, which is for {listeners[taken].Use} already; write another port");
        }
    }

    private GatewayRole ReadGateway(string? zone)
    {
        var gateway = _root.Section("gateway");
        var listeners = _listeners.ReadGateway(gateway);
        return new GatewayRole
        {
            Number = gateway.Number("number", 0, 0, 99),
            Listeners = listeners,
            ClientZones = ZoneReader.ReadTable(gateway, zone),
            Tokens = TokenReader.Read(gateway.Section("oauth"), listeners),
            MaxSession = gateway.Seconds("max-session-seconds"),
            MaxConnectionRate = gateway.Rate("max-connection-rate", Gateway.GatewayOptions.DefaultMaxConnectionRate),
        };
    }

    private HttpRole ReadHttp()
    {
        var http = _listeners.ReadHttp(_root.Section("http"));
        if (http.Grpc is null || !Has("http") || Has("gateway"))
        {
            return http;
        }

        _root.Mistake("roles", "lacks gateway, without which http.listeners.grpc has no effect; add the role, or remove the listener", preventsStart: false);
        return http with { Grpc = null };
    }

    private (ListenerOptions Listener, string? Tenants) ReadRegistry()
    {
        var section = _root.Section("registry");
        var tenants = section.ExistingFile("tenants", SchemaTenants.Check);
        return (_listeners.Read(section, ("registry", 8081))[0], tenants);
    }

    /// <summary>The section that names the region's brokers, if this process does not run them.</summary>
    private ConfigNode ReadClusterSection()
    {
        if (_isOnKafka)
        {
            return _root.Section("kafka");
        }

        _root.Refuse("kafka", "has no effect without `cluster: kafka`; add that line, or remove this section");
        return _root.Section("cluster");
    }

    /// <summary>The bootstrap brokers for the region's other parts. By default, the broker in this process.</summary>
    private IReadOnlyList<DnsEndPoint> ReadCluster(ConfigNode cluster, BrokerRole broker)
    {
        var bootstrap = cluster.List("bootstrap");
        if (bootstrap is null)
        {
            if (_isOnKafka)
            {
                _root.Mistake("cluster", "is kafka, but no setting names Kafka's brokers; add them, as `kafka: {bootstrap: [\"kafka-1:9092\"]}`");
            }
            else if (!Has("broker") && _roles.Any(static role => role is not ("controller" or Witness)))
            {
                _root.Mistake("cluster", "is missing: without the role broker, name the region's brokers, as `cluster: {bootstrap: [\"broker-1:19092\"]}`");
            }

            return [broker.Listeners[0].Advertised];
        }

        var brokers = new List<DnsEndPoint>();
        foreach (var text in bootstrap)
        {
            if (Address.Parse(text) is { } address)
            {
                brokers.Add(address);
            }
            else
            {
                cluster.Mistake("bootstrap", $"'{text}' is not an address; {Address.Form}");
            }
        }

        if (bootstrap.Count == 0)
        {
            cluster.Mistake("bootstrap", "is empty; name at least one broker");
        }

        return brokers.Count > 0 ? brokers : [broker.Listeners[0].Advertised];
    }

    /// <summary>How this process connects to the cluster to which its own node belongs; null if the node accepts everybody, or if there is none here.</summary>
    private ClusterAccess? ReadOwnAccess(BrokerRole broker) =>
        (Has("broker") || Has("controller")) && broker.Listeners[0].Security == ListenerSecurity.Mtls && _tls is not null ? ClusterAccessReader.OfMachine(_tls) : null;

    /// <summary>For a single control node: the address of the first one in the file; null if it is this process.</summary>
    private Uri? ControlNodeOf(List<KeyValuePair<string, Uri>> nodes, string controlName) =>
        nodes.Count == 0 || (Has("control") && nodes[0].Key == controlName) ? null : nodes[0].Value;
}
