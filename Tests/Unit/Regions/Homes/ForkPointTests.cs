using Federation.Core.Verification;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;
using Tests.Unit.Verification;
using Reader = System.Func<long, System.Threading.Tasks.Task<(byte[] Records, long From)>>;

namespace Tests.Unit.Homes;

public sealed class ForkPointTests
{
    private const long End = 20;

    [Theory]
    [InlineData(10, 0, 20)]
    [InlineData(9, 0, 18)]
    [InlineData(7, 0, 14)]
    [InlineData(0, 0, 0)]

    // The home has deleted the records before offset 16.
    [InlineData(7, 16, 16)]
    [InlineData(10, 16, 20)]
    public async Task The_first_batch_with_another_checksum_is_found(int equalBatches, long homeStart, long expected) =>
        Assert.Equal(expected, await FindAsync(Log(equalBatches: 10, start: 0), Log(equalBatches, homeStart), End));

    [Fact]
    public async Task An_empty_log_does_not_differ() => Assert.Equal(0, await FindAsync(Log(10, 0), Log(0, 0), end: 0));

    /// <summary>Compaction has removed the last batch before the offset at which the home began to write.</summary>
    [Fact]
    public async Task Logs_with_missing_offsets_are_compared() =>
        Assert.Equal(16, await FindAsync(Log(equalBatches: 10, start: 0, removed: 8), Log(equalBatches: 9, start: 0, removed: 8), end: 18));

    /// <summary>The ledger may be from a backup, or the replica may have lost records and written others.</summary>
    [Theory]
    [InlineData(7, 14, 14)]
    [InlineData(7, 4, 14)]
    [InlineData(7, 18, 14)]
    [InlineData(10, 4, 20)]
    public async Task The_logs_decide_and_not_the_offset_that_the_ledger_expects(int equalBatches, long expected, long found) =>
        Assert.Equal(found, await FindAsync(Log(10, 0), Log(equalBatches, 0), End, expected));

    /// <summary>Retention has deleted the home's records up to offset 16. It never had the replica's records from offset 10 on.</summary>
    [Fact]
    public async Task Records_after_the_expected_offset_are_kept_if_they_cannot_be_compared() =>
        Assert.Equal(10, await FindAsync(Log(10, 0), Log(5, start: 16), End, expected: 10));

    [Fact]
    public async Task A_home_that_ends_earlier_differs_from_its_end_on() =>
        Assert.Equal(12, await FindAsync(
            Log(10, 0), offset => offset < 12 ? Log(10, 0)(offset) : Task.FromResult((Array.Empty<byte>(), offset)), End));

    [Fact]
    public async Task A_batch_that_only_the_home_has_compacted_is_no_difference() =>
        Assert.Equal(End, await FindAsync(Log(10, 0), Log(10, 0, removed: 8), End, expected: 18, isCompacted: true));

    /// <summary>The home had an old disk, has written other records from offset 8 on, and has compacted some of them.</summary>
    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public async Task A_compacted_batch_counts_as_equal_only_if_a_later_one_is(int removed) =>
        Assert.Equal(8, await FindAsync(Log(10, 0), Log(equalBatches: 4, 0, removed), End, isCompacted: true));

    [Theory]
    [InlineData(4, 8)]
    [InlineData(7, 14)]
    [InlineData(10, 18)]
    public async Task Earlier_batches_decide_if_the_home_has_compacted_the_last_one(int equalBatches, long found) =>
        Assert.Equal(found, await FindAsync(Log(10, 0), Log(equalBatches, 0, removed: 8), end: 18, isCompacted: true));

    /// <summary>The replica has compacted its batch at offset 2. The home has one there whose leader epoch is above that of the replica's next batch.</summary>
    [Fact]
    public async Task Leader_epochs_show_that_a_compacted_batch_was_another_one()
    {
        static Reader LogWith(byte[] last) =>
            offset => Task.FromResult((offset < 2 ? PartitionWorld.Batch(records: 2, leaderEpoch: 0) : last, offset));

        var (own, home) = (PartitionWorld.Batch(records: 2, baseOffset: 4, leaderEpoch: 0), PartitionWorld.Batch(records: 2, baseOffset: 2, leaderEpoch: 64));
        Assert.Equal(2, await FindAsync(LogWith(own), LogWith(home), end: 6, expected: 4, isCompacted: true));
    }

    [Fact]
    public async Task A_compacted_batch_before_an_equal_one_is_no_difference() =>
        Assert.Equal(14, await FindAsync(Log(10, 0), Log(equalBatches: 7, 0, removed: 4), End, isCompacted: true));

