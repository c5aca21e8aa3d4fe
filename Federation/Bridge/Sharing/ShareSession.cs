using Federation.Bridge.Sessions;
using Protocol.Transport;
using Protocol.Wire.Messages;

namespace Federation.Bridge.Sharing;

/// <summary>What a consumer says about a record, with the numbers of the protocol.</summary>
internal enum AckType : sbyte
{
    /// <summary>The offset has no record, because it was compacted or is a transaction marker.</summary>
    Gap,
    Accept,
    Release,
    Reject,
    Renew,
}

/// <summary>An acknowledgement of consecutive offsets.</summary>
internal readonly record struct AckRange(int Partition, long First, long Last, AckType Type);

/// <summary>
/// A member's share session at the gateway. It has all partitions of the member: each gateway serves each partition, whichever one it names as the leader. One owner. Members
/// throw <see cref="ProblemException"/>; the session is then lost.
/// </summary>
internal sealed class ShareSession(ShareMember member, Guid topicId)
{
    /// <summary>The first version with a limit for the number of records, and with renewals.</summary>
    private const short Version = 2;

    private const sbyte RecordLimitMode = 1;
    private const int Closing = -1;

    private readonly HashSet<int> _partitions = [];
    private int _epoch;

    /// <summary>The answer's records are valid until it is disposed.</summary>
    public async Task<FrameReply<ShareFetchResponse>> FetchAsync(GatewayConnection connection, int maxRecords, int maxBytes, TimeSpan wait, CancellationToken cancel)
    {
        var added = member.Partitions.Where(partition => !_partitions.Contains(partition)).Select(static partition => new ShareFetchRequest.FetchPartition { PartitionIndex = partition }).ToList();
        var removed = _partitions.Except(member.Partitions).ToList();
        var request = new ShareFetchRequest
        {
            GroupId = member.Group,
            MemberId = member.Id,
            ShareSessionEpoch = _epoch,
            MaxWaitMs = (int)wait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = maxBytes,
            MaxRecords = maxRecords,
            BatchSize = maxRecords,
            ShareAcquireMode = RecordLimitMode,
            Topics = added.Count == 0 ? [] : [new() { TopicId = topicId, Partitions = added }],
            ForgottenTopicsData = removed.Count == 0 ? [] : [new() { TopicId = topicId, Partitions = removed }],
        };
        var reply = await connection.CallAsync<ShareFetchRequest, ShareFetchResponse>(request, Version, Version, cancel).ConfigureAwait(false);
        if (reply.Message.ErrorCode != 0)
        {
            reply.Dispose();
            throw Error(reply.Message.ErrorCode, reply.Message.ErrorMessage);
        }

        _partitions.ExceptWith(removed);
        _partitions.UnionWith(member.Partitions);
        Advance();
        return reply;
    }

    /// <summary>Returns the problems of the partitions that have refused their acknowledgements.</summary>
    /// <param name="ranges">No two of them overlap.</param>
    public async Task<Dictionary<int, Problem>> AcknowledgeAsync(GatewayConnection connection, List<AckRange> ranges, CancellationToken cancel)
    {
        var partitions = ranges.GroupBy(static range => range.Partition).Select(static own => new ShareAcknowledgeRequest.AcknowledgePartition
        {
            PartitionIndex = own.Key,
            AcknowledgementBatches = BatchesOf(own),
        });
        var request = RequestOf(_epoch);
        (request.IsRenewAck, request.Topics) = (ranges.Exists(static range => range.Type == AckType.Renew), [new() { TopicId = topicId, Partitions = [.. partitions] }]);
        var answer = await connection.AskAsync<ShareAcknowledgeRequest, ShareAcknowledgeResponse>(request, Version, Version, cancel).ConfigureAwait(false);
        if (answer.ErrorCode != 0)
        {
            throw Error(answer.ErrorCode, answer.ErrorMessage);
        }

        Advance();
        return answer.Responses.SelectMany(static topic => topic.Partitions).Where(static partition => partition.ErrorCode != 0).DistinctBy(static partition => partition.PartitionIndex)
            .ToDictionary(static partition => partition.PartitionIndex, static partition => KafkaErrors.ProblemOf(partition.ErrorCode, $"partition {partition.PartitionIndex}", partition.ErrorMessage));
    }

    /// <summary>Releases the records that are not acknowledged, so that other consumers need not wait until their locks expire.</summary>
    public async Task CloseAsync(GatewayConnection connection, CancellationToken cancel)
    {
        if (_epoch > 0)
        {
            await connection.AskAsync<ShareAcknowledgeRequest, ShareAcknowledgeResponse>(RequestOf(Closing), Version, Version, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The ranges of one partition in their order, with neighbours of the same type joined.</summary>
    private static List<ShareAcknowledgeRequest.AcknowledgementBatch> BatchesOf(IEnumerable<AckRange> ranges)
    {
        var batches = new List<ShareAcknowledgeRequest.AcknowledgementBatch>();
        foreach (var (_, first, last, type) in ranges.OrderBy(static range => range.First))
        {
            if (batches is [.., var before] && before.LastOffset + 1 == first && before.AcknowledgeTypes[0] == (sbyte)type)
            {
                before.LastOffset = last;
            }
            else
            {
                batches.Add(new() { FirstOffset = first, LastOffset = last, AcknowledgeTypes = [(sbyte)type] });
            }
        }

        return batches;
    }

    private ShareAcknowledgeRequest RequestOf(int epoch) => new() { GroupId = member.Group, MemberId = member.Id, ShareSessionEpoch = epoch };

    private void Advance() => _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;

    private ProblemException Error(short code, string? message) => new(KafkaErrors.ProblemOf(code, $"share group {Problem.Quote(member.Group)}", message));
}
