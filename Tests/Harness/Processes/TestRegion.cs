using System.Text.Json.Nodes;
using Protocol.Wire.Messages;

namespace Tests.Harness;

/// <summary>The machines of one region of a <see cref="TestFederation"/>, and the configuration of each.</summary>
internal sealed class TestRegion
{
    private readonly TestFederation _federation;
    private readonly string? _cluster;

    internal TestRegion(TestFederation federation, string folder, RegionPlan plan)
    {
        (_federation, _cluster, Name) = (federation, plan.Cluster, plan.Name);
        var further = plan.FurtherClusters.SelectMany(static cluster => Enumerable.Repeat<(string Roles, string? Cluster)>(("broker", cluster.Name), cluster.Brokers));
        Machines = [.. plan.Machines.Select(static roles => (Roles: roles, Cluster: (string?)null)).Concat(further)
            .Select((machine, i) => new Machine(folder, plan.Name, i + 1, machine.Roles, Describe) { Cluster = machine.Cluster })];
    }

    public string Name { get; }

    public IReadOnlyList<Machine> Machines { get; }

    /// <summary>`bootstrap.servers` of the tenant demo: all gateways.</summary>
    public string Bootstrap => Addresses("gateway", ListenerKind.Clients);

    /// <summary>`bootstrap.servers` for clients with a credential: all gateways.</summary>
    public string TenantBootstrap => Addresses("gateway", ListenerKind.Tenants);

    /// <summary>The addresses of the brokers themselves.</summary>
    public string Brokers => _cluster ?? Addresses("broker", ListenerKind.Broker);

    /// <summary>The HTTP address of the first machine that has one and runs.</summary>
    public string Url => (With("http").FirstOrDefault(static machine => machine.IsRunning) ?? With("http")[0]).Url;

    /// <summary>A machine by its number, from 1.</summary>
    public Machine this[int number] => Machines[number - 1];

    /// <summary>The machines that have a role, without those of further clusters.</summary>
    public IReadOnlyList<Machine> With(string role) => [.. Machines.Where(machine => machine.Cluster is null && machine.Has(role))];

    /// <summary>The machines of a further cluster.</summary>
    public IReadOnlyList<Machine> Of(string cluster) => [.. Machines.Where(machine => machine.Cluster == cluster)];

    /// <summary>Starts the machines that do not run. Returns when they are ready, and clients see all gateways.</summary>
    public async Task StartAsync()
    {
        // Brokers wait for their controllers, so all start at the same time.
        await Task.WhenAll(Machines.Where(static machine => !machine.IsRunning).Select(static machine => machine.StartAsync()).ToList());
        await UntilGatewaysAgreeAsync();
    }

    /// <summary>kill -9 of all machines.</summary>
    public Task KillAsync() => Task.WhenAll(Machines.Select(static machine => machine.KillAsync()));

    /// <summary>Waits until each running gateway lists the running gateways in its metadata, and no others.</summary>
    public Task UntilGatewaysAgreeAsync()
    {
        var running = With("gateway").Where(static machine => machine.IsRunning).Select(static machine => machine.Port(ListenerKind.Clients)).ToHashSet();
        return Wait.UntilAsync(
            async () =>
            {
                var answers = await Task.WhenAll(running.Select(static port => Ask.OnceAsync<MetadataRequest, MetadataResponse>("127.0.0.1", port, new() { Topics = [] }, 12)));
                return Array.TrueForAll(answers, answer => answer is not null && running.SetEquals(answer.Brokers.Select(static broker => broker.Port)));
            },
            () => $"clients do not see the {running.Count} running gateways of {Name}:\n{_federation.Output}");
    }

    private static JsonArray List(IEnumerable<string> items) => [.. items.Select(static item => (JsonNode)item)];

    private string Addresses(string role, ListenerKind listener) => string.Join(',', With(role).Select(machine => machine.Address(listener)));

    private IEnumerable<(string Path, JsonNode? Value)> Describe(Machine machine)
    {
        List<(string Path, JsonNode? Value)> settings =
        [
            ("region", Name),
            ("node", machine.Name),
            ("data", machine.DataFolder),
            ("roles", List(machine.Roles)),
            ("metrics", machine.Address(ListenerKind.Metrics)),
            ("control-nodes", _federation.ControlNodes()),
            ("gateway.number", With("gateway").Count(other => other.Number < machine.Number)),
            ("gateway.listeners.clients.bind", machine.Address(ListenerKind.Clients)),
            ("gateway.listeners.tenants.bind", machine.Address(ListenerKind.Tenants)),
            ("gateway.listeners.tenants.security", _federation.Certificates is null ? "sasl-plaintext" : "sasl"),
            ("http.listeners.http.bind", machine.Address(ListenerKind.Http)),
            ("control.listeners.peers.bind", machine.Address(ListenerKind.Peers)),
            ("control.listeners.api.bind", machine.Address(ListenerKind.Api)),
            ("broker.listeners.internal.bind", machine.Address(ListenerKind.Broker)),
            ("link.listeners.link.bind", machine.Address(ListenerKind.Link)),
            ("registry.listeners.registry.bind", machine.Address(ListenerKind.Registry)),
            ("quota.listeners.quota.bind", machine.Address(ListenerKind.Quota)),
        ];
        if (_federation.Certificates is { } folder)
        {
            settings.AddRange(((string[])["certificate", "key", "authority"]).Select(name => ($"tls.{name}", (JsonNode?)Path.Combine(folder, $"{name}.pem"))));
        }

        if (machine.Network is { } network)
        {
            network.LinkPort = machine.Port(ListenerKind.Link);
            settings.Add(("link.listeners.link.advertise", $"127.0.0.1:{network.Port}"));
        }

        if (machine.Cluster is not null)
        {
            settings.Add(("broker.cluster", machine.Cluster));
        }

        var controllers = machine.Cluster is { } further ? Of(further) : With("controller") is [_, ..] separate ? separate : With("broker");
        if (!machine.Has("broker") && !machine.Has("controller"))
        {
            settings.Add(("cluster.bootstrap", List(Brokers.Split(','))));
        }
        else if (controllers.Count > 1)
        {
            settings.Add(("broker.id", machine.Number));
            settings.Add(("broker.controllers", List(controllers.Select(static other => $"{other.Number}@{other.Address(ListenerKind.Broker)}"))));
        }

        return settings;
    }
}
