using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.LogCopies;

/// <summary>
/// The procedure that appends a fork's records to its topic on the home's cluster, batch by batch, with their producers' ids and sequences.
/// It leaves out batches that the topic has already: their producers have sent them again, or an interrupted run has appended them. Create
/// one for each attempt. Its memory depends on the size of the fork, and not on the topic. Pure.
/// <para>
/// Of transactions, only the committed ones are appended (<see cref="CommittedBatches"/>). One that began before the fork was aborted by
/// the new home. Its first batches are read from the topic, so that the whole transaction is appended.
/// </para>
/// <para>A compacted topic gets only the keys that were not written since (<see cref="KeyAppend"/>).</para>
/// </summary>
/// <param name="range">The fork's records of one partition.</param>
internal sealed class ForkMerge(RegionMachine machine, FederatedTopic topic, TopicFork fork, OffsetRange range)
{
    private const short ProduceVersion = 12;

    private readonly TopicLogs _log = new(machine, topic.ClusterName);
    private readonly bool _isOnKafka = topic.IsOnKafka(topic.Home);

    // The old home's committed batches, by offset.
    private readonly Dictionary<long, BatchIdentity> _wanted = [];

    // Those of these batches, and of what Kafka would get in their place, that the topic has.
    private readonly HashSet<BatchIdentity> _stored = [];

    // The first offset of each producer's transaction that began before the fork.
    private Dictionary<long, long> _begun = [];

    // The batches of which the topic has a part, by offset, with the records that it lacks.
    private Dictionary<long, HashSet<int>> _parts = [];
    private long _records;
    private long _appended;

    private delegate IEnumerable<RegionCall> Steps(List<ReadOnlyMemory<byte>> batches);

    /// <summary>Where the first of the fork's transactions begins, or else the fork.</summary>
    private long FirstOffset => _begun.Values.Append(range.From).Min();

    public IEnumerable<RegionCall> Run(Action<ReconciledRange> result)
    {
        yield return All.One(_log.ReadAbortedAcross(range.Partition, range.From, begun => _begun = begun));
        var committed = new CommittedBatches((offset, identity) => _wanted[offset] = identity);
        if (topic.IsCompacted())
        {
            yield return All.One(ReadOldHome(ForEach(batch => committed.Add(batch.Span))));
            yield return All.One(MergeByKey(result));
            yield break;
        }

        var copies = new CopiedRecords { IsHomeRebuilt = topic.IsRebuilt };
        var sought = new HashSet<BatchIdentity>();
        yield return All.One(ReadOldHome(ForEach(batch =>
        {
            committed.Add(batch.Span);
            copies.AddOfFork(batch.Span);
            sought.UnionWith(_isOnKafka ? WithoutProducer(batch).Select(IdentityOf) : []);
        })));
        sought.UnionWith(_wanted.Values);

        // Since the failover, the topic's log differs from the fork's. On our brokers, an empty append returns its end.
        var (stored, end) = (new CommittedBatches((_, identity) => _stored.UnionWith(sought.Remove(identity) ? [identity] : [])), 0L);
        yield return All.One(_isOnKafka
            ? _log.ReadOffset(range.Partition, LogPlace.Committed, offset => end = offset)
            : Append([], answer => end = answer.LogEndOffset));
        yield return All.One(ReadAll(_log.Reader(range.Partition, range.From, end), ForEach(batch =>
        {
            stored.Add(batch.Span);
            if (_isOnKafka && HeaderOf(batch) is { HasProducerId: false, TimestampType: TimestampType.LogAppendTime })
            {
                stored.Add(ConsecutiveRecords.WithoutAppendTime(batch.Span));
            }

            if (!copies.IsEmpty)
            {
                copies.AddOfHome(batch.Span);
            }
        })));

        _records = copies.TakePresent().Where(copy => _wanted.Remove(copy.Offset)).Sum(static copy => (long)copy.Records);
        _parts = copies.TakePartlyPresent(_wanted.ContainsKey);
        yield return All.One(ReadOldHome(AppendMissing));
        result(new(range.Partition, _appended, _records - _appended));
    }

    private static RecordBatchHeader HeaderOf(ReadOnlyMemory<byte> batch) => new(batch.Span);

    private static BatchIdentity IdentityOf(ReadOnlyMemory<byte> batch) => BatchIdentity.Of(HeaderOf(batch));

    private static long RecordsIn(List<ReadOnlyMemory<byte>> batches) => batches.Sum(static batch => (long)HeaderOf(batch).RecordCount);

    private static Steps ForEach(Action<ReadOnlyMemory<byte>> take) => batches =>
    {
        batches.ForEach(take);
        return [];
    };

    /// <summary>The batches that Apache Kafka gets for one. It would refuse a producer's old sequences, and gaps.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> WithoutProducer(ReadOnlyMemory<byte> batch)
    {
        var batches = new Queue<ReadOnlyMemory<byte>>([batch]);
        for (var from = 0L; ConsecutiveRecords.Next(batches, from) is { } next;)
        {
            using var run = next;
            from = run.Offset + run.Count;
            yield return run.BatchOf(-1, -1, -1);
        }
    }

    /// <summary>Records that were deleted are left out.</summary>
    private static IEnumerable<RegionCall> ReadAll(LogReader reader, Steps each)
    {
        yield return All.One(reader.Run(batches => each(RebuiltBatches.Split([batches]))));
        if (!reader.IsComplete)
        {
            yield return new Fail($"there are no records at offset {reader.Next}, although the log ends later");
        }
    }

