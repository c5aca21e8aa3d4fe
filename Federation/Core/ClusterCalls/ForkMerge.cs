using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// The procedure that appends a fork's records to its topic on the home's cluster, batch by batch, with their producers' ids and sequences.
/// It leaves out batches that the topic has already: their producers have sent them again, or an interrupted run has appended them. Create
/// one for each attempt. Pure.
/// <para>
/// Of transactions, only the committed ones are appended (<see cref="CommittedBatches"/>). One that began before the fork was aborted by
/// the new home. Its first batches are read from the topic, so that the whole transaction is appended.
/// </para>
/// </summary>
/// <param name="range">The fork's records of one partition.</param>
internal sealed class ForkMerge(RegionMachine machine, FederatedTopic topic, OffsetRange range)
{
    private readonly TopicLogs _log = new(machine, topic.ClusterName);

    // The old home's committed batches, by offset.
    private readonly Dictionary<long, BatchIdentity> _wanted = [];

    // The first offset of each producer's transaction that began before the fork.
    private Dictionary<long, long> _begun = [];

    private delegate IEnumerable<RegionCall> LogRead(long offset, Action<(byte[] Records, long From)> result);

    private delegate IEnumerable<RegionCall> BatchSteps(List<Batch> batches);

    /// <summary>Leaves out all transactions, because they may be incomplete. See <see cref="TopicFork.IsBeyondCut"/>.</summary>
    public bool SkipsTransactions { get; init; }

    public IEnumerable<RegionCall> Run(Action<ReconciledRange> result)
    {
        yield return All.One(_log.ReadAbortedAcross(range.Partition, range.From, begun => _begun = begun));
        var (committed, copies) = (new CommittedBatches((offset, identity) => _wanted[offset] = identity), new CopiedRecords());
        yield return All.One(ReadOldHome(ForEach(batch =>
        {
            committed.Add(batch);
            copies.AddOfFork(batch);
        })));
        if (!copies.IsEmpty)
        {
            var end = 0L;
            yield return All.One(_log.ReadOffset(range.Partition, LogPlace.Committed, offset => end = offset));
            yield return All.One(ReadAll(ReadFromTopic, range.From, end, ForEach(copies.AddOfHome)));
        }

        var present = copies.TakePresent().Where(copy => _wanted.Remove(copy.Offset)).Sum(static copy => (long)copy.Records);
        void Finish(ReconciledRange done) => result(done with { Present = done.Present + present });
        yield return All.One(topic.IsOnKafka(topic.Home) ? MergeOnKafka(Finish) : Merge(Finish));
    }

    private static BatchSteps AddTo(CommittedBatches committed) => ForEach(committed.Add);

    private static BatchSteps ForEach(Action<ReadOnlySpan<byte>> take) => batches =>
    {
        batches.ForEach(batch => take(batch.Bytes.Span));
        return [];
    };

    /// <summary>Reads all batches between two offsets. Records that were deleted are left out.</summary>
    private static IEnumerable<RegionCall> ReadAll(LogRead read, long from, long to, BatchSteps each)
    {
        for (var next = from; next < to;)
        {
            (byte[] Records, long From) found = ([], next);
            yield return All.One(read(next, answer => found = answer));
            if (found.From > next)
            {
                next = found.From;
                continue;
            }

            var batches = BatchesOf(found.Records);
            if (batches.Count == 0)
            {
                yield return new Fail($"there are no records at offset {next}, although the log ends at {to}");
            }

            next = batches[^1].NextOffset;
            yield return All.One(each(batches));
        }
    }

    private static List<Batch> BatchesOf(byte[] records)
    {
        var batches = new List<Batch>();
        var walk = new RecordBatchReader(records);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            var bytes = records.AsMemory(walk.PositionBytes..walk.NextPositionBytes);
            var transactionOf = header.IsTransactional ? header.ProducerId : -1;
            batches.Add(new(bytes, header.BaseOffset, header.NextOffset, header.RecordCount, transactionOf));
        }

        return batches;
    }

    private static IEnumerable<RegionCall> ReadFromFork(long offset, Action<(byte[] Records, long From)> result)
    {
        var read = new ReadFork(offset);
        yield return read;
        result(read.Result);
    }

    private IEnumerable<RegionCall> ReadFromTopic(long offset, Action<(byte[] Records, long From)> result) =>
        _log.Read(range.Partition, offset, result);

    private IEnumerable<RegionCall> ReadOldHome(BatchSteps each)
    {
        var first = _begun.Values.Append(range.From).Min();
        yield return All.One(ReadAll(ReadFromTopic, first, range.From, batches => each(batches.FindAll(IsBegunBeforeFork))));
        yield return All.One(ReadAll(ReadFromFork, range.From, range.To, each));
    }

    private bool IsBegunBeforeFork(Batch batch) =>
        batch.Offset < range.From && batch.Offset >= _begun.GetValueOrDefault(batch.TransactionOf, long.MaxValue);

    private bool IsWanted(Batch batch) => _wanted.ContainsKey(batch.Offset) && !(SkipsTransactions && batch.TransactionOf >= 0);

    private IEnumerable<RegionCall> MergeOnKafka(Action<ReconciledRange> result)
    {
        var (stored, end) = (new HashSet<BatchIdentity>(), 0L);
        yield return All.One(_log.ReadOffset(range.Partition, LogPlace.Committed, offset => end = offset));
        yield return All.One(ReadAll(ReadFromTopic, range.From, end, AddTo(new((_, identity) => stored.Add(identity)))));
        var kafka = new KafkaForkAppends(_log, range.Partition, stored);
        yield return All.One(
            ReadOldHome(batches => batches.Where(IsWanted).SelectMany(batch => kafka.Append(batch.Bytes, _wanted[batch.Offset]))));
        result(kafka.Result);
    }

    private IEnumerable<RegionCall> Merge(Action<ReconciledRange> result)
    {
        // Since the failover, the topic's log differs from the fork's. An empty append returns its end.
        var missing = _wanted.Values.ToHashSet();
        var (end, wanted, appended) = (0L, 0L, 0L);
        yield return All.One(Append([], answer => end = answer.LogEndOffset));
        yield return All.One(ReadAll(ReadFromTopic, range.From, end, AddTo(new((_, identity) => missing.Remove(identity)))));
        yield return All.One(ReadOldHome(AppendMissing));
        result(new(range.Partition, appended, wanted - appended));

        IEnumerable<RegionCall> AppendMissing(List<Batch> batches)
        {
            wanted += batches.Where(IsWanted).Sum(static batch => (long)batch.Records);
            var lacking = batches.FindAll(batch => IsWanted(batch) && missing.Contains(_wanted[batch.Offset]));
            var sent = lacking.Sum(static batch => (long)batch.Records);
            byte[] records = [.. lacking.SelectMany(static batch => CommittedBatches.ToAppend(batch.Bytes.Span))];
            return sent == 0 ? [] : Append(records, answer => appended += sent - answer.PresentRecords);
        }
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

    /// <param name="TransactionOf">The producer id of a batch in a transaction; else -1.</param>
    private sealed record Batch(ReadOnlyMemory<byte> Bytes, long Offset, long NextOffset, int Records, long TransactionOf);
}
