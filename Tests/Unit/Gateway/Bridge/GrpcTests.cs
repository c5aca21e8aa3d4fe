using Google.Protobuf;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Reflection.V1Alpha;
using Kernel;
using Protocol.Contracts.Records;
using static Tests.Unit.Bridge.GrpcRecord;
using Record = Protocol.Contracts.Records.Record;

namespace Tests.Unit.Bridge;

/// <summary>Producing and reading over gRPC.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class GrpcTests(BridgeWorld world)
{
    private RecordService.RecordServiceClient Eu => world.Eu.Grpc;

    [Fact]
    public async Task Records_come_back_exactly_also_by_a_cursor_in_another_region()
    {
        var topic = await world.TopicAsync(1, "--mirror", "us", "--config", "retention.ms=-1");
        var full = new NewRecord { Key = ByteString.Empty, Value = ByteString.CopyFrom(0xFF, 0), TimestampMs = 7, Headers = { new Header { Name = "h" }, new Header { Name = "h", Value = ByteString.Empty } } };
        var written = await world.Us.Grpc.ProduceAsync(new() { Topic = topic, Records = { full, new NewRecord { TimestampMs = 8 } } });
        Assert.Equal([new ProduceResult { TimestampMs = 7 }, new ProduceResult { Offset = 1, TimestampMs = 8 }], written.Results);

        var first = await Eu.Read(new() { Topic = topic, Limit = 1 }).ResponseStream.ReadAllAsync().ToListAsync();
        Assert.Equal(new Record { Key = full.Key, Value = full.Value, TimestampMs = 7, Headers = { full.Headers } }, Assert.Single(first.SelectMany(static page => page.Records)));
        var rest = await world.Us.Grpc.Read(new() { Topic = topic, From = first[^1].Cursor }).ResponseStream.ReadAllAsync().ToListAsync();
        Assert.Equal(new Record { Offset = 1, TimestampMs = 8 }, Assert.Single(rest.SelectMany(static page => page.Records)));

        using var following = Eu.Read(new() { Topic = topic, From = "latest", Follow = true });
        Assert.True(await following.ResponseStream.MoveNext());
        await world.Eu.WriteAsync(topic, "live");
        Assert.Equal("live", (await following.ResponseStream.ReadAllAsync().FirstAsync(static page => page.Records.Count > 0)).Records[0].Value.ToStringUtf8());
    }

    [Fact]
    public async Task A_stream_keeps_the_order_with_and_without_keys_and_outlives_a_refused_request()
    {
        var topic = await world.TopicAsync();
        using var stream = Eu.ProduceStream();
        var responses = stream.ResponseStream.ReadAllAsync().ToListAsync().AsTask();
        for (var n = 0; n < 300; n++)
        {
            await stream.RequestStream.WriteAsync(new() { Topic = topic, Records = { Of($"{n}") }, IdempotencyKey = n % 7 == 0 ? $"{n}" : "" });
        }

        await stream.RequestStream.WriteAsync(new() { Topic = topic });
        await stream.RequestStream.WriteAsync(new() { Topic = topic, Records = { Of("7") }, IdempotencyKey = "7" });
        await stream.RequestStream.CompleteAsync();

        Assert.Equal([.. Enumerable.Range(0, 300).Select(static n => $"{n}"), "invalid", "7"], (await responses).Select(static response => response.Error?.Reason ?? $"{response.Results[0].Offset}"));
        Assert.Equal(Enumerable.Range(0, 300).Select(static n => $"{n}"), (await world.Eu.ReadAsync(topic)).Values);
    }

    [Fact]
    public async Task A_call_that_stores_only_some_records_fails_and_names_them()
    {
        var topic = await world.TopicAsync();
        var failure = await Assert.ThrowsAsync<RpcException>(async () => await Eu.ProduceAsync(new() { Topic = topic, Records = { Of("a"), Of("b"), Of(new('x', 2_000_000)), Of("c") } }));
        Assert.Equal((StatusCode.InvalidArgument, "too_large"), (failure.StatusCode, failure.Trailers.GetValue("error-reason")));
        Assert.Matches(@"^records\[2\]: .*\. 3 of 4 records are stored: 0-1, 3$", failure.Status.Detail);
    }

    [Fact]
    public async Task Messages_that_would_take_much_memory_are_refused_before_they_do()
    {
        var (topic, gzip) = (await world.TopicAsync(), new Grpc.Core.Metadata { { "grpc-internal-encoding-request", "gzip" } });
        await Eu.ProduceAsync(new() { Topic = topic, Records = { Of(new('x', 100_000)) } }, gzip);
        (ProduceRequest Request, Grpc.Core.Metadata? Headers, string Message)[] refused =
        [
            (new() { Topic = topic, Records = { Enumerable.Repeat(new NewRecord(), 2 * Limits.MaxBridgeRecords) } }, null, "or as many acknowledgements"),
            (new() { Topic = topic, Records = { new NewRecord { Headers = { Enumerable.Repeat(new Header(), 2 * Limits.MaxBridgeHeaders) } } } }, null, "headers in all"),
            (new() { Topic = topic, Records = { Of(new('x', 2 * Limits.MaxBridgeBodyBytes)) } }, gzip, "after decompression"),
            (new() { Topic = topic, Records = { Of(new('x', Limits.MaxBridgeBodyBytes)) } }, null, "send several requests"),
        ];
        foreach (var (request, headers, message) in refused)
        {
            var failure = await Assert.ThrowsAsync<RpcException>(async () => await Eu.ProduceAsync(request, headers));
            Assert.Contains(message, failure.Status.Detail, StringComparison.Ordinal);
            Assert.Equal((StatusCode.InvalidArgument, "too_large"), (failure.StatusCode, failure.Trailers.GetValue("error-reason")));
        }

        Assert.Single((await world.Eu.ReadAsync(topic)).Values);
    }

    [Fact]
    public async Task Health_checks_and_reflection_need_no_credential()
    {
        var channel = world.Connect(Caller.Basic("no", "body")).Channel;
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await new Grpc.Health.V1.Health.HealthClient(channel).CheckAsync(new() { Service = RecordService.Descriptor.FullName })).Status);
        using var reflection = new ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();
        await reflection.RequestStream.WriteAsync(new() { ListServices = "" });
        Assert.True(await reflection.ResponseStream.MoveNext());
        Assert.Contains(RecordService.Descriptor.FullName, reflection.ResponseStream.Current.ListServicesResponse.Service.Select(static service => service.Name));
    }
}