    /// <summary>The replica has deleted its records before offset 15, which is within a batch of the home. The link could never append that batch.</summary>
    [Theory]
    [InlineData(15, 15)]
    [InlineData(17, 16)]
    public async Task A_batch_of_the_home_that_spans_the_start_of_the_replica_is_a_difference(long end, long expected) =>
        Assert.Equal(14, await FindAsync(
            offset => Task.FromResult(
                offset < 15 ? (Array.Empty<byte>(), 15L) : (PartitionWorld.Batch(records: 2, baseOffset: 15), offset)),
            Log(10, 0), end, expected));

    [Theory]
    [InlineData(false, 1L << 40, 42)]
    [InlineData(true, 1L << 40, 42)]
    [InlineData(false, 123_456_789, 2)]
    [InlineData(true, 123_456_789, 1)]
    public async Task The_probes_grow_with_the_logarithm_of_the_length(bool byRecords, long expected, int maxProbes)
    {
        const long fork = 123_456_789;
        var probes = 0;
        var home = Each(offset =>
        {
            probes++;
            return MemoryLog.Batch(offset, 1, value: (byte)(offset < fork ? 0 : 1));
        });
        Assert.Equal(fork, await FindAsync(Each(offset => MemoryLog.Batch(offset, 1)), home, 1L << 40, expected, byRecords: byRecords));
        Assert.InRange(probes, 1, maxProbes);
    }

    [Theory]
    [InlineData(20, 20, 20)]
    [InlineData(20, 7, 7)]
    [InlineData(13, 20, 13)]
    public async Task Records_in_other_batches_are_equal_up_to_the_expected_offset(long homeEnd, long expected, long found)
    {
        var home = Each(offset => offset < homeEnd ? MemoryLog.Batch(offset, 1, epoch: 9) : []);
        Assert.Equal(found, await FindAsync(Each(_ => MemoryLog.Batch(0, 20)), home, End, expected, byRecords: true));
    }

    /// <summary>The home has no records at the offsets 15 to 19. If those may have been aborted, the earlier records decide.</summary>
    [Theory]
    [InlineData(7, 20, 20)]
    [InlineData(7, 11, 11)]
    [InlineData(-1, 20, 15)]
    public async Task A_record_that_one_log_lacks_differs_unless_it_is_in_a_transaction(long transaction, long otherFrom, long found)
    {
        var own = Each(offset => MemoryLog.Batch(offset, 1, transaction: transaction));
        var home = Each(offset => MemoryLog.Batch(offset < 15 ? offset : End, 1, value: (byte)(offset < otherFrom ? 0 : 1)));
        Assert.Equal(found, await FindAsync(own, home, End, byRecords: true));
    }

    [Fact]
    public async Task Records_that_the_replica_has_not_committed_yet_are_no_difference()
    {
        var own = Each(offset => offset < 17 ? MemoryLog.Batch(offset, 1) : []);
        await Assert.ThrowsAsync<IOException>(() => FindAsync(own, Each(_ => MemoryLog.Batch(0, 20)), End, byRecords: true));
    }

    [Fact]
    public async Task Deleted_records_count_as_equal() =>
        Assert.Equal(16, await FindAsync(Log(10, 0), Log(0, start: 16), End, byRecords: true));

    private static Reader Each(Func<long, byte[]> batchAt) => offset => Task.FromResult((batchAt(offset), offset));

    private static async Task<long> FindAsync(
        Reader own, Reader home, long end, long expected = long.MaxValue, bool isCompacted = false, bool byRecords = false)
    {
        var search = new ForkPoint(expected, end, isCompacted, byRecords);
        while (search.Next is { } next)
        {
            var (ours, theirs) = (await own(next), await home(next));
            search.Take(LogProbe.Of(ours.Records, ours.From, byRecords), LogProbe.Of(theirs.Records, theirs.From, byRecords));
        }

        return search.DiffersFrom;
    }

    /// <summary>A log with ten batches of two records. Two such logs have the same first batches.</summary>
    /// <param name="removed">The number of a batch that the log lacks; -1 for none.</param>
    private static Reader Log(int equalBatches, long start, int removed = -1)
    {
        var batches = Enumerable.Range(0, 10).Where(i => i != removed).Select(i => PartitionWorld.Batch(records: 2, baseOffset: 2 * i, seed: (100 * i) + (i < equalBatches ? 0 : 50))).ToList();
        return offset => Task.FromResult(offset < start ? (Array.Empty<byte>(), start) : (batches.Find(batch => new RecordBatchHeader(batch).NextOffset > offset)!, offset));
    }
}
