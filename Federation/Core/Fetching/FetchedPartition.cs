using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Answer = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Federation.Core.Fetching;

/// <summary>A partition in a fetch. Requests have either the topic's name or its id, and leave the other one empty.</summary>
internal readonly record struct PartitionKey(string Topic, Guid TopicId, int Index)
{
    /// <summary>Builds the topics of a message. Neighbouring partitions of a topic share an entry, so their order is kept.</summary>
    public static List<TTopic> ToTopics<TItem, TTopic>(IEnumerable<TItem> items, Func<TItem, PartitionKey> keyOf, Func<PartitionKey, TTopic> newTopic, Action<TTopic, TItem> add)
    {
        List<TTopic> topics = [];
        PartitionKey last = default;
        foreach (var item in items)
        {
            var key = keyOf(item);
            if (key.TopicId != last.TopicId || key.Topic != last.Topic)
            {
                topics.Add(newTopic(last = key));
            }

            add(topics[^1], item);
        }

        return topics;
    }
}

/// <summary>One partition of a <see cref="ClientFetches"/>: what the client asks for, which broker is asked, and what that broker has said.</summary>
internal sealed class FetchedPartition
{
    private (long High, long LastStable, long LogStart) _watermarks = (-1, -1, -1);

    public FetchedPartition(PartitionKey key) => (Key, Node) = (key, new(this));

    public PartitionKey Key { get; }

    /// <summary>Its place among the partitions of its broker.</summary>
    public LinkedListNode<FetchedPartition> Node { get; }

    /// <summary>Null if the client has stopped fetching it. Its watermarks are then kept in case it returns.</summary>
    public FetchRequest.FetchTopic.FetchPartition? Wanted { get; set; }

    public BrokerFetches? Broker { get; set; }

    /// <summary>Whether <see cref="Broker"/> was chosen as a follower in the client's zone.</summary>
    public bool IsAtFollower { get; set; }

    /// <summary>Null while zones have not affected it.</summary>
    public ZoneChoice? Choice { get; set; }

    /// <summary>Whether a request to <see cref="Broker"/> has named it, so that the broker's session may have it.</summary>
    public bool IsSent { get; set; }

    /// <summary>Whether the next response to the client has it.</summary>
    public bool IsListed { get; set; }

    /// <summary>Records or an error for the next response to the client.</summary>
    public Answer? News { get; set; }

    /// <summary>Whether the client asked for the same before.</summary>
    public bool Repeats(FetchRequest.FetchTopic.FetchPartition asked) => Wanted is { } was
        && (was.FetchOffset, was.CurrentLeaderEpoch, was.LastFetchedEpoch, was.LogStartOffset, was.PartitionMaxBytes)
        == (asked.FetchOffset, asked.CurrentLeaderEpoch, asked.LastFetchedEpoch, asked.LogStartOffset, asked.PartitionMaxBytes);

    /// <summary>Remembers the watermarks of an answer without an error. Returns whether they have changed.</summary>
    public bool NoteWatermarks(Answer answer)
    {
        var before = _watermarks;
        _watermarks = (answer.HighWatermark, answer.LastStableOffset, answer.LogStartOffset);
        return _watermarks != before;
    }

    /// <summary>The partition's entry in the response to the client.</summary>
    public Answer TakeAnswer(bool isReadCommitted)
    {
        var news = News;
        (News, IsListed) = (null, false);
        return news ?? new()
        {
            PartitionIndex = Key.Index,
            HighWatermark = _watermarks.High,
            LastStableOffset = _watermarks.LastStable,
            LogStartOffset = _watermarks.LogStart,
            AbortedTransactions = isReadCommitted ? [] : null,
            Records = WireRecords.Empty,
        };
    }
}
