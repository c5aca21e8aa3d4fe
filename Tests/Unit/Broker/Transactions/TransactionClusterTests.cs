using Broker.Core.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Cluster;

namespace Tests.Unit.Transactions;

/// <summary>Transactions with whole brokers. With three of them, each leads one partition, so both local and remote markers and verifications are needed.</summary>
public class TransactionClusterTests
{
    [Fact]
    public async Task Committed_records_are_read_and_aborted_ones_are_not_also_after_the_coordinator_has_stopped()
    {
        await using var cluster = await StartAsync(3);
        TransactionalClient[] clients = [new(cluster, "old", 1), new(cluster, "new", 2)];
        foreach (var (client, name) in clients.Zip(["old", "new"]))
        {
            await client.InitAsync();
            foreach (var (value, isCommit) in new[] { ("first", true), ("aborted", false), ("second", true) })
            {
                await client.WriteAsync($"{name} {value}");
                Assert.Equal(ErrorCode.None, await client.EndAsync(isCommit));
            }

            await client.UntilStateAsync("CompleteCommit");
        }

        Assert.Equal((0, 3), (clients[0].Producer.Epoch, clients[1].Producer.Epoch));
        var topic = cluster.Nodes[1].Metadata.Image.Find(TopicNames.TransactionState)!;
        Assert.Equal((3, "compact", "2"), (topic.Partitions[0].Replicas.Count, topic.Configs["cleanup.policy"], topic.Configs["min.insync.replicas"]));

        string[] committed = ["old first", "old second", "new first", "new second"];
        await clients[1].WriteAsync("last");
        await AssertReadAsync(clients[0], committed);
        await cluster.StopAsync(await clients[1].FindCoordinatorAsync());
        Assert.Equal(ErrorCode.None, await clients[1].EndAsync(isCommit: true));
        await clients[1].UntilStateAsync("CompleteCommit");
        await AssertReadAsync(clients[0], [.. committed, "last"]);
    }

    [Fact]
    public async Task Transactions_end_after_a_takeover_a_timeout_and_the_deletion_of_their_topic()
    {
        await using var cluster = await StartAsync(1);
        var (zombie, client) = (new TransactionalClient(cluster, "id", 1), new TransactionalClient(cluster, "id", 1));
        await zombie.InitAsync();
        Assert.Equal([ErrorCode.OperationNotAttempted, ErrorCode.UnknownTopicOrPartition], await zombie.AddAsync(0, 3));
        Assert.Equal(ErrorCode.TransactionAbortable, await zombie.ProduceAsync(0, "not added"));
        await zombie.WriteAsync("fenced");
        var described = await zombie.DescribeAsync();
        Assert.Equal(("Ongoing", 60_000, "0 1 2"), (described.TransactionState, described.TransactionTimeoutMs, string.Join(' ', described.Topics.Single().Partitions)));
        var listed = await zombie.AskCoordinatorAsync<ListTransactionsRequest, ListTransactionsResponse>(new() { TransactionalIdPattern = "i." }, 2, r => r.ErrorCode);
        Assert.Equal([("id", zombie.Producer.Id, "Ongoing")], listed.TransactionStates.Select(t => (t.TransactionalId, t.ProducerId, t.TransactionState)));

        await client.InitAsync(timeoutMs: 50);
        Assert.Equal((ErrorCode.InvalidProducerEpoch, ErrorCode.ProducerFenced), (await zombie.ProduceAsync(0, "late"), await zombie.EndAsync(isCommit: true)));
        Assert.Equal([ErrorCode.None], await client.AddAsync(0));
        await client.UntilStateAsync("CompleteAbort");
        Assert.Equal(ErrorCode.ProducerFenced, await client.EndAsync(isCommit: true));

        await client.InitAsync();
        await client.WriteAsync("kept");
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal(ErrorCode.None, await client.EndAsync(isCommit: true));
        await client.UntilStateAsync("CompleteCommit");
        await AssertReadAsync(client, ["kept"]);

        await client.WriteAsync("deleted");
        await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.DeleteTopics([new(TransactionalClient.Topic, Guid.Empty)]));
        Assert.Null(cluster.Nodes[1].Metadata.Image.Find(TransactionalClient.Topic));
        Assert.Equal(ErrorCode.None, await client.EndAsync(isCommit: false));
        await client.UntilStateAsync("CompleteAbort");
    }

    private static async Task AssertReadAsync(TransactionalClient client, string[] expected)
    {
        for (var partition = 0; partition < 3; partition++)
        {
            Assert.Equal(expected, await client.ReadAsync(partition));
        }
    }

    private static async Task<BrokerCluster> StartAsync(int brokers)
    {
        var cluster = new BrokerCluster(brokers) { Properties = { ["transaction.state.log.num.partitions"] = "3" } };
        try
        {
            await cluster.StartAsync([.. Enumerable.Range(1, brokers)]);
            await cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([new(TransactionalClient.Topic, 3, (short)brokers, [], [])], false, 7));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }
}
