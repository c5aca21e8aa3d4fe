using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Storage;

namespace Tests.Unit.Apis;

/// <summary>Writes to a topic that another region takes over when this broker's lease has ended.</summary>
public sealed class LeaseTests
{
    [Fact]
    public async Task A_write_is_accepted_and_acknowledged_only_during_the_lease()
    {
        using var diskIsReady = new ManualResetEventSlim();
        var disk = new FaultyStorage { OnSync = _ => diskIsReady.Wait(TimeSpan.FromSeconds(10)) };
        var time = new FakeTimeProvider();
        var options = new PartitionTableOptions("/logs", FlushMode.Batch, new Clock(time), NullLogger.Instance, Storage: disk) { NodeId = DataNode.NodeId };
        await using var node = new DataNode(partitions: new PartitionTable(options));
        var topic = node.Topic("t", settings: new LogSettings { NeedsLease = true });
        var lease = node.Partitions.Lease;
        ValueTask<Answer> Produce() => node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
        static ErrorCode ErrorOf(Answer answer) => (ErrorCode)DataNode.Read<ProduceResponse>(answer, 13).Responses[0].PartitionResponses[0].ErrorCode;
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ErrorOf(await Produce()));

        // The lease ends while the record is on its way to the disk.
        lease.Grant(lease.Incarnation, lease.Now + TimeSpan.FromSeconds(5), [topic.Id]);
        var answer = Produce();
        time.Advance(TimeSpan.FromSeconds(6));
        diskIsReady.Set();
        Assert.Equal(ErrorCode.RequestTimedOut, ErrorOf(await answer));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ErrorOf(await Produce()));

        lease.Grant(Guid.NewGuid(), lease.Now + TimeSpan.FromSeconds(5), [topic.Id]);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ErrorOf(await Produce()));
        lease.Grant(lease.Incarnation, lease.Now + TimeSpan.FromSeconds(5), [topic.Id]);
        Assert.Equal(ErrorCode.None, ErrorOf(await Produce()));
    }
}
