using System.Buffers.Binary;
using Kernel;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;

namespace SchemaRegistry.Service.Log;

/// <summary>
/// A compacted topic of any cluster that speaks Kafka's protocol. Writes are one batch with acks=all. Each record has a header with the log's
/// identity and the offset it is meant for. Reads and writes have a connection each, because a broker answers one connection in order and a
/// read waits.
/// </summary>
public sealed class KafkaSchemaLog(KafkaSchemaLogOptions options) : ISchemaLog
{
    /// <summary>Name of the header that says which offset a record is meant for: 16 bytes of topic id, 8 of offset, big-endian.</summary>
    public const string MeantForHeader = "federation-meant-for";

    /// <summary>Name of the header with the time at which a record's content was first written, if that was earlier: 8 bytes, Unix time in ms, big-endian.</summary>
    public const string OriginalTimeHeader = "federation-written-at";

    private const short ProduceVersion = 9;
    private const short FetchVersion = 12;
    private const short ListOffsetsVersion = 8;
    private const int MeantForBytes = 24;
    private const int FetchBytes = 4 * 1024 * 1024;
    private const int MinPollMs = 50;
    private const sbyte ReadCommitted = 1;
    private const short AllReplicas = -1;

    private readonly KafkaTopic _topic = new(options);
    private volatile Session? _session;
    private int _pollMs = options.PollMs;

