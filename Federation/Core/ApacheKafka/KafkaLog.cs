using System.Net;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>What to append to a <see cref="KafkaLog"/>.</summary>
/// <param name="Batches">Whole batches of another log, without open and aborted transactions. They may begin with records that this log has: its last one is compared.</param>
/// <param name="From">Where the caller knows this log to end. From there on, the batches are all that the other log has.</param>
/// <param name="LogStart">The other log has no records before this offset.</param>
internal sealed record KafkaAppend(IReadOnlyList<ReadOnlyMemory<byte>> Batches, long From, long LogStart)
{
    public bool IsCompacted { get; init; }

    /// <inheritdoc cref="MirrorEffect.Append.CoversLastOffset"/>
    public bool CoversLastOffset { get; init; }

    /// <summary>No consumer reads the topic, and it is not compacted yet. So an empty log may reach its start with empty records, which is much faster than with markers.</summary>
    public bool IsHidden { get; init; }
}

/// <summary>
/// The procedures that append records to a partition on Apache Kafka at given offsets. Kafka chooses offsets itself, and cannot take an append back. So each write is
/// accepted only once, and only after the write before it: batches by their sequence numbers, and markers as <see cref="GapMarkers"/> says. All writers continue from what the
/// broker reports, so neither a delayed request nor a second link process shifts an offset. A client's write does, and stops the log. One append at a time. Pure.
/// </summary>
internal sealed class KafkaLog(RegionMachine machine, KafkaTopic topic, int partition)
{
    private const short ProduceVersion = 13;
    private const short MarkersVersion = 1;
    private const short DeleteRecordsVersion = 2;
    private const short InitVersion = 4;
    private const int FillerRecords = 100_000;
    private const int FillersPerDeletion = 100;
    private const int MaxCheckedBytes = 1024 * 1024;

    // Otherwise only the answer to an append would show another writer, when its records already have wrong offsets.
    private static readonly TimeSpan CheckAfter = TimeSpan.FromSeconds(1);

    private bool _isKnown;
    private Instant _knownAt;
    private short _epoch;
    private int _sequence;
    private GapMarkers _markers;
    private bool _isLastMarkerOwn;
    private long _lastAttempt = -1;
    private long _trimmedTo;
    private string? _stopped;

    public long Start { get; private set; } = -1;

    public long End { get; private set; } = -1;

    /// <summary>
    /// Why the last append has failed. CORRUPT_MESSAGE: the log has other records than its source. POLICY_VIOLATION: the cluster refuses the records or the markers.
    /// NOT_LEADER_OR_FOLLOWER: it may pass; find the topic and its end again.
    /// </summary>
    public ErrorCode Error { get; private set; }

    internal KafkaBug Bug { get; init; }

    private DnsEndPoint Leader => topic.Leaders.ElementAtOrDefault(partition) ?? throw new IOException($"partition {partition} has no leader");

    /// <summary>Appends the records that the log lacks, fills the gaps, and deletes the records before the other log's start.</summary>
    public IEnumerable<RegionCall> Append(KafkaAppend append)
    {
        var isKnown = _isKnown && End == append.From;
        (Error, _isKnown) = (ErrorCode.NotLeaderOrFollower, false);
        if (_stopped is not null)
        {
            yield return Stop(_stopped);
        }

        // Kafka does not refuse a marker in place of a record. Another link process may have copied one that retention or compaction has removed since.
        if (isKnown && (machine.Now - _knownAt >= CheckAfter || append.LogStart > End || append.IsCompacted))
        {
            var end = -1L;
            yield return Read(LogPlace.End, offset => end = offset);
            isKnown = end == End;
        }

        if (!isKnown)
        {
            yield return All.One(Inspect());
            if (End != append.From)
            {
                yield return All.One(Explain(append.From, append.Batches));
            }
        }

        // A client's write may have shifted the last record to an offset that the other log leaves out, such as that of an aborted record.
        var batches = new Queue<ReadOnlyMemory<byte>>(append.Batches);
        if (End > Start && batches.TryPeek(out var first) && (new RecordBatchHeader(first.Span).BaseOffset < End || (append.CoversLastOffset && append.LogStart < End)))
        {
            yield return All.One(Compare(append, End - 1));

            // Logs that end with a transaction both have a marker there, whatever their records are.
            if (LastRecordOf(append) is var last && last < End - 1 && last >= Math.Max(Start, append.LogStart))
            {
                yield return All.One(Compare(append, last));
            }
        }

        if (append.IsHidden && Start == End && append.LogStart - End > Limits.MaxKafkaMarkersAtStart)
        {
            yield return All.One(SkipTo(append.LogStart));
        }

        var target = append.Batches.Count == 0 ? append.LogStart : new RecordBatchHeader(append.Batches[^1].Span).NextOffset;
        while (End < target)
        {
            using var run = NextRun(batches);
            if ((run?.Offset ?? target) is var next && next > End)
            {
                yield return All.One(Fill(next));
            }

            if (run is not null)
            {
                yield return All.One(Produce(run));
            }
        }

        if (Math.Min(append.LogStart, End) is var start && start > Math.Max(Start, _trimmedTo))
        {
            // A topic that is only compacted refuses this. It removes the records by itself, as its source has.
            _trimmedTo = start;
            yield return All.One(Trim(start)) with { MayFail = true };
        }

        (Error, _isKnown, _knownAt) = (ErrorCode.None, true, machine.Now);
    }

