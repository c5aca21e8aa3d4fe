using System.Buffers;
using System.Collections.Concurrent;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Mirror.Destination;

/// <summary>Prepares appends to Federation's brokers for topics whose home has other batches than the mirror: see <see cref="RebuiltBatches"/>. Thread-safe.</summary>
internal sealed class RebuiltAppends
{
    private const short FetchVersion = 12;
    private const int DownloadWaitMs = 100;

    // The leader epoch of each mirror's last batch, and whether its open transactions were checked.
    private readonly ConcurrentDictionary<(Guid Topic, int Partition), (int Epoch, bool IsChecked)> _logs = [];

    /// <summary>The batches to append. Throws <see cref="InvalidDataException"/> if the mirror cannot continue with them.</summary>
    public async Task<ReadOnlyMemory<byte>> FitAsync(MirrorEffect.Append append, ClusterConnection leader)
    {
        var (topic, end, key) = (append.Target!, append.CompleteFrom, (append.TopicId, append.Partition));
        var batches = RebuiltBatches.Split(append.Payloads.Select(static payload => payload.Bytes));
        var (epoch, isChecked) = _logs.GetValueOrDefault(key);
        var overlaps = batches.Count > 0 && new RecordBatchHeader(batches[0].Span).BaseOffset < end;
        var unmarked = RebuiltBatches.EndOfMarkers(topic, append.Partition, end, batches);
        var checks = unmarked > 0;
        var (last, stable) = overlaps || (checks && !isChecked) ? await ReadLastAsync(append, leader).ConfigureAwait(false) : ([], -1);
        if (checks && stable >= 0 && stable < unmarked)
        {
            throw new InvalidDataException($"the mirror has a transaction from offset {stable} on, whose end the home on Apache Kafka does not have");
        }

        var fitted = new ArrayBufferWriter<byte>(1 + batches.Sum(static batch => batch.Length));
        if (!RebuiltBatches.TryFit(batches, last, end, topic.IsCompacted(), HomeEpochRule.Of(topic, append.Partition), ref epoch, fitted))
        {
            throw new InvalidDataException($"the mirror has another record at offset {end - 1}");
        }

        _logs[key] = (epoch, checks);
        return fitted.WrittenMemory;
    }

    /// <summary>The mirror's last batch, or none if it was deleted, and where its first open transaction begins, or -1.</summary>
    private static async Task<(byte[] Batch, long Stable)> ReadLastAsync(MirrorEffect.Append append, ClusterConnection leader)
    {
        var request = new FetchRequest
        {
            MinBytes = 1,
            MaxWaitMs = DownloadWaitMs,
            MaxBytes = 1,
            Topics = [new() { Topic = append.Topic, Partitions = [new() { Partition = append.Partition, FetchOffset = append.CompleteFrom - 1, PartitionMaxBytes = 1 }] }],
        };
        using var reply = await leader.CallAsync<FetchRequest, FetchResponse>(request, maxVersion: FetchVersion).ConfigureAwait(false);
        if (reply.Message.Responses is [{ Partitions: [{ ErrorCode: 0, Records.LengthBytes: 0 } empty] }]
            && append.CompleteFrom <= empty.HighWatermark && !append.Target!.IsCompacted()
            && TieredTopics.IsOn(append.Target!.Configs))
        {
            // The broker continues the download, so a later attempt gets the batch.
            throw new IOException("the mirror's last batch has not arrived from tiered storage yet");
        }

        return reply.Message.Responses is [{ Partitions: [var fetched] }] && (ErrorCode)fetched.ErrorCode is ErrorCode.None or ErrorCode.OffsetOutOfRange
            ? (fetched.Records.Memory.ToArray(), fetched.LastStableOffset < fetched.HighWatermark ? fetched.LastStableOffset : -1)
            : throw new IOException("the mirror's last batch cannot be read");
    }
}
