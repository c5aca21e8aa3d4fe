using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kernel;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.Tenancy;

/// <summary>
/// Marks the producer ids that a gateway gives to a tenant, and finds record batches with another tenant's id. The checksum of a batch covers the id, so the
/// brokers store the marked ids. All gateways of all regions agree without a table: they share the secret from which the mark is derived. An id has, from the highest
/// bit: its format (3 bits), the cluster's slot (6), the tenant's mark, and the cluster's counter. In the short format, 010, the mark has 20 bits, and a bit that is 1 for
/// Federation's brokers precedes a counter of 34. In the long format, 001, the mark has its first 14 bits, and the counter 41. Immutable.
/// Apache Kafka in a slot that was used before has the format 00001: 11 bits of its range around a mark of 14, and a counter of 34.
/// </summary>
public sealed class TenantProducerIds
{
    /// <summary>How many of <see cref="Homes.FederationImage.SlotRanges"/> give different ids.</summary>
    internal const int Ranges = 1 << (RangeFormatAt - RegionAt + LowRangeBits);

    // Above its counter, an id of Federation's brokers has the region (Broker/Node/Metadata/ProducerIds.cs), and an id of Apache Kafka has zeros.
    private const int ClusterCounterBits = 48;
    private const int ShortCounterBits = 34;

    // The counter of Federation's brokers follows the clock (Broker/Core/Metadata/ProducerCounter.cs). This is enough until 2089.
    private const int LongCounterBits = 41;
    private const int MarkBits = 20;
    private const int MarkAt = ShortCounterBits + 1;
    private const int RegionAt = MarkAt + MarkBits;
    private const int FormatAt = 61;

    // The bit between the two belongs to KeyedProducerIds.
    private const int RangeFormatAt = FormatAt - 2;
    private const int LowRangeBits = LongCounterBits - ShortCounterBits;
    private const int MaxRegionSlot = (1 << (FormatAt - RegionAt)) - 1;

    private const long ShortMarkMask = ((1L << MarkBits) - 1) << MarkAt;
    private const long LongMarkMask = ShortMarkMask & (-1L << LongCounterBits);
    private const long FormatMask = -1L << FormatAt;
    private const long ShortFormat = 0b010L << FormatAt;
    private const long LongFormat = 0b001L << FormatAt;
    private const long RangeFormat = 1L << RangeFormatAt;

    // Brokers of earlier releases count from zero, as Apache Kafka does. If they have replaced it, the ids of the old producers are still in mirrors.
    private const long FromFederation = 1L << ShortCounterBits;

    private readonly TenantId _tenant;
    private readonly int _regionSlot;
    private readonly long _mark;

    /// <param name="secret">The federation's secret, the same on all gateways.</param>
    /// <param name="regionSlot">The slot of the region's default cluster.</param>
    public TenantProducerIds(ReadOnlySpan<byte> secret, TenantId tenant, int regionSlot)
    {
        Ensure.That(regionSlot is >= 0 and <= MaxRegionSlot, "a producer id has six bits for the cluster");
        Span<byte> mark = stackalloc byte[sizeof(uint)];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, mark, salt: [], info: Encoding.UTF8.GetBytes("producer-id/" + tenant.Name));
        _tenant = tenant;
        _regionSlot = regionSlot;
        _mark = (long)(BinaryPrimitives.ReadUInt32BigEndian(mark) >> (32 - MarkBits)) << MarkAt;
    }

    /// <summary>The id that an idempotent producer of the tenant gets for an id of the cluster. Ids with larger counters, and -1 for none, stay as they are.</summary>
    public long ToTenant(long clusterId) => FromSlot(_regionSlot, clusterId);

    /// <summary>The same for an id of the cluster with this slot.</summary>
    public long FromSlot(int slot, long clusterId)
    {
        var origin = (long)(slot & MaxRegionSlot) << RegionAt;
        var counter = clusterId & ((1L << ClusterCounterBits) - 1);
        var isFromKafka = clusterId == counter;
        return clusterId < 0 ? clusterId
            : counter < 1L << ShortCounterBits ? ShortFormat | origin | _mark | (isFromKafka ? 0 : FromFederation) | counter
            : counter < 1L << LongCounterBits && !isFromKafka ? LongFormat | origin | (_mark & LongMarkMask) | counter
            : clusterId;
    }

    /// <summary>The same for a slot that may have had other clusters. Only Apache Kafka would repeat their counters.</summary>
    /// <param name="range">See <see cref="Homes.FederationImage.SlotRanges"/>.</param>
    internal long FromSlot(int slot, int range, long clusterId)
    {
        if (range == 0 || clusterId is < 0 or >= 1L << ShortCounterBits)
        {
            return FromSlot(slot, clusterId);
        }

        var (high, low) = Math.DivRem(range % Ranges, 1L << LowRangeBits);
        return RangeFormat | (high << RegionAt) | (_mark & LongMarkMask) | (low << ShortCounterBits) | clusterId;
    }

    /// <summary>Whether a gateway gave this id to another tenant. False for an id without a mark, which a transactional producer has, or one from before an upgrade.</summary>
    public bool IsForeign(long id) => (id & FormatMask) switch
    {
        ShortFormat => ((id ^ _mark) & ShortMarkMask) != 0,
        LongFormat => ((id ^ _mark) & LongMarkMask) != 0,
        0 when id >> RangeFormatAt == 1 => ((id ^ _mark) & LongMarkMask) != 0,
        _ => false,
    };

    /// <summary>The reason why the tenant may not write a record batch with this producer id; null if it may.</summary>
    /// <param name="batch">The batch as the producer sent it. The cluster refuses bytes that are not a record batch.</param>
    public string? WhyRefused(ReadOnlySpan<byte> batch)
    {
        if (batch.Length < RecordBatchHeader.SizeBytes)
        {
            return null;
        }

        var header = new RecordBatchHeader(batch);
        return header.Magic == RecordBatchHeader.CurrentMagic && IsForeign(header.ProducerId)
            ? $"Producer id {header.ProducerId} was not given to tenant {_tenant.Name}: close this producer and create a new one, which gets its own id."
            : null;
    }
}
