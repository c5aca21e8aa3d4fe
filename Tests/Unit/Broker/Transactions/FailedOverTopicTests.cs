using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Protocol.Wire;
using Protocol.Wire.Codec;
using static Tests.Unit.Transactions.TransactionWorld;

namespace Tests.Unit.Transactions;

/// <summary>A transaction that has written to a mirrored and a local topic commits in both or in none.</summary>
public sealed class FailedOverTopicTests
{
    private readonly ProducerSession _producer;
    private TransactionWorld _world = new();

    public FailedOverTopicTests() => _producer = Assert.IsType<TransactionReply.Granted>(_world.Init()).Producer;

    /// <param name="before">Null for a transaction that an older version has stored.</param>
    [Theory]
    [InlineData(0, 2, false)]
    [InlineData(2, 5, false)]
    [InlineData(2, 2, true)]
    [InlineData(null, 2, true)]
    public void The_next_coordinator_commits_only_if_no_topic_has_failed_over_since(int? before, int after, bool commits)
    {
        Add(before is { } epoch ? Cluster(epoch) : null);
        Reload();

        Add(Cluster(after));
        Assert.Equal(commits ? ErrorCode.None : ErrorCode.ProducerFenced, Commit(Cluster(after), isUncertain: false));
        Assert.Equal(commits, _world.WriteMarkers().Marker.IsCommit);
    }

    [Theory]
    [InlineData(true, 0, false, ErrorCode.None)]
    [InlineData(true, 0, true, ErrorCode.ConcurrentTransactions)]
    [InlineData(true, 2, false, ErrorCode.ProducerFenced)]
    [InlineData(false, 2, true, ErrorCode.None)]
    public void A_commit_from_a_disk_is_confirmed_only_without_a_restore(bool isLoaded, int failover, bool isUncertain, ErrorCode expected)
    {
        Add(Cluster(0));
        Assert.Equal(ErrorCode.None, Commit(Cluster(0), isUncertain: false));
        _world.WriteMarkers();
        if (isLoaded)
        {
            Reload();
        }

        Assert.Empty(_world.Stored!.Partitions);
        Assert.Equal(expected, Commit(Cluster(failover), isUncertain));

        Add(Cluster(failover));
        Assert.Equal(ErrorCode.None, Commit(Cluster(failover), isUncertain: false));
    }

    [Fact]
    public void A_commit_waits_while_the_broker_cannot_know_whether_it_is_still_the_home()
    {
        Add(Cluster(0));
        Assert.Equal(ErrorCode.ConcurrentTransactions, Commit(Cluster(0), isUncertain: true));
        Assert.Empty(_world.Markers);
        Assert.Equal(ErrorCode.None, Commit(Cluster(0), isUncertain: false));
    }

    private static ClusterImage Cluster(int lastFailover)
    {
        var configs = ImmutableSortedDictionary<string, string>.Empty.Add(TopicImage.FailoverConfig, $"{lastFailover}");
        return ClusterImage.Empty with { Topics = ClusterImage.Empty.Topics.Add("mirrored", new(Guid.NewGuid(), "mirrored", 1, configs)) };
    }

    private void Reload()
    {
        using FrameWriter key = new(), value = new();
        var (codec, record) = (TransactionRecordCodec.Instance, new TransactionRecord(Id, _world.Stored));
        codec.WriteKey(record, key);
        Assert.True(codec.TryWriteValue(record, value));
        _world = new(stored: codec.Read(key.ToArray(), value.ToArray())!.Metadata);
    }

    private void Add(ClusterImage? cluster) =>
        _world.Run(new TransactionCommand.Add(Id, _producer, [new("mirrored", 0), new("local", 0)]) { Cluster = cluster });

    private ErrorCode Commit(ClusterImage cluster, bool isUncertain) => _world.Run(
        new TransactionCommand.EndTransaction(Id, _producer, true, false) { Cluster = cluster, IsHomeUncertain = _ => isUncertain }).Error;
}
