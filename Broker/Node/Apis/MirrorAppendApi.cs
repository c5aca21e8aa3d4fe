using Broker.Node.Partitions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AskedPartition = Protocol.Wire.Messages.MirrorAppendRequest.PartitionBatches;

namespace Broker.Node.Apis;

/// <summary>
/// MirrorAppend (private key 20002): a link appends committed batches of the home region to a mirror. The batches are appended before the call
/// returns, and the response is sent when all of them are committed, as with acks=all. See <see cref="MirrorAppendRequest"/>.
/// </summary>
/// <param name="secret">Returns the federation's secret, which the sender has to know too. If this is null or the secret is empty, every request is accepted.</param>
internal sealed class MirrorAppendApi(PartitionTable partitions, Func<ReadOnlyMemory<byte>>? secret = null) : Api<MirrorAppendRequest, MirrorAppendResponse>
{
    // Below the timeout of control, so that it gets the reason.
    private static readonly TimeSpan ForkTimeout = TimeSpan.FromSeconds(8);

    protected override ValueTask<MirrorAppendResponse?> HandleAsync(RequestContext context, MirrorAppendRequest request)
    {
        // Without partitions, the request only asks whether this is a broker of Federation: see MirrorSupport.
        if (request.Partitions.Count > 0 && secret is not null && !LinkProof.IsValid(secret().Span, request.TopicId, request.FencingEpoch, request.Proof.Span))
        {
            return new(new MirrorAppendResponse { Partitions = request.Partitions.ConvertAll(Refused) });
        }

        var topic = partitions.FindTopic(request.TopicId);
        var append = new Append(request.Partitions.Count);
        for (var i = 0; i < request.Partitions.Count; i++)
        {
            append.Add(i, topic, request.Partitions[i], request);
        }

        return append.EndAsync();
    }

    private static MirrorAppendResponse.PartitionResult Refused(AskedPartition asked) => new()
    {
        Index = asked.Index,
        ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed,
        ErrorMessage = LinkProof.Missing,
        LogStartOffset = -1,
        LogEndOffset = -1,
    };

    /// <summary>The state of one request: the result for each partition, and how many appends are not committed yet.</summary>
    private sealed class Append(int count) : ICommitWaiter
    {
        private readonly Partition?[] _partitions = new Partition?[count];
        private readonly MirrorAppendResponse.PartitionResult[] _results = new MirrorAppendResponse.PartitionResult[count];
        private readonly TaskCompletionSource<MirrorAppendResponse?> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

        // The request itself counts as one, so that no commit completes it while it is still appending.
        private int _commitsLeft = 1;

        public void Add(int at, Topic? topic, AskedPartition asked, MirrorAppendRequest request)
        {
            var partition = _partitions[at] = topic?.Find(asked.Index);
            var result = _results[at] = new() { Index = asked.Index, LogStartOffset = -1, LogEndOffset = -1 };
            if (partition is null)
            {
                result.ErrorCode = (short)(topic is null ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition);
                return;
            }

            if (topic!.Mirror is null && !request.IsFromFork)
            {
                result.ErrorCode = (short)ErrorCode.InvalidTopicException;
                result.ErrorMessage = $"Topic {topic.Name} is not a mirror: only its producers write to it.";
                return;
            }

            Interlocked.Increment(ref _commitsLeft);
            if (request.IsFromFork)
            {
                _ = AddForkAsync(at, partition, asked.Records.Memory, request.FencingEpoch, asked.ExpectedEnd);
                return;
            }

            var outcome = partition.AppendMirrored(
                asked.Records.Memory, request.FencingEpoch, asked.SourceLogStartOffset, this, at, asked.CompleteFrom);
            if (outcome.Error != ErrorCode.None)
            {
                Interlocked.Decrement(ref _commitsLeft);
                result.ErrorCode = (short)outcome.Error;
                result.ErrorMessage = outcome.ErrorMessage;
            }
        }

        public ValueTask<MirrorAppendResponse?> EndAsync() => Interlocked.Decrement(ref _commitsLeft) == 0 ? new(Answer()) : new(_completion.Task);

        public void OnCommitted(int tag, ErrorCode error)
        {
            if (error != ErrorCode.None)
            {
                _results[tag].ErrorCode = (short)error;
            }

            if (Interlocked.Decrement(ref _commitsLeft) == 0)
            {
                _completion.SetResult(Answer());
            }
        }

        /// <summary>The operator deletes the fork next, so its records have to be as safe as those of a producer.</summary>
        private async Task AddForkAsync(int at, Partition partition, ReadOnlyMemory<byte> records, long fencingEpoch, long expectedEnd)
        {
            var (present, outcome) = (0, AppendOutcome.Refused(ErrorCode.UnknownServerError));
            try
            {
                outcome = await partition.Rpo
                    .AppendAsync(
                        waiter => partition.AppendFork(records, fencingEpoch, waiter, tag: 0, out present, expectedEnd), ForkTimeout)
                    .ConfigureAwait(false);
            }
            finally
            {
                (_results[at].PresentRecords, _results[at].ErrorMessage) = (present, outcome.ErrorMessage);
                OnCommitted(at, outcome.Error);
            }
        }

        private MirrorAppendResponse Answer()
        {
            var response = new MirrorAppendResponse { Partitions = new(_results.Length) };
            for (var i = 0; i < _results.Length; i++)
            {
                if (_partitions[i] is { IsDeleted: false } partition)
                {
                    // The link continues at the high watermark, also after an error.
                    _results[i].LogStartOffset = partition.LogStartOffset;
                    _results[i].LogEndOffset = partition.HighWatermark;
                }

                response.Partitions.Add(_results[i]);
            }

            return response;
        }
    }
}
