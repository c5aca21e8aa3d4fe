using Federation.Core.ApacheKafka;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Unit.KafkaReplicas;

/// <summary>Each offset of the log has a record, or a marker with the time of the copy.</summary>
public sealed class TimeSearchTests
{
    private const long CopiedAt = 1_000_000_000;

    private readonly List<byte[]> _log = [];
    private readonly List<(long Offset, long Time)> _records = [];
    private GapMarkers _markers;
    private int _fetches;

    [Theory]
    [InlineData(1 << 20, 100_000)]
    [InlineData(8_000, 100)]
    public void A_search_finds_what_it_would_without_the_markers(int scanBytes, int disorder)
    {
        var random = new Random(RandomSeed.Choose());
        for (var i = 0; i < 2_000; i++)
        {
            Append((10 * i) + random.Next(disorder));
            Fill(i == 1_999 || random.Next(200) == 0 ? 500 : random.Next(2));
        }

        foreach (var time in Enumerable.Range(0, 100).Select(_ => random.Next(21_000 + disorder)))
        {
            Assert.Equal(_records.FirstOrDefault(record => record.Time >= time, (Offset: -1, Time: -1)).Offset, Search(time, scanBytes));
        }

        Assert.Equal(_records.MaxBy(static record => record.Time).Offset, Search(SpecialTimestamps.MaxTimestamp, scanBytes));
    }

    [Fact]
    public void Neither_a_long_gap_nor_a_long_log_is_read_as_a_whole()
    {
        Append(0);
        Fill(40_000);
        Enumerable.Range(1, 40_000).ToList().ForEach(time => Append(time));
        Assert.Equal(70_000, Search(30_000, scanBytes: 8_000));
        Assert.InRange(_fetches, 1, 120);
    }

    [Fact]
    public void An_answer_that_is_a_record_costs_one_fetch()
    {
        Append(5);
        Fill(1);
        Assert.Equal((0, 1), (Search(5, scanBytes: 8_000), _fetches));
    }

    private void Append(long time)
    {
        _records.Add((_log.Count, time));
        Add(ModelLog.BatchOf([(1, time)], new() { ProducerId = GapMarkers.RecordsProducerId }));
    }

    private void Fill(int gap)
    {
        for (var end = _log.Count + gap; _log.Count < end;)
        {
            (var request, _markers) = _markers.Fill("t", 0, end - _log.Count, _markers.BeginsId ? 7 : null);
            request.Markers.ForEach(one =>
                Add(new TransactionMarker(IsCommit: false, one.CoordinatorEpoch).ToBatch(one.ProducerId, one.ProducerEpoch, CopiedAt)));
        }
    }

    private void Add(byte[] batch)
    {
        RecordBatch.PatchOffsets(batch, _log.Count, 0);
        _log.Add(batch);
    }

    private long Search(long time, int scanBytes)
    {
        var answered = _log.FindIndex(batch => new RecordBatchHeader(batch).MaxTimestamp >= (time < 0 ? CopiedAt : time));
        var search = new TimeSearch(time, answered, scanBytes);
        foreach (var (offset, maxBytes) in search.Fetches())
        {
            _fetches++;
            var page = new MemoryStream();
            _log.Skip((int)offset).Take(1 + (maxBytes / _log[0].Length)).ToList().ForEach(batch => page.Write(batch));
            search.Take(offset, page.ToArray(), 0, _log.Count);
        }

        return search.IsCorrected ? search.Found?.Offset ?? -1 : answered;
    }
}
