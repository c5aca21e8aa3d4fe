using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.Routing;

/// <summary>
/// The producer ids and sequence numbers of an HTTP or gRPC request with an idempotency key. Every gateway derives the same ones, so a partition recognizes a repeated request as
/// it recognizes a producer's retry. Each batch has an id of its own. See docs/decisions/0025-http-and-grpc.md. Immutable.
/// </summary>
public sealed class KeyedProducer
{
    /// <summary>The most partitions that a sequence number can name.</summary>
    public const int MaxPartitions = Limits.MaxPartitionsPerRequest;

    /// <summary>More than the records of a batch, so that its last sequence number names the same partitions as its first.</summary>
    private const int SequencesPerPartition = 16_384;

    private readonly byte[] _key;

    /// <param name="content">A hash of the request's records, of at least four bytes.</param>
    public KeyedProducer(string principal, string key, ReadOnlySpan<byte> content)
    {
        _key = SHA256.HashData(Encoding.UTF8.GetBytes($"{principal.Length}/{principal}/{key}"));

        // Sequence numbers end at int.MaxValue, and a batch must not reach that.
        Sequence = (int)(BinaryPrimitives.ReadUInt32BigEndian(content) >> 2);
    }

    /// <summary>The first sequence number of each batch. It depends on the records, so a partition refuses other records with the same key.</summary>
    public int Sequence { get; }

    /// <summary>Whether an id belongs to a request with a key.</summary>
    public static bool Has(long producerId) => KeyedProducerIds.Has(producerId);

    /// <summary>
    /// Like <see cref="Sequence"/>, but it also stores over how many partitions the request's records were divided. A later attempt divides
    /// them in the same way, although the topic has grown.
    /// </summary>
    public int SequenceWith(int partitions) => Sequence + (partitions * SequencesPerPartition);

    /// <summary>The partitions that a stored batch names; 0 for the plain <see cref="Sequence"/>, null for other records.</summary>
    public int? PartitionsIn(int lastSequence) =>
        lastSequence >= Sequence && (lastSequence - Sequence) / SequencesPerPartition is <= MaxPartitions and var count ? count : null;

    /// <summary>The id for a batch.</summary>
    /// <param name="first">How many of the request's records for the same partition come before the batch.</param>
    public long IdOf(int first)
    {
        Span<byte> input = stackalloc byte[SHA256.HashSizeInBytes + sizeof(int)];
        _key.CopyTo(input);
        BinaryPrimitives.WriteInt32BigEndian(input[SHA256.HashSizeInBytes..], first);
        return KeyedProducerIds.Of(BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(input)));
    }

    /// <summary>The partition for the request's records without a key.</summary>
    public int PartitionOf(int partitions) => (int)(BinaryPrimitives.ReadUInt32BigEndian(_key) % (uint)partitions);
}
