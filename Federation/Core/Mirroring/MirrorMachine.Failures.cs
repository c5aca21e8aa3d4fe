using Kernel.Machines;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

// What goes wrong: which topic or partition stands still, why, and when it is tried again.
public sealed partial class MirrorMachine
{
    private void OnAppendFailed(MirroredPartition partition, MirrorInput.AppendDone done, Now now, Outbox<MirrorEffect> outbox)
    {
        var text = done.Text is null ? "" : $": {done.Text}";
        switch (done.Error)
        {
            case ErrorCode.CorruptMessage:
                FailPartition(
                    partition,
                    $"the home's records after offset {Math.Max(0, done.LogEnd < 0 ? partition.CopyEnd - 1 : done.LogEnd - 1)} differ from those of the mirror, or are damaged{text}",
                    isFinal: true, now, outbox);
                break;
            case ErrorCode.PolicyViolation:
                FailPartition(partition, done.Text ?? $"{done.Error}", isFinal: true, now, outbox);
                partition.IsRefused = true;
                break;
            case ErrorCode.FencedLeaderEpoch or ErrorCode.InvalidTopicException or ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition:
                FailTopic(partition.Topic, done.Error, done.Text, now, outbox);
                break;
            default:
                FailPartition(partition, $"the local broker did not append: {done.Error}{text}", isFinal: false, now, outbox);
                break;
        }
    }

    private void OnRefused(MirrorInput.SourceRefused refused, Now now, Outbox<MirrorEffect> outbox)
    {
        if (!_byHandle.TryGetValue(refused.Handle, out var topic))
        {
            return;
        }

        if (refused.Partition < 0)
        {
            FailTopic(topic, refused.Error, refused.Text, now, outbox, isFromSource: true);
        }
        else if (Find(refused.Handle, refused.Partition) is { Phase: CopyPhase.Following } partition)
        {
            if (refused.Error == ErrorCode.LeaderNotAvailable)
            {
                // The source keeps trying, and reports when it can read again. Until then, the home's high watermark is unknown.
                partition.StalledSince ??= now.Monotonic + -refused.StalledFor;
                StandStill(partition, refused.Text, outbox);
                return;
            }

            if (refused.Error == ErrorCode.NotLeaderOrFollower)
            {
                // No failure: the copy resumes at once, so that its last batch is compared with the log as it is now.
                Reopen(partition, now, outbox);
                return;
            }

            FailPartition(partition, refused.Text, refused.Error is ErrorCode.OffsetOutOfRange or ErrorCode.CorruptMessage, now, outbox);
        }
    }

    // The topic is asked for again later; the copy stays as it is. What the source refuses may only be that its image is older or newer than ours.
    private void FailTopic(MirroredTopic topic, ErrorCode error, string? text, Now now, Outbox<MirrorEffect> outbox, bool isFromSource = false)
    {
        Abandon(topic, now, outbox);
        topic.FailingSince ??= now.Monotonic;
        topic.IsFailed = !isFromSource && error is ErrorCode.TopicAlreadyExists or ErrorCode.FencedLeaderEpoch or ErrorCode.InvalidTopicException or ErrorCode.InvalidConfig
            or ErrorCode.InvalidPartitions or ErrorCode.UnsupportedVersion;
        topic.Fault = !topic.IsFailed ? MirrorFault.Temporary
            : error == ErrorCode.TopicAlreadyExists ? MirrorFault.NameTaken
            : error == ErrorCode.UnsupportedVersion ? MirrorFault.Unsupported
            : MirrorFault.Refused;
        topic.Error = error == ErrorCode.TopicAlreadyExists && !isFromSource
            ? $"the cluster of {region} has a topic {topic.Name} that is not a mirror of the topic in {source} (was it deleted and created again?); it is left unchanged{(text is null ? "" : $": {text}")}"
            : text ?? error.ToString();
        topic.RetryAt = now.Monotonic + RetryAfter(++topic.Failures, topic.IsFailed);
        WakeAt(topic.RetryAt);
        var isNew = (isFromSource ? error == ErrorCode.UnknownTopicOrPartition && topic.TopicId == Guid.Empty : error == ErrorCode.ReplicaNotAvailable)
            && now.Monotonic - topic.FailingSince.Value < settings.NewTopicPatience;
        if (!topic.IsStandstillTold && !isNew)
        {
            topic.IsStandstillTold = true;
            outbox.Add(new MirrorEffect.Log($"the mirror of {topic.Name} from {source} is paused: {topic.Error}", IsTrouble: true));
        }
    }

    private void FailPartition(MirroredPartition partition, string text, bool isFinal, Now now, Outbox<MirrorEffect> outbox)
    {
        DropWaiting(partition, now, outbox);
        StandStill(partition, text, outbox);
        partition.StalledSince ??= now.Monotonic;
        partition.IsProofDue |= isFinal;
        partition.IsRefused &= !isFinal;
        partition.Phase = isFinal ? CopyPhase.Failed : CopyPhase.Unopened;
        partition.RetryAt = now.Monotonic + RetryAfter(++partition.Failures, isFinal);
        WakeAt(partition.RetryAt);
        outbox.Add(new MirrorEffect.SendPause(partition.Topic.Handle, [partition.Index]));
    }

