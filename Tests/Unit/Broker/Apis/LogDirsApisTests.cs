using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Apis;

/// <summary>The APIs of log directories, of which a broker has one.</summary>
public class LogDirsApisTests
{
    /// <summary>kafka-reassign-partitions does this when it undoes a reassignment.</summary>
    [Fact]
    public async Task A_replica_can_be_moved_to_the_directory_that_has_it()
    {
        await using var node = new DataNode();
        node.Topic("t", 2);
        var described = await node.AskAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(new() { Topics = null });
        var directory = Assert.Single(described.Results).LogDir;
        var answer = await node.AskAsync<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse>(new()
        {
            Dirs =
            [
                new() { Path = directory, Topics = [new() { Name = "t", Partitions = [0, 9] }, new() { Name = "none", Partitions = [0] }] },
                new() { Path = "/no/such/directory", Topics = [new() { Name = "t", Partitions = [1] }] },
            ],
        });
        Assert.Equal(
            [("t", 0, ErrorCode.None), ("t", 9, ErrorCode.ReplicaNotAvailable), ("t", 1, ErrorCode.LogDirNotFound), ("none", 0, ErrorCode.ReplicaNotAvailable)],
            answer.Results.SelectMany(topic => topic.Partitions.Select(p => (topic.TopicName, p.PartitionIndex, (ErrorCode)p.ErrorCode))));
    }
}
