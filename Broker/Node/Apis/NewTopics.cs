using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Groups;
using Broker.Node.Metadata;
using Broker.Node.Transactions;

namespace Broker.Node.Apis;

/// <summary>Topics that the broker makes itself.</summary>
internal static class NewTopics
{
    private const int BrokerDefault = -1;

    /// <summary>A topic that a client's metadata request creates. An internal topic is the same as if its coordinator had created it.</summary>
    public static NewTopic Automatic(string name, MetadataStore metadata)
        => name == TopicNames.ConsumerOffsets
            ? OffsetsTopic.Wanted(metadata, GroupSettings.Of(metadata.Settings))
            : name == TopicNames.TransactionState ? TransactionTopic.Wanted(metadata)
            : new NewTopic(name, BrokerDefault, BrokerDefault, [], []);
}