    private static IEnumerable<RegionCall> ReadFromFork(long offset, Action<(byte[] Records, long From)> result)
    {
        var read = new ReadFork(offset);
        yield return read;
        result(read.Result);
    }

    private IEnumerable<RegionCall> MergeByKey(Action<ReconciledRange> result)
    {
        if (!ForkRules.KnowsNewerKeys(topic))
        {
            yield return new Fail("the compacted topic has got a replica on Apache Kafka. Save the fork's records, and discard it");
        }

        var keys = new LackingKeys(range.From);
        yield return All.One(ReadOldHome(batches =>
        {
            var wanted = batches.FindAll(IsWanted);
            wanted.ForEach(batch => keys.AddOfFork(batch.Span));
            _records += RecordsIn(wanted);
            return [];
        }));
        var append = new KeyAppend(_log, topic, range.Partition, keys, FirstOffset);
        yield return All.One(ReadOldHome(batches => append.Run(batches.FindAll(IsWanted))));
        result(new(range.Partition, append.Appended, _records - append.Appended));
    }

    private IEnumerable<RegionCall> ReadOldHome(Steps each)
    {
        var before = _log.Reader(range.Partition, FirstOffset, range.From);
        yield return All.One(ReadAll(before, batches => each(batches.FindAll(IsBegunBeforeFork))));
        var kept = new LogRange(fork.Region, fork.ClusterNameOf(topic.Tenant), range.Partition, range.From, range.To);
        var reader = new LogReader(kept, ReadFromFork) { IsRemote = fork.Region != topic.Home };
        yield return All.One(ReadAll(reader, batches => each(batches.ConvertAll(WithinFork))));
    }

    /// <summary>The link joins batches, so a fork can begin within one of them.</summary>
    private ReadOnlyMemory<byte> WithinFork(ReadOnlyMemory<byte> batch) => HeaderOf(batch) is var header
        && GapMarkers.IsOfLink(header.ProducerId) && header.BaseOffset < range.From && range.From < header.NextOffset
            ? ConsecutiveRecords.Rest(batch.Span, range.From) : batch;

    private ReadOnlyMemory<byte> MissingPart(ReadOnlyMemory<byte> batch) =>
        _parts.TryGetValue(HeaderOf(batch).BaseOffset, out var missing) ? ConsecutiveRecords.Choose(batch.Span, missing) : batch;

    private bool IsBegunBeforeFork(ReadOnlyMemory<byte> batch) => HeaderOf(batch) is { IsTransactional: true } header
        && header.BaseOffset >= _begun.GetValueOrDefault(header.ProducerId, long.MaxValue);

    /// <summary>Transactions beyond a bundle's cut may be incomplete.</summary>
    private bool IsWanted(ReadOnlyMemory<byte> batch) =>
        _wanted.ContainsKey(HeaderOf(batch).BaseOffset) && !(fork.IsBeyondCut && HeaderOf(batch).IsTransactional);

    private IEnumerable<RegionCall> AppendMissing(List<ReadOnlyMemory<byte>> batches)
    {
        var wanted = batches.FindAll(IsWanted);
        var lacking = wanted.FindAll(batch => !_stored.Contains(_wanted[HeaderOf(batch).BaseOffset])).ConvertAll(MissingPart);
        _records += RecordsIn(wanted);
        if (_isOnKafka)
        {
            return lacking.SelectMany(WithoutProducer).Where(batch => !_stored.Contains(IdentityOf(batch))).SelectMany(Produce);
        }

        byte[] records = [.. lacking.SelectMany(static batch => CommittedBatches.ToAppend(batch.Span))];
        return RecordsIn(lacking) is > 0 and var sent ? Append(records, answer => _appended += sent - answer.PresentRecords) : [];
    }

    private IEnumerable<RegionCall> Produce(ReadOnlyMemory<byte> batch)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = KafkaTopic.TimeoutMs,
            TopicData = [new() { Name = _log.Name, PartitionData = [new() { Index = range.Partition, Records = new(batch) }] }],
        };
        ProduceResponse response = null!;
        yield return All.One(_log.Call<ProduceRequest, ProduceResponse>(range.Partition, request, ProduceVersion, got => response = got));
        var answer = response.Responses[0].PartitionResponses[0];
        if (ReplicaChanges.RefusalOf(answer.ErrorCode, answer.ErrorMessage) is { } refusal)
        {
            yield return new Fail($"the home refuses the records of partition {range.Partition}: {refusal}");
        }

        _appended += HeaderOf(batch).RecordCount;
    }

    private IEnumerable<RegionCall> Append(byte[] records, Action<MirrorAppendResponse.PartitionResult> result)
    {
        var request = new MirrorAppendRequest
        {
            TopicId = topic.HomeId!.Value,
            FencingEpoch = topic.FencingEpoch,
            IsFromFork = true,
            Partitions = [new() { Index = range.Partition, Records = new(records) }],
        };
        MirrorAppendResponse.PartitionResult answer = null!;
        yield return All.One(_log.Append(request, partition => answer = partition));
        if (ReplicaChanges.RefusalOf(answer.ErrorCode, answer.ErrorMessage) is { } refusal)
        {
            yield return new Fail($"the home refuses the records of partition {range.Partition}: {refusal}");
        }

        result(answer);
    }

    /// <summary>Reads batches of the fork's partition from the region that keeps it, like <see cref="TopicLogs.Read"/>.</summary>
    internal sealed record ReadFork(long Offset) : Of<(byte[] Records, long From)>;
}
