using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.LogCopies;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;
using FetchedPartition = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// Procedures that call the leaders of one topic's partitions, on a cluster of either kind. It remembers the leaders, so create one for
/// each attempt. Pure; not thread-safe.
/// </summary>
/// <param name="name">The topic's name on the cluster.</param>
internal sealed class TopicLogs(RegionMachine machine, string name)
{
    /// <summary>The most that one read returns, unless a single batch is longer.</summary>
    public const int MaxReadBytes = 4 * 1024 * 1024;

    private const sbyte ReadCommitted = 1;

    private readonly KafkaTopic _topic = new(name);

    public string Name => name;

    /// <summary>
    /// Returns whole committed batches from an offset on, and this offset; no batches at the end of the log, or beyond it. If the records
    /// there were deleted, returns no batches, and the higher offset at which the log starts now.
    /// </summary>
    /// <param name="maxBytes">The first batch is returned even if it is longer.</param>
    public IEnumerable<RegionCall> Read(int partition, long offset, Action<(byte[] Records, long From)> result, int maxBytes = MaxReadBytes)
    {
        FetchedPartition fetched = null!;
        yield return All.One(Fetch(partition, offset, maxBytes, isolation: 0, answer => fetched = answer));
        if (fetched.ErrorCode == 0)
        {
            result((fetched.Records.Memory.ToArray(), offset));
        }
        else
        {
            yield return All.One(ReadOffset(partition, LogPlace.Start, start => result(([], Math.Max(start, offset)))));
        }
    }

    /// <summary>
    /// Returns the digests of the first committed records in a range of stable offsets, and the offset before which they are complete.
    /// Fails if these records were deleted.
    /// </summary>
    public IEnumerable<RegionCall> ReadDigests(int partition, long from, long to, Action<IReadOnlyList<RecordDigest>, long> result)
    {
        var digest = new LogDigestBuilder(new(name, partition, from, to, MaxReadBytes) { ListsRecords = true, WithHeaders = true }, 0, to);
        while (!digest.IsDone)
        {
            FetchedPartition fetched = null!;
            yield return All.One(Fetch(partition, digest.Next, MaxReadBytes / 4, ReadCommitted, answer => fetched = answer));
            if (fetched.ErrorCode != 0 || (fetched.Records.LengthBytes == 0 && fetched.LastStableOffset < to))
            {
                yield return new Fail($"partition {partition} of {name} no longer has offset {digest.Next}");
            }

            digest.Add(fetched.Records.Memory.Span, new(fetched.AbortedTransactions));
        }

        var records = digest.Build().Records;
        result(records ?? throw new IOException($"{name}-{partition} has an unreadable batch before offset {digest.Next}"), digest.Next);
    }

    /// <summary>A reader of a partition's offsets.</summary>
    public LogReader Reader(int partition, long from, long to) =>
        new(new(machine.Region, name, partition, from, to), (offset, result) => Read(partition, offset, result));

    /// <summary>A partition on Federation's brokers as the target of a <see cref="LogCopy"/>.</summary>
    public OffsetAppend Target(Guid topicId, long fencingEpoch, int partition) => (batches, logStart, completeFrom, result) => Append(
        new()
        {
            TopicId = topicId,
            FencingEpoch = fencingEpoch,
            Partitions =
                [new() { Index = partition, SourceLogStartOffset = logStart, CompleteFrom = completeFrom, Records = new(batches) }],
        },
        answer => result(new((ErrorCode)answer.ErrorCode, answer.ErrorMessage, answer.LogEndOffset)));

    /// <summary>
    /// The aborted transactions that began before an offset, and whose markers are at or after it: the first offset for each producer id.
    /// Fails if a transaction from before the offset is still open.
    /// </summary>
    public IEnumerable<RegionCall> ReadAbortedAcross(int partition, long offset, Action<Dictionary<long, long>> result)
    {
        FetchedPartition fetched = null!;
        yield return All.One(Fetch(partition, offset, maxBytes: 1, ReadCommitted, answer => fetched = answer));
        if (fetched.ErrorCode == 0 && fetched.LastStableOffset < Math.Min(offset, fetched.HighWatermark))
        {
            yield return new Fail($"partition {partition} of {name} has an open transaction at offset {fetched.LastStableOffset}");
        }

        result((fetched.AbortedTransactions ?? []).Where(aborted => aborted.FirstOffset < offset)
            .GroupBy(static aborted => aborted.ProducerId)
            .ToDictionary(static same => same.Key, static same => same.Max(static aborted => aborted.FirstOffset)));
    }

    /// <summary>Reads an offset of a partition.</summary>
    public IEnumerable<RegionCall> ReadOffset(int partition, LogPlace place, Action<long> result)
    {
        var found = -1L;
        yield return All.One(FindLeader(partition));
        yield return KafkaTopic.ReadOffsets([(_topic, partition)], place, (_, _, offset) => found = offset);
        if (found < 0)
        {
            yield return new Fail($"the leader of partition {partition} of {name} does not return its offsets");
        }

        result(found);
    }

    /// <summary>Appends batches to the request's only partition. Only Federation's brokers serve this.</summary>
    public IEnumerable<RegionCall> Append(MirrorAppendRequest request, Action<MirrorAppendResponse.PartitionResult> result) =>
        Call<MirrorAppendRequest, MirrorAppendResponse>(request.Partitions[0].Index, request, 0, answer => result(answer.Partitions[0]));

    /// <summary>Sends a request to a partition's leader.</summary>
    public IEnumerable<RegionCall> Call<TRequest, TResponse>(int partition, TRequest request, short maxVersion, Action<TResponse> result)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        yield return All.One(FindLeader(partition));
        var call = new KafkaCall<TRequest, TResponse>(LeaderOf(partition), request, maxVersion);
        yield return call;
        result(call.Answer);
    }

    /// <summary>Fails with every error but OFFSET_OUT_OF_RANGE.</summary>
    private IEnumerable<RegionCall> Fetch(int partition, long offset, int maxBytes, sbyte isolation, Action<FetchedPartition> result)
    {
        var fetch = new FetchRequest { MinBytes = 1, MaxBytes = maxBytes, IsolationLevel = isolation, Topics = [new() { Topic = name }] };
        fetch.Topics[0].Partitions.Add(new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = maxBytes });
        FetchedPartition fetched = null!;
        yield return All.One(FindLeader(partition));
        yield return All.One(
            PartitionFetch.Run(machine, LeaderOf(partition)!, fetch, answer => fetched = answer.Responses[0].Partitions[0]));
        if ((ErrorCode)fetched.ErrorCode is not (ErrorCode.None or ErrorCode.OffsetOutOfRange) and var error)
        {
            yield return new Fail($"partition {partition} of {name} cannot be read from offset {offset} on: {error}");
        }

        result(fetched);
    }

    private IEnumerable<RegionCall> FindLeader(int partition)
    {
        if (LeaderOf(partition) is null)
        {
            yield return _topic.Find();
        }

        if (LeaderOf(partition) is null)
        {
            yield return new Fail($"partition {partition} of {name} has no leader");
        }
    }

    private DnsEndPoint? LeaderOf(int partition) => _topic.Leaders.ElementAtOrDefault(partition);
}
