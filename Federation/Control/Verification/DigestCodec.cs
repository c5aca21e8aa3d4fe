using Federation.Core.Verification;
using Google.Protobuf;
using Protocol.Contracts.Peers;

namespace Federation.Control.Verification;

/// <summary>Converts digests and the requests for them to messages between control nodes.</summary>
internal static class DigestCodec
{
    public static DigestLogRequest Write(DigestRequest request, string region) => new()
    {
        Region = region, Topic = request.Topic, Partition = request.Partition, From = request.From, To = request.To, MaxBytes = request.MaxBytes, ListsBatches = request.ListsBatches,
    };

    public static DigestRequest Read(DigestLogRequest request) => new(request.Topic, request.Partition, request.From, request.To, request.MaxBytes, request.ListsBatches);

    public static DigestLogReply Write(LogDigest digest) => new()
    {
        Start = digest.Start, End = digest.End, Next = digest.Next, Hash = ByteString.CopyFrom(digest.Hash.Span), ReadBytes = digest.ReadBytes, IsCompacted = digest.IsCompacted,
        Batches =
        {
            digest.Batches.Select(static batch => new DigestedBatch
            {
                BaseOffset = batch.BaseOffset, NextOffset = batch.NextOffset, Records = batch.Records, Crc = batch.Crc, IsDamaged = batch.IsDamaged, IsCleaned = batch.IsCleaned,
            }),
        },
    };

    public static LogDigest Read(DigestLogReply reply) => new(reply.Start, reply.End, reply.Next, reply.Hash.Memory, reply.ReadBytes)
    {
        Batches = [.. reply.Batches.Select(static batch => new BatchDigest(batch.BaseOffset, batch.NextOffset, batch.Records, batch.Crc, batch.IsDamaged, batch.IsCleaned))],
        IsCompacted = reply.IsCompacted,
    };
}