    private void CarryOut(SchemaVerdict verdict, Now now, Outbox<MirrorEffect> outbox)
    {
        foreach (var partition in verdict.Partitions)
        {
            var isHeld = partition.Phase == CopyPhase.Held;
            if (verdict.WhyHeld is not { } why)
            {
                if (isHeld)
                {
                    partition.Phase = CopyPhase.Unopened;
                    WakeAt(partition.RetryAt = now.Monotonic);
                }
                else if (partition.Waiting.Count > 0)
                {
                    StartAppend(partition, outbox);
                }
            }
            else if (isHeld)
            {
                partition.Error = why;
            }
            else
            {
                FailPartition(partition, why, isFinal: false, now, outbox);
                partition.Phase = CopyPhase.Held;
            }
        }
    }

    private void Reopen(MirroredPartition partition, Now now, Outbox<MirrorEffect> outbox)
    {
        DropWaiting(partition, now, outbox);
        partition.Phase = CopyPhase.Unopened;
        partition.RetryAt = now.Monotonic;
        OpenCopy(partition.Topic, outbox);
    }

    private void DropWaiting(MirroredPartition partition, Now now, Outbox<MirrorEffect> outbox)
    {
        foreach (var payload in partition.TakeWaiting())
        {
            Drop(payload, now, outbox);
        }
    }

    private void StandStill(MirroredPartition partition, string text, Outbox<MirrorEffect> outbox)
    {
        if (partition.Error is null)
        {
            outbox.Add(new MirrorEffect.Log($"the mirror of {partition.Topic.Name}-{partition.Index} from {source} is paused: {text}", IsTrouble: true));
        }

        partition.Error = text;
    }

    private void GoesOn(MirroredPartition partition, Outbox<MirrorEffect> outbox)
    {
        if (partition.Error is null)
        {
            return;
        }

        partition.Error = null;
        outbox.Add(new MirrorEffect.Log($"the mirror of {partition.Topic.Name}-{partition.Index} from {source} has resumed", IsTrouble: false));
    }

    private TimeSpan RetryAfter(int failures, bool isFinal) =>
        Backoff.After(failures, isFinal ? settings.FailedRetry : settings.MinBackoff, isFinal ? settings.FailedRetry : settings.MaxBackoff, prng);

    private void Retry(Now now, Outbox<MirrorEffect> outbox)
    {
        _retryAt = null;
        AskForTopics(_topics.Values, now, outbox);
        foreach (var topic in _topics.Values.Where(t => t.Phase == TopicPhase.Described))
        {
            var isDue = false;
            foreach (var partition in topic.Own.Where(static p => p.IsRetried))
            {
                isDue |= partition.RetryAt <= now.Monotonic;
                if (partition.RetryAt > now.Monotonic)
                {
                    WakeAt(partition.RetryAt);
                }
            }

            // An answer that is still expected decides about all partitions that are due when it comes. If the topic were asked for again, that answer would not count.
            if (isDue && topic.OpenAttempt == 0)
            {
                OpenCopy(topic, outbox);
            }
        }
    }

    // Nothing of the topic is wanted on this stream any more; what waits is given back, what is being appended runs out by itself.
    private void Abandon(MirroredTopic topic, Now now, Outbox<MirrorEffect> outbox, bool isStreamLost = false)
    {
        if (topic.Handle != 0 && !isStreamLost)
        {
            outbox.Add(new MirrorEffect.SendUnfollow(topic.Handle));
            _byHandle.Remove(topic.Handle);
        }

        topic.Handle = 0;
        topic.Phase = TopicPhase.Unasked;
        topic.OpenAttempt = 0;
        foreach (var partition in topic.Partitions)
        {
            // After the next connection, heartbeats come before the source says where this log ends.
            partition.StalledSince ??= isStreamLost ? _sourceClockAt : now.Monotonic;
            partition.Error = partition.Phase == CopyPhase.Held ? null : partition.Error;
            partition.Phase = partition.Phase == CopyPhase.Failed ? CopyPhase.Failed : CopyPhase.Unopened;
            foreach (var payload in partition.TakeWaiting())
            {
                outbox.Add(new MirrorEffect.Release(payload));
                Owe(isStreamLost ? 0 : payload.Bytes.Length, now, outbox);
            }

            if (partition.AppendAttempt != 0 && partition.AppendStream == _stream && !isStreamLost)
            {
                // Given back early, because the topic may be forgotten before the append is done.
                partition.AppendStream = 0;
                Owe(partition.AppendingBytes, now, outbox);
            }
        }
    }
}