    /// <summary>Has the broker refuse the batches that links have sent and that have not arrived yet. It takes an offset, so it is only for a new home.</summary>
    public IEnumerable<RegionCall> FenceLinks()
    {
        yield return All.One(Inspect());
        var marker = new WriteTxnMarkersRequest.WritableTxnMarker
        {
            ProducerId = GapMarkers.RecordsProducerId,
            ProducerEpoch = (short)Math.Min(_epoch + 1, short.MaxValue),
            Topics = [new() { Name = topic.Name, PartitionIndexes = [partition] }],
        };
        yield return new KafkaCall<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(Leader, new() { Markers = [marker] }, MarkersVersion);
    }

    /// <summary>Reads the log's end and the producers' state at that end.</summary>
    private IEnumerable<RegionCall> Inspect()
    {
        var (before, after, committed, start) = (-1L, -1L, -1L, -1L);
        yield return Read(LogPlace.End, offset => before = offset);
        var describe = new KafkaCall<DescribeProducersRequest, DescribeProducersResponse>(Leader, new() { Topics = [new() { Name = topic.Name, PartitionIndexes = [partition] }] }, 0);
        yield return describe;
        var described = describe.Answer.Topics[0].Partitions[0];
        if (described.ErrorCode != 0)
        {
            yield return Refused((ErrorCode)described.ErrorCode, "describe its producers", described.ErrorMessage);
        }

        yield return Read(LogPlace.End, offset => after = offset);
        yield return Read(LogPlace.Committed, offset => committed = offset);
        yield return Read(LogPlace.Start, offset => start = offset);
        if (Math.Min(before, start) < 0 || before != after || committed != after)
        {
            yield return new Fail(Math.Min(Math.Min(before, after), Math.Min(committed, start)) < 0 ? "its leader does not say where it ends" : "an earlier append has not ended yet");
        }

        var own = described.ActiveProducers.Find(static producer => producer.ProducerId == GapMarkers.RecordsProducerId);
        (_epoch, _sequence) = own is null ? ((short)0, 0) : ((short)own.ProducerEpoch, own.LastSequence < 0 ? 0 : Sequences.Add(own.LastSequence, 1));
        (Start, End, _markers, _isLastMarkerOwn) = (start, after, GapMarkers.Of(described.ActiveProducers), false);
    }

    /// <summary>
    /// Fails, because the log does not end where the caller believes. That is harmless if a link has written the further records, if the
    /// source has them too, or if the cluster has lost some.
    /// </summary>
    private IEnumerable<RegionCall> Explain(long expected, IReadOnlyList<ReadOnlyMemory<byte>> source)
    {
        var further = ReadOnlyMemory<byte>.Empty;
        if (End > Math.Max(expected, Start))
        {
            yield return All.One(Fetch(Math.Max(expected, Start), MaxCheckedBytes, read => further = read));
        }

        var own = RebuiltBatches.Split([further]);
        var stray = own.Find(static batch => !GapMarkers.IsOfLink(new RecordBatchHeader(batch.Span).ProducerId));
        var from = stray.IsEmpty ? End : new RecordBatchHeader(stray.Span).BaseOffset;

        // A write can reach a former home late, while its repetition has got the same offset in the new home. No fork would end that stop.
        yield return stray.IsEmpty || (from < End && RecordComparison.AreEqual(from, End, own, source))
            ? new Fail($"it ends at offset {End} instead of {expected}")
            : Stop($"a client has written to the mirror on Apache Kafka, at offset {from}");
    }

