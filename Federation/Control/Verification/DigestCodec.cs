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
        Batches = { digest.Batches.Select(Write) }, ReadsLongRanges = true,
    });

    public static LogDigest Read(DigestLogReply reply) => new(reply.Start, reply.End, reply.Next, reply.Hash.Memory, reply.ReadBytes)
    {
        Batches = [.. reply.Batches.Select(Read)],
        IsCompacted = reply.IsCompacted,
        Records = reply.HasRecords && reply.Records.Length % RecordBytes == 0
            ? [.. Enumerable.Range(0, reply.Records.Length / RecordBytes).Select(index => ReadRecord(reply.Records.Span[(index * RecordBytes)..]))]
            : null,
    };

    public static ForkBytes Write(LogProbe probe)
    {
        if (probe.Batch is not { } batch)
        {
            return new() { From = probe.From };
        }

        var probed = new ProbedBatch
        {
            Batch = Write(batch),
            LeaderEpoch = batch.Origin.LeaderEpoch,
            ProducerId = batch.Origin.ProducerId,
            Sequence = batch.Origin.Sequence,
            IsInTransaction = probe.IsInTransaction,
            Record = probe.Record is { } record ? Write([record]) : ByteString.Empty,
        };
        if (probe.IsCommit is { } isCommit)
        {
            probed.IsCommit = isCommit;
        }

        return new() { From = probe.From, Probe = probed };
    }

    /// <summary>Throws <see cref="IOException"/> if the message is incomplete.</summary>
    public static LogProbe Read(ForkBytes message)
    {
        var (probe, from) = (message.Probe, message.From);
        if (probe is null)
        {
            // The log has no batch there.
            return new(from, Batch: null);
        }

        if (probe is not { Batch: not null, Record.Length: 0 or RecordBytes })
        {
            throw new IOException($"the digest of offset {from} is malformed");
        }

        var batch = Read(probe.Batch) with { Origin = (probe.LeaderEpoch, probe.ProducerId, probe.Sequence) };
        return new(from, batch, probe.Record.IsEmpty ? null : ReadRecord(probe.Record.Span), probe.IsInTransaction)
        {
            IsCommit = probe.HasIsCommit ? probe.IsCommit : null,
        };
    }

    private static DigestedBatch Write(BatchDigest batch) => new()
    {
        BaseOffset = batch.BaseOffset, NextOffset = batch.NextOffset, Records = batch.Records, Crc = batch.Crc,
        IsDamaged = batch.IsDamaged, IsCleaned = batch.IsCleaned,
    };

    private static BatchDigest Read(DigestedBatch batch) =>
        new(batch.BaseOffset, batch.NextOffset, batch.Records, batch.Crc, batch.IsDamaged, batch.IsCleaned);

    private static RecordDigest ReadRecord(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]), BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]), bytes[20] == 1);

    private static DigestLogReply WithRecords(IReadOnlyList<RecordDigest>? records, DigestLogReply reply)
    {
        if (records is not null)
        {
            reply.Records = Write(records);
        }

        return reply;
    }

    private static ByteString Write(IReadOnlyList<RecordDigest> records)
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

        return UnsafeByteOperations.UnsafeWrap(bytes);
    }
}
