using System.Net;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using YamlDotNet.RepresentationModel;

namespace Tests.Unit.Operations;

/// <summary>The chart in deploy/kubernetes, without a cluster. KubernetesTests installs it.</summary>
public sealed class HelmChartTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chart-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("eu-west", 1)]
    [InlineData("us-east", 2)]
    [InlineData("ap-south", 3)]
    public async Task The_pods_of_the_example_regions_have_valid_configurations(string name, int ordinal)
    {
        var release = await HelmRelease.RenderAsync(await File.ReadAllTextAsync(Path.Combine(HelmRelease.Folder, name, "values.yaml")));
        var options = await release.CheckAsync(ordinal, _folder);
        var (pod, region) = ($"{name}-{ordinal}", options.Regions[0]);
        Assert.Equal((name, pod, ordinal, ordinal), (region.Region.Name, options.Node, region.Brokers[0].NodeId, region.Gateways[0].Number));
        Assert.Equal((9, region.Addresses.Peers), (options.ControlQuorum.Count, options.OwnControlNode));
        Assert.Equal($"{pod}.peers.{name}.example", region.Addresses.Link!.Host);
        Assert.Equal(($"{pod}.kafka.{name}.example:9094", $"{pod}.peers.{name}.example:9094"), (region.Addresses.SignIn!.Address, region.Addresses.SignIn.Inside));
        Assert.Equal($"{name}-redis.fed.svc.cluster.local:6379,password=password", region.Quotas!.Store);
        Assert.Equal(["http", "metrics"], region.Listeners.Where(static used => used.Listener.Security == ListenerSecurity.Open).Select(static used => used.Listener.Name));
        Assert.Equal(new Uri($"https://{pod}.{name}.fed.svc.cluster.local:8443"), HttpPart.AddressesOf(region).Http);
        Assert.Equal(new Uri($"https://{pod}.{name}.fed.svc.cluster.local:8084"), region.Http!.Grpc!.Url);
        Assert.NotNull(options.TenantsFile);
        Assert.Empty(release.OfKind("Secret").Concat(release.OfKind("Certificate")).Concat(release.OfKind("ServiceMonitor")));
    }

    [Theory]
    [InlineData("config: {gateway: {client-zones: {az1: [10.0.1.0/24]}}}", "az2", "az2", "az1")]
    [InlineData("config: {kafka: {bootstrap: ['k:1']}}", "az2", null, null)]
    [InlineData("env: [{name: FED_BROKER_RACK, value: r}]", null, "r", null)]
    public async Task A_pod_has_the_zone_of_its_node_unless_a_rack_is_set(string values, string? zone, string? rack, string? ofClient)
    {
        var region = (await (await HelmRelease.RenderAsync(values)).CheckAsync(2, _folder)).Regions[0];
        Assert.Equal((zone, rack), (region.Zone, region.Brokers.SingleOrDefault()?.Rack));
        Assert.Equal(ofClient, region.Gateways[0].ClientZones.Find(IPAddress.Parse("10.0.1.7")));
    }

    [Theory]
    [InlineData("{}", true)]
    [InlineData("metricsSecurity: null", true)]
    [InlineData("{metricsSecurity: open, serviceMonitor: {enabled: true}}", false)]
    public async Task Other_pods_need_a_token_for_the_metrics(string values, bool needsToken) =>
        Assert.Equal(needsToken, (await (await HelmRelease.RenderAsync(values)).CheckAsync(1, _folder)).MetricsNeedOperator);

    [Fact]
    public async Task A_pod_has_the_identity_provider_with_the_secret_of_its_client()
    {
        var release = await HelmRelease.RenderAsync("""
            config:
              control:
                sign-on:
                  console-url: https://eu.invalid
                  providers: {company: {issuer: "https://login.invalid", client-id: federation}}
            secretVariables: {FED_CONTROL_SIGN_ON_PROVIDERS_COMPANY_CLIENT_SECRET: {name: sign-on, key: secret}}
            """);
        var signOn = (await release.CheckAsync(1, _folder)).SignOn;
        Assert.Equal(("eu.invalid", "secret"), (signOn.ConsoleUrl!.Host, Assert.Single(signOn.Providers).Client!.Secret));
    }

    [Fact]
    public async Task The_example_of_Apache_Kafka_runs_no_broker()
    {
        var release = await HelmRelease.RenderAsync(await File.ReadAllTextAsync(Path.Combine(HelmRelease.Folder, "eu-west", "kafka.yaml")));
        var region = (await release.CheckAsync(2, _folder)).Regions[0];
        Assert.Empty(region.Brokers);
        Assert.Equal(("kafka-1.example", "password", 2), (region.Cluster[0].Host, region.Access!.Password, region.Gateways[0].Number));
    }

    [Fact]
    public async Task The_example_of_tiered_storage_names_a_bucket_and_its_credential()
    {
        var release = await HelmRelease.RenderAsync(await File.ReadAllTextAsync(Path.Combine(HelmRelease.Folder, "eu-west", "tiering.yaml")));
        var bucket = Assert.IsType<Broker.Stores.BucketLocation>((await release.CheckAsync(1, _folder)).Regions[0].Brokers[0].Tiering!.Store);
        Assert.Equal(("records-eu-west", "dummy"), (bucket.Bucket, bucket.Credential!().SecretKey));
    }

    [Theory]
    [InlineData("{}", "4096Mi")]
    [InlineData("{requests: {memory: 16Gi}}", "32768Mi")]
    [InlineData("{requests: {memory: 1.5G}, limits: {cpu: 2}}", "2862Mi")]
    [InlineData("{requests: {memory: 8589934592}}", "16384Mi")]
    [InlineData("{requests: {memory: 100Mi}}", "2048Mi")]
    [InlineData("{limits: {memory: 3Gi}}", "3Gi")]
    public async Task A_pod_has_a_memory_limit_above_its_request(string resources, string limit)
    {
        var release = await HelmRelease.RenderAsync($"resources: {resources}");
        Assert.Equal(limit, (string?)release.Pod["spec"]["containers"][0]["resources"]["limits"]["memory"]);
    }

    [Fact]
    public async Task The_example_witness_is_one_of_seven_voters()
    {
        var release = await HelmRelease.RenderAsync(await File.ReadAllTextAsync(Path.Combine(HelmRelease.Folder, "witness", "values.yaml")));
        var options = await release.CheckAsync(1, _folder);
        Assert.Equal((7, options.Witness!.Url), (options.ControlQuorum.Count, options.OwnControlNode));
        Assert.Empty(release.OfKind("Deployment"));
    }

    [Fact]
    public async Task A_changed_setting_restarts_the_pods_and_a_further_pod_does_not()
    {
        var (usual, larger) = (await HelmRelease.RenderAsync("{}"), await HelmRelease.RenderAsync("replicas: 4"));
        Assert.Equal(usual.Pod.ToString(), larger.Pod.ToString());
        var fourth = await larger.CheckAsync(4, _folder);
        Assert.Equal((false, 3), (fourth.Regions[0].Brokers[0].IsController, fourth.ControlQuorum.Count));

        var changed = await HelmRelease.RenderAsync("config: {broker: {rack: r, properties: {log.retention.bytes: 10000000000}}}");
        Assert.NotEqual((string?)usual.Pod["metadata"]["annotations"]["checksum/config"], (string?)changed.Pod["metadata"]["annotations"]["checksum/config"]);
        var broker = (await changed.CheckAsync(1, _folder)).Regions[0].Brokers[0];
        Assert.Equal(("10000000000", "r", 3), (broker.Properties["log.retention.bytes"], broker.Rack, broker.Controllers.Count));
    }

    [Theory]
    [InlineData("eu-west")]
    [InlineData("witness")]
    public async Task The_pods_can_hold_the_feature_level(string name)
    {
        var example = await File.ReadAllTextAsync(Path.Combine(HelmRelease.Folder, name, "values.yaml"));
        var release = await HelmRelease.RenderAsync($"{example}\nconfig: {{feature-level: hold}}");
        Assert.True((await release.CheckAsync(1, _folder)).HoldsFeatureLevel);
    }

    [Fact]
    public async Task In_maintenance_a_pod_runs_no_server_and_is_not_restarted_for_that()
    {
        var usual = (YamlMappingNode)(await HelmRelease.RenderAsync("{}")).Pod["spec"]["containers"][0];
        var idle = (YamlMappingNode)(await HelmRelease.RenderAsync("maintenance: true")).Pod["spec"]["containers"][0];
        Assert.Equal(["args", "livenessProbe"], usual.Except(idle).Select(static field => (string?)field.Key));
        Assert.Equal(["command"], idle.Except(usual).Select(static field => (string?)field.Key));
    }

    [Fact]
    public async Task With_node_ports_each_gateway_advertises_the_port_of_its_Service()
    {
        var release = await HelmRelease.RenderAsync("""
            external: {type: NodePort, domain: 192.0.2.1, port: 31090, proxyProtocol: true, proxyNetworks: [192.0.2.0/24]}
            redis: {enabled: false}
            secretVariables: {FED_QUOTA_STORE: {name: mine, key: redis.example}}
            """);
        var region = (await release.CheckAsync(2, _folder)).Regions[0];
        var service = release.OfKind("Service").Single(static service => (string?)service["metadata"]["name"] == "eu-external-2")["spec"];
        Assert.Equal("192.0.2.1:31092", region.Addresses.SignIn!.Address);
        Assert.Equal(("eu-2", "31092"), ((string?)service["selector"]["statefulset.kubernetes.io/pod-name"], (string?)service["ports"][0]["nodePort"]));
        Assert.Equal([IPNetwork.Parse("192.0.2.0/24")], region.Gateways[0].Listeners[0].Proxy!.Networks);
        Assert.Equal("redis.example", region.Quotas!.Store);
        Assert.Empty(release.OfKind("Deployment"));
    }

    [Fact]
    public async Task Resources_of_other_projects_are_rendered_on_request()
    {
        var release = await HelmRelease.RenderAsync("""
            external: {type: TLSRoute, domain: kafka.example, port: 443, parentRefs: [{name: edge}]}
            tls: {issuer: {name: federation, kind: ClusterIssuer}}
            serviceMonitor: {enabled: true, tokenSecret: viewer}
            """);
        Assert.Equal(
            ["bootstrap.kafka.example", "eu-1.kafka.example", "eu-2.kafka.example", "eu-3.kafka.example"],
            release.OfKind("TLSRoute").Select(static route => (string)route["spec"]["hostnames"][0]!).Order(StringComparer.Ordinal));
        Assert.Equal(
            ["*.eu.fed.svc.cluster.local", "eu-bootstrap.fed.svc.cluster.local", "*.kafka.example"],
            ((YamlSequenceNode)Assert.Single(release.OfKind("Certificate"))["spec"]["dnsNames"]).Select(static name => name.ToString()));
        var scraped = Assert.Single(release.OfKind("ServiceMonitor"))["spec"]["endpoints"][0];
        Assert.Equal(("metrics", "viewer"), ((string?)scraped["port"], (string?)scraped["authorization"]["credentials"]["name"]));
        Assert.DoesNotContain("fed cert", release.Notes, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_schema_refuses_wrong_values()
    {
        var run = await HelmRelease.TryAsync("""
            region: EU_West
            replicas: 2
            replica: 3
            controlNodes: [{region: eu, votes: 4}]
            image: {pullPolicy: Sometimes}
            config: {gatway: {}, control: {admin-token: secret}}
            secretVariables: {password: {name: a, key: b}}
            external: {type: Ingress, proxyNetworks: [10.0.0.300/8]}
            storage: {size: 10GB}
            resources: {requests: {memory: much}}
            """);
        Assert.NotEqual(0, run.Code);
        string[] named = ["region", "replicas", "replica'", "votes", "pullPolicy", "gatway", "admin-token", "password", "type", "proxyNetworks", "size", "memory"];
        Assert.All(named, name => Assert.Contains(name, run.Errors, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("controlNodes: [{region: eu}, {region: us}]", "two regions need a witness")]
    [InlineData("controlNodes: [{region: eu}, {region: us}, {region: us}]", "names us twice")]
    [InlineData("controlNodes: [{region: eu}, {region: us, votes: 2}]", "gives eu most of the votes")]
    [InlineData("{controlNodes: [{region: eu}], peers: {domain: eu.example}}", "the same as in peers.domain")]
    [InlineData("image: {repository: 'registry.example:5000/federation:1.0'}", "write the tag in image.tag")]
    [InlineData("config: {kafka: {bootstrap: ['a:1'], password: hunter2}}", "FED_KAFKA_PASSWORD")]
    [InlineData("config: {kafka: {bootstrap: ['a:1']}, broker: {rack: a}}", "excludes config.broker")]
    [InlineData("config: {kafka: {user: a}}", "bootstrap")]
    [InlineData("serviceMonitor: {enabled: true}", "serviceMonitor.tokenSecret is missing")]
    [InlineData("external: {type: LoadBalancer, domain: kafka.example, proxyProtocol: true}", "external.proxyNetworks is empty")]
    [InlineData("witness: true", "must name the witness eu")]
    [InlineData("redis: {enabled: false}", "name the Redis")]
    [InlineData("{redis: {enabled: false}, config: {quota: {store: 'redis://a:b@redis.example'}}}", "has a password")]
    [InlineData("config: {broker: {tiering: {bucket: records, secret-key: hunter2}}}", "FED_BROKER_TIERING_SECRET_KEY")]
    [InlineData("config: {broker: {tiering: {folder: /data}}}", "use a bucket")]
    [InlineData("config: {events: {rabbitmq: 'amqps://a:b@rabbitmq.example'}}", "FED_EVENTS_RABBITMQ")]
    [InlineData("external: {type: LoadBalancer, domain: kafka.example, proxyProtocol: true, proxyNetworks: [10.0.0.0/8, 10.1.2.3/8]}", "has 10.1.2.3/8")]
    [InlineData("external: {type: LoadBalancer, domain: 192.0.2.1}", "only for the type NodePort")]
    [InlineData("external: {type: LoadBalancer}", "external.domain")]
    [InlineData("external: {type: NodePort, domain: nodes.example}", "multiple of 10")]
    [InlineData("external: {type: TLSRoute, domain: kafka.example}", "external.parentRefs")]
    public async Task Values_that_do_not_fit_together_are_refused(string values, string reason)
    {
        var run = await HelmRelease.TryAsync(values);
        Assert.NotEqual(0, run.Code);
        Assert.Contains(reason, run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void The_chart_has_the_version_of_the_program()
    {
        var version = typeof(RegionOptions).Assembly.GetName().Version!.ToString(3);
        Assert.Contains($"\nversion: {version}\nappVersion: {version}\n", File.ReadAllText(Path.Combine(HelmRelease.Folder, "federation", "Chart.yaml")), StringComparison.Ordinal);
    }
}