    /// <summary>The last offset of the last batch with records that begins within this log; -1 if there is none.</summary>
    private long LastRecordOf(KafkaAppend append) => append.Batches.Max(batch =>
        new RecordBatchHeader(batch.Span) is { IsControl: false } header && header.BaseOffset < End ? header.NextOffset - 1 : -1);

    private IEnumerable<RegionCall> Compare(KafkaAppend append, long offset)
    {
        var own = ReadOnlyMemory<byte>.Empty;
        yield return All.One(Fetch(offset, maxBytes: 1, read => own = read));
        var theirs = append.Batches.FirstOrDefault(batch => new RecordBatchHeader(batch.Span).NextOffset > offset);
        if (!own.IsEmpty && !theirs.IsEmpty
            && RecordComparison.At(offset, own.Span, theirs.Span, append.IsCompacted, isOtherCommitted: true) == false)
        {
            Error = ErrorCode.CorruptMessage;
            yield return new Fail($"the mirror on Apache Kafka has another record at offset {offset}");
        }
    }

    private IEnumerable<RegionCall> Produce(ConsecutiveRecords run)
    {
        var batch = Bug == KafkaBug.BatchesRepeatable ? run.BatchOf(-1, -1, -1) : run.BatchOf(GapMarkers.RecordsProducerId, _epoch, _sequence);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = KafkaTopic.TimeoutMs,
            TopicData = [new() { Name = topic.Name, TopicId = topic.Id, PartitionData = [new() { Index = partition, Records = new(batch) }] }],
        };
        var produce = new KafkaCall<ProduceRequest, ProduceResponse>(Leader, request, ProduceVersion);
        yield return produce;
        var result = produce.Answer.Responses[0].PartitionResponses[0];
        if (result.ErrorCode != 0)
        {
            yield return Refused((ErrorCode)result.ErrorCode, $"accept the records from offset {End} on", result.RecordErrors.FirstOrDefault()?.BatchIndexErrorMessage ?? result.ErrorMessage);
        }

        // With CreateTime, Kafka gives a time only for a batch that it takes for a repeated one. After a failover, the stored one may be a late batch of the lost home.
        if (result.LogAppendTimeMs >= 0)
        {
            yield return new Fail($"another request has written the records from offset {End} on");
        }

        if (result.BaseOffset != End)
        {
            yield return Stop($"something else has written to the mirror on Apache Kafka: the record of offset {End} has got offset {result.BaseOffset}");
        }

