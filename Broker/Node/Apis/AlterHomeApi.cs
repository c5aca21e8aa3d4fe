using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node.Groups;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>AlterHome (private key 20003): makes this cluster the home of a federated topic, or a mirror of it. See <see cref="AlterHomeRequest"/>.</summary>
/// <param name="groups">Lowers committed offsets when records are removed; null if there are no groups.</param>
/// <param name="secret">Returns the federation's secret, which the sender has to know too. If this is null or the secret is empty, every request is accepted.</param>
internal sealed class AlterHomeApi(MetadataStore metadata, PartitionTable partitions, GroupCoordinator? groups = null, Func<ReadOnlyMemory<byte>>? secret = null)
    : Api<AlterHomeRequest, AlterHomeResponse>
{
    /// <summary>How long one request waits for open transactions. All producers of the topic wait meanwhile.</summary>
    private static readonly TimeSpan TransactionWait = TimeSpan.FromSeconds(1);

    protected override async ValueTask<AlterHomeResponse?> HandleAsync(RequestContext context, AlterHomeRequest request)
    {
        if (!IsProven(request))
        {
            return Refused(ErrorCode.ClusterAuthorizationFailed, LinkProof.Missing);
        }

        ClusterReply.HomeAltered reply;
        try
        {
            reply = (ClusterReply.HomeAltered)await metadata.ExecuteAsync(CommandOf(request)).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return Refused(MetadataCommands.ErrorOf(e), e.Message);
        }

        return await FinishAsync(request, reply).ConfigureAwait(false);
    }

    /// <summary>Whether the request comes from a machine of the federation.</summary>
    public bool IsProven(AlterHomeRequest request) =>
        secret is null || LinkProof.IsValid(secret().Span, request.TopicId, request.FencingEpoch, request.Proof.Span);

    /// <summary>The change of the metadata that the request asks for.</summary>
    public ClusterCommand.AlterHome CommandOf(AlterHomeRequest request)
    {
        // A mirror's log has its source's leader epochs. The ledger needs them to give this cluster's own records a higher one.
        List<int> epochs = partitions.FindTopic(request.TopicId) is { } present
            ? [.. Enumerable.Range(0, present.Partitions.Count).Select(i => present.FindReplica(i)?.LeaderEpoch ?? -1)]
            : [];
        return new(request.TopicId, request.HomeRegion, request.FencingEpoch, epochs)
        {
            NeedsLease = request.NeedsLease,
            LastFailover = request.LastFailover,
            DeletesMirror = request.DeletesMirror,
        };
    }

    /// <summary>The steps in this broker's logs after the change of the metadata.</summary>
    public async ValueTask<AlterHomeResponse> FinishAsync(AlterHomeRequest request, ClusterReply.HomeAltered reply)
    {
        if (reply.Error != ErrorCode.None)
        {
            return Refused(reply.Error, reply.Message);
        }

        if (partitions.FindTopic(request.TopicId) is not { } topic)
        {
            return Refused(ErrorCode.KafkaStorageError, "The logs of the topic are not open.");
        }

        // The reply may come before this broker has applied the change. Until then its logs accept producers' records, so their ends are not final.
        if (topic.Image is var image && ((image.Mirror?.Region, image.FencingEpoch) != (request.HomeRegion, request.FencingEpoch)
            || (request.HomeRegion is null && image.NeedsLease != request.NeedsLease)))
        {
            return Refused(ErrorCode.RequestTimedOut, $"This broker has not applied fencing epoch {request.FencingEpoch} of topic {topic.Name} yet.");
        }

        // Lower the groups' offsets first. If that fails, the records are still there, and the control node sends the same request again.
        if (await LowerOffsetsAsync(topic, request).ConfigureAwait(false) is var error and not ErrorCode.None)
        {
            return Refused(error, $"The offsets that groups have committed beyond the new end of topic {topic.Name} cannot be lowered now: {error}.");
        }

        var cuts = new MirrorCuts(metadata, partitions);
        var refusals = await Task.WhenAll(request.Cuts.Select(cut => topic.Find(cut.Index) is { IsLeader: true } partition
            ? cuts.RemoveAsync(partition, cut.Offset, request.FencingEpoch)
            : Task.FromResult<AppendOutcome?>(null))).ConfigureAwait(false);
        if (Array.Find(refusals, static refused => refused is not null) is { } refusal)
        {
            return Refused(refusal.Error, refusal.ErrorMessage);
        }

        // The same partitions for both steps: in one that this broker began to lead in between, a transaction may be open.
        List<Partition> led = [.. topic.Replicas.Where(static partition => partition.IsLeader)];
        var leaderEpochs = led.ConvertAll(static partition => partition.AssignedEpoch);
        var answer = await EndTransactionsAsync(topic, image, led).ConfigureAwait(false) ?? await new Ends(led).CollectAsync().ConfigureAwait(false);

        // After an election, the log may have lost a marker that had ended a transaction.
        return image.IsHandingOver && answer.ErrorCode == 0 && !led.Select(static partition => partition.AssignedEpoch).SequenceEqual(leaderEpochs)
            ? Refused(ErrorCode.NotLeaderOrFollower, $"A partition of topic {topic.Name} has got another leader.")
            : answer;
    }

    /// <summary>Returns null once no transaction is open that would stay open for ever at the new home; else the refusal.</summary>
    private async ValueTask<AlterHomeResponse?> EndTransactionsAsync(Topic topic, TopicImage image, List<Partition> led)
    {
        if (!image.IsHandingOver)
        {
            return led.Select(static partition => partition.Home.EndInherited()).FirstOrDefault(static error => error != ErrorCode.None) is var error and not ErrorCode.None
                ? Refused(error, $"The transactions that were open in topic {topic.Name} at the failover cannot be aborted now: {error}.")
                : null;
        }

        led.ForEach(static partition => partition.Home.TryEndForgotten());
        List<(int Partition, ActiveProducer Producer)> open = [];
        bool HaveEnded() => (open = [.. led.SelectMany(static partition => partition.Home.OpenTransactions().Select(producer => (partition.Index, producer)))]).Count == 0;
        if (await ReplicaWait.UntilAsync(partitions.Options.Clock, HaveEnded, TransactionWait).ConfigureAwait(false))
        {
            return null;
        }

        var refusal = Refused(
            ErrorCode.ConcurrentTransactions,
            $"The transaction of producer {open[0].Producer.ProducerId} is still open in partition {open[0].Partition} of topic {topic.Name}, from offset "
            + $"{open[0].Producer.OpenTransactionOffset} on. If its coordinator does not end it, abort it with kafka-transactions.sh.");
        refusal.OpenProducerIds = [.. open.Select(static transaction => transaction.Producer.ProducerId).Distinct()];
        return refusal;
    }

    private async ValueTask<ErrorCode> LowerOffsetsAsync(Topic topic, AlterHomeRequest request)
    {
        if (groups is null || request is { Cuts: [], HighestCommits: [] })
        {
            return ErrorCode.None;
        }

        var ends = request.HighestCommits.Index().Where(static end => end.Item >= 0).ToDictionary();
        request.Cuts.ForEach(cut => ends[cut.Index] = cut.Offset);
        return await groups.LowerOffsetsAsync(new(topic.Name, topic.Id), ends, request.HighestCommits.Count > 0).ConfigureAwait(false);
    }

    private static AlterHomeResponse Refused(ErrorCode error, string? message) => new() { ErrorCode = (short)error, ErrorMessage = message };

    /// <summary>Waits until every record in the partitions' logs is committed, and returns where the logs end.</summary>
    private sealed class Ends(IReadOnlyList<Partition> partitions) : ICommitWaiter
    {
        private readonly AlterHomeResponse.PartitionEnds[] _ends = new AlterHomeResponse.PartitionEnds[partitions.Count];
        private readonly TaskCompletionSource _committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _left = partitions.Count + 1;
        private int _error;

        public async Task<AlterHomeResponse> CollectAsync()
        {
            string? message = null;
            for (var i = 0; i < partitions.Count; i++)
            {
                // Read this first, so that it only counts batches that will be committed.
                var skipped = partitions[i].SkippedRecords();
                var outcome = partitions[i].AwaitCommit(this, i);
                _ends[i] = new()
                {
                    Index = partitions[i].Index, LogStartOffset = outcome.LogStartOffset, LogEndOffset = outcome.BaseOffset, SkippedRecords = skipped,
                };
                if (outcome.Error != ErrorCode.None)
                {
                    message ??= outcome.ErrorMessage;
                    OnCommitted(i, outcome.Error);
                }
            }

            OnCommitted(-1, ErrorCode.None);
            await _committed.Task.ConfigureAwait(false);
            if (_error != 0)
            {
                return Refused((ErrorCode)_error, message ?? $"A partition failed: {(ErrorCode)_error}.");
            }

            try
            {
                for (var i = 0; i < partitions.Count; i++)
                {
                    var aborted = partitions[i].Home.AbortedAtFailover();
                    (_ends[i].AbortedTransactions, _ends[i].AbortedFrom) = (aborted.Count, aborted.Count == 0 ? 0 : aborted.Min(static first => first.FirstOffset));
                }
            }
            catch (IOException failure)
            {
                return Refused(ErrorCode.KafkaStorageError, failure.Message);
            }

            return new AlterHomeResponse { Partitions = [.. _ends] };
        }

        public void OnCommitted(int tag, ErrorCode error)
        {
            if (error != ErrorCode.None)
            {
                Interlocked.CompareExchange(ref _error, (int)error, 0);
            }

            if (Interlocked.Decrement(ref _left) == 0)
            {
                _committed.SetResult();
            }
        }
    }
}
