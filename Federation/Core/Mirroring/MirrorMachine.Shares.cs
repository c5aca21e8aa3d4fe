using Federation.Core.Homes;
using Federation.Core.Links;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

// Which topics, and which of their partitions, this machine mirrors.
public sealed partial class MirrorMachine
{
    private MirrorInput.ImageChanged _followed = new(FederationImage.Empty);

    // Returns the topics that may have to be asked for.
    private IEnumerable<MirroredTopic> FollowTopics(MirrorInput.ImageChanged changed, Now now, Outbox<MirrorEffect> outbox)
    {
        var names = changed.Image.TopicsChangedSince(_followed.Image).Select(static topic => topic.Name)
            .Union(changed.Shares == _followed.Shares ? [] : changed.Image.Topics.Keys).ToList();
        foreach (var name in names)
        {
            var target = changed.Image.Topics.GetValueOrDefault(name);
            var share = target is null || target.Home != source || !target.Mirrors.Contains(region) || target.IsCutDue(region) ? PartitionShare.None
                : changed.Shares?.Invoke(target) ?? default;
            if (share.IsEmpty)
            {
                if (_topics.Remove(name, out var ended))
                {
                    Abandon(ended, now, outbox);
                }
            }
            else if (_topics.TryGetValue(name, out var topic))
            {
                ChangeTarget(topic, target!, now, outbox);
                ChangeShare(topic, share, now, outbox);
            }
            else
            {
                _topics.Add(name, new(target!) { RetryAt = now.Monotonic, Share = share });
            }
        }

        _followed = changed;
        return names.Select(name => _topics.GetValueOrDefault(name)).OfType<MirroredTopic>();
    }

    private void ChangeTarget(MirroredTopic topic, FederatedTopic target, Now now, Outbox<MirrorEffect> outbox)
    {
        var isAskedAgain = target != topic.Target && (target.FencingEpoch != topic.Target.FencingEpoch || topic.Error is not null);
        topic.Target = target;
        if (isAskedAgain)
        {
            // What was refused under the old record may be granted under the new one.
            Abandon(topic, now, outbox);
            topic.RetryAt = now.Monotonic;
            topic.Partitions.ForEach(p => p.RetryAt = now.Monotonic);
            WakeAt(topic.RetryAt);
        }
    }

    // The partitions that stay are not interrupted. Nothing is handed over: the next owner continues at the mirror's end.
    private void ChangeShare(MirroredTopic topic, PartitionShare share, Now now, Outbox<MirrorEffect> outbox)
    {
        var lost = topic.Own.Where(partition => !share.Has(partition.Index)).ToList();
        foreach (var partition in lost)
        {
            DropWaiting(partition, now, outbox);
            Owe(partition.AppendAttempt != 0 && partition.AppendStream == _stream ? partition.AppendingBytes : 0, now, outbox);
            partition.Phase = CopyPhase.Unopened;
            topic.Partitions[partition.Index] = new(topic, partition.Index) { Session = partition.Session };
        }

        if (lost.Count > 0 && topic.Handle != 0)
        {
            outbox.Add(new MirrorEffect.SendPause(topic.Handle, [.. lost.Select(static partition => partition.Index)]));
        }

        foreach (var gained in topic.Partitions.Where(partition => share.Has(partition.Index) && !topic.Share.Has(partition.Index)))
        {
            WakeAt(gained.RetryAt = now.Monotonic);
        }

        topic.Share = share;
    }
}
