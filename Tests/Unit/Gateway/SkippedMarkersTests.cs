using Federation.Core.ApacheKafka;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Partitions;

namespace Tests.Unit.Gateway;

/// <summary>A mirror on Apache Kafka with records at the offsets 0 and 6, and markers up to 7. It returns two batches at a time.</summary>
public sealed class SkippedMarkersTests
{
    [Theory]
    [InlineData(4, 1, new long[] { 0, 6 })]
    [InlineData(4, 3, new long[] { 0, 6 })]
    [InlineData(5, 1, new long[] { 0, 1, 2, 3, 4, 5, 6, 7 })]
    public async Task A_consumer_that_knows_no_markers_gets_only_records_and_waits_at_the_end(short version, int brokers, long[] expected)
    {
        var log = Enumerable.Range(0, 8).Select(static i => i is 0 or 6 ? PartitionWorld.Batch(baseOffset: i) : Marker(i)).ToList();
        var asked = -1L;
        await using var broker = new FakeBroker();
        broker.Answer = received =>
        {
            asked = ((FetchRequest)received.Message).Topics[0].Partitions[0].FetchOffset;
            byte[] records = [.. log.Skip((int)asked).Take(2).SelectMany(static batch => batch)];
            return new(new FetchResponse { Responses = [new() { Topic = "demo.t", Partitions = [new() { Records = new(records) }] }] });
        };
        await using var door = await Door.OpenAsync(broker, brokers: brokers);
        await using var client = await door.ConnectAsync();

        // The second round is a seek to the beginning.
        for (var round = 0; round < 2; round++)
        {
            var read = new List<long>();
            for (var fetches = 0; fetches < 6; fetches++)
            {
                var request = new FetchRequest { MaxBytes = 1000, Topics = [new() { Topic = "t" }] };
                request.Topics[0].Partitions.Add(new() { FetchOffset = read.LastOrDefault(-1) + 1, PartitionMaxBytes = 1000 });
                var answer = await Door.CallAsync<FetchResponse>(client, version, request);
                for (var walk = new RecordBatchReader(answer.Responses[0].Partitions[0].Records.Memory.Span); walk.MoveNext();)
                {
                    read.Add(walk.Header.BaseOffset);
                }
            }

            Assert.Equal(expected, read);
            Assert.Equal(log.Count, asked);
        }
    }

    private static byte[] Marker(long offset)
    {
        var batch = new TransactionMarker(IsCommit: false, 0).ToBatch(GapMarkers.RecordsProducerId + 1, 0, 1000);
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(batch, offset);
        return batch;
    }
}
