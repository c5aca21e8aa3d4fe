using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;

namespace Tests.Unit.Bridge;

/// <summary>The gateway's rules for credentials, ACLs, policies and quotas, in each way of writing and reading over HTTP and gRPC.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class TenantRulesTests(BridgeWorld world)
{
    private const string Ok = "ok";

    /// <summary>How a client writes. With V2, it reads server-sent events.</summary>
    public enum Way
    {
        Plain,
        V2,
        V3,
        V3Batch,
        Grpc,
        GrpcStream,
    }

    public static TheoryData<Way> Protocols => [Way.Plain, Way.Grpc];

    public static IEnumerable<TheoryDataRow<Way>> Ways => Enum.GetValues<Way>().Select(static way => new TheoryDataRow<Way>(way) { Explicit = way is not (Way.Plain or Way.Grpc) });

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_credential_works_until_it_is_revoked_or_its_tenant_is_suspended(Way way)
    {
        var tenant = await world.TenantAsync();
        var (first, second) = (Connect(way, await world.CredentialAsync(tenant)), Connect(way, await world.CredentialAsync(tenant, "second")));
        Assert.Equal((Ok, Ok), (await first.WriteAsync("orders", "a"), await second.WriteAsync("orders", "b")));
        foreach (var header in (string[])[Caller.Basic($"{tenant}.app", "wrong"), Caller.Basic("", ""), "Basic ?", "Digest x", "Bearer token"])
        {
            Assert.Equal("unauthenticated", await Connect(way, header).ReadAsync("orders"));
        }

        await world.FedAsync("credential", "revoke", "app", "--tenant", tenant);
        await Wait.UntilAsync(async () => await first.ReadAsync("orders") == "unauthenticated");
        Assert.Equal(("unauthenticated", "a b"), (await first.WriteAsync("orders", "c"), await second.ReadAsync("orders")));
        await world.Eu.ControlAsync($"/v1/tenants/{tenant}/suspend", new { });
        await Wait.UntilAsync(async () => await second.ReadAsync("orders") == "unauthenticated");
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task ACLs_apply_by_principal_topic_and_address(Way way)
    {
        var tenant = await world.TenantAsync();
        var (writer, reader) = (Connect(way, await world.CredentialAsync(tenant, "writer")), Connect(way, await world.CredentialAsync(tenant, "reader")));
        await reader.Caller.WriteAsync("orders", "a");
        await writer.Caller.WriteAsync("secret", "s");
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "admin", "--operation", "all", "--topic", "*", "--yes");
        await AclAsync("writer", "write");
        await AclAsync("reader", "read");

        Assert.Equal((Ok, "forbidden"), (await writer.WriteAsync("orders", "b"), await reader.WriteAsync("orders", "c")));
        Assert.Equal(("forbidden", "a b"), (await writer.ReadAsync("orders"), await reader.ReadAsync("orders")));

        // A topic that a client may not see looks the same whether or not it exists.
        foreach (var topic in (string[])["secret", "unknown"])
        {
            Assert.Equal(("forbidden", "forbidden"), (await writer.WriteAsync(topic, "x"), await reader.ReadAsync(topic)));
        }

        Assert.Contains("fed acl add", (await writer.Caller.ReadAsync("orders")).Message, StringComparison.Ordinal);
        Assert.Equal(["orders"], (await reader.Caller.GetAsync("topics")).Ok().AsArray().GetValues<string>());
        await AclAsync("reader", "read", "--deny", "--host", "192.0.2.1");
        Assert.Equal("a b", await reader.ReadAsync("orders"));
        await AclAsync("reader", "read", "--deny", "--host", "127.0.0.1");
        Assert.Equal("forbidden", await reader.ReadAsync("orders"));

        Task AclAsync(string principal, string operation, params string[] more) =>
            world.FedAsync(["acl", "add", "--tenant", tenant, "--principal", principal, "--operation", operation, "--topic", "orders", .. more]);
    }

    [Fact]
    public async Task The_registry_applies_the_callers_ACLs_and_principals_do_not_share_idempotency_keys()
    {
        var tenant = await world.TenantAsync();
        var (one, other) = (world.Connect(await world.CredentialAsync(tenant, "one")), world.Connect(await world.CredentialAsync(tenant, "other")));
        Assert.Equal(0, (int)(await one.PostAsync("topics/orders/records", "a", ("Idempotency-Key", "1"))).Ok()["offset"]!);
        Assert.Equal(1, (int)(await other.PostAsync("topics/orders/records", "a", ("Idempotency-Key", "1"))).Ok()["offset"]!);

        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "one", "--operation", "write", "--topic", "orders", "--yes");
        var body = $$"""{"value_schema":{{JsonSerializer.Serialize("\"string\"")}},"records":[{"value":"a"}]}""";
        (await one.V2Async("orders", "avro", body)).Ok();
        var refused = await other.V2Async("orders", "avro", body);
        Assert.Equal(("403 40301 forbidden", true), (refused.Error, refused.Message.StartsWith("value_schema: ", StringComparison.Ordinal)));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Policies_apply(Way way)
    {
        var tenant = await world.TenantAsync();
        var client = Connect(way, await world.CredentialAsync(tenant));
        await client.Caller.WriteAsync("orders", "a");
        await client.Caller.WriteAsync("typed", "a");
        await world.FedAsync("policy", "set", tenant, "acks=all", "idempotence=required", "max-record=200", "topic-names=orders,typed");
        await world.FedAsync("policy", "set", $"{tenant}/typed", "value-schema=registered");

        Assert.Equal((Ok, "refused"), (await client.WriteAsync("orders", "b"), await client.WriteAsync("orders", new('x', 300))));
        Assert.Equal(("refused", "unknown_topic"), (await client.WriteAsync("typed", "no schema"), await client.WriteAsync("misnamed", "x")));
        Assert.Equal((Ok, "a b c"), (await client.WriteAsync("orders", "c"), await client.ReadAsync("orders")));
    }

    [Theory]
    [InlineData(Way.Plain)]
    [InlineData(Way.V2, Explicit = true)]
    [InlineData(Way.V3, Explicit = true)]
    [InlineData(Way.V3Batch, Explicit = true)]
    [InlineData(Way.Grpc)]
    public async Task A_tenant_above_its_quota_is_told_to_wait_and_another_one_is_not(Way way)
    {
        var (tenant, value) = (await world.TenantAsync(), new string('x', 100_000));
        var client = Connect(way, await world.CredentialAsync(tenant));
        await client.Caller.WriteAsync("orders", "a");
        await world.FedAsync("quota", "set", tenant, "produce=10kB/s");

        var stored = 0;
        await Wait.UntilAsync(async () =>
        {
            var result = await client.WriteAsync("orders", value);
            Assert.Contains(result, (string[])[Ok, "throttled"]);
            stored += result == Ok ? 1 : 0;
            return result != Ok;
        });

        Assert.True(client.RetryAfter > TimeSpan.Zero);
        Assert.Equal(Ok, await Connect(way, null).WriteAsync(await world.TopicAsync(), value));

        // The quota for writing does not hold back other requests.
        (await client.Caller.GetAsync("topics")).Ok();
        Assert.Equal(string.Join(' ', Enumerable.Repeat(value, stored).Prepend("a")), await client.ReadAsync("orders"));
    }

    [Fact]
    public async Task A_stream_that_is_above_the_quota_does_not_get_its_records_stored()
    {
        var (tenant, value) = (await world.TenantAsync(), new string('x', 500_000));
        var client = Connect(Way.Plain, await world.CredentialAsync(tenant));
        await world.FedAsync("quota", "set", tenant, "produce=1kB/s");
        await Wait.UntilAsync(async () => await client.WriteAsync("orders", value) == "throttled");
        Assert.Equal("throttled", await (client with { Way = Way.GrpcStream }).WriteAsync("orders", value));
    }

    [Fact]
    public async Task Reading_and_connections_have_their_quotas()
    {
        var tenant = await world.TenantAsync();
        var client = world.Connect(await world.CredentialAsync(tenant));
        await client.WriteAsync("orders", new string('x', 200_000));
        await world.FedAsync("quota", "set", tenant, "fetch=10kB/s");
        await Wait.UntilAsync(async () => (await client.ReadAsync("orders")) is { Status: 429, Headers.RetryAfter: not null });
        await client.WriteAsync("orders", "writing is not throttled");

        // Each new credential needs a connection.
        await world.FedAsync("quota", "set", tenant, "new-connections=1");
        List<Caller> others = [];
        for (var n = 0; n < 4; n++)
        {
            others.Add(world.Connect(await world.CredentialAsync(tenant, $"other{n}")));
        }

        Assert.Contains(await Task.WhenAll(others.Select(static other => other.GetAsync("topics"))), static answer => answer.Status == 429 && answer.Message.Contains("connections", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Pages_of_other_origins_cannot_write_unless_they_are_allowed()
    {
        var path = $"topics/{world.NewName("topic")}/records";
        (string, string)[][] foreign =
        [
            [("Origin", "http://evil.example")], [("Origin", "null")], [("Origin", "http://127.0.0.1:1"), ("Sec-Fetch-Site", "same-site")],

            // The page's name points to this machine.
            [("Origin", "http://evil.example"), ("Host", "evil.example")],
        ];
        foreach (var headers in foreign)
        {
            Assert.Equal("403 40301 forbidden", (await world.Eu.PostAsync(path, "x", headers)).Error);
        }

        foreach (var other in (string[])["/v1/tenants/demo/suspend", "/registry/subjects/a/versions"])
        {
            Assert.Equal(403, (await world.Eu.PostAsync(other, "", foreign[0])).Status);
        }

        Assert.Equal(401, (await world.Eu.PostAsync(path, "x", ("X-Forwarded-For", "192.0.2.1"))).Status);
        Assert.Equal(403, (await world.Eu.SendAsync(HttpMethod.Options, path, null, foreign[0])).Status);
        var allowed = ("Origin", BridgeWorld.Origin);
        Assert.Equal(204, (await world.Eu.SendAsync(HttpMethod.Options, path, null, allowed, ("Access-Control-Request-Method", "POST"))).Status);
        Assert.Equal([BridgeWorld.Origin], (await world.Eu.PostAsync(path, "allowed", allowed)).Headers.GetValues("Access-Control-Allow-Origin"));
        (await world.Eu.PostAsync(path, "own", ("Origin", $"http://127.0.0.1:{world.Port(8080)}"))).Ok();
        var read = await world.Eu.GetAsync(path, foreign[0]);
        Assert.Equal(["allowed", "own"], read.Values);
        Assert.False(read.Headers.Contains("Access-Control-Allow-Origin"));
    }

    private Client Connect(Way way, string? authorization) => new(world.Connect(authorization), way);

    /// <summary>Does the same in each way. Its methods return the reason of an error.</summary>
    private sealed record Client(Caller Caller, Way Way)
    {
        /// <summary>The wait that the last error has asked for.</summary>
        public TimeSpan? RetryAfter { get; private set; }

        public Task<string> WriteAsync(string topic, string value) => CallAsync(
            async () =>
            {
                var data = $$$""" "value":{"type":"STRING","data":"{{{value}}}"}}""";
                return await (Way switch
                {
                    Way.Plain => Caller.PostAsync($"topics/{topic}/records", value),
                    Way.V2 => Caller.V2Async(topic, "binary", JsonSerializer.Serialize(new { records = new[] { new { value = Encoding.UTF8.GetBytes(value) } } })),
                    Way.V3 => Caller.PostAsync($"v3/clusters/{await ClusterAsync()}/topics/{topic}/records", "{" + data),
                    _ => Caller.PostAsync($"v3/clusters/{await ClusterAsync()}/topics/{topic}/records:batch", $$"""{"entries":[{"id":"a",{{data}}]}"""),
                });
            },
            static answer => ReasonOf(answer) ?? Ok,
            async () =>
            {
                var request = new Protocol.Contracts.Records.ProduceRequest { Topic = topic, Records = { GrpcRecord.Of(value) } };
                var response = Way == Way.Grpc ? await Caller.Grpc.ProduceAsync(request) : await Caller.StreamAsync(request);
                return response.Error?.Reason ?? (response is { Results: [{ Offset: >= 0 }] } ? Ok : "no offset");
            });

        /// <summary>The values, with spaces between them.</summary>
        public Task<string> ReadAsync(string topic) => CallAsync(
            () => Way == Way.V2 ? Caller.GetAsync($"topics/{topic}/records?until=end", ("Accept", "text/event-stream")) : Caller.ReadAsync(topic, "max_bytes=8000000"),
            answer => string.Join(' ', Way != Way.V2 ? answer.Values
                : answer.Text.Split('\n').Where(static line => line.StartsWith("data: {\"partition", StringComparison.Ordinal)).Select(static line => (string?)JsonNode.Parse(line[6..])!["value"])),
            async () => string.Join(' ', await Caller.Grpc.Read(new() { Topic = topic }).ResponseStream.ReadAllAsync()
                .SelectMany(static page => page.Records).Select(static record => record.Value.ToStringUtf8()).ToListAsync()));

        private string? Cluster { get; set; }

        private static string? ReasonOf(Reply answer) => (string?)(answer.Json["failures"]?.AsArray().FirstOrDefault() ?? answer.Json)["reason"];

        private async Task<string> ClusterAsync() => Cluster ??= await Caller.ClusterAsync();

        private async Task<string> CallAsync(Func<Task<Reply>> http, Func<Reply, string> read, Func<Task<string>> grpc)
        {
            if (Way is not (Way.Grpc or Way.GrpcStream))
            {
                var answer = await http();
                RetryAfter = answer.Headers.RetryAfter?.Delta;
                return answer.Status < 300 ? read(answer) : ReasonOf(answer)!;
            }

            try
            {
                return await grpc();
            }
            catch (RpcException e)
            {
                RetryAfter = TimeSpan.FromMilliseconds(int.Parse(e.Trailers.GetValue("grpc-retry-pushback-ms") ?? "0"));
                return e.Trailers.GetValue("error-reason") ?? e.Message;
            }
        }
    }
}
