using Protocol.Wire.Messages;

namespace Federation.Core.Routing;

/// <summary>The Metadata requests with which a gateway looks up topics.</summary>
public static class TopicLookUp
{
    /// <summary>
    /// One request for the topics that have an id, and one for the others: if a request has any id, brokers ignore its names. Without topics, one request for the
    /// brokers alone. None of them creates a topic.
    /// </summary>
    public static IEnumerable<MetadataRequest> Requests(IEnumerable<MetadataRequest.MetadataRequestTopic> topics) =>
        topics.GroupBy(static topic => topic.TopicId == Guid.Empty).Select(static kind => kind.ToList()).DefaultIfEmpty([])
            .Select(static kind => new MetadataRequest { Topics = kind, AllowAutoTopicCreation = false });
}
