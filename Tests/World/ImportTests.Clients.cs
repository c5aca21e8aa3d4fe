using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Tests.Unit.Transport;
using Xunit;

namespace Tests.World;

/// <content>The cluster's applications keep their user names, passwords, certificates and schema ids.</content>
public sealed partial class ImportTests
{
    private const string Subject = "CN=till,OU=Shops,O=Acme";
    private readonly TestAuthority _company = new();
    private readonly Dictionary<(string Machine, string Security), int> _listeners = [];
    private TlsCertificateFiles _till = null!;

    private string ServerFile(string name) => Path.Combine(_folder, "certs", "127.0.0.1", $"{name}.pem");

    private async Task AddListenersAsync(TestFederation federation)
    {
        await Run.AsyncOk("dotnet", [Run.Fed, "cert", "127.0.0.1", "--out", Path.Combine(_folder, "certs"), "--also", "localhost"]);
        var authority = _company.Issue("Acme", issuer: null, isCa: true);
        _till = _company.Write(_company.Issue(Subject["CN=".Length..], authority));
        foreach (var machine in federation.Machines)
        {
            foreach (var security in (string[])["open", "sasl-plaintext", "mtls", "sasl"])
            {
                void Set(string name, JsonNode value) => machine.Settings[$"gateway.listeners.{security}.{name}"] = value;
                Set("bind", $"127.0.0.1:{_listeners[(machine.Name, security)] = Ports.Free()}");
                Set("security", security);
                Set(security == "sasl" ? "tenant-hosts.legacy" : "tenant", security == "sasl" ? new JsonArray("localhost") : "legacy");
                if (security is "sasl" or "mtls")
                {
                    Set("certificate", ServerFile("certificate"));
                    Set("key", ServerFile("key"));
                    Set("authority", ServerFile("authority"));
                }
            }

            machine.Settings["gateway.listeners.mtls.client-authority"] = _company.Write(authority).Certificate;
        }
    }

    private async Task ChangeOnlyTheAddressAsync(TestFederation federation)
    {
        Task<string> FedAsync(params string[] words) => federation.FedAsync("us", [.. words, "--tenant", "legacy"]);
        var file = Path.Combine(_folder, "passwords.txt");
        await File.WriteAllTextAsync(file, "billing=billing-secret\nnew=new-secret\n");
        await FedAsync("credential", "import", "--file", file);
        await FedAsync("credential", "create", "till", "--principal", Subject);
        await FedAsync("credential", "create", "ANONYMOUS");
        await FedAsync("acl", "add", "--principal", "*", "--operation", "write", "--topic", "orders");
        await FedAsync("credential", "import", "--from-cluster");
        Assert.DoesNotContain("-secret", await FedAsync("audit"), StringComparison.Ordinal);

        // The cluster checks the first two.
        var other = (await federation.NewTenantAsync("eu")).Credential;
        await RefusedAsync("reports", "wrong", BrokerAccess.ScramSha512);
        await RefusedAsync("shop", "wrong", BrokerAccess.Plain);
        await RefusedAsync(other.Username, other.Password, BrokerAccess.ScramSha512);
        var offset = 3;
        foreach (var region in (string[])["us", "eu"])
        {
            foreach (var (security, client) in Applications())
            {
                var host = security == "sasl" ? "localhost" : "127.0.0.1";
                string[] gateways = [.. federation[region].Machines.Select(machine => $"{host}:{_listeners[(machine.Name, security)]}")];
                var config = new ProducerConfig(client) { BootstrapServers = gateways[^1], BrokerAddressFamily = BrokerAddressFamily.V4 };
                using var producer = new ProducerBuilder<Null, string>(config).Build();
                Assert.Equal(offset++, (await producer.ProduceAsync(Orders, new() { Value = "x" })).Offset.Value);
                using var admin = new DependentAdminClientBuilder(producer.Handle).Build();
                IEnumerable<string> Listed() => admin.GetMetadata(Wait.Limit).Brokers.Select(static one => $"{one.Host}:{one.Port}");
                await Wait.UntilClientSeesAsync(() => Listed().ToHashSet().SetEquals(gateways), () => string.Join(' ', Listed()));
            }
        }

        using var http = new HttpClient();
        var url = $"{federation.Url("eu")}/v1/tenants/legacy";
        await Wait.UntilAsync(
            async () => (await http.GetFromJsonAsync(url, TenantJson.Default.TenantResource))!.Credentials
                .Any(static one => one is { Name: "shop", ImportedPassword: "stored" }),
            () => "the password that was sent with PLAIN is not stored");
        await RevokeAsync("shop", "sasl-plaintext", new() { User = "shop", Password = "shop-secret" });
        await RevokeAsync("reports", "sasl-plaintext", new() { User = "reports", Password = "reports-secret" });
        await RevokeAsync("till", "mtls", new() { Tls = new(_till, ServerFile("authority")) });
        await RevokeAsync("ANONYMOUS", "open", new());

        async Task RevokeAsync(string name, string security, BrokerAccess access)
        {
            await using var connected = await ConnectAsync(security, access);
            using var answer = (await http.DeleteAsync($"{url}/credentials/{name}")).EnsureSuccessStatusCode();
            await Wait.UntilAsync(() => Task.FromResult(!connected.IsOpen), () => $"{name} is still connected");
            await Assert.ThrowsAnyAsync<IOException>(() => ConnectAsync(security, access));
        }
    }

