using System.Buffers;
using System.Collections.Concurrent;
using Federation.Core.ApacheKafka;
using Federation.Gateway.Connections;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Gateway.Apis;

/// <summary>
/// Keeps the <see cref="GapMarkers"/> from one connection's old consumers, because kafka-python 2.0.2 returns them as records. A consumer
/// that gets nothing asks for the same offset again, so its next fetch begins after the markers. Names are the cluster's. Thread-safe.
/// </summary>
internal sealed class SkippedMarkers
{
    /// <summary>The version of Fetch that kafka-python 2.0.2 sends.</summary>
    public const short LastVersion = 4;

    // The offsets that had only markers. A replica that is created again has other topic ids, and may have records there.
    private readonly ConcurrentDictionary<(string Topic, int Partition), (long From, long To, object Ids)> _gaps = new();

    public void Skip(GatewayRequest r, FetchRequest request)
    {
        foreach (var (topic, partition) in request.Topics.SelectMany(static one => one.Partitions, static (one, p) => (one.Topic, p)))
        {
            if (!_gaps.TryGetValue((topic, partition.Partition), out var gap))
            {
                continue;
            }

            if (gap.From <= partition.FetchOffset && partition.FetchOffset <= gap.To && gap.Ids == r.Translation.Topics.Swaps)
            {
                partition.FetchOffset = gap.To;
            }
            else
            {
                _gaps.TryRemove((topic, partition.Partition), out _);
            }
        }
    }

    public void Remove(GatewayRequest r, string topic, FetchResponse.FetchableTopicResponse.PartitionData partition)
    {
        var (key, records) = ((topic, partition.PartitionIndex), partition.Records.Memory);
        if (partition.ErrorCode != 0)
        {
            _gaps.TryRemove(key, out _);
        }

        // Our brokers have such markers only in records that came from Apache Kafka.
        if (partition.Records.External is not null
            && (r.Connection.Moves.Arrival.IsRebuilt() || r.Connection.Homes.IsRebuilt(topic, Guid.Empty)))
        {
            records = partition.Records.Load();
        }

        var (from, to) = (long.MaxValue, -1L);
        for (var walk = new RecordBatchReader(records.Span); walk.MoveNext();)
        {
            (from, to) = IsMarker(walk.Header) ? (Math.Min(from, walk.Header.BaseOffset), walk.Header.NextOffset) : (from, to);
        }

        if (to < 0)
        {
            return;
        }

        var kept = new ArrayBufferWriter<byte>(records.Length);
        for (var walk = new RecordBatchReader(records.Span); walk.MoveNext();)
        {
            kept.Write(IsMarker(walk.Header) ? [] : walk.Current);
        }

        partition.Records = new(kept.WrittenMemory);
        if (kept.WrittenCount == 0)
        {
            _gaps[key] = (_gaps.TryGetValue(key, out var gap) && gap.To == from ? gap.From : from, to, r.Translation.Topics.Swaps);
        }
    }

    private static bool IsMarker(RecordBatchHeader header) =>
        header is { Magic: RecordBatchHeader.CurrentMagic, IsControl: true } && GapMarkers.IsOfLink(header.ProducerId);
}