        (End, _sequence, Start) = (End + run.Count, Sequences.Add(_sequence, run.Count), Math.Max(Start, result.LogStartOffset));
    }

    private IEnumerable<RegionCall> Fill(long to)
    {
        if (to - End > Limits.MaxKafkaGap)
        {
            yield return Refuse($"the home has no records from offset {End} to {to - 1}, and at most {Limits.MaxKafkaGap} offsets in a row are filled on Apache Kafka. "
                + "If the home has deleted these records, delete the topic on the mirror's cluster: it is then created again at the home's log start");
        }

        while (End < to)
        {
            long? attempt = null;
            if (!_isLastMarkerOwn || _markers.BeginsId)
            {
                // The cluster counts producer ids up, so attempts that follow each other get different numbers, also in different processes.
                var init = new KafkaCall<InitProducerIdRequest, InitProducerIdResponse>(Leader, new() { TransactionalId = null }, InitVersion);
                yield return init;
                if (init.Answer.ErrorCode != 0)
                {
                    yield return Refused((ErrorCode)init.Answer.ErrorCode, "give out a producer id", null);
                }

                attempt = _lastAttempt = init.Answer.ProducerId + ((init.Answer.ProducerId - _lastAttempt) % GapMarkers.Attempts == 0 ? 1 : 0);
            }

            var (request, after) = _markers.Fill(topic.Name, partition, to - End, attempt);
            var write = new KafkaCall<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(Leader, request, MarkersVersion) { MayFail = true };
            yield return write;
            var error = write.Failure is not null ? ErrorCode.NetworkException : GapSupport.ErrorIn(write.Answer);
            if (error != ErrorCode.None)
            {
                string? refusal = null;
                yield return All.One(GapSupport.Ask(why => refusal = why));
                yield return refusal is not null ? Refuse($"offset {End} has no record at the home, and {refusal}")
                    : new Fail($"Apache Kafka does not accept the markers from offset {End} on: {write.Failure?.Message ?? $"{error}"}");
            }

            // The answer has no offsets, and only one error for all markers.
            var (expected, end) = (End + request.Markers.Count, -1L);
            yield return Read(LogPlace.End, offset => end = offset);
            if (end != expected)
            {
                yield return All.One(Inspect());
                yield return All.One(Explain(expected - request.Markers.Count, []));
            }

            (End, _markers, _isLastMarkerOwn) = (end, after, true);
        }
    }

    /// <summary>Lets an empty log begin at an offset. The records are deleted on the way, so that they take little space.</summary>
    private IEnumerable<RegionCall> SkipTo(long start)
    {
        if (start > Limits.MaxKafkaLogStart)
        {
            yield return Refuse(GapSupport.WhyTooHigh(partition, start));
        }

        using var full = Filler(FillerRecords);
        for (var sent = 0; End < start; sent++)
        {
            using var last = start - End < FillerRecords ? Filler((int)(start - End)) : null;
            yield return All.One(Produce(last ?? full));

            // The first deletion shows whether the cluster allows it.
            if (sent % FillersPerDeletion == 0 || End == start)
            {
                yield return All.One(Trim(End));
            }
        }

        static ConsecutiveRecords Filler(int count)
        {
            var builder = new RecordBatchBuilder(CompressionType.Zstd);
            for (var i = 0; i < count; i++)
            {
                builder.Append(timestampMs: 0, NullableBytes.Null, NullableBytes.Null);
            }

            return ConsecutiveRecords.Next(new([builder.Build()]), from: 0)!;
        }
    }

    private IEnumerable<RegionCall> Trim(long start)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = KafkaTopic.TimeoutMs, Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = partition, Offset = start }] }],
        };
        var delete = new KafkaCall<DeleteRecordsRequest, DeleteRecordsResponse>(Leader, request, DeleteRecordsVersion);
        yield return delete;
        if (delete.Answer.Topics[0].Partitions[0].ErrorCode is not 0 and var error)
        {
            yield return Refused((ErrorCode)error, $"delete the records before offset {start}", null);
        }

        Start = Math.Max(Start, start);
    }

    /// <param name="result">Gets no batches if they were deleted.</param>
    private IEnumerable<RegionCall> Fetch(long offset, int maxBytes, Action<ReadOnlyMemory<byte>> result)
    {
        var request = new FetchRequest
        {
            MinBytes = 1,
            MaxBytes = maxBytes,
            Topics = [new() { Topic = topic.Name, Partitions = [new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = maxBytes }] }],
        };
        FetchResponse answer = null!;
        yield return All.One(ClusterCalls.PartitionFetch.Run(machine, Leader, request, response => answer = response));
        var fetched = answer.Responses is [{ Partitions: [var only] }] ? only : throw new IOException("Apache Kafka throttles the link");
        if ((ErrorCode)fetched.ErrorCode is not (ErrorCode.None or ErrorCode.OffsetOutOfRange))
        {
            yield return Refused((ErrorCode)fetched.ErrorCode, $"return the record at offset {offset}", null);
        }

        result(fetched.Records.Memory);
    }

    private ConsecutiveRecords? NextRun(Queue<ReadOnlyMemory<byte>> batches)
    {
        try
        {
            return ConsecutiveRecords.Next(batches, End);
        }
        catch (InvalidDataException)
        {
            Error = ErrorCode.CorruptMessage;
            throw;
        }
    }

    private RegionCall Read(LogPlace place, Action<long> result) => KafkaTopic.ReadOffsets([(topic, partition)], place, (_, _, offset) => result(offset));

    private Fail Refused(ErrorCode error, string what, string? message)
    {
        // With cleanup.policy=delete alone, retention would delete the old records of a compacted topic.
        const string ForKeys = ". Turn compaction off for the source's topic until it is copied: set cleanup.policy=delete together with retention.ms=-1 and retention.bytes=-1";
        var lacksKey = error == ErrorCode.InvalidRecord && message?.Contains("without key", StringComparison.Ordinal) == true;
        var text = $"Apache Kafka does not {what}: {error}{(message is null ? "" : $" ({message})")}{(lacksKey ? ForKeys : "")}";
        return error is ErrorCode.InvalidRecord or ErrorCode.InvalidTimestamp or ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.PolicyViolation
            or ErrorCode.UnsupportedCompressionType or ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed ? Refuse(text) : new(text);
    }

    private Fail Refuse(string why)
    {
        Error = ErrorCode.PolicyViolation;
        return new(why);
    }

    /// <summary>Later records would have wrong offsets, also if the last ones happen to match.</summary>
    private Fail Stop(string why)
    {
        (Error, _stopped) = (ErrorCode.CorruptMessage, why);
        return new(why);
    }
}
