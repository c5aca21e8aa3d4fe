using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

/// <summary>A broker that follows another one after it has led.</summary>
public class FormerLeaderTests
{
    private readonly FaultyStorage _disk = new();
    private readonly PartitionTable _table;

    public FormerLeaderTests() => _table = new PartitionTable(
        new PartitionTableOptions(PartitionWorld.LogDirectory, FlushMode.Batch, new Clock(new ManualTime()), NullLogger.Instance, Storage: _disk) { FlusherThreads = 0 });

    /// <summary>A fetch confirms that all earlier records are on disk. Without the sync, the new leader could commit records that this broker loses in a power cut.</summary>
    [Fact]
    public void It_syncs_its_last_records_before_it_fetches()
    {
        var partition = Elect(1, epoch: 0);
        Assert.Equal(ErrorCode.None, partition.Append(PartitionWorld.Batch(), 13).Error);
        Elect(2, epoch: 1);
        Assert.Equal(0, _disk.Syncs);
        Assert.Equal(1, partition.NextFetch()?.Offset);
        Assert.InRange(_disk.Syncs, 1, int.MaxValue);
    }

    /// <summary>A sync covers only the records that were appended before it began.</summary>
    [Fact]
    public void It_does_not_confirm_records_that_it_appended_as_the_leader_during_the_sync()
    {
        var partition = Elect(1, epoch: 0);
        Assert.Equal(ErrorCode.None, partition.Append(PartitionWorld.Batch(), 13).Error);
        Elect(2, epoch: 1);
        _disk.OnSync = _ =>
        {
            _disk.OnSync = null;
            Elect(1, epoch: 2);
            Assert.Equal(ErrorCode.None, partition.Append(PartitionWorld.Batch(), 13).Error);
            Elect(2, epoch: 3);
        };
        Assert.Null(partition.NextFetch());
        Assert.Equal(2, partition.NextFetch()?.Offset);
    }

    private Partition Elect(int leader, int epoch) => _table.Put(
        new TopicImage(
            PartitionWorld.TopicId,
            "t",
            [new PartitionImage { Replicas = [1, 2], InSync = [1, 2], Leader = leader, LeaderChanges = epoch, PartitionEpoch = epoch }],
            ImmutableSortedDictionary<string, string>.Empty),
        new LogSettings(),
        leaderEpoch: 0).Find(0)!;
}
