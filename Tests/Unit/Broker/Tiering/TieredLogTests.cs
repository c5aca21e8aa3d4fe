using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node;
using Broker.Node.Tiering;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;

namespace Tests.Unit.Tiering;

/// <summary>Kafka's semantics of tiered storage, on a whole broker.</summary>
public class TieredLogTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task All_kinds_of_offsets_are_found_in_both_tiers_also_after_a_restart()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "700000"));
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-6) == 0, "the manifest is not read");
        Assert.Equal(-1, await node.ListOffsetAsync(-5));
        await node.ProduceAsync(7);
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) == 5 && await node.ListOffsetAsync(-4) == 4);
        await node.Broker.RestartAsync();
        await Wait.UntilAsync(() => node.Partition.History.Tier!.Status.Opening == TierOpening.Settled);

        (long Timestamp, long Offset)[] expected = [(-1, 7), (-2, 0), (-3, 6), (-4, 4), (-5, 5), (-6, 6), (0, 0), (node.TimeOf(3) - 1, 3), (node.TimeOf(4), 4), (node.TimeOf(7), -1)];
        foreach (var (timestamp, offset) in expected)
        {
            Assert.Equal((timestamp, offset), (timestamp, await node.ListOffsetAsync(timestamp)));
        }

        Assert.Equal([0, 1, 2, 3, 4, 5, 6], await node.ConsumeAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leader_calls_its_log_complete_only_while_the_store_has_its_objects(bool isTruncated)
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(3);
        await node.UntilAllIsRemoteAsync();
        var key = RemoteKeys.Records(node.Partition.History.Tier!.Id, node.Partition.History.Tier.Status.Manifest!.Segments[0].Name);
        var content = (await node.GetAsync(key, Cancel))!.Content;
        await (isTruncated ? node.PutAsync(key, content.AsMemory(..^1), Cancel) : node.DeleteAsync([key], Cancel));

        await Wait.UntilAsync(async () =>
        {
            Assert.False(await IsCompleteAsync());
            return node.Partition.History.Tier.Status.DamagedCount == 1;
        });
        Assert.False(await IsCompleteAsync());

        await node.PutAsync(key, content, Cancel);
        await Wait.UntilAsync(IsCompleteAsync);

        async Task<bool> IsCompleteAsync()
        {
            var request = new DescribeHomesRequest { Topics = [node.TopicId], ChecksStore = true };
            return (await node.Broker.Call<DescribeHomesRequest, DescribeHomesResponse>(0, request)).Topics[0].CompletePartitions is [0];
        }
    }

    [Fact]
    public async Task The_end_of_an_old_disk_stays_unknown_while_the_log_continues_after_the_bucket()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "-2"));
        await node.ProduceAsync(1);
        var folder = node.Partition.Log.Current!.Folder;
        var oldDisk = new Dictionary<string, byte[]>();
        await node.Broker.RestartAsync(() => oldDisk = Directory.GetFiles(folder).ToDictionary(static file => file, File.ReadAllBytes));
        await node.ProduceAsync(4);
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) == 3);
        node.IsDown = true;
        await node.Broker.RestartAsync(() =>
        {
            Array.ForEach(Directory.GetFiles(folder), File.Delete);
            oldDisk.ToList().ForEach(static file => File.WriteAllBytes(file.Key, file.Value));
        });

        // The log reads the clock half way through the change, which shows what a thread without the lock would see there.
        var (partition, seen) = (node.Partition, new HashSet<bool>());
        node.OnClockRead = () =>
        {
            if (partition.Log is { Gate.IsHeldByCurrentThread: true, OpenedEnd: 4, EndOffset: 1 })
            {
                seen.Add(partition.History.IsEndUnknown);
            }
        };
        node.IsDown = false;

        await Wait.UntilAsync(() => partition.LogEndOffset == 4, "the log does not go on");
        Assert.Equal([true], seen);
    }

    [Fact]
    public async Task The_bucket_tells_a_restore_whether_a_partition_has_transactions()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(1);
        await node.UntilAllIsRemoteAsync();
        Assert.False(await HasTransactionsAsync(node));

        var batch = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        batch.Append(node.TimeOf(1), (byte[]?)null, new byte[1]);
        Assert.Equal(ErrorCode.None, node.Partition.AppendInternal(batch.Build()).Error);
        await node.ProduceAsync(3);
        await node.UntilAllIsRemoteAsync();
        Assert.True(await HasTransactionsAsync(node));

        static async Task<bool> HasTransactionsAsync(TieredNode store)
        {
            var contents = new BucketContents(store, new ClusterLedger().Image, TestContext.Current.CancellationToken);
            return (await contents.ReadAsync(null))[0].Partitions[0].HasTransactions;
        }
    }

    [Fact]
    public async Task A_transaction_whose_end_was_lost_with_the_disk_does_not_block_consumers()
    {
        await using var node = await TieredNode.StartAsync();
        await LoseDiskWithOpenTransactionAsync(node);

        // A coordinator from an old disk would let the producer continue.
        var next = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 1, IsTransactional = true };
        next.Append(node.TimeOf(2), (byte[]?)null, new byte[1]);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, node.Partition.Append(next.Build(), 9, waiter: null, tag: 0, acksAll: true).Error);
        await Wait.UntilAsync(() => node.Partition.LastStableOffset == 3, "the transaction stays open");
        Assert.Equal(1, Assert.Single(node.Partition.FindAborted(2, 3)).FirstOffset);
    }

    [Fact]
    public async Task A_transaction_whose_end_was_lost_with_the_disk_does_not_block_a_planned_move()
    {
        await using var node = await TieredNode.StartAsync();
        await LoseDiskWithOpenTransactionAsync(node);

        var handOver = new AlterHomeRequest { TopicId = node.TopicId, HomeRegion = "us", FencingEpoch = 1 };
        var answer = await node.Broker.Call<AlterHomeRequest, AlterHomeResponse>(0, handOver);

        Assert.Equal((ErrorCode.None, true), ((ErrorCode)answer.ErrorCode, node.Partition.Topic.Image.IsHandingOver));
        Assert.Equal(1, Assert.Single(node.Partition.FindAborted(2, 3)).FirstOffset);
    }

    [Fact]
    public async Task A_transaction_whose_end_was_lost_with_the_disk_stays_open_while_a_mirror_may_have_further_records()
    {
        await using var node = await TieredNode.StartAsync();
        await LoseDiskWithOpenTransactionAsync(node, holdsWrites: true);

        Assert.Equal(ErrorCode.None, node.Partition.Home.EndInherited());
        Assert.Single(node.Partition.Home.OpenTransactions());

        node.HoldsWrites = false;
        await Wait.UntilAsync(node.Partition.Home.TryEndForgotten, "the transaction is not ended");
        Assert.Empty(node.Partition.Home.OpenTransactions());
    }

    [Fact]
    public async Task A_mirror_compares_its_last_batch_with_its_homes_although_only_the_store_has_it()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(2);
        await node.UntilAllIsRemoteAsync();
        await node.Broker.ExecuteAsync(new ClusterCommand.AlterHome(node.TopicId, "us", 2, []));
        byte[] last = [];
        await Wait.UntilAsync(async () => (last = (await node.FetchAsync(1, 200))[0].Records.Memory.ToArray()).Length > 0);

        var other = Partitions.PartitionWorld.Batch(records: 1, baseOffset: 1);
        Assert.Equal(ErrorCode.CorruptMessage, node.Partition.AppendMirrored(other, 2, sourceLogStartOffset: 0).Error);
        Assert.Equal(ErrorCode.None, node.Partition.AppendMirrored(last, 2, sourceLogStartOffset: 0).Error);
    }

    [Fact]
    public async Task Deleted_records_leave_the_store_and_stay_deleted()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(6);
        await node.UntilAllIsRemoteAsync();
        Assert.Equal((ErrorCode.None, 3), node.Partition.DeleteRecordsBefore(3));
        await Wait.UntilAsync(() => !node.Keys.Any(static key => key.Contains("/00000000000000000000-", StringComparison.Ordinal)), "the first segment stays");
        await node.Broker.RestartAsync();
        await Wait.UntilAsync(() => node.Partition.IsCaughtUp);

        Assert.Equal((short)ErrorCode.OffsetOutOfRange, (await node.FetchAsync(2, 0))[0].ErrorCode);
        Assert.Equal((3, 5), (await node.ListOffsetAsync(0), await node.ListOffsetAsync(-3)));
        Assert.Equal([3, 4, 5], await node.ConsumeAsync());
    }

    [Fact]
    public async Task Without_uploads_remote_records_stay_readable_and_retention_passes_over_both_tiers()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(2);
        await node.UntilAllIsRemoteAsync();
        await node.AlterAsync(ConfigResourceType.Topic, "t", ("remote.log.copy.disable", "true"), ("local.retention.bytes", "-2"));
        await node.ProduceAsync(5);
        Assert.Equal([0, 1, 2, 3, 4, 5, 6], await node.ConsumeAsync());

        await node.AlterAsync(ConfigResourceType.Topic, "t", ("retention.bytes", "1000000"));
        await Wait.UntilAsync(() => node.Partition.LogStartOffset == 4 && node.Keys.Count == 1, "retention does not reach the local segments");
        Assert.InRange(node.Metric("broker_remote_copy_bytes_total"), 2 * TieredNode.RecordBytes, 3 * TieredNode.RecordBytes);
    }

    [Fact]
    public async Task Turning_it_off_discards_the_remote_records_and_turning_it_on_begins_again()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(4);
        await node.UntilAllIsRemoteAsync();
        await node.AlterAsync(ConfigResourceType.Topic, "t", ("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true"));
        Assert.Equal(4, node.Partition.LogStartOffset);

        await node.ProduceAsync(2);
        await node.AlterAsync(ConfigResourceType.Topic, "t", ("remote.storage.enable", "true"));
        await node.UntilAllIsRemoteAsync();
        var folder = RemoteKeys.Folder(new RemoteLogId(node.TopicId, Generation: 1, 0));
        await Wait.UntilAsync(() => node.Keys.All(key => key.StartsWith(folder, StringComparison.Ordinal)), "the discarded objects stay");
        await node.Broker.RestartAsync();
        Assert.Equal([4, 5], await node.ConsumeAsync());
    }

    [Fact]
    public async Task A_damaged_object_without_a_copy_is_reported_and_no_record_of_it_is_served()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(2);
        await node.UntilAllIsRemoteAsync();
        var key = node.Keys.Order(StringComparer.Ordinal).First(static key => key.EndsWith(".log", StringComparison.Ordinal));
        var content = (await node.GetAsync(key, Cancel))!.Content;

        // The checksum of a batch does not cover its offset.
        await node.PutAsync(key, (byte[])[.. content[..7], 9, .. content[8..]], Cancel);
        await Wait.UntilAsync(async () =>
        {
            var answer = (await node.FetchAsync(0, 20))[0];
            Assert.Equal((0, 0), (answer.ErrorCode, answer.Records.LengthBytes));
            return node.Broker.Node.Problems().Count > 0;
        });
        Assert.Equal((BrokerProblemKind.RemoteLog, "t"), node.Broker.Node.Problems().Select(static problem => (problem.Kind, problem.Topic)).Single());

        await node.PutAsync(key, content, Cancel);
        Assert.Equal([0, 1], await node.ConsumeAsync());
        await Wait.UntilAsync(() => node.Broker.Node.Problems().Count == 0, "the problem stays");
    }

    [Fact]
    public async Task A_search_by_time_waits_for_the_repair_of_an_index()
    {
        await using var node = await TieredNode.StartAsync();
        await node.ProduceAsync(2);
        await node.UntilAllIsRemoteAsync();
        await node.DeleteAsync([node.Keys.Order(StringComparer.Ordinal).First(static key => key.EndsWith(".index", StringComparison.Ordinal))], Cancel);
        Assert.Equal(0, await node.ListOffsetAsync(node.TimeOf(0)));
    }

    [Fact]
    public async Task A_store_that_hangs_is_silent_from_its_first_call_on_until_one_succeeds()
    {
        await using var node = await TieredNode.StartAsync();
        var (time, hang) = (new ManualTime(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        using var store = new MeteredStore(node, new(), new Clock(time));
        time.Now += TimeSpan.FromDays(1);
        node.ReadGate = hang.Task;
        var read = store.ReadAsync("none", 0, new byte[1], Cancel);
        await Wait.UntilAsync(() => node.Reads.Contains("none"));
        time.Now += TimeSpan.FromHours(1);
        Assert.Equal(1, (int)store.SilentFor.TotalHours);

        hang.SetResult();
        await read;
        Assert.Equal(TimeSpan.Zero, store.SilentFor);
    }

    [Fact]
    public async Task Uploads_keep_to_their_limit()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "-2"));
        await node.AlterAsync(ConfigResourceType.Broker, "", ("remote.log.manager.copy.max.bytes.per.second", "1"));
        await node.ProduceAsync(7);

        // The first segment is uploaded on credit, which takes days to pay for.
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) >= 0);
        Assert.Equal([0, 1, 2, 3, 4, 5, 6], await node.ConsumeAsync());
        Assert.Equal(1, await node.ListOffsetAsync(-5));

        await node.AlterAsync(ConfigResourceType.Broker, "", ("remote.log.manager.copy.max.bytes.per.second", "1000000000"));
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) == 5);
    }

    private static async Task LoseDiskWithOpenTransactionAsync(TieredNode node, bool holdsWrites = false)
    {
        await node.ProduceAsync(1);
        var open = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        open.Append(node.TimeOf(1), (byte[]?)null, new byte[1]);
        Assert.Equal(ErrorCode.None, node.Partition.AppendInternal(open.Build()).Error);
        await node.UntilAllIsRemoteAsync();
        var folder = node.Partition.Log.Current!.Folder;

        // The tests look for the abort marker on the disk.
        await node.AlterAsync(ConfigResourceType.Topic, "t", ("local.retention.bytes", "-2"));
        node.HoldsWrites = holdsWrites;
        await node.Broker.RestartAsync(() => Directory.Delete(folder, recursive: true));

        await Wait.UntilAsync(() => holdsWrites ? node.Partition.Home.HasContinued : node.Partition.IsWritable, "the log does not go on");
        Assert.True(node.Partition.Home.HasContinued);
    }
}
