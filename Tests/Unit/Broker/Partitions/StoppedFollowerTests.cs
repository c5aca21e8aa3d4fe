using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Apis;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

/// <summary>A follower whose log has failed. It leaves the ISR, and still has every record if nobody writes.</summary>
public class StoppedFollowerTests
{
    private const int Leader = DataNode.NodeId;
    private const int Follower = 4;

    [Fact]
    public async Task It_does_not_come_back_into_the_ISR_before_it_fetches_again()
    {
        var asked = new List<IsrChange>();
        var options = new PartitionTableOptions(
            PartitionWorld.LogDirectory, FlushMode.Batch, new Clock(new ManualTime()), NullLogger.Instance, Storage: new FaultyStorage())
        {
            NodeId = Leader,
            OnIsrChange = (_, change) => asked.Add(change),
        };
        await using var node = new DataNode(partitions: new PartitionTable(options));
        var topic = Put(node, partitionEpoch: 0, [Leader, Follower]);
        var fetch = DataNode.Fetch(topic, (0, 0));
        fetch.ReplicaState = new() { ReplicaId = Follower, ReplicaEpoch = 1 };
        fetch.Topics[0].Partitions[0].CurrentLeaderEpoch = 0;
        await node.AskAsync(fetch);

        Put(node, partitionEpoch: 1, [Leader]);
        await node.AskAsync(new FetchRequest
        {
            ReplicaState = new() { ReplicaId = Follower, ReplicaEpoch = 1 },
            ForgottenTopicsData = [new() { TopicId = topic.Id, Partitions = [0] }],
        });
        topic.Find(0)!.TickReplica(static _ => true, hasController: true);
        Assert.Empty(asked);

        await node.AskAsync(fetch);
        Assert.Equal([Leader, Follower], Assert.Single(asked).InSync.Select(static member => member.NodeId));
    }

    /// <summary>
    /// The late request is the last one of a broken connection. Only after an error does the follower send the same position again, and it needs that to join the ISR.
    /// </summary>
    [Fact]
    public async Task A_follower_that_still_fetches_gets_an_error_if_a_late_request_says_that_it_has_stopped()
    {
        await using var node = new DataNode();
        var topic = Put(node, partitionEpoch: 0, [Leader, Follower]);
        var fetch = DataNode.Fetch(topic, (0, 0));
        fetch.Topics[0].Partitions[0].CurrentLeaderEpoch = 0;
        var session = (await AskAsync(fetch, sessionId: 0, sessionEpoch: 0)).SessionId;
        await AskAsync(new() { ForgottenTopicsData = [new() { TopicId = topic.Id, Partitions = [0] }] }, sessionId: 0, sessionEpoch: -1);
        Assert.Equal([ErrorCode.UnknownLeaderEpoch], Errors(await AskAsync(new(), session, sessionEpoch: 1)));

        Assert.Equal([ErrorCode.None], Errors(await AskAsync(fetch, session, sessionEpoch: 2)));
        Assert.Empty(Errors(await AskAsync(new(), session, sessionEpoch: 3)));

        Task<FetchResponse> AskAsync(FetchRequest request, int sessionId, int sessionEpoch)
        {
            request.ReplicaState = new() { ReplicaId = Follower, ReplicaEpoch = 1 };
            (request.SessionId, request.SessionEpoch) = (sessionId, sessionEpoch);
            return node.AskAsync(request);
        }

        static IEnumerable<ErrorCode> Errors(FetchResponse response) =>
            response.Responses.SelectMany(static answered => answered.Partitions).Select(static partition => (ErrorCode)partition.ErrorCode);
    }

    private static Topic Put(DataNode node, int partitionEpoch, NodeList inSync) => node.Partitions.Put(
        new TopicImage(
            PartitionWorld.TopicId,
            "t",
            [new PartitionImage { Replicas = [Leader, Follower], InSync = inSync, Leader = Leader, PartitionEpoch = partitionEpoch }],
            ImmutableSortedDictionary<string, string>.Empty),
        new LogSettings(),
        leaderEpoch: 0);
}
