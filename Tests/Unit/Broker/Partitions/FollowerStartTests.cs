using Broker.Core.Fetching;
using Broker.Node.Fetching;
using Protocol.Wire;

namespace Tests.Unit.Partitions;

/// <summary>A follower that lacks records which its leader has deleted.</summary>
public class FollowerStartTests
{
    [Fact]
    public async Task It_catches_up_if_the_log_starts_within_a_batch()
    {
        await using var pair = new ReplicaPair();
        pair.Elect(1, 1);
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(3));
        await PartitionWorld.AppendAsync(pair[1], PartitionWorld.Batch(3));
        Assert.Equal((ErrorCode.None, 4), pair[1].DeleteRecordsBefore(4));

        Assert.Equal(ErrorCode.None, pair[2].RestartAtLeaderStart(pair[2].NextFetch()!.Value.LeaderEpoch, 4));
        await pair.FetchAsync(2);
        await pair.FetchAsync(2);

        Assert.Equal((4, 6), (pair[2].LogStartOffset, pair[2].LogEndOffset));
    }

    [Fact]
    public async Task It_is_not_sent_to_a_log_start_that_a_cut_is_removing()
    {
        await using var pair = new ReplicaPair { Mirror = new("eu", 1) };
        pair.Elect(1, 1);
        foreach (var offset in (long[])[0, 3, 6])
        {
            var committed = new PartitionWorld.Committed();
            pair[1].AppendMirrored(PartitionWorld.Batch(3, baseOffset: offset, leaderEpoch: 0), 1, sourceLogStartOffset: offset, committed);
            await committed.Task;
        }

        Assert.Null(pair[1].BeginCut(3, 1));
        pair.Elect(1, isUnclean: true, 1);
        var fetch = new WatchedSession(reusesPartitions: false).Put(new FetchKey("t", Guid.Empty, 0));
        (fetch.Found, fetch.IsFollower, fetch.MaxBytes) = (pair[1], true, 1_000);
        var budget = new FetchBudget(1_000, 1_000);
        PartitionFetch.Read(fetch, ref budget, 17);

        Assert.Equal((6, ErrorCode.OffsetOutOfRange, 3), (pair[1].LogStartOffset, fetch.Error, fetch.LogStartOffset));
    }
}
