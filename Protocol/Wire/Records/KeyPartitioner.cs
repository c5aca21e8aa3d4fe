using System.Buffers.Binary;

namespace Protocol.Wire.Records;

/// <summary>Chooses the partition for a key as Kafka's Java client does, so that records with equal keys meet, whichever of the two has written them.</summary>
public static class KeyPartitioner
{
    private const uint Seed = 0x9747B28C;
    private const uint Factor = 0x5BD1E995;

    /// <param name="partitions">How many partitions the topic has; at least 1.</param>
    public static int PartitionOf(ReadOnlySpan<byte> key, int partitions) => (Murmur2(key) & int.MaxValue) % partitions;

    /// <summary>MurmurHash2 with 32 bits and Kafka's seed.</summary>
    public static int Murmur2(ReadOnlySpan<byte> bytes)
    {
        var hash = Seed ^ (uint)bytes.Length;
        for (; bytes.Length >= sizeof(uint); bytes = bytes[sizeof(uint)..])
        {
            var word = BinaryPrimitives.ReadUInt32LittleEndian(bytes) * Factor;
            hash = (hash * Factor) ^ ((word ^ (word >> 24)) * Factor);
        }

        for (var i = 0; i < bytes.Length; i++)
        {
            hash ^= (uint)bytes[i] << (8 * i);
        }

        hash = bytes.IsEmpty ? hash : hash * Factor;
        hash = (hash ^ (hash >> 13)) * Factor;
        return (int)(hash ^ (hash >> 15));
    }
}
