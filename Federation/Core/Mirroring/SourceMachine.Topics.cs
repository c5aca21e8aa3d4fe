using Federation.Core.LogCopies;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Kernel.Machines;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

// The topics of the stream: which may be followed, and what the cluster says of them.
public sealed partial class SourceMachine
{
    /// <summary>The longest wait before the cluster is asked again for a missing leader. Short, because questions about other topics wait too.</summary>
    private static readonly TimeSpan MaxLeaderWait = TimeSpan.FromMilliseconds(500);

    private void OnFollow(SourceInput.FollowAsked asked, Now now, Outbox<SourceEffect> outbox)
    {
        if (_topics.Count >= Kernel.Limits.MaxTopicsPerLink || _topics.ContainsKey(asked.Handle) || _byName.ContainsKey(asked.Topic))
        {
            outbox.Add(new SourceEffect.SendRefusal(asked.Handle, -1, ErrorCode.InvalidRequest, $"the link follows {asked.Topic} or too many topics already"));
            return;
        }

        var topic = new SourceTopic(asked.Handle, asked.Topic, asked.FencingEpoch);
        if (Objection(topic) is { } objection)
        {
            outbox.Add(new SourceEffect.SendRefusal(asked.Handle, -1, objection.Error, objection.Text));
            return;
        }

        _topics.Add(asked.Handle, topic);
        _byName.Add(topic.Name, topic);
        _unresolved.Add(asked.Topic);
        _refreshAt ??= now.Monotonic + settings.ResolveInterval;
    }

    // Why the destination may not follow the topic, by what this region knows of the federation.
    private (ErrorCode Error, string Text)? Objection(SourceTopic topic)
    {
        if (Route.ReadsRanges)
        {
            return _image.OwnerOfLog(region, topic.Name) is { } owner && owner.IsIn(destination) && Route.Serves(_image, owner.Tenant)
                ? null
                : (ErrorCode.TopicAuthorizationFailed, $"{Cluster} has no replica or fork {topic.Name} for {destination}");
        }

        if (!_image.Topics.TryGetValue(topic.Name, out var known))
        {
            return (ErrorCode.UnknownTopicOrPartition, $"region {region} knows no topic {topic.Name}");
        }

        if (known.Home != region)
        {
            return (ErrorCode.NotLeaderOrFollower, $"the home of {topic.Name} is {known.Home}, not {region}");
        }

        if (known.FencingEpoch != topic.FencingEpoch)
        {
            return (ErrorCode.FencedLeaderEpoch, $"the fencing epoch of {topic.Name} is {known.FencingEpoch} in region {region}, not {topic.FencingEpoch}");
        }

        if (known.AwaitsRestore())
        {
            return (ErrorCode.NotLeaderOrFollower, $"{region} has old disks, and has not restored {topic.Name} yet");
        }

        if (!Route.Serves(_image, known.Tenant))
        {
            return (ErrorCode.NotLeaderOrFollower, $"region {region} has tenant {known.Tenant} on other clusters than {Route.Source.Cluster} and {Route.Destination.Cluster}");
        }

        return known.Mirrors.Contains(destination) ? null : (ErrorCode.TopicAuthorizationFailed, $"{topic.Name} is not mirrored to {destination}");
    }

    private void OnImage(FederationImage image, Outbox<SourceEffect> outbox)
    {
        var old = _image;
        _image = image;
        var topics = ReferenceEquals(old.Placements, image.Placements)
            ? image.TopicsChangedSince(old).Select(changed => _byName.GetValueOrDefault(changed.Name)).OfType<SourceTopic>()
            : _topics.Values;
        foreach (var topic in topics.ToList())
        {
            if (Objection(topic) is { } objection)
            {
                Refuse(topic, objection.Error, objection.Text, outbox);
            }
            else if (!ReferenceEquals(old.Topics.GetValueOrDefault(topic.Name), image.Topics.GetValueOrDefault(topic.Name)))
            {
                // Partitions or settings may have changed.
                _unresolved.Add(topic.Name);
            }
        }
    }

