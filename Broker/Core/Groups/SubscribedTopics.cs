using Broker.Core.Groups.Modern;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups;

/// <summary>Reads the topics from a consumer group member's subscription (ConsumerProtocolSubscription). Stateless.</summary>
internal static class SubscribedTopics
{
    /// <summary>The protocol type whose subscriptions are read.</summary>
    public const string ConsumerProtocolType = "consumer";

    /// <summary>Adds the topics of a subscription. Returns false if the bytes have another format, which clients may use.</summary>
    /// <param name="subscription">The version as int16, then the message. Newer versions than the known ones begin with the same fields.</param>
    public static bool TryAdd(ReadOnlyMemory<byte> subscription, HashSet<string> topics)
    {
        var message = ConsumerProtocol.Read<ConsumerProtocolSubscription>(subscription);
        topics.UnionWith(message?.Topics ?? []);
        return message is not null;
    }
}
