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

    private static byte[] Batch(long offset, long producerId, byte[] values, bool isTransactional = false)
    {
        var batch = new RecordBatchBuilder { BaseOffset = offset, ProducerId = producerId, IsTransactional = isTransactional };
        Array.ForEach(values, value => batch.Append(1_000, new byte[] { 0 }, new[] { value }));
        return batch.Build();
    }
}
