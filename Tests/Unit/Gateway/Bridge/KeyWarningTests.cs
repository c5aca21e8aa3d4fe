using Federation.Bridge;
using Federation.Bridge.Writing;
using Grpc.Core;
using Protocol.Contracts.Records;

namespace Tests.Unit.Bridge;

/// <summary>An idempotency key on the plain name of an active-active topic.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class KeyWarningTests(BridgeWorld world)
{
    private const string Header = "federation-warning";
    private static readonly (string, string) Key = ("Idempotency-Key", "k");

    [Theory]
    [InlineData("acme", "orders", "k", true)]
    [InlineData("acme", "orders", null, false)]
    [InlineData("globex", "orders", "k", false)]
    public void It_needs_a_key_and_a_topic_of_the_tenant(string tenant, string topic, string? key, bool applies)
    {
        var options = new BridgeOptions { Secret = default, IsActiveActive = static (whose, name) => (whose, name) is ("acme", "orders") };
        Assert.Equal(applies, KeyWarning.Applies(options, tenant, topic, key));
    }

    [Fact]
    public async Task Each_route_warns_and_the_advice_works()
    {
        var topic = await CreateAsync();
        var v3 = $"v3/clusters/{await world.Eu.ClusterAsync()}/topics/{topic}/records";
        (string Path, string Body, string Type)[] requests =
        [
            ($"topics/{topic}/records", "plain", "text/plain"),
            ($"topics/{topic}", """{"records":[{"key":1}]}""", "application/vnd.kafka.json.v2+json"),
            (v3, "{}", "application/json"),
            ($"{v3}:batch", """{"entries":[{"id":"a"}]}""", "application/json"),
        ];
        foreach (var (path, body, type) in requests)
        {
            Assert.True(Warns(await world.Eu.PostAsync(path, body, ("Content-Type", type), ("Idempotency-Key", path))));
            Assert.False(Warns(await world.Eu.PostAsync(path, body, ("Content-Type", type))));
        }

        var first = await world.Eu.PostAsync($"topics/{topic}.eu/records", "once", Key);
        Assert.False(Warns(first));
        Assert.Equal(first.Text, (await world.Us.PostAsync($"topics/{topic}.eu/records", "once", Key)).Text);

        var other = world.Connect(await world.CredentialAsync(await world.TenantAsync()));
        Assert.False((await other.PostAsync($"topics/{topic}/records", "once", Key)).Headers.Contains(Header));
    }

    [Fact]
    public async Task Grpc_warns_once_in_a_header_or_else_in_a_trailer()
    {
        var topic = await CreateAsync();
        ProduceRequest Request(string key) => new() { Topic = topic, Records = { GrpcRecord.Of("a") }, IdempotencyKey = key };
        using var call = world.Eu.Grpc.ProduceAsync(Request("k"));
        Assert.Single((await call).Results);
        Assert.Equal(KeyWarning.Text, (await call.ResponseHeadersAsync).GetValue(Header));
        Assert.Equal((1, 0), await StreamAsync("a", "b"));
        Assert.Equal((0, 1), await StreamAsync("", "c", "d"));
        Assert.Equal((0, 0), await StreamAsync(""));

        async Task<(int Headers, int Trailers)> StreamAsync(params string[] keys)
        {
            using var stream = world.Eu.Grpc.ProduceStream();
            foreach (var key in keys)
            {
                await stream.RequestStream.WriteAsync(Request(key));
            }

            await stream.RequestStream.CompleteAsync();
            Assert.All(await stream.ResponseStream.ReadAllAsync().ToListAsync(), static response => Assert.Null(response.Error));
            return ((await stream.ResponseHeadersAsync).GetAll(Header).Count(), stream.GetTrailers().GetAll(Header).Count());
        }
    }

    private static bool Warns(Reply reply)
    {
        reply.Ok();
        return reply.Headers.Contains(Header);
    }

    private async Task<string> CreateAsync()
    {
        var topic = world.NewName("topic");
        await world.FedAsync("topic", "create", topic, "--partitions", "1", "--active-active", "eu,us");
        return topic;
    }
}