    /// <param name="Writing">Connects at the first write, because many logs are never written to, and again after the broker closed an idle connection.</param>
    private sealed record Session(Guid TopicId, ClusterConnection Reading, ClusterConnection Writing) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await Reading.DisposeAsync();
            await Writing.DisposeAsync();
        }
    }

    /// <inheritdoc />
    public async Task<SchemaLogBounds> OpenAsync(CancellationToken cancel)
    {
        await CloseAsync();
        var (id, connect) = await _topic.FindAsync(cancel);
        var session = new Session(options.Identity(id), connect(), connect());
        _session = session;
        _pollMs = options.PollMs;
        var start = await OffsetAsync(session, Earliest, cancel);
        return new SchemaLogBounds(id, start, await OffsetAsync(session, Latest, cancel));
    }

    /// <inheritdoc />
    public async Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel)
    {
        var session = _session ?? throw new IOException("the log is not open now");
        var builder = new RecordBatchBuilder();
        for (var i = 0; i < entries.Count; i++)
        {
            var entry = entries[i];
            var meantFor = new RecordHeader(MeantForHeader, MeantFor(session, expectedOffset + i));
            builder.Append(entry.TimestampMs, entry.Key, entry.Value, entry.OriginalMs is { } original
                ? [meantFor, new RecordHeader(OriginalTimeHeader, BigEndian(original))]
                : [meantFor]);
        }

        var request = new ProduceRequest
        {
            Acks = AllReplicas,
            TimeoutMs = options.TimeoutMs,
            TopicData = [new() { Name = options.Topic, PartitionData = [new() { Index = 0, Records = new WireRecords(builder.Build()) }] }],
        };
        using var reply = await session.Writing.CallAsync<ProduceRequest, ProduceResponse>(request, maxVersion: ProduceVersion, cancel: cancel);
        var result = reply.Message.Responses.FirstOrDefault()?.PartitionResponses.FirstOrDefault() ?? throw new IOException("the answer names no partition");
        return (ErrorCode)result.ErrorCode switch
        {
            ErrorCode.None => result.BaseOffset,
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => throw new SchemaTooLargeException(result.ErrorMessage ?? "the batch is too large"),
            var error => throw await BrokenAsync(session, $"write to {options.Topic}: {error} {result.ErrorMessage}"),
        };
    }

    /// <inheritdoc />
    public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => ContinueAsync(new(offset, -1), cancel);

    /// <inheritdoc />
    public async Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel)
    {
        // A broker may answer an idle fetch at once, and must not be asked without a pause.
        var soonest = Task.Delay(TimeSpan.FromMilliseconds(Math.Min(_pollMs, MinPollMs)), options.Clock.Provider, cancel);
        var page = await FetchAsync(position, _pollMs, cancel);
        _pollMs = page.Next > position.Next ? options.PollMs : Math.Min(2 * _pollMs, options.MaxPollMs);
        await (page.Next > position.Next ? Task.CompletedTask : soonest);
        return page;
    }

    /// <inheritdoc />
    public Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) => position.LastEpoch < 0 ? Task.CompletedTask : FetchAsync(position, waitMs: 0, cancel);

    public async ValueTask DisposeAsync() => await CloseAsync();

    private async Task<SchemaLogPage> FetchAsync(SchemaLogPosition position, int waitMs, CancellationToken cancel)
    {
        var (offset, lastEpoch) = position;
        var session = _session ?? throw new IOException("the log is not open now");
        if (session.Reading.HasEnded)
        {
            // The topic may have been deleted and created again. The reader finds that out when it opens the log again.
            throw new IOException("the connection to the broker has ended");
        }

        var request = new FetchRequest
        {
            MaxWaitMs = waitMs,
            MinBytes = 1,
            MaxBytes = FetchBytes,
            IsolationLevel = ReadCommitted,
            Topics = [new() { Topic = options.Topic, Partitions = [new() { Partition = 0, FetchOffset = offset, LastFetchedEpoch = lastEpoch, PartitionMaxBytes = FetchBytes }] }],
        };
        using var reply = await session.Reading.CallAsync<FetchRequest, FetchResponse>(
            request, maxVersion: FetchVersion, within: TimeSpan.FromMilliseconds(options.TimeoutMs + waitMs), cancel: cancel);
        var partition = reply.Message.Responses.FirstOrDefault()?.Partitions.FirstOrDefault();
        switch ((ErrorCode)(partition?.ErrorCode ?? reply.Message.ErrorCode))
        {
            case ErrorCode.None when partition?.DivergingEpoch is { EndOffset: >= 0 and var common }:
                throw new SchemaLogLostException($"{options.Topic} was truncated: it has other records from offset {common} on, or earlier");
            case ErrorCode.None when partition is not null:
                break;
            case ErrorCode.None:
                // The client exceeded its quota. Kafka answers at once without partitions, and ignores the connection until the throttle time is over.
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(reply.Message.ThrottleTimeMs, 0, options.TimeoutMs)), options.Clock.Provider, cancel);
                return new SchemaLogPage([], offset, offset);
            case ErrorCode.OffsetOutOfRange when offset < await OffsetAsync(session, Earliest, cancel):
                throw await BrokenAsync(session, $"{options.Topic} starts after offset {offset}: records were deleted");
            case ErrorCode.OffsetOutOfRange:
                throw new SchemaLogLostException($"{options.Topic} does not reach to offset {offset}");
            case var error:
                throw await BrokenAsync(session, $"read of {options.Topic}: {error}");
        }

        var records = new List<SchemaLogRecord>();
        var (next, epoch) = Read(session.TopicId, partition.Records.Memory.Span, new(partition.AbortedTransactions), offset, records);
        var end = Math.Max(partition.LastStableOffset, 0);

        // Without records, everything up to the end was compacted away, unless the broker is still downloading it from tiered storage.
        var isGap = partition.Records.LengthBytes == 0 && next < end && offset >= await OffsetAsync(session, EarliestLocal, cancel);
        return new SchemaLogPage(records, isGap ? end : next, end) { LastEpoch = epoch };
    }

    private static byte[] BigEndian(long number)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    private static byte[] MeantFor(Session session, long offset)
    {
        var value = new byte[MeantForBytes];
        session.TopicId.TryWriteBytes(value, bigEndian: true, out _);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(16), offset);
        return value;
    }

    /// <summary>Adds the records from an offset on to a list.</summary>
    internal static (long Next, int LastEpoch) Read(
        Guid topicId, ReadOnlySpan<byte> bytes, AbortedRecords aborted, long offset, List<SchemaLogRecord> records)
    {
        var (next, epoch) = (offset, -1);
        var batches = new RecordBatchReader(bytes);
        while (batches.MoveNext())
        {
            var header = batches.Header;
            if (header.Magic != RecordBatchHeader.CurrentMagic || !RecordBatch.HasValidCrc(batches.Current))
            {
                throw new IOException($"the batch at offset {header.BaseOffset} is damaged or of an old format");
            }

            (next, epoch) = (Math.Max(next, header.NextOffset), header.PartitionLeaderEpoch);
            if (aborted.Contains(batches.Current) || header.IsControl)
            {
                continue;
            }

            using var reader = new RecordReader(batches.Current);
            while (reader.MoveNext())
            {
                if (reader.Offset >= offset && !reader.Key.IsNull)
                {
                    var (meantFor, original) = ReadHeaders(topicId, reader.Headers);
                    records.Add(new SchemaLogRecord(
                        reader.Offset, reader.Key.Span.ToArray(), reader.Value.ToArray(), original ?? reader.Timestamp, meantFor));
                }
            }

            if (reader.IsMalformed)
            {
                throw new IOException($"the batch at offset {header.BaseOffset} cannot be read");
            }
        }

        return (next, epoch);
    }

    /// <summary>
    /// Reads the offset that the record's writer expected; null for records of other programs, and for copies from other logs. Also reads when the content
    /// was first written; null if that is the record's own timestamp.
    /// </summary>
    private static (long? MeantFor, long? OriginalMs) ReadHeaders(Guid topicId, RecordHeaderReader headers)
    {
        long? meantFor = null;
        long? original = null;
        while (headers.MoveNext())
        {
            var value = headers.Value.Span;
            if (headers.Key.SequenceEqual("federation-meant-for"u8) && value.Length == MeantForBytes
                && new Guid(value[..16], bigEndian: true) == topicId)
            {
                meantFor = BinaryPrimitives.ReadInt64BigEndian(value[16..]);
            }
            else if (headers.Key.SequenceEqual("federation-written-at"u8) && value.Length == sizeof(long))
            {
                original = BinaryPrimitives.ReadInt64BigEndian(value);
            }
        }

        return (meantFor, original);
    }

    private async Task<long> OffsetAsync(Session session, long timestamp, CancellationToken cancel)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = ReadCommitted,
            Topics = [new() { Name = options.Topic, Partitions = [new() { PartitionIndex = 0, Timestamp = timestamp }] }],
        };
        using var reply = await session.Reading.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(request, maxVersion: ListOffsetsVersion, cancel: cancel);
        var partition = reply.Message.Topics.FirstOrDefault()?.Partitions.FirstOrDefault();
        return partition is { ErrorCode: 0 }
            ? partition.Offset
            : throw new IOException($"offsets of {options.Topic}: {(ErrorCode)(partition?.ErrorCode ?? -1)}");
    }

    /// <summary>Closes the session after an error such as a new leader. The reader's next call then fails, and its owner opens the log again.</summary>
    private async Task<IOException> BrokenAsync(Session session, string why)
    {
        if (Interlocked.CompareExchange(ref _session, null, session) == session)
        {
            await session.DisposeAsync();
        }

        return new IOException(why);
    }

    private async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _session, null) is { } session)
        {
            await session.DisposeAsync();
        }
    }
}
