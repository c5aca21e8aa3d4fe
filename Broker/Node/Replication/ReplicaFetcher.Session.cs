using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AnsweredPartition = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Broker.Node.Replication;

/// <summary>The fetch session: builds the requests and processes the responses. Only the fetcher's loop uses it.</summary>
internal sealed partial class ReplicaFetcher
{
    private readonly Dictionary<(Guid Topic, int Index), FollowedPartition> _followed = [];
    private readonly List<FollowedPartition> _dirty = [];

    // Partitions that the next request removes from the fetch session. The leader ignores those that are not in it.
    private readonly HashSet<(Guid Topic, int Index)> _forgotten = [];
    private int _sessionId;
    private int _sessionEpoch;
    private long _brokerEpoch;
    private long _requests;

    /// <summary>
    /// Whether this broker has registered again since the session began. A leader notes the broker epoch only for the partitions that a request names, and the
    /// controller allows no replica with an old broker epoch in an ISR (KIP-903). So a new session must name all partitions again.
    /// </summary>
    private bool IsSessionOutdated => _brokerEpoch != _settings.BrokerEpoch();

    private void Follow(Partition partition, bool isFollowed)
    {
        var key = (partition.Topic.Id, partition.Index);

        // A pause may end after the partition was deleted or got another leader.
        if (!isFollowed || partition.IsDeleted || partition.Leader != _source)
        {
            if (_followed.TryGetValue(key, out var known) && known.Partition == partition)
            {
                Drop(key);
            }

            return;
        }

        if (!_followed.TryGetValue(key, out var followed) || followed.Partition != partition)
        {
            _followed[key] = followed = new FollowedPartition(partition);
        }

        followed.IsPaused = false;
        MarkDirty(followed);
    }

    private void MarkDirty(FollowedPartition followed)
    {
        if (!followed.IsDirty)
        {
            followed.IsDirty = true;
            _dirty.Add(followed);
        }
    }

    private void Drop((Guid Topic, int Index) key)
    {
        _followed.Remove(key);
        _forgotten.Add(key);
    }

    private void BeginSession()
    {
        (_sessionId, _sessionEpoch, _brokerEpoch) = (0, 0, _settings.BrokerEpoch());
        _forgotten.Clear();
        foreach (var followed in _followed.Values)
        {
            followed.Asked = null;
            MarkDirty(followed);
        }
    }

    /// <summary>A request with all partitions whose position has changed since the last request.</summary>
    private FetchRequest NextRequest()
    {
        var request = new FetchRequest
        {
            ReplicaState = new() { ReplicaId = _settings.NodeId, ReplicaEpoch = _brokerEpoch },
            MaxWaitMs = (int)_settings.MaxWait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = _settings.MaxBytes,
            SessionId = _sessionId,
            SessionEpoch = _sessionEpoch,
        };
        var topics = new Dictionary<Guid, FetchRequest.FetchTopic>();
        foreach (var followed in _dirty)
        {
            followed.IsDirty = false;
            var key = (followed.Partition.Topic.Id, followed.Partition.Index);
            if (followed.IsPaused || !_followed.TryGetValue(key, out var known) || known != followed)
            {
                continue;
            }

            if (followed.Partition.NextFetch() is not { } position || position.Leader != _source)
            {
                // The log has failed, or the partition has another leader in newer metadata; then the fetcher is told to remove it.
                Drop(key);
                continue;
            }

            if (position == followed.Asked)
            {
                continue;
            }

            if (_settings.Throttle?.DelayOf(followed.Partition, _settings.NodeId) is { Ticks: > 0 } delay)
            {
                Pause(followed, delay);
                continue;
            }

            // If the request also listed the partition as forgotten, the leader would add it to the session and then remove it.
            _forgotten.Remove(key);
            (followed.Asked, followed.AskedIn) = (position, _requests);
            if (!topics.TryGetValue(key.Id, out var topic))
            {
                topics.Add(key.Id, topic = new() { TopicId = key.Id });
                request.Topics.Add(topic);
            }

            topic.Partitions.Add(new()
            {
                Partition = key.Index,
                CurrentLeaderEpoch = position.LeaderEpoch,
                FetchOffset = position.Offset,
                LastFetchedEpoch = position.LastEpoch,
                LogStartOffset = position.LogStartOffset,
                HighWatermark = position.HighWatermark,
                PartitionMaxBytes = _settings.PartitionMaxBytes,
            });
        }

        _dirty.Clear();
        foreach (var topic in _forgotten.GroupBy(static key => key.Topic))
        {
            request.ForgottenTopicsData.Add(new() { TopicId = topic.Key, Partitions = [.. topic.Select(static key => key.Index)] });
        }

        _forgotten.Clear();
        _sessionEpoch = _sessionEpoch == int.MaxValue ? 1 : _sessionEpoch + 1;
        return request;
    }

    /// <summary>Appends the records of a response, and waits until they are on disk. Throws if a new fetch session is needed.</summary>
    private async Task TakeAsync(long request, FetchResponse response)
    {
        if (response.ErrorCode != (short)ErrorCode.None)
        {
            throw new IOException($"the fetch session ended: {(ErrorCode)response.ErrorCode}");
        }

        var synced = new SyncCount();
        Partition? last = null;
        try
        {
            foreach (var topic in response.Responses)
            {
                foreach (var partition in topic.Partitions)
                {
                    if (_followed.TryGetValue((topic.TopicId, partition.PartitionIndex), out var followed) && followed.Asked is { } asked &&
                        followed.AskedIn <= request)
                    {
                        last = followed.Partition;
                        Take(followed, asked, partition, synced);
                    }
                }
            }
        }
        finally
        {
            last?.Following.WriteJournal();
        }

        await synced.WaitAsync().ConfigureAwait(false);
        _sessionId = response.SessionId;
        if (_sessionId == 0)
        {
            // The leader has no room for a fetch session: every request must name all partitions.
            BeginSession();
        }
    }

    private void Take(FollowedPartition followed, in FetchPosition asked, AnsweredPartition answer, SyncCount synced)
    {
        var partition = followed.Partition;
        synced.Add();
        var error = partition.Following.Take(asked, answer, synced, out var callsWaiter);
        if (!callsWaiter)
        {
            synced.Remove();
        }

        _settings.Throttle?.Count(partition, _settings.NodeId, answer.Records.LengthBytes);
        if (error == ErrorCode.None)
        {
            followed.Failures = 0;
            MarkDirty(followed);
            return;
        }

        // Tries again after a pause. By then newer metadata has usually solved the problem.
        followed.Failures++;
        if (followed.Failures == 5)
        {
            LogRefused(_settings.Logger, partition.Name.ToString(), _source, error.ToString());
        }

        Pause(followed, FirstPause * Math.Pow(2, Math.Min(followed.Failures, 10)));
    }

    /// <summary>Takes a partition out of the fetch session for a time.</summary>
    private void Pause(FollowedPartition followed, TimeSpan pause)
    {
        (followed.Asked, followed.IsPaused) = (null, true);
        _forgotten.Add((followed.Partition.Topic.Id, followed.Partition.Index));
        _ = Task.Delay(pause < LongestPause ? pause : LongestPause, _settings.Clock.Provider, _stopping.Token)
            .ContinueWith(_ => Add(followed.Partition), TaskScheduler.Default);
    }
}
