using Grpc.Core;
using Protocol.Contracts.Records;
using AckType = Protocol.Contracts.Records.Acknowledgement.Types.Type;
using Record = Protocol.Contracts.Records.Record;

namespace Tests.Unit.Bridge;

/// <summary>A member of a share group.</summary>
internal sealed class GrpcConsumer(AsyncDuplexStreamingCall<ConsumeRequest, ConsumeResponse> call) : IDisposable
{
    private readonly Queue<AcknowledgementResult> _results = new();

    /// <summary>The records that have arrived, and that the test has not taken.</summary>
    public Queue<Record> Waiting { get; } = new();

    public static async Task<GrpcConsumer> JoinAsync(Caller caller, Subscription subscription)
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

    /// <summary>Takes the next records, and accepts them.</summary>
    public async Task<List<Record>> AcceptAsync(int count)
    {
        var records = await NextAsync(Waiting, count);
        await call.RequestStream.WriteAsync(new() { Acknowledgements = { records.Select(static record => new Acknowledgement { Partition = record.Partition, Offset = record.Offset }) } });
        Assert.All(await NextAsync(_results, count), static result => Assert.Null(result.Error));
        return records;
    }

    /// <summary>Acknowledges records of partition 0. Returns the results.</summary>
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
