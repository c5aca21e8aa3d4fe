using System.Buffers.Binary;
using Broker.Core.Metadata;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Core.Groups.Modern;

/// <summary>The subscriptions and assignments of classic consumers: a version as int16, then the message. Stateless.</summary>
internal static class ConsumerProtocol
{
    /// <summary>Null if the bytes have another format, which clients may use. Newer versions than the known ones begin with the same fields.</summary>
    public static T? Read<T>(ReadOnlyMemory<byte> bytes)
        where T : class, IWireMessage<T>, new()
    {
        if (bytes.Length < sizeof(short) || BinaryPrimitives.ReadInt16BigEndian(bytes.Span) is not (>= 0 and var version))
        {
            return null;
        }

        try
        {
            var message = new T();
            var reader = new WireReader(bytes[sizeof(short)..]);
            message.Read(ref reader, Math.Min(version, T.Versions.Max));
            return message;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    /// <summary>A member's partitions, in the version of its subscription.</summary>
    public static byte[] WriteAssignment(ModernMember member, ClusterImage image)
    {
        var version = Math.Min(BinaryPrimitives.ReadInt16BigEndian(member.Subscription.Classic!.Protocols[0].Metadata.Span), ConsumerProtocolAssignment.Versions.Max);
        var message = new ConsumerProtocolAssignment();
        foreach (var (topicId, indexes) in PartitionId.ByTopic(member.Current.Assigned.Keys))
        {
            if (image.Find(topicId) is { } topic)
            {
                message.AssignedPartitions.Add(new() { Topic = topic.Name, Partitions = indexes });
            }
        }

        using var writer = new FrameWriter();
        writer.WriteInt16(version);
        message.Write(writer, version);
        return writer.ToArray();
    }

    /// <summary>The partitions of the topics that exist.</summary>
    public static HashSet<PartitionId> Resolve(IEnumerable<(string Topic, List<int> Indexes)> topics, ClusterImage image)
        => [.. topics.SelectMany(named => image.Find(named.Topic) is { } topic ? named.Indexes.Where(index => index >= 0).Select(index => new PartitionId(topic.Id, index)) : [])];

    /// <summary>The partitions that a cooperative member says it has.</summary>
    public static HashSet<PartitionId> OwnedIn(ConsumerProtocolSubscription subscription, ClusterImage image)
        => Resolve(subscription.OwnedPartitions.Select(static owned => (owned.Topic, owned.Partitions)), image);

    /// <summary>A classic member as a consumer group stores it.</summary>
    public static MemberSubscription ToMember(ConsumerProtocolSubscription said, string? instanceId, string clientId, string clientHost, int rebalanceTimeoutMs, ClassicMembership classic)
        => new(
            instanceId,
            string.IsNullOrEmpty(said.RackId) || !GroupStrings.Fits(said.RackId) ? null : said.RackId,
            clientId,
            clientHost,
            [.. said.Topics.Where(GroupStrings.Fits).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)],
            "",
            rebalanceTimeoutMs,
            null)
        { Classic = classic };
}
