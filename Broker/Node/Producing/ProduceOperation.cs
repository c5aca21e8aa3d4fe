using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node.Apis;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Kernel;
using Protocol.Transport;
using Protocol.Transport.Files;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Producing;

/// <summary>
/// One produce request. It appends its batches in the order of the request before <see cref="Run"/> returns, so requests of a connection keep their order, and
/// responds when the last batch is committed or the time limit is over. If this broker has the only replica, acks=1 waits for the commit as acks=all does: a
/// client that has its acknowledgement must find the record below the high watermark. If there are other replicas, acks=1 is answered when the batch is on this
/// broker's disk. acks=0 waits as acks=1 does although it gets no response, because later requests of the connection wait for it. In flush mode os, an appended
/// batch counts as on disk. If the topic has rpo.max, a response may also wait for other regions, except with acks=0. One pooled object per request, without a task or
/// timer for each partition.
/// <para>A batch that decompresses to many bytes is checked on another thread, together with those after it. Later requests of the connection then wait for the response.</para>
/// <para>They also wait if the request has the first batch of a transaction in a partition, because its coordinator is asked before anything is appended.</para>
/// </summary>
internal sealed class ProduceOperation(
    PartitionTable partitions, TimingWheel wheel, FindBroker findBroker, TransactionCheck transactions, RequestPool<ProduceOperation> pool) : AnswerSource, ICommitWaiter
{
    private const short AcksAll = -1;
    private const short AcksNone = 0;

    // What batches may decompress to on the thread of an event loop, while its other clients wait: one batch, and all of a request. Data is rarely compressed better
    // than the usual expansion, so a batch may always reach that.
    private const int MaxLoopBatchBytes = 1024 * 1024;
    private const int MaxLoopRequestBytes = 4 * 1024 * 1024;
    private const long UsualExpansion = 32;

    private readonly ProduceRequestParts _request = new();
    private readonly LeaderHints _leaders = new(partitions.Options.NodeId, findBroker);
    private Listening.Listener _listener = null!;
    private short _version;
    private int _correlationId;
    private int _commitsLeft;
    private int _decided;
    private bool _awaitsRegions;

    // Set when the request moves to a thread that may wait for the disk, because an idle log of this topic has released its index.
    private string? _coldTopic;

    /// <summary>Handles a request, and releases its frame.</summary>
    public ValueTask<Answer> Run(RequestContext context)
    {
        Begin();
        _version = context.Version;
        _correlationId = context.Header.CorrelationId;
        _listener = context.Connection.Listener;
        _decided = 0;
        _awaitsRegions = false;
        _coldTopic = null;
        _commitsLeft = 1;
        int? firstLarge = null;
        Task? verifying = null;
        try
        {
            _request.Read(context.Body, _version);
            if (Exists(static (in part) => part.IsNull))
            {
                // Kafka neither stores nor answers a request with null records. With acks=0, every error closes the connection.
                return AnswerNow(_request.Acks == AcksNone ? Answer.Close : Answer.None);
            }

            verifying = CheckTransaction();
            firstLarge = verifying is null ? AppendFrom(0, isOnLoop: true) : null;
        }
        catch
        {
            // If some batches were appended, their commits will still call this object. So it must not be reused for another request.
            if (Volatile.Read(ref _commitsLeft) == 1)
            {
                Release();
            }

            throw;
        }
        finally
        {
            // Once the batches are in the log, the request's frame is no longer needed.
            if (firstLarge is null && verifying is null)
            {
                context.Frame.Dispose();
            }
        }

        return firstLarge is null && verifying is null ? AnswerAppended() : AppendLaterAsync(context, verifying, firstLarge);
    }

    /// <inheritdoc/>
    public void OnCommitted(int tag, ErrorCode error)
    {
        // For a commit, the tag is the index of the part. For the wait for other regions, it is the bitwise complement of the index, which is negative.
        ref var part = ref _request.Part(tag < 0 ? ~tag : tag);
        if (error != ErrorCode.None)
        {
            part.CommitError = error;
        }

        var ended = 0;
        if (tag >= 0)
        {
            part.IsWaiting = false;
            ended++;
        }

        // Other regions do not get a batch that is not committed, so an error ends both waits.
        if ((tag < 0 || error != ErrorCode.None) && Interlocked.Exchange(ref part.IsMissingElsewhere, false))
        {
            ended++;
        }

        if (ended > 0 && Interlocked.Add(ref _commitsLeft, -ended) == 0 && TryDecide())
        {
            ExecuteSoon();
        }

        Release();
    }

    public override void Execute()
    {
        StopTimer();
        Answer answer;
        try
        {
            answer = Finish();
        }
        catch (Exception e)
        {
            Fail(e);
            return;
        }

        Deliver(answer);
    }

    protected override void OnTimeout()
    {
        if (TryDecide())
        {
            ExecuteSoon();
        }
    }

    protected override void Recycle()
    {
        _request.Clear();
        _leaders.Clear();
        pool.Return(this);
    }

    private async ValueTask<Answer> AppendLaterAsync(RequestContext context, Task? verifying, int? firstLarge)
    {
        context.IsUnfinished = true;
        using (context.Frame)
        {
            if (verifying is not null)
            {
                await verifying.ConfigureAwait(false);
                firstLarge = AppendFrom(0, isOnLoop: true);
            }

            if (firstLarge is { } cold && _coldTopic is { } topic)
            {
                firstLarge = await DiskReads.RunAsync(ColdReader.TenantOf(topic), () => AppendFrom(cold, isOnLoop: true))
                    .ConfigureAwait(false);
            }

            if (firstLarge is { } first)
            {
                await LongWork.RunAsync(context.Connection.Tenant, () => AppendFrom(first, isOnLoop: false), CancellationToken.None).ConfigureAwait(false);
            }
        }

        return await AnswerAppended().ConfigureAwait(false);
    }

    /// <summary>With acks=0, closing the connection is the only way to tell the client of an error.</summary>
    private ValueTask<Answer> AnswerAppended() =>
        _request.Acks == AcksNone && Exists(static (in part) => part.Error != ErrorCode.None) ? AnswerNow(Answer.Close) : AnswerWhenCommitted();

    private ValueTask<Answer> AnswerNow(Answer answer)
    {
        Release();
        return new(answer);
    }

    private ValueTask<Answer> AnswerWhenCommitted()
    {
        if (Volatile.Read(ref _commitsLeft) > 1)
        {
            // Other regions may be missing for long. The producer must learn that before it gives up, which it does at its own time limit.
            var limitMs = _awaitsRegions ? _request.TimeoutMs / 2 : _request.TimeoutMs;
            StartTimer(wheel, TimeSpan.FromMilliseconds(Math.Max(limitMs, Limits.MinProduceTimeoutMs)));
        }

        // The counter began at 1 for the request itself, so that no commit completes it while it still appends batches.
        if (Interlocked.Decrement(ref _commitsLeft) == 0 && TryDecide())
        {
            StopTimer();
            return AnswerNow(Finish());
        }

        return Later();
    }

    private bool TryDecide() => Interlocked.Exchange(ref _decided, 1) == 0;

    private Answer Finish()
    {
        if (_request.Acks == AcksNone)
        {
            return Exists(static (in part) => part is { IsWaiting: false, CommitError: not ErrorCode.None }) ? Answer.Close : Answer.None;
        }

        var pause = TimeSpan.Zero;
        foreach (ref var part in _request.Parts)
        {
            if (part.Regions?.Pause() is { } asked && asked > pause)
            {
                pause = asked;
            }

            if (part.IsWaiting)
            {
                // The batch may still be committed later. The client sends it again, and an idempotent producer's batch is then recognized as a duplicate.
                part.Error = ErrorCode.RequestTimedOut;
            }
            else if (Volatile.Read(ref part.IsMissingElsewhere))
            {
                part.Error = ErrorCode.RequestTimedOut;
                part.ErrorMessage = part.Regions!.GiveUp();
            }
            else if (part.CommitError != ErrorCode.None)
            {
                part.Refuse(part.CommitError);
            }
            else if (part is { Error: ErrorCode.None, Found.IsWritable: false })
            {
                // The lease ended after the append, for example because the process was frozen. Another region may be the home now, without this record.
                part.Refuse(ErrorCode.RequestTimedOut);
            }

            if (ProduceAnswer.NamesLeader(_version, part))
            {
                _leaders.Add(part.Found!.Leader, _listener);
            }
        }

        return new Answer(ProduceAnswer.Write(_request, _version, _correlationId, _leaders, (int)pause.TotalMilliseconds), Mute: pause);
    }

    /// <summary>Gives each transactional batch a guard or an error. Returns a task if that is not done yet, because the coordinator is asked.</summary>
    private Task? CheckTransaction()
    {
        if (!Exists(static (in part) => IsTransactional(part.Records.Span)))
        {
            return null;
        }

        if (_request.TransactionalId is not { } transactionalId)
        {
            foreach (ref var part in _request.Parts)
            {
                part.Error = ErrorCode.TransactionalIdAuthorizationFailed;
            }

            return null;
        }

        return VerifyAsync(transactionalId) is { IsCompletedSuccessfully: false } verifying ? verifying : null;
    }

    private async Task VerifyAsync(string transactionalId)
    {
        var (places, batches) = (new List<int>(), new List<(Partition, int)>());
        var first = default(ProducerBatch);
        for (var i = 0; i < _request.PartCount; i++)
        {
            ref var part = ref _request.Part(i);
            if (!IsTransactional(part.Records.Span))
            {
                continue;
            }

            // The append refuses a transactional batch without a producer id.
            var topic = Find(_request.Topics[part.TopicAt]);
            var batch = ProducerBatch.Of(new RecordBatchHeader(part.Records.Span));
            part.Error = RefusalOf(part, topic);
            if (part.Error != ErrorCode.None || !batch.HasProducerId)
            {
                continue;
            }

            first = places.Count == 0 ? batch : first;
            if ((batch.ProducerId, batch.Epoch) != (first.ProducerId, first.Epoch))
            {
                (part.Error, part.ErrorMessage) = (ErrorCode.InvalidProducerIdMapping, "The transactional batches of a request must have the same producer id and epoch.");
                continue;
            }

            part.Found = topic!.Find(part.Index)!;
            places.Add(i);
            batches.Add((part.Found, batch.BaseSequence));
        }

        var adds = _version >= TransactionRules.MinAddingProduceVersion;
        var results = await transactions.VerifyAsync(transactionalId, first.ProducerId, first.Epoch, batches, adds).ConfigureAwait(false);
        for (var i = 0; i < results.Length; i++)
        {
            ref var part = ref _request.Part(places[i]);
            (part.Error, part.ErrorMessage) = TransactionRules.ProduceErrorOf(results[i].Error, _version);
            part.Guard = results[i].Guard;
        }
    }

    /// <summary>Returns the first part that would take too long on the event loop; null if all parts are done.</summary>
    private int? AppendFrom(int first, bool isOnLoop)
    {
        var topicAt = -1;
        Topic? topic = null;
        for (var i = first; i < _request.PartCount; i++)
        {
            ref var part = ref _request.Part(i);
            if (part.TopicAt != topicAt)
            {
                topicAt = part.TopicAt;
                topic = Find(_request.Topics[topicAt]);
            }

            if (part.Error != ErrorCode.None)
            {
                continue;
            }

            // A guard is only valid for the partition that made it. Its topic may have been deleted and created again since.
            if (RefusalOf(part, topic) is var refusal and not ErrorCode.None)
            {
                part.Error = refusal;
            }
            else if (!TryAppend(ref part, i, part.Found ?? topic!.Find(part.Index)!, isOnLoop))
            {
                return i;
            }
        }

        return null;
    }

    /// <summary>Appends or refuses a batch. Returns false if it does neither, because that would take too long on the event loop.</summary>
    private bool TryAppend(ref ProducePart part, int tag, Partition partition, bool isOnLoop)
    {
        part.Found = partition;
        if (partition.Log.Current?.Active is { } last
            && last.NeedsIndexFor(part.Records.Length, partition.Topic.Settings.IndexIntervalBytes))
        {
            if (isOnLoop && _coldTopic is null)
            {
                _coldTopic = partition.Topic.Name;
                return false;
            }

            last.Index.TryLoad();
        }

        part.Regions = _request.Acks == AcksNone ? null : partition.OtherRegionsOrNull();
        if (part.Regions?.WhyRefused(IsTransactional(part.Records.Span)) is { } why)
        {
            part.Error = ErrorCode.NotEnoughReplicas;
            part.ErrorMessage = why;
            return true;
        }

        part.IsWaiting = true;
        part.IsMissingElsewhere = part.Regions is not null;
        var waits = part.Regions is null ? 1 : 2;
        Interlocked.Add(ref _commitsLeft, waits);
        Hold();
        var maxBytes = isOnLoop ? MaxLoopBytesOf(part) : Limits.MaxDecompressedBatchBytes;
        var (probe, committed, began) = (partition.Commits.ReadWaiters.Probe, partition.HighWatermark, NodeMetrics.Now);
        var outcome = partition.Append(part.Records, _version, this, tag, acksAll: _request.Acks == AcksAll, maxBytes, part.Guard);
        if (outcome.Error == ErrorCode.None)
        {
            // The producer decides how long the records of a transaction wait.
            if (probe.IsDue(committed, began) && !new RecordBatchHeader(part.Records.Span).IsTransactional)
            {
                probe.Note(outcome.BaseOffset, committed, began);
            }

            part.BaseOffset = outcome.BaseOffset;
            part.LogAppendTimeMs = outcome.LogAppendTimeMs;
            part.LogStartOffset = outcome.LogStartOffset;
            if (part.Regions is { } regions)
            {
                Hold();
                var header = new RecordBatchHeader(part.Records.Span);
                var end = part.BaseOffset + header.LastOffsetDelta + 1;
                if (header.IsTransactional)
                {
                    regions.AwaitInTransaction(header.ProducerId, end, partition.LogEndOffset, this, ~tag);
                }
                else
                {
                    regions.Await(end, this, ~tag);
                }

                _awaitsRegions |= Volatile.Read(ref part.IsMissingElsewhere);
            }

            return true;
        }

        // A producer whose batch was not stored does not pause for other regions: it may have to find the new leader.
        part.Regions = null;
        part.IsWaiting = part.IsMissingElsewhere = false;
        Interlocked.Add(ref _commitsLeft, -waits);
        Release();
        if (isOnLoop && outcome.Error == ErrorCode.MessageTooLarge)
        {
            return false;
        }

        var form = RefusalForm.Of(outcome.Error, part.Records.Span, outcome.RecordErrors is { Count: > 0 });
        part.Error = outcome.Error;
        var start = outcome.Error == ErrorCode.OutOfOrderSequenceNumber ? outcome.LogStartOffset : partition.LogStartOffset;
        part.LogStartOffset = form.HasLogStartOffset ? start : -1;
        part.ErrorMessage = form.HasMessage ? outcome.ErrorMessage : null;
        part.RecordErrors = outcome.RecordErrors;
        return true;
    }

    private int MaxLoopBytesOf(in ProducePart part) =>
        (int)Math.Min(MaxLoopBatchBytes, Math.Max(MaxLoopRequestBytes / _request.PartCount, UsualExpansion * part.Records.Length));

    /// <summary>What is refused without a look at the batch, in Kafka's order.</summary>
    private ErrorCode RefusalOf(in ProducePart part, Topic? topic)
    {
        if (_version < 13 && TopicNames.IsInternal(_request.Topics[part.TopicAt].Name!))
        {
            return ErrorCode.InvalidTopicException;
        }

        if (topic?.Find(part.Index) is null)
        {
            return topic is null && _version >= 13 ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
        }

        if (_request.Acks is < AcksAll or > 1)
        {
            return ErrorCode.InvalidRequiredAcks;
        }

        return topic.IsInternal ? ErrorCode.InvalidTopicException : ErrorCode.None;
    }

    private Topic? Find(ProduceTopic topic) => topic.Name is { } name ? partitions.FindTopic(name) : partitions.FindTopic(topic.Id);

    private static bool IsTransactional(ReadOnlySpan<byte> records)
    {
        if (records.Length < RecordBatchHeader.SizeBytes)
        {
            return false;
        }

        var header = new RecordBatchHeader(records);
        return header.Magic == RecordBatchHeader.CurrentMagic && header.IsTransactional;
    }

    private delegate bool PartTest(in ProducePart part);

    private bool Exists(PartTest test)
    {
        foreach (ref readonly var part in _request.Parts)
        {
            if (test(part))
            {
                return true;
            }
        }

        return false;
    }
}
