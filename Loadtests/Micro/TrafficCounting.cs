using BenchmarkDotNet.Attributes;
using Federation.Gateway;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Loadtests.Micro;

/// <summary>All that a gateway does to count a produce request with one batch. It does not depend on the size of the batch.</summary>
internal class TrafficCounting
{
    private const string Topic = "acme.payments";

    private readonly TrafficMeter _meter = new();
    private readonly Producer _producer = new("acme", "User:billing", new("apache-kafka-java", "4.3.1"), "producer-1", Acks: -1);
    private readonly ProduceResponse _response = new() { Responses = [new() { Name = Topic, PartitionResponses = [new()] }] };
    private ProduceRequest? _request;

    /// <summary>A producer without idempotence is also noted for the doctor.</summary>
    [Params(true, false)]
    public bool IsIdempotent { get; set; }

    [GlobalSetup]
    public void Build()
    {
        var builder = new RecordBatchBuilder();
        builder.Append(0, default, new byte[1024]);
        var batch = builder.Build();
        RecordBatch.PatchProducerId(batch, IsIdempotent ? 1 : -1);
        _request = new() { TopicData = [new() { Name = Topic, PartitionData = [new() { Records = new(batch) }] }] };
    }

    [Benchmark]
    public void Count()
    {
        var sent = new List<SentBatch>(capacity: 1);
        TrafficMeter.NoteSent(sent, _request!);
        _meter.CountWritten(_producer, sent, _response);
    }
}
