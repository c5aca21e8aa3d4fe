using System.Buffers.Binary;
using System.Security.Cryptography;
using Kernel.Ids;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Federation.Core.Routing;

/// <summary>
/// Another producer id, under which a producer continues in a partition that lacks some of its batches because they went to another region's topic. A partition accepts
/// any sequence number from an alias that it does not know. All gateways try a producer's aliases in the same order, so they find the one that the partition knows, and it
/// still recognizes retries. See docs/decisions/0009-active-active.md. Immutable.
/// </summary>
/// <param name="Number">1 for the first alias.</param>
/// <param name="FirstSequence">The batch with which the connection has begun to use the alias.</param>
internal sealed record ProducerAlias((long Id, short Epoch) Producer, int Number, int FirstSequence)
{
    /// <summary>Limits the attempts with a cluster that accepts no alias.</summary>
    public const int MaxNumber = 32;

    public long Id { get; } = IdOf(Producer.Id, Number);

    /// <summary>A copy of the batch with this id. A damaged batch stays as it is, so that the broker refuses it.</summary>
    public WireRecords Apply(WireRecords records)
    {
        if (!RecordBatch.HasValidCrc(records.Memory.Span))
        {
            return records;
        }

        var copy = records.Memory.ToArray();
        RecordBatch.PatchProducerId(copy, Id);
        return new(copy);
    }

    private static long IdOf(long producerId, int number)
    {
        Span<byte> input = stackalloc byte[sizeof(long) + sizeof(int)];
        BinaryPrimitives.WriteInt64BigEndian(input, producerId);
        BinaryPrimitives.WriteInt32BigEndian(input[sizeof(long)..], number);
        return AliasProducerIds.Of(BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(input)));
    }
}