    private void OnResolved(SourceInput.TopicsResolved resolved, Now now, Outbox<SourceEffect> outbox)
    {
        _resolveAttempt = 0;
        if (resolved.Topics is not { } found)
        {
            if (!_isClusterSilent)
            {
                _isClusterSilent = true;

                // Waits for a missing leader do not count: the broker that was asked may just have stopped, and the next one answers.
                _resolveFailures = 0;
                outbox.Add(new SourceEffect.Log($"{Cluster} does not answer, {destination} waits: {resolved.Reason}", IsTrouble: true));
            }

            ResolveLater(now, settings.MaxBackoff);
            return;
        }

        if (_isClusterSilent)
        {
            _isClusterSilent = false;
            _resolveFailures = 0;
            outbox.Add(new SourceEffect.Log($"{Cluster} answers again", IsTrouble: false));
        }

        var isIncomplete = false;
        foreach (var answer in found)
        {
            if (!_byName.TryGetValue(answer.Name, out var topic))
            {
                _unresolved.Remove(answer.Name);
                continue;
            }

            if (answer.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException or ErrorCode.TopicAuthorizationFailed)
            {
                Refuse(topic, answer.Error, $"{Cluster} has no topic {topic.Name} for the link: {answer.Error}", outbox);
            }
            else if (answer.Error is not (ErrorCode.None or ErrorCode.LeaderNotAvailable) || answer.Leaders.IsEmpty)
            {
                isIncomplete = true;
            }
            else if (topic.Id != Guid.Empty && topic.Id != answer.Id)
            {
                Refuse(topic, ErrorCode.UnknownTopicId, $"{topic.Name} was deleted in {region} and made again with another id", outbox);
            }
            else
            {
                isIncomplete |= Take(topic, answer, outbox);
            }
        }

        if (isIncomplete)
        {
            ResolveLater(now, MaxLeaderWait);
        }
        else
        {
            _resolveFailures = 0;
        }
    }

    // Returns whether to ask the cluster again soon, because a partition has no leader or was added in the ledger but not on the cluster yet.
    private bool Take(SourceTopic topic, ResolvedTopic answer, Outbox<SourceEffect> outbox)
    {
        var known = _image.Topics.GetValueOrDefault(topic.Name);
        answer = answer with { Configs = WriteGuards.KafkaRpo.Complete(answer.Configs ?? topic.Configs, known, region) };
        var isNews = topic.Id == Guid.Empty || answer.Leaders.Length > topic.Partitions.Count
            || !answer.Configs.SequenceEqual(topic.Configs);
        topic.HidesStart = !Route.ReadsRanges && known?.HasDoubtfulStart() == true;
        topic.Id = answer.Id;
        topic.Configs = answer.Configs;
        _byId[topic.Id] = topic;
        var isLeaderless = false;
        for (var i = 0; i < answer.Leaders.Length; i++)
        {
            if (i == topic.Partitions.Count)
            {
                topic.Partitions.Add(new(topic, i));
                if (_earlier.TryGetValue((topic.Name, i), out var earlier) && earlier.TopicId == topic.Id)
                {
                    topic.Partitions[i].AckedEnd = earlier.AckedEnd;
                    topic.Partitions[i].EarlierMs = earlier.SinceMs;
                }
            }

            isLeaderless |= answer.Leaders[i] < 0;
            Assign(topic.Partitions[i], answer.Leaders[i], outbox);
        }

        if (isNews)
        {
            outbox.Add(new SourceEffect.SendTopic(topic.Handle, topic.Id, topic.Partitions.Count, topic.Configs));
        }

        var isIncomplete = isLeaderless || answer.Leaders.Length < known?.Partitions;
        if (!isIncomplete)
        {
            _unresolved.Remove(topic.Name);
        }

        return isIncomplete;
    }

    private void Resolve(Now now, Outbox<SourceEffect> outbox)
    {
        if (_unresolved.Count == 0 || _resolveAttempt != 0 || _resolveAt > now.Monotonic)
        {
            return;
        }

        _resolveAttempt = ++_lastAttempt;
        outbox.Add(new SourceEffect.ResolveTopics(_resolveAttempt, [.. _unresolved.Order(StringComparer.Ordinal)]));
    }

    private void ResolveLater(Now now, TimeSpan longest) => _resolveAt = now.Monotonic + Backoff.After(++_resolveFailures, settings.MinBackoff, longest, prng);

    private void Refuse(SourceTopic topic, ErrorCode error, string text, Outbox<SourceEffect> outbox)
    {
        Remove(topic, outbox);
        outbox.Add(new SourceEffect.SendRefusal(topic.Handle, -1, error, text));
    }

    private void Remove(SourceTopic topic, Outbox<SourceEffect> outbox)
    {
        foreach (var partition in topic.Partitions)
        {
            partition.IsWanted = false;
            Assign(partition, -1, outbox);
        }

        _topics.Remove(topic.Handle);
        _byName.Remove(topic.Name);
        _byId.Remove(topic.Id);
        _unresolved.Remove(topic.Name);
    }
}
