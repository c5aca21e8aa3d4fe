using Broker.Core.Metadata;
using Broker.Node.Bundles;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AnsweredPartition = Protocol.Wire.Messages.DeleteRecordsResponse.DeleteRecordsTopicResult.DeleteRecordsPartitionResult;

namespace Broker.Node.Apis;

/// <summary>
/// DeleteRecords (key 21): raises the log start of partitions. Refused for internal topics, for topics that are only compacted, and for
/// mirrors, whose records are deleted at their home. If the request has a partition twice, the later entry counts. The new log starts are
/// on disk before the response is sent, and the followers in the ISR have deleted the records too.
/// </summary>
internal sealed class DeleteRecordsApi(PartitionTable partitions) : Api<DeleteRecordsRequest, DeleteRecordsResponse>
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The records of bundles that are kept, whatever a request asks for. Null: none.</summary>
    internal BundleHolds? Holds { get; init; }

    /// <summary>
    /// Raises the log starts before it returns, so that -1 does not include records that the same connection appends later. Then writes them to disk
    /// on a pool thread, because the connection's thread must not wait for the disk.
    /// </summary>
    protected override ValueTask<DeleteRecordsResponse?> HandleAsync(RequestContext context, DeleteRecordsRequest request)
    {
        var raised = new List<(Partition Partition, AnsweredPartition Answer)>();
        var response = Raise(request, raised);
        return raised.Count == 0 ? new(response) : new(Task.Run(() => KeepAsync(response, raised, request.TimeoutMs, context.Closed)));
    }

    private DeleteRecordsResponse Raise(DeleteRecordsRequest request, List<(Partition Partition, AnsweredPartition Answer)> raised)
    {
        var response = new DeleteRecordsResponse();
        foreach (var topic in request.Topics)
        {
            var offsets = new OrderedDictionary<int, long>(topic.Partitions.Count);
            foreach (var partition in topic.Partitions)
            {
                offsets[partition.PartitionIndex] = partition.Offset;
            }

            var answers = new List<AnsweredPartition>(offsets.Count);
            foreach (var (index, offset) in offsets)
            {
                answers.Add(Raise(topic.Name, index, offset, raised));
            }

            if (answers.Count > 0)
            {
                response.Topics.Add(new() { Name = topic.Name, Partitions = answers });
            }
        }

        return response;
    }

    private async Task<DeleteRecordsResponse?> KeepAsync(
        DeleteRecordsResponse response, List<(Partition Partition, AnsweredPartition Answer)> raised, int timeoutMs, CancellationToken closed)
    {
        var clock = partitions.Options.Clock;
        var end = clock.Monotonic + TimeSpan.FromMilliseconds(Math.Max(0, timeoutMs));

        // One file has the log starts of all partitions, so usually only the first call writes it.
        var errors = raised.ConvertAll(static each => each.Partition.KeepLogStart());
        for (var i = 0; i < raised.Count; i++)
        {
            var (partition, answer) = raised[i];
            var error = errors[i] == ErrorCode.None ? partition.CheckDeletion(answer.LowWatermark) : errors[i];
            while (error == ErrorCode.RequestTimedOut && clock.Monotonic < end)
            {
                await Task.Delay(CheckInterval, clock.Provider, closed).ConfigureAwait(false);
                error = partition.CheckDeletion(answer.LowWatermark);
            }

            if (error != ErrorCode.None)
            {
                (answer.LowWatermark, answer.ErrorCode) = (-1, (short)error);
            }
        }

        return response;
    }

    private AnsweredPartition Raise(string name, int index, long offset, List<(Partition Partition, AnsweredPartition Answer)> raised)
    {
        if (TopicNames.IsInternal(name))
        {
            return Refused(index, ErrorCode.InvalidTopicException);
        }

        var topic = partitions.FindTopic(name);
        if (topic?.Find(index) is not { IsDeleted: false } partition)
        {
            return Refused(index, ErrorCode.UnknownTopicOrPartition);
        }

        if (!topic.Settings.IsDeleted || topic.Mirror is not null)
        {
            return Refused(index, ErrorCode.PolicyViolation);
        }

        // An offset beyond the high watermark stays an error.
        var (held, end) = (Holds?.DeletableEnd(topic.Id, name, index) ?? long.MaxValue, partition.HighWatermark);
        var (error, logStart) = partition.RaiseLogStartTo(held < end && (offset == -1 || (offset > held && offset <= end)) ? held : offset);
        if (error != ErrorCode.None)
        {
            return Refused(index, error);
        }

        var answer = new AnsweredPartition { PartitionIndex = index, LowWatermark = logStart };
        raised.Add((partition, answer));
        return answer;
    }

    private static AnsweredPartition Refused(int index, ErrorCode error) => new() { PartitionIndex = index, LowWatermark = -1, ErrorCode = (short)error };
}
