namespace Kernel.Ids;

/// <summary>
/// The producer ids that gateways derive from the idempotency keys of HTTP and gRPC requests. Such a producer writes only one batch, whose
/// sequence number is a hash of its records. The highest bits of its id are 0001, which no other producer id has.
/// </summary>
public static class KeyedProducerIds
{
    private const int HashBits = 60;

    /// <summary>Whether an id is one of them.</summary>
    public static bool Has(long producerId) => producerId >>> HashBits == 1;

    /// <summary>The id with the first bits of a hash.</summary>
    public static long Of(long hash) => (1L << HashBits) | (hash >>> (64 - HashBits));
}
