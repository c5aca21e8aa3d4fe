using System.Buffers.Binary;
using CsCheck;
using Federation.Control.Verification;
using Federation.Core.Verification;
using Protocol.Wire.Records;
using static Tests.Unit.Verification.MemoryLog;

namespace Tests.Unit.Verification;

/// <summary>The search for the first offset at which a mirror differs from its home.</summary>
public sealed class LogComparisonTests
{
    /// <summary>The logs have gaps, their own leader epochs, log starts within batches, and lag. The comparison is interrupted at random, and continued by another one.</summary>
    [Fact]
    public void The_first_planted_difference_is_found_and_nothing_else() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            var (home, mirror) = (new MemoryLog([]) { FetchBytes = random.Next(1, 600) }, new MemoryLog([]) { FetchBytes = random.Next(1, 600) });
            var planted = new List<(DifferenceKind Kind, long Base, long Next)>();
            var (offset, isSound) = (0L, random.Next(3) == 0);
            for (var count = random.Next(40); count > 0; count--)
            {
                offset += random.Next(5) == 0 ? random.Next(10) : 0;
                var records = random.Next(1, 5);
                DifferenceKind? kind = isSound || random.Next(15) > 0 ? null : (DifferenceKind)random.Next(5);
                var (ours, theirs) = (Batch(offset, records, epoch: 1), Batch(offset, records, value: kind == DifferenceKind.OtherRecords ? (byte)1 : (byte)0, epoch: 2));
                if (kind is DifferenceKind.DamagedInHome or DifferenceKind.DamagedInMirror)
                {
                    (kind == DifferenceKind.DamagedInHome ? ours : theirs)[^2] ^= 1;
                }

                home.Batches.AddRange(kind == DifferenceKind.MissingInHome ? [] : new[] { ours });
                mirror.Batches.AddRange(kind == DifferenceKind.MissingInMirror ? [] : new[] { theirs });
                if (kind is { } known)
                {
                    planted.Add((known, offset, offset + records));
                }

                offset += records;
            }

            home.End = offset;
            var end = mirror.Batches.Count == 0 || random.Next(2) == 0 ? offset : NextOf(mirror.Batches[random.Next(mirror.Batches.Count)]);
            mirror.Batches.RemoveAll(batch => BaseOf(batch) >= end);
            (mirror.End, mirror.Start, home.Start) = (end, random.Next(3) * end / 5, random.Next(3) * offset / 7);
            var start = Math.Max(home.Start, mirror.Start);

            var (result, rangeBytes) = (new LogComparison("demo.t", 0), random.Next(1, 1000));
            do
            {
                result = new("demo.t", 0, result.Next, result.To, rangeBytes) { MaxRangeBytes = random.Next(3) * 2000 };
                result = Compare(home, mirror, result, () => random.Next(4) == 0);
            }
            while (result.Request is not null);

