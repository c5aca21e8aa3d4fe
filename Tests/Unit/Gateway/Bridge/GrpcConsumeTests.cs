using System.Collections.Concurrent;
using Confluent.Kafka;
using Grpc.Core;
using Protocol.Contracts.Records;
using AckType = Protocol.Contracts.Records.Acknowledgement.Types.Type;

namespace Tests.Unit.Bridge;

/// <summary>Consuming from a share group over gRPC.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class GrpcConsumeTests(BridgeWorld world)
{
    [Fact]
    public async Task Acknowledgements_make_room_and_decide_what_comes_again() => await AcknowledgeInEachWayAsync(world.Eu, await world.TopicAsync());

    /// <param name="topic">An empty one with one partition.</param>
    internal static async Task AcknowledgeInEachWayAsync(Caller caller, string topic)
    {
        await caller.WriteAsync(topic, "before the group");
        using var consumer = await GrpcConsumer.JoinAsync(caller, new() { Topic = topic, Group = topic, MaxOutstandingRecords = 3 });
        await caller.Grpc.ProduceAsync(new() { Topic = topic, Records = { "abcde".Select(static letter => GrpcRecord.Of($"{letter}")) } });
        Assert.Equal("a1 b1 c1", await consumer.TakeAsync(3));

        // The answers show that no further record has come meanwhile.
        Assert.Equal("ok invalid", await consumer.AckAsync((1, AckType.Renew), (4, AckType.Accept)));
        Assert.Empty(consumer.Waiting);
        Assert.Equal("ok ok ok invalid", await consumer.AckAsync((1, AckType.Accept), (2, AckType.Release), (3, AckType.Reject), (1, AckType.Release)));
        Assert.Equal("b2 d1 e1", await consumer.TakeAsync(3));
        Assert.Equal("ok", await consumer.AckAsync((4, AckType.Accept)));
        await consumer.LeaveAsync();

        using var next = await GrpcConsumer.JoinAsync(caller, new() { Topic = topic, Group = topic });
        Assert.Equal("b3 e2", await next.TakeAsync(2));
    }

    [Fact]
    public async Task Two_consumers_share_the_committed_records_of_all_partitions()
    {
        var topic = await world.TopicAsync(partitions: 3);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(world.Kafka()) { TransactionalId = topic }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        for (var transaction = 0; transaction < 2; transaction++)
        {
            producer.BeginTransaction();
            for (var n = 300 * transaction; n < 300 * (transaction + 1); n++)
            {
                producer.Produce(new TopicPartition(topic, n % 3), new() { Value = $"{n}" });
            }

            producer.CommitTransaction();
        }

        var (accepted, all) = (new ConcurrentBag<int>(), new TaskCompletionSource());
        await Task.WhenAll(Enumerable.Range(0, 2).Select(async _ =>
        {
            using var call = world.Eu.Grpc.Consume(deadline: DateTime.UtcNow.AddMinutes(1));
            await call.RequestStream.WriteAsync(new() { Subscription = new() { Topic = topic, Group = topic, FromEarliest = true, MaxOutstandingRecords = 40, MaxOutstandingBytes = 3000 } });
            for (var next = call.ResponseStream.MoveNext(); await Task.WhenAny(next, all.Task) == next && await next; next = call.ResponseStream.MoveNext())
            {
                var response = call.ResponseStream.Current;
                Assert.All(response.Acknowledged, static result => Assert.Null(result.Error));
                await call.RequestStream.WriteAsync(new() { Acknowledgements = { response.Records.Select(static record => new Acknowledgement { Partition = record.Partition, Offset = record.Offset }) } });
                response.Records.ToList().ForEach(record => accepted.Add(int.Parse(record.Value.ToStringUtf8())));
                if (accepted.Count >= 600)
                {
                    all.TrySetResult();
                }
            }
        }));

        Assert.Equal(Enumerable.Range(0, 600), accepted.Order());
    }

    [Fact]
    public async Task A_subscription_needs_a_topic_a_group_and_the_right_to_read_both()
    {
        var tenant = await world.TenantAsync();
        var (caller, topic) = (world.Connect(await world.CredentialAsync(tenant)), await world.TopicAsync(1, "--tenant", tenant));
        Assert.Equal(StatusCode.InvalidArgument, await StatusAsync(new() { Topic = topic }));
        Assert.Equal(StatusCode.NotFound, await StatusAsync(new() { Topic = "unknown", Group = "g" }));
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "admin", "--operation", "all", "--group", "*", "--yes");
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "describe", "--topic", topic);
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g" }));
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "read", "--group", "g");
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g" }));
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "read", "--topic", topic);
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g", FromEarliest = true }));
        (await GrpcConsumer.JoinAsync(caller, new() { Topic = topic, Group = "g" })).Dispose();

        async Task<StatusCode> StatusAsync(Subscription subscription) => (await Assert.ThrowsAsync<RpcException>(() => GrpcConsumer.JoinAsync(caller, subscription))).StatusCode;
    }
}
