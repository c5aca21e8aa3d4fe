using Federation.Core.Fetching;
using Federation.Core.Terms;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Gateway.Apis;

/// <summary>
/// Lets a consumer wait whose position is beyond the end of a mirror, but in the topic. With OFFSET_OUT_OF_RANGE, it would reset its
/// position, and skip or repeat records. It also waits after a truncation whose term the gateway lacks. The error does not say at which
/// end of the log a position is, so this asks for the log's start.
/// </summary>
internal static class LaggingMirrors
{
    private const short ListOffsetsVersion = 2;
    private const short EpochEndVersion = 2;

    /// <summary>Replaces these errors with one after which all clients try again. The messages have the cluster's names.</summary>
    /// <param name="session">Has the positions that the request leaves out; null if it names all.</param>
    public static ValueTask WaitAsync(GatewayRequest r, FetchResponse response, FetchRequest request, ClientFetches? session)
    {
        // HTTP and gRPC readers ask for both ends themselves.
        var isNeeded = response.Responses.Exists(static topic => topic.Partitions.Exists(IsOutOfRange)) && !r.Connection.Software.IsOwn();
        return isNeeded ? ReplaceAsync(r, response, request, session) : default;
    }

    private static bool IsOutOfRange(FetchResponse.FetchableTopicResponse.PartitionData answer) =>
        answer.ErrorCode == (short)ErrorCode.OffsetOutOfRange;

    private static async ValueTask ReplaceAsync(GatewayRequest r, FetchResponse response, FetchRequest request, ClientFetches? session)
    {
        foreach (var topic in response.Responses.Where(static topic => topic.Partitions.Exists(IsOutOfRange)))
        {
            var replica = r.Epochs.Find(topic.Topic, topic.TopicId);
            var asked = request.Topics.Where(one => (one.Topic, one.TopicId) == (topic.Topic, topic.TopicId))
                .SelectMany(static one => one.Partitions).ToLookup(static one => one.Partition, static one => one.FetchOffset);
            foreach (var answer in topic.Partitions.Where(IsOutOfRange))
            {
                var index = answer.PartitionIndex;
                var offset = session?.OffsetOf(new(topic.Topic, topic.TopicId, index)) ?? asked[index].FirstOrDefault();
                if (replica is not null
                    && (replica.MayArrive(index, offset) || await IsOutdatedAsync(r, replica, index).ConfigureAwait(false))
                    && offset >= await StartAsync(r, replica.Topic, index).ConfigureAwait(false))
                {
                    answer.ErrorCode = (short)ErrorCode.NotLeaderOrFollower;
                }
            }
        }
    }

    private static UpstreamBroker? LeaderOf(GatewayRequest r, string topic, int partition) =>
        r.Cluster.Routes.TryLeader(topic, partition, out var node) ? r.Cluster.Broker(node) : r.Connection.AnyBroker();

    /// <summary>Also true if the leader does not say. With the cluster's leader epochs, a truncation fences the consumer instead.</summary>
    private static async Task<bool> IsOutdatedAsync(GatewayRequest r, ReplicaEpochs replica, int partition)
    {
        if (replica.Source != EpochSource.Ledger)
        {
            return false;
        }

        var question = new OffsetForLeaderEpochRequest { Topics = [new() { Topic = replica.Topic }] };
        question.Topics[0].Partitions.Add(new() { Partition = partition, CurrentLeaderEpoch = -1, LeaderEpoch = replica.LedgerLabel });
        using var reply = LeaderOf(r, replica.Topic, partition) is not { } broker ? null
            : await r.AskFirstAsync<OffsetForLeaderEpochResponse>(broker, question, EpochEndVersion).ConfigureAwait(false);
        return reply?.Message.Topics is not [{ Partitions: [{ ErrorCode: 0 }] }];
    }

    /// <summary>The log start offset; 0 if the leader does not say, so that the consumer asks again.</summary>
    private static async Task<long> StartAsync(GatewayRequest r, string topic, int partition)
    {
        var question = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic }] };
        question.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Timestamp = Earliest });
        using var reply = LeaderOf(r, topic, partition) is not { } broker ? null
            : await r.AskFirstAsync<ListOffsetsResponse>(broker, question, ListOffsetsVersion).ConfigureAwait(false);
        return reply?.Message.Topics is [{ Partitions: [{ ErrorCode: 0 } start] }] ? start.Offset : 0;
    }
}
