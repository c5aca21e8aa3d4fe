using Federation.Bridge.Reading;
using Federation.Bridge.Sharing;
using Federation.Bridge.Writing;
using Google.Protobuf;
using Kernel;
using Protocol.Contracts.Records;
using Protocol.Wire.Records;

namespace Federation.Bridge.Rpc;

/// <summary>Converts the messages of records.proto. Keys and values are not copied. Members throw <see cref="ProblemException"/> for an invalid request.</summary>
internal static class GrpcMessages
{
    private const int DefaultOutstandingRecords = 500;
    private const int DefaultOutstandingBytes = 8 * 1024 * 1024;

    public static string? KeyOf(ProduceRequest request) => request.IdempotencyKey.Length > 0 ? request.IdempotencyKey : null;

    /// <summary>Removes the records from a request. The library keeps a call's last request for as long as the call is open.</summary>
    public static OutgoingRecord[] TakeRecords(ProduceRequest request)
    {
        var records = RecordsOf(request);
        request.Records.Clear();
        request.Records.Capacity = 0;
        return records;
    }

    private static OutgoingRecord[] RecordsOf(ProduceRequest request) =>
    [
        .. request.Records.Select(static record => new OutgoingRecord(
            record.HasKey ? record.Key.Memory : default(ReadOnlyMemory<byte>?),
            record.HasValue ? record.Value.Memory : default(ReadOnlyMemory<byte>?),
            record.Headers.Count == 0 ? [] : [.. record.Headers.Select(static header => new RecordHeader(header.Name, header.HasValue ? header.Value.ToByteArray() : null))],
            record.HasPartition ? record.Partition : null,
            record.HasTimestampMs ? record.TimestampMs : null)),
    ];

    /// <param name="write">Null if the request was refused as a whole.</param>
    public static ProduceResponse ResponseOf(Write? write, Problem? failure)
    {
        var response = new ProduceResponse { Error = GrpcErrors.ErrorOf(failure) };
        response.Results.Capacity = write?.Results.Length ?? 0;
        foreach (var (partition, offset, timestampMs, problem) in write?.Results ?? [])
        {
            response.Results.Add(new ProduceResult { Partition = partition, Offset = offset, TimestampMs = timestampMs, Error = GrpcErrors.ErrorOf(problem) });
        }

        return response;
    }

    public static ReadOptions OptionsOf(ReadRequest request) => request.Limit < 0
        ? throw ProblemKind.Invalid.Error("limit is negative")
        : new(request.Topic, request.From) { Partitions = request.Partitions, StopsAtEnd = !request.Follow, IsCommitted = !request.ReadUncommitted, IsPatient = true };

    public static ShareOptions OptionsOf(Subscription? wanted) => wanted switch
    {
        null => throw ProblemKind.Invalid.Error("the first request needs a subscription"),
        { Group.Length: 0 or > Limits.MaxTopicNameChars } => throw ProblemKind.Invalid.Error($"the subscription needs a group with 1 to {Limits.MaxTopicNameChars} characters"),
        { MaxOutstandingRecords: < 0 or > Limits.MaxBridgeRecords } or { MaxOutstandingBytes: < 0 } =>
            throw ProblemKind.Invalid.Error($"max_outstanding_records is from 0 to {Limits.MaxBridgeRecords}, and max_outstanding_bytes is not negative"),
        _ => new(
            wanted.Topic,
            wanted.Group,
            wanted.MaxOutstandingRecords > 0 ? wanted.MaxOutstandingRecords : DefaultOutstandingRecords,
            wanted.MaxOutstandingBytes > 0 ? wanted.MaxOutstandingBytes : DefaultOutstandingBytes,
            wanted.FromEarliest),
    };

    public static Ack AckOf(Acknowledgement sent) => new(sent.Partition, sent.Offset, sent.Type switch
    {
        Acknowledgement.Types.Type.Accept => AckType.Accept,
        Acknowledgement.Types.Type.Release => AckType.Release,
        Acknowledgement.Types.Type.Reject => AckType.Reject,
        Acknowledgement.Types.Type.Renew => AckType.Renew,
        _ => throw ProblemKind.Invalid.Error($"the acknowledgement of offset {sent.Offset} in partition {sent.Partition} has the unknown type {(int)sent.Type}"),
    });

    public static ConsumeResponse ResponseOf(ShareUpdate update) => new()
    {
        Records = { update.Records.Select(static delivery => RecordOf(delivery.Record, delivery.Count)) },
        LockTimeoutMs = (int)update.LockTime.TotalMilliseconds,
        Acknowledged = { update.Acknowledged.Select(static done => new AcknowledgementResult { Partition = done.Ack.Partition, Offset = done.Ack.Offset, Error = GrpcErrors.ErrorOf(done.Problem) }) },
    };

    public static Record RecordOf(StoredRecord stored, int deliveryCount)
    {
        var record = new Record { Partition = stored.Partition, Offset = stored.Offset, TimestampMs = stored.TimestampMs, DeliveryCount = deliveryCount };
        if (stored.Key is { } key)
        {
            record.Key = UnsafeByteOperations.UnsafeWrap(key);
        }

        if (stored.Value is { } value)
        {
            record.Value = UnsafeByteOperations.UnsafeWrap(value);
        }

        foreach (var (name, bytes) in stored.Headers)
        {
            record.Headers.Add(bytes is null ? new Header { Name = name } : new Header { Name = name, Value = UnsafeByteOperations.UnsafeWrap(bytes) });
        }

        return record;
    }
}
