using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// Fetches one partition for readers that take an answer without records for the end of the log, or for a gap. A broker also answers so
/// while it downloads the records from tiered storage. Then the offset is below its local log start, and the fetch is repeated.
/// </summary>
internal static class PartitionFetch
{
    // The last version with topic names instead of ids.
    private const short FetchVersion = 12;
    private const short ListOffsetsVersion = 8;
    private const int WaitMs = 500;

    /// <summary>Less than other regions and `fed` wait.</summary>
    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Fails if the records do not arrive from the store in time.</summary>
    /// <param name="fetch">It has one partition.</param>
    /// <param name="timeout">How long to wait for the store; null: 20 s.</param>
    public static IEnumerable<RegionCall> Run(
        RegionMachine machine, DnsEndPoint leader, FetchRequest fetch, Action<FetchResponse> result, TimeSpan? timeout = null)
    {
        var (topic, asked) = (fetch.Topics[0].Topic, fetch.Topics[0].Partitions[0]);
        for (var end = machine.Now + (timeout ?? DownloadTimeout); ; (fetch.MaxWaitMs, fetch.MinBytes) = (WaitMs, 1))
        {
            var sent = machine.Now;
            var call = new KafkaCall<FetchRequest, FetchResponse>(leader, fetch, FetchVersion);
            yield return call;
            var localStart = long.MinValue;
            if (call.Answer.Responses is [{ Partitions: [{ ErrorCode: 0, Records.LengthBytes: 0 } empty] }]
                && asked.FetchOffset < (fetch.IsolationLevel == 0 ? empty.HighWatermark : empty.LastStableOffset))
            {
                yield return All.One(ReadLocalStart(leader, topic, asked.Partition, offset => localStart = offset));
            }

            if (asked.FetchOffset >= localStart)
            {
                result(call.Answer);
                yield break;
            }

            if (machine.Now >= end)
            {
                yield return new Fail($"offset {asked.FetchOffset} of partition {asked.Partition} is only in tiered storage, "
                    + "and has not arrived from there in time");
            }

            // A broker may answer at once, for example at its limit for remote reads.
            if (TimeSpan.FromMilliseconds(fetch.MaxWaitMs) - (machine.Now - sent) is { Ticks: > 0 } rest)
            {
                yield return new Pause(rest);
            }
        }
    }

    /// <summary>Brokers that do not know the question have no tiered storage.</summary>
    private static IEnumerable<RegionCall> ReadLocalStart(DnsEndPoint leader, string topic, int partition, Action<long> result)
    {
        var question = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = EarliestLocal }] }],
        };
        var ask = new KafkaCall<ListOffsetsRequest, ListOffsetsResponse>(leader, question, ListOffsetsVersion);
        yield return ask;
        if (ask.Answer.Topics is not [{ Partitions: [{ ErrorCode: 0 or (short)ErrorCode.UnsupportedVersion }] }])
        {
            yield return new Fail($"the broker does not say where the local log of partition {partition} starts");
        }

        result(ask.Answer.Topics[0].Partitions[0].Offset);
    }
}