            Assert.Null(result.Failure);
            Assert.Equal(planted.Where(p => p.Next > start && p.Base < end).Select(p => new LogDifference(p.Kind, Math.Max(start, p.Base))).FirstOrDefault(), result.Difference);
            Assert.Equal(result.Difference?.Offset ?? Math.Max(start, end), result.Next);
            Assert.Equal(offset - Math.Max(end, home.Start), result.Behind);
        },
        iter: 2000);

    [Fact]
    public void Equal_logs_are_read_once_and_no_batches_are_listed()
    {
        var (log, comparison) = (new MemoryLog(Pairs(20)), new LogComparison("demo.t", 0, rangeBytes: 200));
        while (comparison.Request is { } request)
        {
            Assert.False(request.ListsBatches);
            comparison.Take(log.Digest(request));
        }

        Assert.Equal((true, 2L * log.Batches.Sum(batch => batch.Length)), (comparison.IsEqual, comparison.ReadBytes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Ranges_grow(bool comparesRecords)
    {
        var (log, sizes) = (new MemoryLog(Pairs(100)), new List<int>());
        var comparison = new LogComparison("demo.t", 0, rangeBytes: 200) { MaxRangeBytes = 1600, ComparesRecords = comparesRecords };
        while (comparison.Request is { } request)
        {
            sizes.Add(request.MaxBytes);
            var reply = DigestCodec.Write(log.Digest(request));
            comparison.Take(DigestCodec.Read(reply));
        }

        Assert.Equal((true, 1600, 2L * log.Batches.Sum(batch => batch.Length)), (comparison.IsEqual, sizes.Max(), comparison.ReadBytes));
    }

    [Fact]
    public void A_mirror_that_is_longer_than_its_home_differs_where_the_home_ends() =>
        Assert.Equal(new LogDifference(DifferenceKind.MissingInHome, 6), Compare(new(Pairs(3)), new(Pairs(5))).Difference);

    [Fact]
    public void Batches_with_other_boundaries_differ() =>
        Assert.Equal(new LogDifference(DifferenceKind.OtherRecords, 2), Compare(new(Pairs(3)), new([Batch(0, 2), Batch(2, 4)])).Difference);

    [Fact]
    public void The_same_damage_in_both_logs_is_found()
    {
        var log = new MemoryLog(Pairs(5));
        log.Batches[3][^2] ^= 1;
        Assert.Equal(new LogDifference(DifferenceKind.DamagedInHome, 6), Compare(log, log).Difference);
    }

    [Fact]
    public void Aborted_records_are_not_missed_in_the_mirror()
    {
        var home = new MemoryLog([Batch(0, 2), Batch(2, 3, transaction: 7), Batch(5, 1)]) { Aborted = [new() { ProducerId = 7, FirstOffset = 2 }] };
        var mirror = new MemoryLog([Batch(0, 2), Batch(5, 1)]);
        Assert.True(Compare(home, mirror).IsEqual);
        Assert.Equal(new LogDifference(DifferenceKind.MissingInMirror, 2), Compare(new(home.Batches), mirror).Difference);
    }

    [Fact]
    public void What_compaction_has_changed_is_counted_and_the_rest_is_compared()
    {
        // One of two records is left, and the batch still spans both offsets.
        var cleaned = Batch(4, 1);
        BinaryPrimitives.WriteInt32BigEndian(cleaned.AsSpan(23), 1);
        RecordBatch.WriteCrc(cleaned);
        var home = new MemoryLog([Batch(0, 2), cleaned, Batch(6, 2)]) { IsCompacted = true };
        var equal = Compare(home, new(Pairs(4)));
        Assert.Equal((true, 2), (equal.IsEqual, equal.Skipped));
        Assert.Equal(new LogDifference(DifferenceKind.OtherRecords, 6), Compare(home, new([.. Pairs(3), Batch(6, 2, value: 1)])).Difference);
    }

    [Fact]
    public void Retention_during_a_comparison_is_no_difference_and_truncation_is_no_result()
    {
        var (home, mirror) = (new MemoryLog(Pairs(20)), new MemoryLog(Pairs(20)));
        LogComparison Begun()
        {
            var comparison = new LogComparison("demo.t", 0, rangeBytes: 200);
            return Compare(home, mirror, comparison, () => comparison.Next > 0);
        }

        var (deleted, truncated) = (Begun(), Begun());
        mirror.Batches.RemoveRange(0, 10);
        mirror.Start = 20;
        Assert.True(Compare(home, mirror, deleted).IsEqual);

        home.Batches.RemoveRange(15, 5);
        Assert.Equal("the log of the home has changed during the comparison", Compare(home, mirror, truncated).Failure);
    }

    [Fact]
    public void Any_bytes_give_a_digest_that_makes_progress() => Gen.Select(Gen.Byte.Array[1, 40], Gen.Int[0, 200]).Sample((noise, at) =>
    {
        var bytes = Pairs(4).SelectMany(static batch => batch).ToArray();
        noise.CopyTo(bytes, at);
        var digest = new LogDigestBuilder(new("demo.t", 0, 0, 8, 1000), 0, 8);
        digest.Add(bytes, new(null));
        Assert.InRange(digest.Build().Next, 1, 8);
    });
}
