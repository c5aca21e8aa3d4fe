using System.Net;

namespace Federation.Cli.Machines;

/// <summary>The configuration of a machine of a new federation. Other machines can connect only to listeners with TLS. Pure.</summary>
/// <param name="portOffset">Is added to all ports.</param>
/// <param name="kafka">Null if the region has brokers of its own.</param>
internal sealed class MachineConfig(
    FederationLayout layout, PlannedMachine machine, int portOffset, KafkaSection? kafka, MachineZones zones)
{
    public const string FileName = "region.yaml";
    public const string OperatorsFile = "operators";
    public const string RegistryTenantsFile = "registry-tenants.json";

    /// <summary>Without a tenants file, every client could use the schemas of the tenant demo without a credential.</summary>
    public const string RegistryTenants = """{ "tenants": [ { "name": "demo" } ] }""" + "\n";

    public const int TenantsPort = 9093;
    public const int HttpsPort = 8443;
    public const int GrpcPort = 8084;
    public const int LinkPort = 18080;
    public const int PeersPort = 18082;
    public const int BrokerPort = 19092;
    public const int ApiPort = 8082;
    public const int RegistryPort = 8081;
    public const int QuotaPort = 8083;
    public const int HttpPort = 8080;
    public const int MetricsPort = 9464;

    /// <summary>The highest offset with which all ports exist.</summary>
    public const int MaxPortOffset = IPEndPoint.MaxPort - BrokerPort;

    // The address of the listeners to which other machines connect, and of those to which only this machine does.
    private readonly string _outside = LoopbackOf(machine) ?? (machine.Host.Contains(':', StringComparison.Ordinal) ? "[::]" : "*");
    private readonly string _inside = LoopbackOf(machine) ?? "127.0.0.1";

    private bool IsAlone => machine.Region.Hosts.Count == 1;

    /// <summary>The text of <see cref="FileName"/>. Names are in quotes, because YAML gives some words another meaning.</summary>
    public override string ToString()
    {
        string[] sections = machine.IsWitness ? [Machine(), Control()]
            : machine.HasAllRoles ? [Machine(), Cluster(), Gateway(), Quota(), Control(), Services()]
            : [Machine(), Cluster(), Gateway(), Quota()];
        return string.Join("\n\n", sections).ReplaceLineEndings("\n") + "\n";
    }

    private static string? LoopbackOf(PlannedMachine machine) =>
        FederationLayout.LoopbackOf(machine.Host)?.ToString() is not { } address ? null : address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address;

    private string Machine() => $$"""
        # Machine {{machine.Name}}. `fed run --check` finds mistakes; docs/reference/settings.md explains the settings.
        region: "{{machine.Region.Name}}"{{(zones.Of(machine) is { } zone ? $"\nzone: \"{zone}\"" : "")}}
        node: "{{machine.Name}}"
        roles: [{{(machine.IsWitness ? "witness" : Roles())}}]

        # How other machines reach this one, and on which of its addresses it listens.
        host: "{{machine.Host}}"
        bind: "{{_outside}}"

        # Health and metrics, without TLS. For Prometheus on another machine, write "*:{{MetricsPort + portOffset}}".
        metrics: "{{_inside}}:{{MetricsPort + portOffset}}"

        # Mutual TLS between the machines of the federation. A new certificate needs no restart, but a new authority does.
        tls: { certificate: certificate.pem, key: key.pem, authority: authority.pem }

        # These machines keep the control ledger. Changes need a majority of them. The list is the same on all machines.
        control-nodes:
        {{string.Join('\n', layout.ControlNodes.Select(node => $"  \"{node.Name}\": \"{node.At(PeersPort + portOffset)}\""))}}
        """;

    private string Roles()
    {
        var (broker, others) = machine.HasAllRoles ? ("broker, controller", "gateway, control, link, registry, http, quota")
            : ("broker", "gateway, quota");
        return kafka is null ? $"{broker}, {others}" : others;
    }

    private string Cluster() => kafka?.ToString() ?? Broker();

    private string Broker()
    {
        var controllers = layout.Machines.Where(other => other.Region == machine.Region && other.HasAllRoles).Select(other => $"\"{other.Number}@{other.At(BrokerPort + portOffset)}\"");
        var cluster = IsAlone
            ? "# This is the region's only broker, so topics have one replica."
            : "# Topics have three replicas, and a write with acks=all needs at least two in sync.\n"
                + $"  controllers: [{string.Join(", ", controllers)}]";
        return $"""
            broker:
              id: {machine.Number}
              {cluster}
              listeners:
                internal: {Listener(BrokerPort, "mtls")}
            """;
    }

    private string Gateway() => $"""
        # Kafka clients connect with TLS, and with a credential that `fed tenant create` prints.
        gateway:
          number: {machine.Number - 1}
          listeners:
            tenants: {Listener(TenantsPort, "sasl")}{ClientZones()}
        """;

    private string ClientZones()
    {
        var lines = string.Concat(
            zones.NetworksOf(machine).Select(static zone => $"\n    \"{zone.Key}\": [\"{string.Join("\", \"", zone)}\"]"));
        const string Comment = "# Clients in these networks are served in their own zone. The table is the same in the whole region.";
        return lines.Length == 0 ? "" : $"\n  {Comment}\n  client-zones:{lines}";
    }

    private string Quota() => $"""
        quota:
          # {(IsAlone ? "With several gateways, quotas need a Redis." : "Name the region's Redis on all its machines before you set quotas: the gateways share them through it.")}
          # store: "rediss://:PASSWORD@redis.example:6379"
          listeners:
            quota: {Listener(QuotaPort, "mtls")}
        """;

    private string Control() => machine.IsWitness
        ? $"""
            control:
              listeners:
                peers: {Listener(PeersPort)}
            """
        : $"""
            control:
              standby: {(machine.Number > 1 ? "true" : "false")}
              operators: {OperatorsFile}
              listeners:
                api: {Listener(ApiPort, "mtls")}
                peers: {Listener(PeersPort)}
            """;

    private string Services() => $$"""
        link:
          listeners:
            link: {{Listener(LinkPort)}}

        registry:
          # With this file, schema clients need a credential.
          tenants: {{RegistryTenantsFile}}
          listeners:
            registry: {{Listener(RegistryPort, "mtls")}}

        # Operators, schema clients and applications without a Kafka client connect with TLS. The address without TLS is only for this machine.
        http:
          listeners:
            https: {{Listener(HttpsPort)}}
            grpc: {{Listener(GrpcPort, "tls")}}
            http: { bind: "{{_inside}}:{{HttpPort + portOffset}}" }
        """;

    /// <param name="security">Null for a listener that always has TLS.</param>
    private string Listener(int port, string? security = null) => $"{{ bind: \"{_outside}:{port + portOffset}\"{(security is null ? "" : $", security: {security}")} }}";
}
