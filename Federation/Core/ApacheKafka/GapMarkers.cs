using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Producer = Protocol.Wire.Messages.DescribeProducersResponse.TopicResponse.PartitionResponse.ProducerState;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// The abort markers that fill a partition's gaps. Each takes one offset, and consumers skip it. Kafka has no sequence numbers for markers, but refuses one whose producer
/// epoch or coordinator epoch is below that of the last. So the n-th marker has epochs whose sum is n times <see cref="Attempts"/>, and each attempt divides the sum in
/// another way. Then Kafka accepts only one n-th marker, however late the others arrive. The default value is the state before the first marker. Immutable.
/// </summary>
/// <param name="Generation">Which of the producer ids for markers is in use.</param>
/// <param name="Count">The number of the last marker with this id.</param>
/// <param name="Epoch">Its producer epoch.</param>
internal readonly record struct GapMarkers(int Generation, int Count, int Epoch)
{
    /// <summary>The producer id of the batches that links write. The ids for markers follow. No broker or gateway gives out such ids.</summary>
    public const long RecordsProducerId = 0x7FED_0A11_0000_0000;

    /// <summary>How many attempts differ from each other.</summary>
    internal const int Attempts = 256;

    // Each attempt uses up producer epochs, and the next id begins with new ones.
    private const int MarkersPerId = 16_384;

    // A broker appends the markers one by one.
    private const int MarkersPerRequest = 2_048;

    /// <summary>Whether the next marker is the first of a producer id. It needs a new attempt.</summary>
    public bool BeginsId => Count is 0 or >= MarkersPerId;

    /// <summary>Whether a link has written the batches with this producer id.</summary>
    public static bool IsOfLink(long producerId) => producerId >>> 32 == RecordsProducerId >>> 32;

    /// <summary>How many markers a partition has got up to this one; null for a batch that is no marker of a link.</summary>
    internal static long? NumberOf(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        if (!header.IsControl || !IsOfLink(header.ProducerId) || !TransactionMarker.TryRead(batch, out var marker))
        {
            return null;
        }

        return ((header.ProducerId - RecordsProducerId - 1) * MarkersPerId) + ((header.ProducerEpoch + marker.CoordinatorEpoch) / Attempts);
    }

    /// <summary>The state that a partition's producers show.</summary>
    public static GapMarkers Of(IEnumerable<Producer> producers) =>
        producers.Where(static producer => IsOfLink(producer.ProducerId) && producer.ProducerId != RecordsProducerId).MaxBy(static producer => producer.ProducerId) is { } last
            ? new((int)(last.ProducerId - RecordsProducerId - 1), (last.ProducerEpoch + last.CoordinatorEpoch) / Attempts, last.ProducerEpoch)
            : default;

    /// <summary>The request for the first markers of a gap, and the state after them.</summary>
    /// <param name="attempt">A number that concurrent attempts do not share; null if this writer's own marker is the last one.</param>
    public (WriteTxnMarkersRequest Request, GapMarkers After) Fill(string topic, int partition, long gap, long? attempt)
    {
        var before = Count >= MarkersPerId ? new(Generation + 1, 0, 0) : this;
        var room = Math.Min(Attempts, short.MaxValue - before.Epoch);
        var epoch = before.Epoch + (attempt is { } number && room > 0 ? 1 + (int)((ulong)number % (ulong)room) : 0);
        var count = (int)Math.Min(gap, Math.Min(MarkersPerRequest, MarkersPerId - before.Count));
        List<WriteTxnMarkersRequest.WritableTxnMarker.WritableTxnMarkerTopic> topics = [new() { Name = topic, PartitionIndexes = [partition] }];
        var markers = Enumerable.Range(before.Count + 1, count).Select(n => new WriteTxnMarkersRequest.WritableTxnMarker
        {
            ProducerId = RecordsProducerId + 1 + before.Generation, ProducerEpoch = (short)epoch, CoordinatorEpoch = (n * Attempts) - epoch, Topics = topics,
        });
        return (new() { Markers = [.. markers] }, new(before.Generation, before.Count + count, epoch));
    }
}
