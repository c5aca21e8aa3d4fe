using System.Buffers.Binary;
using Federation.Core.Verification;
using Google.Protobuf;
using Protocol.Contracts.Peers;

namespace Federation.Control.Verification;

/// <summary>Converts digests and the requests for them to messages between control nodes.</summary>
internal static class DigestCodec
{
    private const int RecordBytes = 21;

    public static DigestLogRequest Write(DigestRequest request, string region) => new()
    {
        Region = region, Topic = request.Topic, Partition = request.Partition, From = request.From, To = request.To, MaxBytes = request.MaxBytes, ListsBatches = request.ListsBatches,
        ListsRecords = request.ListsRecords, WithHeaders = request.WithHeaders,
    };

    public static DigestRequest Read(DigestLogRequest request) =>
        new(request.Topic, request.Partition, request.From, request.To, request.MaxBytes, request.ListsBatches) { ListsRecords = request.ListsRecords, WithHeaders = request.WithHeaders };

    public static DigestLogReply Write(LogDigest digest) => WithRecords(digest.Records, new()
    {
        Start = digest.Start, End = digest.End, Next = digest.Next, Hash = ByteString.CopyFrom(digest.Hash.Span), ReadBytes = digest.ReadBytes, IsCompacted = digest.IsCompacted,
        Batches =
        {
            digest.Batches.Select(static batch => new DigestedBatch
            {
                BaseOffset = batch.BaseOffset, NextOffset = batch.NextOffset, Records = batch.Records, Crc = batch.Crc, IsDamaged = batch.IsDamaged, IsCleaned = batch.IsCleaned,
            }),
        },
    });

    public static LogDigest Read(DigestLogReply reply) => new(reply.Start, reply.End, reply.Next, reply.Hash.Memory, reply.ReadBytes)
    {
        Batches = [.. reply.Batches.Select(static batch => new BatchDigest(batch.BaseOffset, batch.NextOffset, batch.Records, batch.Crc, batch.IsDamaged, batch.IsCleaned))],
        IsCompacted = reply.IsCompacted,
        Records = reply.HasRecords && reply.Records.Length % RecordBytes == 0
            ? [.. Enumerable.Range(0, reply.Records.Length / RecordBytes).Select(index => ReadRecord(reply.Records.Span[(index * RecordBytes)..]))]
            : null,
    };

    private static RecordDigest ReadRecord(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]), BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]), bytes[20] == 1);

    private static DigestLogReply WithRecords(IReadOnlyList<RecordDigest>? records, DigestLogReply reply)
    {
        if (records is not null)
        {
            var bytes = new byte[records.Count * RecordBytes];
            foreach (var (index, record) in records.Index())
            {
                var to = bytes.AsSpan(index * RecordBytes);
                BinaryPrimitives.WriteInt64LittleEndian(to, record.Offset);
                BinaryPrimitives.WriteUInt64LittleEndian(to[8..], record.Key);
                BinaryPrimitives.WriteUInt32LittleEndian(to[16..], record.Value);
                to[20] = (byte)(record.IsTombstone ? 1 : 0);
            }

            reply.Records = ByteString.CopyFrom(bytes);
        }

        return reply;
    }
}
