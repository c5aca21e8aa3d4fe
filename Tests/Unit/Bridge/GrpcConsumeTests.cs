using System.Collections.Concurrent;
using Confluent.Kafka;
using Grpc.Core;
using Protocol.Contracts.Records;
using AckType = Protocol.Contracts.Records.Acknowledgement.Types.Type;
using Record = Protocol.Contracts.Records.Record;

namespace Tests.Unit.Bridge;

/// <summary>Consuming from a share group over gRPC.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class GrpcConsumeTests(BridgeWorld world)
{
    [Fact]
    public async Task Acknowledgements_make_room_and_decide_what_comes_again()
    {
        var topic = await world.TopicAsync();
        await world.Eu.WriteAsync(topic, "before the group");
        using var consumer = await Consumer.JoinAsync(world.Eu, new() { Topic = topic, Group = topic, MaxOutstandingRecords = 3 });
        await world.Eu.Grpc.ProduceAsync(new() { Topic = topic, Records = { "abcde".Select(static letter => GrpcTests.Of($"{letter}")) } });
        Assert.Equal("a1 b1 c1", await consumer.TakeAsync(3));

        // The answers show that no further record has come meanwhile.
        Assert.Equal("ok invalid", await consumer.AckAsync((1, AckType.Renew), (4, AckType.Accept)));
        Assert.Empty(consumer.Waiting);
        Assert.Equal("ok ok ok invalid", await consumer.AckAsync((1, AckType.Accept), (2, AckType.Release), (3, AckType.Reject), (1, AckType.Release)));
        Assert.Equal("b2 d1 e1", await consumer.TakeAsync(3));
        Assert.Equal("ok", await consumer.AckAsync((4, AckType.Accept)));
        await consumer.LeaveAsync();

        using var next = await Consumer.JoinAsync(world.Eu, new() { Topic = topic, Group = topic });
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
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "admin", "--operation", "all", "--group", "*");
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "describe", "--topic", topic);
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g" }));
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "read", "--group", "g");
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g" }));
        await world.FedAsync("acl", "add", "--tenant", tenant, "--principal", "app", "--operation", "read", "--topic", topic);
        Assert.Equal(StatusCode.PermissionDenied, await StatusAsync(new() { Topic = topic, Group = "g", FromEarliest = true }));
        (await Consumer.JoinAsync(caller, new() { Topic = topic, Group = "g" })).Dispose();

        async Task<StatusCode> StatusAsync(Subscription subscription) => (await Assert.ThrowsAsync<RpcException>(() => Consumer.JoinAsync(caller, subscription))).StatusCode;
    }

    /// <summary>A consumer of a topic with one partition.</summary>
    private sealed class Consumer(AsyncDuplexStreamingCall<ConsumeRequest, ConsumeResponse> call) : IDisposable
    {
        private readonly Queue<AcknowledgementResult> _results = new();

        /// <summary>The records that have arrived, and that the test has not taken.</summary>
        public Queue<Record> Waiting { get; } = new();

        public static async Task<Consumer> JoinAsync(Caller caller, Subscription subscription)
        {
            var call = caller.Grpc.Consume(deadline: DateTime.UtcNow.AddMinutes(1));
            await call.RequestStream.WriteAsync(new() { Subscription = subscription });
            Assert.True(await call.ResponseStream.MoveNext());
            Assert.Empty(call.ResponseStream.Current.Records);
            return new(call);
        }

        /// <summary>The values of the next records, each with its delivery count, in the order of their offsets.</summary>
        public async Task<string> TakeAsync(int count) =>
            string.Join(' ', (await NextAsync(Waiting, count)).OrderBy(static record => record.Offset).Select(static record => $"{record.Value.ToStringUtf8()}{record.DeliveryCount}"));

        public async Task<string> AckAsync(params (long Offset, AckType Type)[] acks)
        {
            await call.RequestStream.WriteAsync(new() { Acknowledgements = { acks.Select(static ack => new Acknowledgement { Offset = ack.Offset, Type = ack.Type }) } });
            return string.Join(' ', (await NextAsync(_results, acks.Length)).Select(static result => result.Error?.Reason ?? "ok"));
        }

        public async Task LeaveAsync()
        {
            await call.RequestStream.CompleteAsync();
            Assert.False(await call.ResponseStream.MoveNext());
        }

        public void Dispose() => call.Dispose();

        private async Task<List<T>> NextAsync<T>(Queue<T> queue, int count)
        {
            while (queue.Count < count)
            {
                Assert.True(await call.ResponseStream.MoveNext());
                call.ResponseStream.Current.Records.ToList().ForEach(Waiting.Enqueue);
                call.ResponseStream.Current.Acknowledged.ToList().ForEach(_results.Enqueue);
            }

            return [.. Enumerable.Range(0, count).Select(_ => queue.Dequeue())];
        }
    }
}
