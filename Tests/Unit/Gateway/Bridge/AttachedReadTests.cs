using Grpc.Core;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Bridge;

/// <summary>Reading another tenant's topic over HTTP and gRPC. The owner is demo.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class AttachedReadTests(BridgeWorld world)
{
    private const string Alias = "theirs";

    [Fact]
    public async Task Cursors_and_streams_read_in_all_regions_until_the_grant_is_revoked()
    {
        var topic = await world.TopicAsync(1, "--mirror", "us");
        await world.Eu.WriteAsync(topic, "a", "b");
        var (tenant, credential) = await AttachAsync(topic);
        var (eu, us) = (world.Connect(credential), world.Connect(credential, region: 1));
        Assert.Equal($"""["{Alias}"]""", (await eu.GetAsync("topics")).Ok().ToJsonString());
        var first = await eu.ReadAsync(Alias, "limit=1");
        Assert.Equal(["a"], first.Values);
        Assert.Equal(["b"], (await us.ReadAsync(Alias, $"from={first.Cursor}&wait=50")).Values);
        var write = await us.PostAsync($"topics/{Alias}/records", "c");
        Assert.Equal(403, write.Status);
        Assert.Contains("shared by another tenant", write.Message, StringComparison.Ordinal);

        using var stream = us.Grpc.Read(new() { Topic = Alias, Follow = true }, deadline: DateTime.UtcNow.AddMinutes(1));
        Assert.True(await stream.ResponseStream.MoveNext());
        using var member = await GrpcConsumer.JoinAsync(eu, new() { Topic = Alias, Group = "g", FromEarliest = true });
        await member.AcceptAsync(2);
        await using var events = HttpReadTests.EventsAsync(eu, $"topics/{Alias}/records?from=latest", null).GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());

        await world.FedAsync("topic", "revoke", topic, "--tenant", "demo", "--from", tenant);
        await world.Eu.WriteAsync(topic, "c");
        Assert.Equal(404, (await eu.ReadAsync(Alias, $"from={first.Cursor}")).Status);
        Assert.Equal(StatusCode.NotFound, (await Assert.ThrowsAsync<RpcException>(() => member.TakeAsync(1))).StatusCode);
        var ended = await Assert.ThrowsAsync<RpcException>(async () => await stream.ResponseStream.ReadAllAsync().ToListAsync());
        Assert.Equal(StatusCode.NotFound, ended.StatusCode);
        while (await events.MoveNextAsync())
        {
            Assert.NotEqual("message", events.Current.EventType);
        }
    }

    [Fact]
    public async Task Reads_count_for_the_quota_of_the_reader_and_the_owners_client_cannot_delete_the_topic()
    {
        var topic = world.NewName("topic");
        await world.Eu.WriteAsync(topic, new string('x', 200_000));
        var (tenant, credential) = await AttachAsync(topic);
        Assert.Equal(404, (await world.Connect(credential, region: 1).ReadAsync(Alias)).Status);
        await world.FedAsync("quota", "set", tenant, "fetch=10kB/s");
        var reader = world.Connect(credential);
        await Wait.UntilAsync(async () => (await reader.ReadAsync(Alias)).Status == 429);

        await using var owner = await FrameClient.ConnectAsync("127.0.0.1", world.Port(9092), "test");
        using var answer = await owner.CallAsync<DeleteTopicsRequest, DeleteTopicsResponse>(new() { TopicNames = [topic] }, 5);
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)answer.Message.Responses[0].ErrorCode);
        Assert.Contains($"is read by {tenant}", answer.Message.Responses[0].ErrorMessage, StringComparison.Ordinal);
        Assert.Single((await world.Eu.ReadAsync(topic)).Values);
    }

    private async Task<(string Tenant, string Credential)> AttachAsync(string topic)
    {
        var tenant = await world.TenantAsync();
        var credential = await world.CredentialAsync(tenant);
        await world.FedAsync("topic", "grant", topic, "--tenant", "demo", "--to", tenant);
        await world.FedAsync("topic", "attach", $"demo/{topic}", "--tenant", tenant, "--as", Alias);
        return (tenant, credential);
    }
}
