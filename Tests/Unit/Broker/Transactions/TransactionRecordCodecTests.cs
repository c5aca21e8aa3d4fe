using Broker.Core.Transactions;
using Kernel.Ids;
using Protocol.Wire.Codec;

namespace Tests.Unit.Transactions;

public class TransactionRecordCodecTests
{
    private static readonly TransactionRecordCodec Codec = TransactionRecordCodec.Instance;

    [Fact]
    public void A_record_has_the_format_of_Kafka()
    {
        var (key, value) = Write(new("t", new(new(7, 3), 1000, TransactionState.Ongoing, 2) { Partitions = TransactionMetadata.NoPartitions.Add(new("a", 5)), StartedMs = 1 }));
        Assert.Equal("0000" + "000174", Convert.ToHexString(key));
        Assert.Equal("0001" + "0000000000000007" + "0003" + "000003E8" + "01" + "02" + "0261" + "0200000005" + "00" + "0000000000000002" + "0000000000000001" + "00", Convert.ToHexString(value));
        Assert.Equal(new TransactionRecord("t", null), Codec.Read(key, null));
    }

    [Fact]
    public void Records_are_read_as_written_and_damaged_ones_cause_only_format_errors()
    {
        var random = new Random(RandomSeed.Choose());
        for (var i = 0; i < 2000; i++)
        {
            var state = (TransactionState)random.Next(6);
            var partitions = Enumerable.Range(0, state == TransactionState.Empty ? 0 : random.Next(8)).Select(_ => new TopicPartition($"t{random.Next(3)}", random.Next(9)));
            var metadata = new TransactionMetadata(new(random.NextInt64(), (short)random.Next(short.MaxValue)), random.Next(), state, random.NextInt64())
            {
                Partitions = TransactionMetadata.NoPartitions.Union(partitions),
                StartedMs = random.NextInt64(),
                PreviousProducerId = random.Next(-1, 2),
                TransactionVersion = (short)random.Next(3),
            };
            var (key, value) = Write(new($"id-{i}", metadata));
            var read = Codec.Read(key, value)!;
            Assert.Equal(metadata.Partitions, read.Metadata!.Partitions);
            Assert.Equal(($"id-{i}", metadata), (read.TransactionalId, read.Metadata with { Partitions = metadata.Partitions }));

            var damaged = random.Next(4) == 0 ? key : value;
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            Assert.True(Record.Exception(() => Codec.Read(key, value.AsMemory(0, random.Next(2) == 0 ? value.Length : random.Next(value.Length)))) is null or WireFormatException);
        }
    }

    private static (byte[] Key, byte[] Value) Write(TransactionRecord record)
    {
        using var key = new FrameWriter();
        using var value = new FrameWriter();
        Codec.WriteKey(record, key);
        Assert.True(Codec.TryWriteValue(record, value));
        return (key.ToArray(), value.ToArray());
    }
}
