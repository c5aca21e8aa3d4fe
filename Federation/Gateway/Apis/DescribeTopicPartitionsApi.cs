using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>
/// DescribeTopicPartitions: the tenant's topics page by page. The cluster returns topics in the order of their names, so a request for all topics starts at the
/// tenant's prefix.
/// </summary>
internal sealed class DescribeTopicPartitionsApi : GatewayApi<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>
{
    /// <summary>How many partitions to ask for at once while looking for the next topic that the client may describe. Apache Kafka's default limit.</summary>
    private const int PartitionsPerLook = 2000;

    protected override DescribeTopicPartitionsResponse Refused(GatewayRequest r, DescribeTopicPartitionsRequest request, ErrorCode error, string? reason) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic { Name = topic.Name, ErrorCode = (short)error }),
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeTopicPartitionsRequest request)
    {
        if (r.Connection.AnyBroker() is not { } broker)
        {
            return Answer.Close;
        }

        var isListed = request.Topics.Count == 0 && !r.Attached.IsEmpty;
        if (isListed && !await NameAllAsync(r, request).ConfigureAwait(false))
        {
            return Answer.Close;
        }

        var isAll = request.Topics.Count == 0;
        r.ToCluster(request, broker.NodeId);
        var prefix = r.Tenant.Names.Prefix;
        if (isAll && (request.Cursor is null || string.CompareOrdinal(request.Cursor.TopicName, prefix) < 0))
        {
            request.Cursor = new() { TopicName = prefix };
        }

        using var reply = await r.AskAsync<DescribeTopicPartitionsResponse>(broker, request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        var answer = reply.Message;
        r.Translation.Filter.TopicPartitions(answer);

        // The cursor must not name a topic that the client may not describe. So move it to the next topic that the client may describe.
        while (isAll && answer.NextCursor is { } next && !MayDescribe(r, next.TopicName))
        {
            request.Cursor = new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex };
            request.ResponsePartitionLimit = PartitionsPerLook;
            using var further = await r.AskAsync<DescribeTopicPartitionsResponse>(broker, request).ConfigureAwait(false);
            if (further is null)
            {
                return Answer.Close;
            }

            r.Translation.Filter.TopicPartitions(further.Message);
            answer.NextCursor = further.Message.Topics.Find(topic => MayDescribe(r, topic.Name!)) is { } visible
                ? new() { TopicName = visible.Name! } : further.Message.NextCursor;
        }

        r.ToTenant(answer);
        answer.Topics.RemoveAll(topic => isListed && topic is { ErrorCode: not 0, Partitions: [] });
        return r.Write(answer);
    }

    /// <summary>Attached topics lack the prefix, so a reader's request names all its topics. False: the cluster does not answer.</summary>
    private static async ValueTask<bool> NameAllAsync(GatewayRequest r, DescribeTopicPartitionsRequest request)
    {
        if (await r.Tenant.Topics.ListAsync(r, r.Connection.Clock.Monotonic).ConfigureAwait(false) is not { } topics)
        {
            return false;
        }

        // Brokers refuse a cursor at a topic that the request does not name.
        var names = topics.Where(name => r.Access?.May(AclOperation.Describe, AclResource.Topic, name) != false)
            .Union(request.Cursor is { } cursor ? [cursor.TopicName] : []);
        request.Topics = [.. names.Select(static name => new DescribeTopicPartitionsRequest.TopicRequest { Name = name })];
        return true;
    }

    /// <param name="clusterName">The cluster's name of one of the tenant's topics.</param>
    private static bool MayDescribe(GatewayRequest r, string clusterName) =>
        r.Access?.May(AclOperation.Describe, AclResource.Topic, r.Names.TopicToTenant(clusterName)) != false;
}
