using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node;

namespace Tests.Unit.Tiering;

/// <summary>Faults that the tiered storage of other systems has had.</summary>
public class KnownFaultsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Aiven's plugin, issues 404, 483 and 584.</summary>
    [Fact]
    public async Task A_download_outlives_the_fetches_that_give_up_on_it()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(1);
        await node.UntilAllIsRemoteAsync();
        var slow = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.ReadGate = slow.Task;
        node.Reads.Clear();
        int Downloads() => node.Reads.Count(static key => key.EndsWith(".log", StringComparison.Ordinal));

        await Wait.UntilAsync(async () => (await node.FetchAsync(0, 10))[0] is { ErrorCode: 0, Records.LengthBytes: 0 } && Downloads() > 0);
        Assert.Equal(0, (await node.FetchAsync(0, 10))[0].Records.LengthBytes);
        var waiting = node.FetchAsync(0, maxWaitMs: 3_600_000);
        slow.SetResult();

        Assert.True((await waiting.WaitAsync(TimeSpan.FromMinutes(1), Cancel))[0].Records.LengthBytes > TieredNode.RecordBytes);
        Assert.Equal(1, Downloads());
    }

    /// <summary>KAFKA-20732. The new leader has the same records as the store, in segments with other borders.</summary>
    [Theory]
    [InlineData(4_000, 0)]
    [InlineData(3_000, 10)]
    [InlineData(2_000, 20)]
    [InlineData(0, 20)]
    public void Retention_counts_a_record_in_both_tiers_once_and_keeps_what_is_not_uploaded(long retentionBytes, long start)
    {
        var manifest = RemoteManifest.Empty(default);
        foreach (var offset in (long[])[0, 10])
        {
            manifest = manifest.Add(new(new(offset, default, 0), offset + 10, 1_000, 0, 0, long.MaxValue, null), [new(0, 0)]);
        }

        var log = new ReplicaView
        {
            Settings = new() { RetentionAge = null, RetentionBytes = retentionBytes, Remote = new(0, Uploads: true, null, null) },
            Topic = new("t", 1, ImmutableSortedDictionary<string, string>.Empty),
            Owner = new(new(1, 1), IsHome: true),
            IsLeader = true,
            Start = 0,
            HighWatermark = 45,
            Segments = [new(0, 15, 1_500, 0), new(15, 25, 1_000, 0), new(25, 45, 2_000, 0)],
            Epochs = [new(0, 0)],
            ExpiryMs = 0,
            NewestMs = static _ => 0,
            FingerprintBefore = static _ => null,
        };

        Assert.Equal(start, TierRetention.StartOf(manifest, log));
        Assert.Equal(0, TierRetention.StartOf(manifest, log with { IsUnchecked = true }));
    }

    /// <summary>KAFKA-20033 and KAFKA-19599.</summary>
    [Fact]
    public async Task The_metadata_has_only_the_present_segments_and_a_start_reads_nothing_else()
    {
        await using var node = await TieredNode.StartAsync(configs: ("retention.bytes", "1000000"));
        await node.ProduceAsync(20);
        await node.UntilAllIsRemoteAsync();
        var key = RemoteKeys.Manifest(new(node.TopicId, 0, 0));
        await Wait.UntilAsync(async () => RemoteManifest.TryRead((await node.GetAsync(key, Cancel))!.Content) is { Segments.Length: <= 3 and var count } && node.Keys.Count == 1 + (2 * count));

        node.Reads.Clear();
        await node.Broker.RestartAsync();
        await Wait.UntilAsync(() => node.Partition.History.Tier!.Status.Opening == TierOpening.Settled);
        Assert.Equal([key], node.Reads.Where(static read => read.StartsWith(RemoteKeys.Topics, StringComparison.Ordinal)).Distinct());
    }

    /// <summary>KAFKA-19426 and KAFKA-19530.</summary>
    [Fact]
    public async Task A_broker_that_starts_without_its_store_serves_clients_shows_the_growing_lag_and_catches_up()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "100000"));
        await node.ProduceAsync(3);
        await Wait.UntilAsync(() => node.Partition.LocalStartOffset == 2);
        node.IsDown = true;
        await node.Broker.RestartAsync();
        Assert.Equal(0, node.Partition.LogStartOffset);

        await node.ProduceAsync(2);
        var lag = node.Metric("broker_remote_copy_lag_bytes");
        await node.ProduceAsync(2);
        Assert.True(lag > 0 && node.Metric("broker_remote_copy_lag_bytes") > lag);
        Assert.True((await node.FetchAsync(2, 0))[0].Records.LengthBytes > 0);
        await Wait.UntilAsync(() => node.Broker.Node.Problems() is [{ Kind: BrokerProblemKind.RemoteStore }]);
        Assert.Equal((0, 2), (node.Metric("broker_remote_store_up"), node.Partition.LocalStartOffset));

        node.IsDown = false;
        await Wait.UntilAsync(() => node.Partition.LocalStartOffset == 6 && node.Broker.Node.Problems().Count == 0);
        Assert.Equal(0, node.Metric("broker_remote_copy_lag_bytes"));
        Assert.Equal([0, 1, 2, 3, 4, 5, 6], await node.ConsumeAsync());
    }

    /// <summary>KAFKA-19763 and KAFKA-19462. The partitions have more chunks than the cache holds.</summary>
    [Fact]
    public async Task Many_partitions_are_read_at_once_within_the_memory_and_the_size_of_a_fetch()
    {
        const int Partitions = 24;
        const int MaxBytes = 1_000_000;
        await using var node = await TieredNode.StartAsync(Partitions);
        for (var i = 0; i < Partitions; i++)
        {
            await node.ProduceAsync(1, i);
        }

        await node.UntilAllIsRemoteAsync();
        var unread = Enumerable.Range(0, Partitions).ToList();
        await Wait.UntilAsync(async () =>
        {
            var answers = await node.FetchAsync(0, 20, MaxBytes, unread);
            Assert.InRange(answers.Sum(static answer => answer.Records.LengthBytes), 0, MaxBytes);
            Assert.InRange(node.Metric("broker_remote_cache_bytes"), 0, TieredNode.CacheBytes);
            unread.RemoveAll(index => answers.Exists(answer => answer.PartitionIndex == index && answer.Records.LengthBytes > 0));
            return unread.Count == 0;
        });
    }

    /// <summary>Redpanda's issue 9072, and Pulsar's issues 9962 and 16687.</summary>
    [Fact]
    public async Task No_object_stays_after_a_change_of_leader_or_a_deletion_but_those_of_unknown_topics()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(2);
        await node.UntilAllIsRemoteAsync();
        var orphan = RemoteKeys.Records(new(node.TopicId, 0, 0), new(2, new(1, 0), 77));
        var backup = RemoteKeys.Manifest(new(Guid.NewGuid(), 0, 0));
        await node.PutAsync(orphan, new byte[1], Cancel);
        await node.PutAsync(backup, new byte[1], Cancel);

        await node.Broker.RestartAsync();
        await Wait.UntilAsync(() => !node.Keys.Contains(orphan), "the upload of the earlier leader stays");
        Assert.Equal([0, 1], await node.ConsumeAsync());

        node.IsDown = true;
        await node.Broker.ExecuteAsync(new ClusterCommand.DeleteTopics([new("t", Guid.Empty)]));
        await node.Broker.RestartAsync();
        node.IsDown = false;
        await Wait.UntilAsync(() => node.Keys.Count <= 1, "the objects of the deleted topic stay");
        Assert.Equal([backup], node.Keys);
    }
}
