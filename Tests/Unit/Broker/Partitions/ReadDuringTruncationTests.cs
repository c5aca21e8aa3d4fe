using Broker.Node.Partitions;
using Broker.Node.Storage;
using Protocol.Wire;
using Tests.Unit.Cluster;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

/// <summary>Consumers read from a follower that truncates its log, because the new leader has other records at the end.</summary>
public class ReadDuringTruncationTests
{
    [Fact]
    public async Task A_read_waits_until_the_truncation_ends()
    {
        await using var pair = new ReplicaPair();
        var position = await DivergeAsync(pair);
        var read = default(FetchSlice);
        var reader = new Thread(() => read = pair[1].Read(0, 9999, minOneBatch: true));
        pair.Disk(1).OnSync = path =>
        {
            if (path.EndsWith(".log", StringComparison.Ordinal) && reader.ThreadState == ThreadState.Unstarted)
            {
                reader.Start();
                SpinWait.SpinUntil(() => reader.ThreadState is ThreadState.WaitSleepJoin or ThreadState.Stopped);
            }
        };
        Assert.Equal(ErrorCode.None, Truncate(pair, position));
        reader.Join();
        Assert.Equal((ErrorCode.None, 2), (read.Error, read.HighWatermark));
        Assert.NotEmpty(PartitionWorld.Bytes(read));
    }

    [Fact]
    public async Task After_a_failed_truncation_reads_are_refused_and_log_no_further_error()
    {
        var lines = new List<string>();
        await using var pair = new ReplicaPair(logger: new LinesLogger("brokers", lines));
        var position = await DivergeAsync(pair);
        pair.Disk(1).OnSync = static path =>
        {
            if (path.EndsWith(".log", StringComparison.Ordinal))
            {
                throw new IOException($"{path} cannot be synced");
            }
        };
        Assert.Equal(ErrorCode.KafkaStorageError, Truncate(pair, position));
        lines.Clear();
        Assert.Equal(ErrorCode.KafkaStorageError, pair[1].Read(0, 9999, minOneBatch: true).Error);
        Assert.Empty(lines);
    }

    [Fact]
    public async Task A_range_that_waits_to_be_sent_never_gets_the_batches_that_replace_its_own()
    {
        await using var pair = new ReplicaPair();
        var position = await DivergeAsync(pair);
        var before = PartitionWorld.Bytes(pair[1].Read(0, 9999, minOneBatch: true));
        var (kept, removed) = (pair[1].Read(0, 9999, minOneBatch: true), pair[1].ReadForFollower(2, 9999, minOneBatch: true));
        Assert.True(removed.Records.LengthBytes > 0);

        Assert.Equal(ErrorCode.None, Truncate(pair, position));
        await pair.FetchAsync(1);

        Assert.Throws<EndOfStreamException>(() => PartitionWorld.Bytes(removed));
        Assert.Equal(before, PartitionWorld.Bytes(kept));
    }

    [Fact]
    public void A_second_truncation_also_counts_for_ranges_from_before_the_first()
    {
        var (disk, open) = (new FaultyStorage(), new OpenFiles(10));
        var (first, second, third) = (new LazyFile(disk, open, "/x"), new LazyFile(disk, open, "/x"), new LazyFile(disk, open, "/x"));
        first.NoteTruncation(100, second);
        Assert.Equal((true, false, true), (first.IsIntactBefore(100), first.IsIntactBefore(101), second.IsIntactBefore(101)));

        second.NoteTruncation(50, third);
        Assert.Equal((true, false, true), (first.IsIntactBefore(50), first.IsIntactBefore(51), third.IsIntactBefore(51)));
    }

    /// <summary>Both brokers have two committed records. Broker 1 has four more, and broker 2, the new leader, has others. Returns broker 1's next fetch.</summary>
    private static async Task<FetchPosition> DivergeAsync(ReplicaPair pair)
    {
        pair[1].Append(PartitionWorld.Batch(2), 13);
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);
        var synced = new PartitionWorld.Committed();
        pair[1].Append(PartitionWorld.Batch(4), 13, synced, acksAll: false);
        Assert.Equal(ErrorCode.None, await synced.Task);

        // Otherwise, the first sync of a truncation is that of the records in the journal.
        pair[1].Flusher.Flush();
        pair.Elect(2, 1, 2);
        Assert.Equal(ErrorCode.None, pair[2].Append(PartitionWorld.Batch(3, seed: 9), 13).Error);
        return pair[1].NextFetch()!.Value;
    }

    private static ErrorCode Truncate(ReplicaPair pair, FetchPosition position)
    {
        var (epoch, end) = pair[2].EndForFollower(position.LastEpoch, position.Offset);
        return pair[1].CutTo(position.LeaderEpoch, epoch, end);
    }
}
