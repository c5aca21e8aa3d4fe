using System.Collections.Immutable;
using Kernel.Machines;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

// The copies of the link: asking for topics, opening, resuming, appending, failing.
public sealed partial class MirrorMachine
{
    private void AskForTopics(IEnumerable<MirroredTopic> topics, Now now, Outbox<MirrorEffect> outbox)
    {
        foreach (var topic in topics)
        {
            if (topic.Phase != TopicPhase.Unasked)
            {
                continue;
            }

            if (topic.RetryAt > now.Monotonic)
            {
                WakeAt(topic.RetryAt);
                continue;
            }

            topic.Phase = TopicPhase.Asked;
            topic.Handle = ++_lastHandle;
            _byHandle.Add(topic.Handle, topic);
            outbox.Add(new MirrorEffect.SendFollow(topic.Handle, topic.Name, topic.Target.FencingEpoch));
        }
    }

    private void OnDescribed(MirrorInput.TopicDescribed described, Now now, Outbox<MirrorEffect> outbox)
    {
        if (!_byHandle.TryGetValue(described.Handle, out var topic))
        {
            return;
        }

        if (described.PartitionCount is < 1 or > Kernel.Limits.MaxPartitionsPerRequest || described.TopicId == Guid.Empty)
        {
            FailTopic(topic, ErrorCode.InvalidRequest, $"the source describes {topic.Name} with {described.PartitionCount} partitions and id {described.TopicId}", now, outbox);
            return;
        }

        if (topic.Target is { HomeId: { } identity } target && described.TopicId == target.IdIn(source))
        {
            // A home on Apache Kafka may have an id of its own.
            described = described with { TopicId = identity };
        }

        if (topic.Phase == TopicPhase.Described && topic.TopicId != described.TopicId)
        {
            FailTopic(topic, ErrorCode.InconsistentTopicId, $"the source's {topic.Name} has another id than before: it was deleted and made again", now, outbox);
            return;
        }

        // An old disk may have brought a deleted topic back. Only a ledger from a backup can be the one that is wrong.
        if (topic.Target is { HomeId: { } known, ReservedEpoch: 0 } && described.TopicId != known)
        {
            FailTopic(topic, ErrorCode.InconsistentTopicId, $"{source} has another {topic.Name} than the control ledger", now, outbox);
            return;
        }

        if (topic.TopicId != described.TopicId)
        {
            // Another topic with the same name. If the log start of the earlier one still counted, the mirror would remove its new records.
            topic.Partitions.ForEach(static partition => partition.ForgetSource());
        }

        // After a failover, the mirror may have had partitions before the source. The source has ignored their positions, so they are sent again.
        foreach (var added in topic.Partitions.Take(described.PartitionCount).Skip(topic.PartitionCount).Where(static partition => partition.Phase == CopyPhase.Following))
        {
            DropWaiting(added, now, outbox);
            added.Phase = CopyPhase.Unopened;
        }

        topic.Phase = TopicPhase.Described;
        topic.TopicId = described.TopicId;
        topic.PartitionCount = described.PartitionCount;
        topic.Configs = described.Configs;
        OpenCopy(topic, outbox);
    }

    private void OpenCopy(MirroredTopic topic, Outbox<MirrorEffect> outbox)
    {
        if (topic.OpenAttempt != 0)
        {
            topic.IsOpenDue = true;
            return;
        }

        topic.IsOpenDue = false;
        topic.OpenAttempt = ++_lastAttempt;
        outbox.Add(new MirrorEffect.OpenCopy(
            topic.Name, topic.OpenAttempt, topic.TopicId, topic.PartitionCount, source, topic.Target.FencingEpoch,
            MirroredConfigs.Choose(topic.Configs, topic.Target)) { Target = topic.Target });
    }

