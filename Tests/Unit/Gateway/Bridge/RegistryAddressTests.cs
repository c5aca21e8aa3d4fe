using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Tests.Unit.Bridge;

/// <summary>Denials for a client's address apply at the schema registry, through whichever processes a request passes.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class RegistryAddressTests(BridgeWorld world)
{
    private const string Usual = "127.0.0.1";
    private const string Other = "127.0.0.2";

    [Fact]
    public async Task A_denial_applies_only_to_its_address_whatever_the_client_claims()
    {
        var (tenant, app) = await TenantAsync();
        await AclAsync(tenant);
        await AclAsync(tenant, "--deny", "--host", Other);
        foreach (var (port, prefix) in new[] { (8080, "/registry"), (8081, ""), (8180, "/registry") })
        {
            Assert.Equal(200, await RegisterAsync(app, Usual, port, prefix, "string"));
            Assert.Equal(403, await RegisterAsync(app, Other, port, prefix, "string"));
        }
    }

    [Fact]
    public async Task A_permission_for_one_address_gives_no_right_to_schemas()
    {
        var (tenant, app) = await TenantAsync();
        await AclAsync(tenant, "--host", Other);
        Assert.Equal(403, await RegisterAsync(app, Other, 8080, "/registry", "int"));
        Assert.Equal(403, await RegisterAsync(app, Usual, 8180, "/registry", "double"));
    }

    [Fact]
    public async Task Records_over_HTTP_use_schemas_with_the_rights_of_their_address()
    {
        var (tenant, app) = await TenantAsync();
        await AclAsync(tenant);
        await AclAsync(tenant, "--deny", "--host", Other);
        const string Number = """{"value_schema":"\"int\"","records":[{"value":1}]}""";
        const string Text = """{"value_schema":"\"string\"","records":[{"value":"a"}]}""";
        const string Type = "application/vnd.kafka.avro.v2+json";
        Assert.Equal(403, await PostAsync(app, Other, 8080, "/kafka/topics/orders", Number, Type));

        // This schema would be incompatible if the first one had been registered.
        Assert.Equal(200, await PostAsync(app, Usual, 8080, "/kafka/topics/orders", Text, Type));
    }

    private async Task<(string Tenant, string Authorization)> TenantAsync()
    {
        var tenant = await world.TenantAsync();
        await world.FedAsync("topic", "create", "orders", "--tenant", tenant, "--home", "eu");
        return (tenant, await world.CredentialAsync(tenant));
    }

    private Task AclAsync(string tenant, params string[] more) =>
        world.FedAsync(["acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "write", "--topic", "orders", .. more]);

    private Task<int> RegisterAsync(string authorization, string from, int port, string prefix, string type) => PostAsync(
        authorization, from, port, $"{prefix}/subjects/orders-value/versions", $$"""{"schema":"\"{{type}}\""}""", "application/json");

    /// <summary>Each request claims to come from the other address.</summary>
    private async Task<int> PostAsync(string authorization, string from, int port, string path, string body, string type)
    {
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (context, cancel) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
                await socket.ConnectAsync(context.DnsEndPoint, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        using var http = new HttpClient(handler);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{Usual}:{world.Port(port)}{path}");
        var claimed = from == Usual ? Other : Usual;
        request.Content = new StringContent(body, Encoding.UTF8, type);
        request.Headers.Add("Authorization", authorization);
        request.Headers.Add("X-Forwarded-For", claimed);
        request.Headers.Add("Federation-Client", $"{claimed} {new string('0', 64)}");
        using var answer = await http.SendAsync(request);
        return (int)answer.StatusCode;
    }
}
