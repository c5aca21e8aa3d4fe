using Federation.Control.Regions;
using Federation.Core.Homes;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Control.Moves;

/// <summary>
/// Appends a fork's records to its topic on the home's cluster, batch by batch, with their producers' ids and sequences. Leaves out batches that the topic has already:
/// their producers have sent them again, or an interrupted run has appended them. Create one for each run. Throws <see cref="IOException"/> when a cluster or the
/// region that keeps the fork cannot be reached, or refuses.
/// <para>
/// Of transactions, only the committed ones are appended (<see cref="CommittedBatches"/>). One that began before the fork was aborted by the new home. Its first batches
/// are read from the topic, so that the whole transaction is appended.
/// </para>
/// </summary>
/// <param name="calls">The home's cluster.</param>
/// <param name="keeper">The region that keeps the fork.</param>
/// <param name="secret">The federation's secret; empty if the brokers do not ask for it.</param>
internal sealed class ForkMerge(ClusterClient calls, FederatedTopic topic, TopicFork fork, IRegionPeer keeper, ReadOnlyMemory<byte> secret)
{
    /// <param name="range">The fork's records of one partition.</param>
    public async Task<ReconciledRange> RunAsync(OffsetRange range, CancellationToken cancel)
    {
        var name = fork.ClusterNameOf(topic.Tenant);
        Task<(byte[] Records, long From)> ReadForkAsync(long offset) => keeper.ReadForkAsync(name, range.Partition, offset, cancel);
        var log = new TopicReader(calls, topic.ClusterName);
        Task<(byte[] Records, long From)> ReadLogAsync(long offset) => log.ReadAsync(range.Partition, offset, cancel);
        var begun = await log.AbortedAcrossAsync(range.Partition, range.From, cancel).ConfigureAwait(false);
        async IAsyncEnumerable<List<Batch>> ReadOldHomeAsync()
        {
            await foreach (var batches in ReadAsync(ReadLogAsync, begun.Values.Append(range.From).Min(), range.From).ConfigureAwait(false))
            {
                yield return batches.FindAll(batch => batch.Offset < range.From && batch.Offset >= begun.GetValueOrDefault(batch.TransactionOf, long.MaxValue));
            }

            await foreach (var batches in ReadAsync(ReadForkAsync, range.From, range.To).ConfigureAwait(false))
            {
                yield return batches;
            }
        }

        var wanted = new Dictionary<long, BatchIdentity>();
        await AddAllAsync(ReadOldHomeAsync(), new((offset, identity) => wanted[offset] = identity)).ConfigureAwait(false);
        if (topic.IsOnKafka(topic.Home))
        {
            var stored = new HashSet<BatchIdentity>();
            var kafka = new KafkaForkAppends(calls, topic.ClusterName, range.Partition, stored);
            await AddAllAsync(ReadAsync(ReadLogAsync, range.From, await kafka.EndAsync(cancel).ConfigureAwait(false)), new((_, identity) => stored.Add(identity))).ConfigureAwait(false);
            await foreach (var read in ReadOldHomeAsync().ConfigureAwait(false))
            {
                foreach (var batch in read.Where(batch => wanted.ContainsKey(batch.Offset)))
                {
                    await kafka.AppendAsync(batch.Bytes, wanted[batch.Offset], cancel).ConfigureAwait(false);
                }
            }

            return kafka.Result;
        }

        // Since the failover, the topic's log differs from the fork's. An empty append returns its end.
        var missing = wanted.Values.ToHashSet();
        var (end, _) = await AppendAsync(range.Partition, [], cancel).ConfigureAwait(false);
        await AddAllAsync(ReadAsync(ReadLogAsync, range.From, end), new((_, identity) => missing.Remove(identity))).ConfigureAwait(false);

        var (appended, present) = (0L, 0L);
        await foreach (var read in ReadOldHomeAsync().ConfigureAwait(false))
        {
            var batches = read.FindAll(batch => wanted.ContainsKey(batch.Offset));
            var lacking = batches.FindAll(batch => missing.Contains(wanted[batch.Offset]));
            var sent = lacking.Sum(static batch => (long)batch.Records);
            var known = batches.Sum(static batch => (long)batch.Records) - sent;
            if (sent > 0)
            {
                byte[] records = [.. lacking.SelectMany(static batch => CommittedBatches.ToAppend(batch.Bytes.Span))];
                var (_, again) = await AppendAsync(range.Partition, records, cancel).ConfigureAwait(false);
                (sent, known) = (sent - again, known + again);
            }

            (appended, present) = (appended + sent, present + known);
        }

        return new(range.Partition, appended, present);
    }

    private static async Task AddAllAsync(IAsyncEnumerable<List<Batch>> log, CommittedBatches committed)
    {
        await foreach (var batches in log.ConfigureAwait(false))
        {
            batches.ForEach(batch => committed.Add(batch.Bytes.Span));
        }
    }

    /// <summary>Reads all batches between two offsets. Records that were deleted are left out.</summary>
    private static async IAsyncEnumerable<List<Batch>> ReadAsync(Func<long, Task<(byte[] Records, long From)>> read, long from, long to)
    {
        for (var next = from; next < to;)
        {
            var (records, start) = await read(next).ConfigureAwait(false);
            if (start > next)
            {
                next = start;
                continue;
            }

            var batches = BatchesOf(records);
            if (batches.Count == 0)
            {
                throw new IOException($"there are no records at offset {next}, although the log ends at {to}");
            }

            next = batches[^1].NextOffset;
            yield return batches;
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
            batches.Add(new(bytes, header.BaseOffset, header.NextOffset, header.RecordCount, header.IsTransactional ? header.ProducerId : -1));
        }

        return batches;
    }

    /// <summary>Returns the end of the topic's log, and how many of the records it already had.</summary>
    private async Task<(long End, int Present)> AppendAsync(int partition, byte[] records, CancellationToken cancel)
    {
        if (await calls.LeaderAsync(topic.ClusterName, partition, cancel).ConfigureAwait(false) is not { } leader)
        {
            throw new IOException($"partition {partition} has no leader");
        }

        var append = new MirrorAppendRequest
        {
            TopicId = topic.HomeId!.Value,
            FencingEpoch = topic.FencingEpoch,
            IsFromFork = true,
            Proof = LinkProof.Of(secret.Span, topic.HomeId!.Value, topic.FencingEpoch),
            Partitions = [new() { Index = partition, Records = new(records) }],
        };
        using var reply = await calls.CallAsync<MirrorAppendRequest, MirrorAppendResponse>(leader, append, 0, cancel).ConfigureAwait(false);
        var result = reply.Message.Partitions[0];
        return result.ErrorCode == 0
            ? (result.LogEndOffset, result.PresentRecords)
            : throw new IOException($"the home refuses the records of partition {partition}: {result.ErrorMessage ?? $"{(ErrorCode)result.ErrorCode}"}");
    }

    /// <param name="TransactionOf">The producer id of a batch in a transaction; else -1.</param>
    private sealed record Batch(ReadOnlyMemory<byte> Bytes, long Offset, long NextOffset, int Records, long TransactionOf);
}
