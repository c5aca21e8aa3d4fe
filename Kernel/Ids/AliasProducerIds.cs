namespace Kernel.Ids;

/// <summary>
/// The producer ids under which gateways let a producer continue in a partition that lacks some of its batches. The highest bits of such an
/// id are 011, which no other producer id has.
/// </summary>
public static class AliasProducerIds
{
    private const int HashBits = 61;
    private const long Format = 0b011;

    /// <summary>Whether an id is one of them.</summary>
    public static bool Has(long producerId) => producerId >>> HashBits == Format;

    /// <summary>The id with the first bits of a hash.</summary>
    public static long Of(long hash) => (Format << HashBits) | (hash >>> (64 - HashBits));
}
