using System.Net;
using Federation.Control.Clusters;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>Reads the committed batches of one topic from the leaders of its partitions. Not thread-safe.</summary>
/// <param name="calls">The topic's cluster.</param>
/// <param name="name">The topic's name on the cluster.</param>
internal sealed class TopicReader(ClusterClient calls, string name)
{
    private const short ListOffsetsVersion = 7;
    private const sbyte ReadCommitted = 1;
    private const long EarliestTimestamp = -2;
    private const int MaxFetchBytes = 4 * 1024 * 1024;

    /// <summary>
    /// Returns whole batches from an offset on, and this offset; no batches at the end of the log, or beyond it. If the records there were deleted, returns no batches, and the higher
    /// offset at which the log starts now. Throws <see cref="IOException"/> when the partition cannot be read.
    /// </summary>
    /// <param name="maxBytes">The first batch is returned even if it is longer.</param>
    public async Task<(byte[] Records, long From)> ReadAsync(int partition, long offset, CancellationToken cancel, int maxBytes = MaxFetchBytes)
    {
        var leader = await LeaderAsync(partition, cancel).ConfigureAwait(false);
        var fetch = Fetch(partition, offset, maxBytes);
        using var reply = await calls.FetchAsync(leader, fetch, cancel).ConfigureAwait(false);
        var fetched = reply.Message.Responses[0].Partitions[0];
        if (fetched.ErrorCode == 0)
        {
            return (fetched.Records.Memory.ToArray(), offset);
        }

        if (fetched.ErrorCode == (short)ErrorCode.OffsetOutOfRange && await StartAsync(leader, partition, cancel).ConfigureAwait(false) is >= 0 and var start)
        {
            return ([], Math.Max(start, offset));
        }

        throw new IOException($"partition {partition} of {name} cannot be read from offset {offset} on: {(ErrorCode)fetched.ErrorCode}");
    }

    /// <summary>
    /// The aborted transactions that began before an offset, and whose markers are at or after it: the first offset for each producer id. Throws <see cref="IOException"/>
    /// when the partition cannot be read, or a transaction from before the offset is still open.
    /// </summary>
    public async Task<Dictionary<long, long>> AbortedAcrossAsync(int partition, long offset, CancellationToken cancel)
    {
        var fetch = Fetch(partition, offset, maxBytes: 1);
        fetch.IsolationLevel = ReadCommitted;
        var leader = await LeaderAsync(partition, cancel).ConfigureAwait(false);
        using var reply = await calls.FetchAsync(leader, fetch, cancel).ConfigureAwait(false);
        var fetched = reply.Message.Responses[0].Partitions[0];
        if ((ErrorCode)fetched.ErrorCode is not (ErrorCode.None or ErrorCode.OffsetOutOfRange))
        {
            throw new IOException($"partition {partition} of {name} cannot be read from offset {offset} on: {(ErrorCode)fetched.ErrorCode}");
        }

        return fetched.ErrorCode == 0 && fetched.LastStableOffset < Math.Min(offset, fetched.HighWatermark)
            ? throw new IOException($"partition {partition} of {name} has an open transaction at offset {fetched.LastStableOffset}")
            : (fetched.AbortedTransactions ?? []).Where(aborted => aborted.FirstOffset < offset).GroupBy(static aborted => aborted.ProducerId)
                .ToDictionary(static same => same.Key, static same => same.Max(static aborted => aborted.FirstOffset));
    }

    private FetchRequest Fetch(int partition, long offset, int maxBytes) => new()
    {
        MinBytes = 1,
        MaxBytes = maxBytes,
        Topics = [new() { Topic = name, Partitions = [new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = maxBytes }] }],
    };

    private async Task<DnsEndPoint> LeaderAsync(int partition, CancellationToken cancel) =>
        await calls.LeaderAsync(name, partition, cancel).ConfigureAwait(false) ?? throw new IOException($"partition {partition} of {name} has no leader");

    /// <summary>The partition's log start offset.</summary>
    private async Task<long> StartAsync(DnsEndPoint leader, int partition, CancellationToken cancel)
    {
        var question = new ListOffsetsRequest
        {
            ReplicaId = -1, Topics = [new() { Name = name, Partitions = [new() { PartitionIndex = partition, Timestamp = EarliestTimestamp }] }],
        };
        using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
        return reply.Message.Topics[0].Partitions[0].Offset;
    }
}