    private void OnCopyOpened(MirrorInput.CopyOpened opened, Now now, Outbox<MirrorEffect> outbox)
    {
        if (!_topics.TryGetValue(opened.Topic, out var topic) || topic.OpenAttempt != opened.Attempt)
        {
            return;
        }

        topic.OpenAttempt = 0;
        if (topic.Phase != TopicPhase.Described)
        {
            return;
        }

        if (topic.IsOpenDue)
        {
            OpenCopy(topic, outbox);
            return;
        }

        if (opened.Error != ErrorCode.None)
        {
            topic.IsCopyMissing |= opened.Error == ErrorCode.ReplicaNotAvailable;
            FailTopic(topic, opened.Error, opened.Text, now, outbox);
            return;
        }

        topic.IsCopyMissing = false;
        _schemas.ForgetEnd(topic.SchemaLog);
        if (topic.IsStandstillTold)
        {
            outbox.Add(new MirrorEffect.Log($"the mirror of {topic.Name} from {source} has resumed", IsTrouble: false));
        }

        if (opened.Text != topic.SettingsRemark)
        {
            topic.SettingsRemark = opened.Text;
            outbox.Add(opened.Text is null
                ? new MirrorEffect.Log($"the mirror of {topic.Name} has all settings of the topic in {source}", IsTrouble: false)
                : new MirrorEffect.Log($"the mirror of {topic.Name} has different settings from the topic in {source}: {opened.Text}", IsTrouble: true));
        }

        topic.Failures = 0;
        topic.FailingSince = null;
        topic.IsStandstillTold = false;
        topic.Error = null;
        topic.IsFailed = false;
        for (var i = topic.Partitions.Count; i < Math.Max(topic.PartitionCount, opened.Partitions.Length); i++)
        {
            topic.Partitions.Add(new(topic, i));
        }

        // A partition that follows knows better where it ends than an answer that its appends have overtaken.
        var ends = opened.Partitions.ToDictionary(static end => end.Partition);
        var positions = ImmutableArray.CreateBuilder<ResumeAt>();
        var leaderless = new List<MirroredPartition>();
        foreach (var partition in topic.Own.Where(static p => p.IsRetried))
        {
            if (partition.RetryAt > now.Monotonic)
            {
                // Its turn may have been forgotten while the topic as a whole was not open.
                WakeAt(partition.RetryAt);
            }
            else if (ends.TryGetValue(partition.Index, out var end))
            {
                // Somebody has removed the copy that was at odds with the source.
                partition.IsProofDue &= end.LogEnd > end.LogStart;
                positions.Add(new(partition.Index, partition.Opened(end.LogStart, end.LogEnd), ++partition.Session));
                Ack(partition, now);
            }
            else
            {
                FailPartition(partition, $"no broker that answers leads its replica in {region}", isFinal: false, now, outbox);
                leaderless.Add(partition);
            }
        }

        if (leaderless.Count > 0)
        {
            // Each attempt asks for the whole topic. If each of these partitions had a time of its own, the brokers would be asked without a pause.
            var retryAt = leaderless.Min(static partition => partition.RetryAt);
            leaderless.ForEach(partition => partition.RetryAt = retryAt);
        }

        if (positions.Count > 0)
        {
            outbox.Add(new MirrorEffect.SendResume(topic.Handle, positions.DrainToImmutable()));
        }
    }

    private void OnPush(MirrorInput.BatchesPushed push, Now now, Outbox<MirrorEffect> outbox)
    {
        if (!IsCurrent(push.Stream))
        {
            outbox.Add(new MirrorEffect.Release(push.Payload));
            return;
        }

        if (!push.IsLate)
        {
            Heard(push.SourceMs, now);
        }

        if (Find(push.Handle, push.Partition) is not { Phase: CopyPhase.Following } partition || partition.Session != push.Session)
        {
            Drop(push.Payload, now, outbox);
            return;
        }

        if (push.IsLate)
        {
            partition.ObserveEnds(Math.Max(partition.SourceEnd, push.CommittedEnd), push.LogStart, push.SourceMs);
        }
        else
        {
            Observe(partition, push.CommittedEnd, push.LogStart, push.SourceMs, outbox);
        }

        var range = push.Payload.Range;
        switch (range.IsMalformed ? PushVerdict.Malformed : partition.Judge(push, region))
        {
            case PushVerdict.LookBack:
                Drop(push.Payload, now, outbox);
                outbox.Add(new MirrorEffect.SendResume(push.Handle, [new(partition.Index, partition.AskedFrom, ++partition.Session)]));
                break;
            case PushVerdict.Append:
                partition.Waiting.Enqueue(push);
                StartAppend(partition, outbox);
                break;
            case PushVerdict.Drop:
                Drop(push.Payload, now, outbox);
                break;
            case PushVerdict.Gap:
                Drop(push.Payload, now, outbox);
                FailPartition(partition, $"batches came from {range.BaseOffset} on where {partition.Expected} was expected", isFinal: false, now, outbox);
                break;
            case PushVerdict.Malformed:
                Drop(push.Payload, now, outbox);
                FailPartition(partition, $"the source's data at offset {range.NextOffset} is not a record batch", isFinal: true, now, outbox);
                break;
        }
    }

    // An append without records shows whether a mirror has lost records, or a client has written to one on Apache Kafka.
    private void CheckMirrors(Now now, Outbox<MirrorEffect> outbox)
    {
        foreach (var idle in _probes.Next(_topics.Values.Where(topic => !topic.Target.IsOnKafka(region)), now.Monotonic))
        {
            StartAppend(idle, outbox, isCheck: true);
            idle.IsProbed = true;
        }

        if (now.Monotonic - _checkedAt < settings.CheckInterval)
        {
            return;
        }

        _checkedAt = now.Monotonic;
        foreach (var partition in _topics.Values.Where(topic => topic.Target.IsOnKafka(region)).SelectMany(static topic => topic.Partitions))
        {
            StartAppend(partition, outbox, isCheck: partition is { Phase: CopyPhase.Following, Error: null });
        }
    }

