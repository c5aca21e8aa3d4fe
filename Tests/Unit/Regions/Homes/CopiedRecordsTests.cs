using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Protocol.Wire.Records;

namespace Tests.Unit.Homes;

public sealed class CopiedRecordsTests
{
    private const long Client = 7;

    private readonly CopiedRecords _records = new();

    [Fact]
    public void Records_that_a_clients_write_has_shifted_in_a_mirror_are_not_appended_again()
    {
        _records.AddOfFork(Batch(offset: 10, Client, [1]));
        _records.AddOfFork(Batch(offset: 11, GapMarkers.RecordsProducerId, [1, 2]));
        _records.AddOfFork(Batch(offset: 13, GapMarkers.RecordsProducerId, [2]));
        _records.AddOfFork(Batch(offset: 14, GapMarkers.RecordsProducerId, [3]));
        _records.AddOfHome(Batch(offset: 10, Client, [1]));
        _records.AddOfHome(Batch(offset: 11, Client, [2]));
        _records.AddOfHome(Batch(offset: 12, Client, [3], isTransactional: true));

        // The home has the second record only once, and has not committed the third.
        Assert.Equal([(11L, 2)], _records.TakePresent());
    }

    [Fact]
    public void Shifted_records_are_not_appended_again_after_that_mirror_has_become_the_home()
    {
        var records = new CopiedRecords { IsHomeRebuilt = true };
        records.AddOfFork(Batch(offset: 10, Client, [1]));
        records.AddOfFork(Batch(offset: 11, Client, [1]));
        records.AddOfFork(Batch(offset: 12, Client, [2]));
        records.AddOfHome(Batch(offset: 10, Client + 1, [1, 2]));
        records.AddOfHome(Batch(offset: 12, GapMarkers.RecordsProducerId, [1]));

        // The link has copied only one of them. Another client's equal records do not count.
        Assert.Equal([(10L, 1)], records.TakePresent());
    }

    /// <summary>The old home and a mirror have kept the same records in other batches, and one of the two forks was appended.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Records_that_Apache_Kafka_has_got_from_another_fork_are_not_appended_again(bool isOfMirror, bool hasAppendTime)
    {
        var records = new CopiedRecords { IsHomeRebuilt = true };
        var (joined, single) = (new byte[][] { [1, 2] }, new byte[][] { [1], [2] });
        foreach (var values in isOfMirror ? joined : single)
        {
            records.AddOfFork(Batch(offset: values[0], isOfMirror ? GapMarkers.RecordsProducerId : Client, values));
        }

        foreach (var values in isOfMirror ? single : joined)
        {
            records.AddOfHome(Batch(offset: 20 + values[0], producerId: -1, values, appendMs: hasAppendTime ? 9_000 : null));
        }

        Assert.Equal(2, records.TakePresent().Sum(static batch => batch.Records));
    }

    [Fact]
    public void Equal_records_of_a_producer_without_an_id_are_two_records()
    {
        var records = new CopiedRecords { IsHomeRebuilt = true };
        records.AddOfFork(Batch(offset: 10, producerId: -1, [1]));
        records.AddOfHome(Batch(offset: 10, producerId: -1, [1, 2]));

        Assert.Empty(records.TakePresent());
    }

    private static byte[] Batch(long offset, long producerId, byte[] values, bool isTransactional = false, long? appendMs = null)
    {
        var batch = new RecordBatchBuilder
        {
            BaseOffset = offset,
            ProducerId = producerId,
            IsTransactional = isTransactional,
            TimestampType = appendMs is null ? TimestampType.CreateTime : TimestampType.LogAppendTime,
            LogAppendTimeMs = appendMs,
        };
        Array.ForEach(values, value => batch.Append(1_000, new byte[] { 0 }, new[] { value }));
        return batch.Build();
    }
}
