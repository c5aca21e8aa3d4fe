using Federation.Core.Routing;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Fetching;

/// <summary>
/// The partitions that a client fetches from one broker, and the gateway's own fetch session (KIP-227) with that broker. At most one request is unanswered at a time.
/// <see cref="ClientFetches"/> owns it.
/// </summary>
public sealed class BrokerFetches
{
    internal const int NoSession = -1;
    internal const int NewSession = 0;

    /// <summary>With fewer partitions, a full request costs too little to justify one of the broker's limited sessions.</summary>
    private const int ManyPartitions = 32;

    private readonly LinkedList<FetchedPartition> _partitions = [];
    private readonly HashSet<FetchedPartition> _changed = [];
    private readonly HashSet<PartitionKey> _forgotten = [];
    private int _id;
    private int _epoch;
    private bool _wasIncremental;
    private bool _wasAsked;

    internal BrokerFetches(BrokerAddress address) => Address = address;

    /// <summary>The broker.</summary>
    public BrokerAddress Address { get; }

    /// <summary>Whether the client fetches nothing from this broker at present.</summary>
    public bool IsEmpty => _partitions.Count == 0;

    internal IEnumerable<FetchedPartition> Partitions => _partitions;

    /// <summary>The request that frees the session's slot at the broker; null if there is no session.</summary>
    public FetchRequest? ClosingRequest() => _id == 0 ? null : new() { SessionId = _id, SessionEpoch = NoSession };

    internal static int EpochAfter(int epoch) => epoch == int.MaxValue ? 1 : epoch + 1;

    /// <summary>Adds a partition, or moves it behind the others. A broker fills its response in this order.</summary>
    internal void Put(FetchedPartition partition)
    {
        if (partition.Broker == this)
        {
            _partitions.Remove(partition.Node);
        }
        else
        {
            partition.Broker?.Remove(partition);
            (partition.Broker, partition.IsSent) = (this, _forgotten.Remove(partition.Key));
            _changed.Add(partition);
        }

        _partitions.AddLast(partition.Node);
    }

    internal void Remove(FetchedPartition partition)
    {
        _partitions.Remove(partition.Node);
        _changed.Remove(partition);
        partition.Broker = null;
        if (partition.IsSent)
        {
            _forgotten.Add(partition.Key);
        }
    }

    /// <summary>The client asks for something else than the last request to the broker did.</summary>
    internal void Change(FetchedPartition partition) => _changed.Add(partition);

    /// <summary>Whether the broker's answer is about what the client asks for now.</summary>
    internal bool IsCurrent(FetchedPartition partition) => !_changed.Contains(partition);

    /// <summary>Adds the session and the partitions to the next request: all of them, or in a session those that have changed.</summary>
    internal void Fill(FetchRequest request, bool usesSession)
    {
        // Clients without sessions, such as librdkafka, name all partitions in each fetch. The broker need not look at all of them again.
        usesSession |= _wasAsked && _partitions.Count >= ManyPartitions;
        _wasAsked = true;
        _wasIncremental = usesSession && _epoch != NewSession;
        (request.SessionId, request.SessionEpoch) = (_id, usesSession ? _epoch : NoSession);
        request.Topics = PartitionKey.ToTopics<FetchedPartition, FetchRequest.FetchTopic>(
            _wasIncremental ? _changed : _partitions, static p => p.Key, static key => new() { Topic = key.Topic, TopicId = key.TopicId },
            static (topic, p) => topic.Partitions.Add(p.Wanted!));
        if (_wasIncremental)
        {
            request.ForgottenTopicsData = PartitionKey.ToTopics<PartitionKey, FetchRequest.ForgottenTopic>(
                _forgotten, static key => key, static key => new() { Topic = key.Topic, TopicId = key.TopicId }, static (topic, key) => topic.Partitions.Add(key.Index));
        }

        foreach (var partition in _changed)
        {
            partition.IsSent = true;
        }

        _changed.Clear();
        _forgotten.Clear();
    }

    /// <summary>Follows the session after a request. Returns true if the broker has refused only the session, so that a full request can succeed.</summary>
    /// <param name="answer">Null if there is none.</param>
    internal bool Answered(FetchResponse? answer)
    {
        if (answer is { ErrorCode: 0 })
        {
            (_id, _epoch) = (answer.SessionId, answer.SessionId == 0 ? NewSession : _wasIncremental ? EpochAfter(_epoch) : 1);
            return false;
        }

        // The next request is a full one. With the id, it closes the old session.
        var error = (ErrorCode?)answer?.ErrorCode;
        (_id, _epoch) = (error == ErrorCode.FetchSessionIdNotFound ? 0 : _id, NewSession);
        return _wasIncremental && error is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch or ErrorCode.FetchSessionTopicIdError;
    }
}