    private void StartAppend(MirroredPartition partition, Outbox<MirrorEffect> outbox, bool isCheck = false)
    {
        if (partition.AppendAttempt != 0 || (partition.Waiting.Count == 0 && !partition.IsTrimDue && !isCheck))
        {
            return;
        }

        if (partition.Waiting.TryPeek(out var first) && !_schemas.Admits(partition, first.SchemaCheck))
        {
            return;
        }

        var topic = partition.Topic;
        var payloads = ImmutableArray.CreateBuilder<BatchPayload>();
        partition.AppendingBytes = 0;
        partition.AppendingTo = -1;
        partition.IsProbed = false;
        while (partition.Waiting.TryPeek(out var push) && _schemas.Admits(partition, push.SchemaCheck)
            && (payloads.Count == 0 || partition.AppendingBytes + push.Payload.Bytes.Length <= settings.MaxAppendBytes))
        {
            var next = partition.Waiting.Dequeue().Payload;
            payloads.Add(next);
            partition.AppendingBytes += next.Bytes.Length;
            partition.AppendingTo = next.Range.NextOffset;
            partition.AppendingTimestamp = Math.Max(partition.AppendingTimestamp, next.Range.MaxTimestamp);
        }

        // Not beyond what is appended: where a copy begins anew is said by a batch.
        var logStart = payloads.Count == 0 && partition.IsSourceEmpty ? partition.SourceStart
            : Math.Min(partition.SourceStart, Math.Max(partition.AppendingTo, partition.CopyEnd));
        if (payloads.Count == 0)
        {
            partition.TrimmedTo = logStart;
        }

        var coversLastOffset = partition.IsFirstAppendDue && payloads.Count > 0;
        partition.IsFirstAppendDue &= partition.AppendingTo < partition.CopyEnd;
        partition.AppendStream = _stream;
        partition.AppendAttempt = ++_lastAttempt;
        outbox.Add(new MirrorEffect.Append(
            topic.Name, topic.TopicId, partition.Index, partition.AppendAttempt, topic.Target.FencingEpoch, logStart, partition.CopyEnd, payloads.DrainToImmutable())
        {
            Target = topic.Target,
            CoversLastOffset = coversLastOffset,
        });
    }

    private void OnAppendDone(MirrorInput.AppendDone done, Now now, Outbox<MirrorEffect> outbox)
    {
        if (!_topics.TryGetValue(done.Topic, out var topic) || (uint)done.Partition >= (uint)topic.Partitions.Count)
        {
            return;
        }

        var partition = topic.Partitions[done.Partition];
        if (partition.AppendAttempt != done.Attempt)
        {
            return;
        }

        var bytes = partition.AppendingBytes;
        var isTrim = partition.AppendingTo < 0;
        partition.AppendAttempt = 0;
        partition.AppendingBytes = 0;
        if (_link == LinkPhase.Open && partition.AppendStream == _stream)
        {
            Owe(bytes, now, outbox);
        }

        if (partition.Phase != CopyPhase.Following)
        {
            // Its fate was decided while the append was under way. The end is asked anew before anything else is appended.
            return;
        }

        // No records wait for a probe, so another leader is no reason to report a pause.
        var hasLostRecords = done.Error == ErrorCode.None && done.LogEnd < partition.CopyEnd && !topic.Target.IsOnKafka(region);
        if ((isTrim && hasLostRecords) || (partition.IsProbed && done.Error != ErrorCode.None))
        {
            _probes.Hurry();
            Reopen(partition, now, outbox);
            return;
        }

        if (done.Error == ErrorCode.None && (isTrim || done.LogEnd >= partition.AppendingTo))
        {
            MirroredBytes += bytes;
            partition.Appended(done.LogStart, done.LogEnd);
            GoesOn(partition, outbox);
            Ack(partition, now);
            if (!isTrim && Homes.RpoRules.Applies(topic.Configs))
            {
                // Producers wait for this.
                SendAcks(outbox);
            }

            StartAppend(partition, outbox);
            return;
        }

        OnAppendFailed(partition, done, now, outbox);
    }

    private void Drop(BatchPayload payload, Now now, Outbox<MirrorEffect> outbox)
    {
        outbox.Add(new MirrorEffect.Release(payload));
        Owe(payload.Bytes.Length, now, outbox);
    }

    private void Ack(MirroredPartition partition, Now now)
    {
        if (!partition.IsAckDue)
        {
            partition.IsAckDue = true;
            _ackDue.Add(partition);
        }

        AckSoon(now);
    }
}
