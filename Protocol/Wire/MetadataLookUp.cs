using Protocol.Wire.Messages;

namespace Protocol.Wire;

/// <summary>The Metadata requests with which this product looks up topics and brokers. Unlike the protocol's default, none of them creates a topic.</summary>
public static class MetadataLookUp
{
    /// <summary>Asks for topics by name; without any, only for the brokers.</summary>
    public static MetadataRequest Of(IEnumerable<string> topics) => new()
    {
        Topics = [.. topics.Select(static name => new MetadataRequest.MetadataRequestTopic { Name = name })], AllowAutoTopicCreation = false,
    };

    /// <summary>Asks for topics by id, from version 12 on.</summary>
    public static MetadataRequest OfIds(IEnumerable<Guid> topics) => new()
    {
        Topics = [.. topics.Select(static id => new MetadataRequest.MetadataRequestTopic { TopicId = id, Name = null })], AllowAutoTopicCreation = false,
    };

    /// <summary>Asks for all topics.</summary>
    /// <param name="prefix">The cluster may leave out topics whose names do not begin with it.</param>
    public static MetadataRequest OfAll(string? prefix = null) => new() { Topics = null, TopicPrefix = prefix, AllowAutoTopicCreation = false };
}
