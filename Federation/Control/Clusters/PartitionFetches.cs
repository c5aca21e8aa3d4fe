using System.Net;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>
/// Fetches one partition for readers that take an answer without records for the end of the log, or for a gap. A broker also answers so while it downloads the records from
/// tiered storage. Then the offset is below its local log start, and the fetch is repeated.
/// </summary>
internal static class PartitionFetches
{
    // The last version with topic names instead of ids.
    private const short FetchVersion = 12;
    private const short ListOffsetsVersion = 8;
    private const long EarliestLocal = -4;
    private const int WaitMs = 500;

    /// <summary>Less than other regions and `fed` wait.</summary>
    private static readonly TimeSpan DownloadLimit = TimeSpan.FromSeconds(20);

    /// <summary>Throws <see cref="IOException"/> if the records do not arrive from the store in time.</summary>
    /// <param name="fetch">It has one partition.</param>
    /// <param name="limit">How long to wait for the store; null: 20 s.</param>
    public static async Task<FrameReply<FetchResponse>> FetchAsync(this ClusterClient calls, DnsEndPoint leader, FetchRequest fetch, CancellationToken cancel, TimeSpan? limit = null)
    {
        var (topic, asked, clock) = (fetch.Topics[0].Topic, fetch.Topics[0].Partitions[0], new Clock(calls.Time));
        for (var end = clock.Monotonic + (limit ?? DownloadLimit); ; (fetch.MaxWaitMs, fetch.MinBytes) = (WaitMs, 1))
        {
            var sent = clock.Monotonic;
            var reply = await calls.CallAsync<FetchRequest, FetchResponse>(leader, fetch, FetchVersion, cancel).ConfigureAwait(false);
            try
            {
                if (reply.Message.Responses is not [{ Partitions: [{ ErrorCode: 0, Records.LengthBytes: 0 } empty] }]
                    || asked.FetchOffset >= (fetch.IsolationLevel == 0 ? empty.HighWatermark : empty.LastStableOffset)
                    || asked.FetchOffset >= await LocalStartAsync(calls, leader, topic, asked.Partition, cancel).ConfigureAwait(false))
                {
                    return reply;
                }
            }
            catch
            {
                reply.Dispose();
                throw;
            }

            reply.Dispose();
            if (clock.Monotonic >= end)
            {
                throw new IOException($"offset {asked.FetchOffset} of partition {asked.Partition} is only in tiered storage, and has not arrived from there in time");
            }

            // A broker may answer at once, for example at its limit for remote reads.
            if (TimeSpan.FromMilliseconds(fetch.MaxWaitMs) - (clock.Monotonic - sent) is { Ticks: > 0 } rest)
            {
                await Task.Delay(rest, clock.Provider, cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Brokers that do not know the question have no tiered storage.</summary>
    private static async Task<long> LocalStartAsync(ClusterClient calls, DnsEndPoint leader, string topic, int partition, CancellationToken cancel)
    {
        var question = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = EarliestLocal }] }] };
        using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
        return reply.Message.Topics is [{ Partitions: [{ ErrorCode: 0 or (short)ErrorCode.UnsupportedVersion } answer] }] ? answer.Offset
            : throw new IOException($"the broker does not say where the local log of partition {partition} starts");
    }
}