    private (string Security, ClientConfig Client)[] Applications() =>
    [
        ("sasl-plaintext", Direct("shop")),
        ("sasl-plaintext", Direct("new")),
        ("sasl-plaintext", new(Direct("reports")) { SaslMechanism = SaslMechanism.ScramSha512 }),
        ("sasl", new(Direct("billing"))
        {
            SaslMechanism = SaslMechanism.ScramSha256, SecurityProtocol = SecurityProtocol.SaslSsl, SslCaLocation = ServerFile("authority"),
        }),
        ("mtls", new()
        {
            SecurityProtocol = SecurityProtocol.Ssl, SslCaLocation = ServerFile("authority"),
            SslCertificateLocation = _till.Certificate, SslKeyLocation = _till.Key,
        }),
        ("open", new()),
    ];

    private async Task<FrameClient> ConnectAsync(string security, BrokerAccess access)
    {
        var options = new FrameClientOptions { ClientId = "tests", Access = access };
        var client = await FrameClient.ConnectAsync("127.0.0.1", _listeners[("eu", security)], options);
        await client.VersionsAsync(CancellationToken.None);
        return client;
    }

    private async Task RefusedAsync(string user, string password, string mechanism) => Assert.True(BrokerFailure.IsDenied(
        await Assert.ThrowsAnyAsync<IOException>(
            () => ConnectAsync("sasl-plaintext", new() { User = user, Password = password, Mechanism = mechanism }))));

    private async Task FollowTheOldRegistryAsync(TestFederation federation, ClientConfig admin)
    {
        using var old = new ProducerBuilder<string, string>(Direct("admin")).Build();
        await old.ProduceAsync("_schemas", new()
        {
            Key = """{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}""",
            Value = """{"subject":"orders-value","version":1,"id":1,"schema":"\"string\"","deleted":false}""",
        });
        using var http = new HttpClient { BaseAddress = new($"{federation.Url("us")}/registry/") };
        var user = Encoding.UTF8.GetBytes($"{admin.SaslUsername}:{admin.SaslPassword}");
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(user));
        await Wait.UntilAsync(async () => (await http.GetAsync("schemas/ids/1")).IsSuccessStatusCode, () => federation.Output);
        using var added = await http.PostAsJsonAsync("subjects/payments-value/versions", new { schema = "\"long\"" });
        var registered = await added.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        Assert.Equal(100_000_001, registered.GetProperty("id").GetInt32());
        Assert.Equal("\"string\"", await http.GetStringAsync("schemas/ids/1/schema"));
    }
}
