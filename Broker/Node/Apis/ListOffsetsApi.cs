using Broker.Node.Partitions;
using Broker.Node.Tiering;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Files;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using AnsweredPartition = Protocol.Wire.Messages.ListOffsetsResponse.ListOffsetsTopicResponse.ListOffsetsPartitionResponse;
using AskedPartition = Protocol.Wire.Messages.ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition;

namespace Broker.Node.Apis;

/// <summary>
/// ListOffsets (key 2): finds offsets by timestamp. Negative timestamps stand for places in the log, such as its end. All clients get only
/// offsets of committed records, even if the request comes from a replica or a debugger. With isolation.level=read_committed, they get none above the last
/// stable offset.
/// </summary>
/// <param name="remoteLimit">Returns how long a request may search the object store; null: 30 s.</param>
internal sealed class ListOffsetsApi(PartitionTable partitions, Func<TimeSpan>? remoteLimit = null)
    : Api<ListOffsetsRequest, ListOffsetsResponse>
{
    private const sbyte ReadCommitted = 1;

    private static readonly TimeSpan RepairPause = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// A search by time may read a whole segment, so it begins on a thread that may wait for the disk.
    /// </summary>
    protected override ValueTask<ListOffsetsResponse?> HandleAsync(RequestContext context, ListOffsetsRequest request)
    {
        var version = context.Version;
        Task<ListOffsetsResponse?> Search() => SearchAsync(request, version, context.Closed);
        return request.Topics.Exists(static topic => topic.Partitions.Exists(static asked => asked.Timestamp is >= 0 or MaxTimestamp))
            ? new(DiskReads.RunAsync(ColdReader.TenantOf(request.Topics[0].Name), Search).Unwrap())
            : AnswerAsync(request, version, CancellationToken.None);
    }

    private async Task<ListOffsetsResponse?> SearchAsync(ListOffsetsRequest request, short version, CancellationToken closed)
    {
        var longestMs = Math.Min(int.MaxValue, remoteLimit?.Invoke().TotalMilliseconds ?? 30_000);
        var limitMs = request.TimeoutMs > 0 ? Math.Min(request.TimeoutMs, longestMs) : longestMs;
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(limitMs), partitions.Options.Clock.Provider);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, closed);
        return await AnswerAsync(request, version, end.Token).ConfigureAwait(false);
    }

    /// <summary>Completes at once, unless it has to search the object store. Those searches run side by side.</summary>
    private async ValueTask<ListOffsetsResponse?> AnswerAsync(ListOffsetsRequest request, short version, CancellationToken cancel)
    {
        var badIsolation = version >= 2 && request.IsolationLevel is < 0 or > ReadCommitted;
        var counts = new Dictionary<TopicPartition, int>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var name = new TopicPartition(topic.Name, partition.PartitionIndex);
                counts[name] = counts.GetValueOrDefault(name) + 1;
            }
        }

        var topics = new List<(string Name, List<Task<AnsweredPartition>> Answers)>();
        foreach (var topic in request.Topics)
        {
            var answers = new List<Task<AnsweredPartition>>(topic.Partitions.Count);
            foreach (var asked in topic.Partitions)
            {
                // If the request has a partition twice, the response has it once, with an error.
                var name = new TopicPartition(topic.Name, asked.PartitionIndex);
                if (counts.Remove(name, out var count))
                {
                    answers.Add(badIsolation || count > 1
                        ? Task.FromResult(Refused(asked, badIsolation ? ErrorCode.UnknownServerError : ErrorCode.InvalidRequest))
                        : FindAsync(topic.Name, asked, version, version >= 2 && request.IsolationLevel == ReadCommitted, cancel));
                }
            }

            topics.Add((topic.Name, answers));
        }

        var response = new ListOffsetsResponse();
        foreach (var (name, answers) in topics.Where(static topic => topic.Answers.Count > 0))
        {
            response.Topics.Add(new() { Name = name, Partitions = [.. await Task.WhenAll(answers).ConfigureAwait(false)] });
        }

        return response;
    }

    private async Task<AnsweredPartition> FindAsync(string topic, AskedPartition asked, short version, bool readsCommitted, CancellationToken cancel)
    {
        if (!IsSupported(asked.Timestamp, version))
        {
            return Refused(asked, ErrorCode.UnsupportedVersion);
        }

        if (!partitions.TryFind(topic, asked.PartitionIndex, asked.CurrentLeaderEpoch, out var partition, out var error))
        {
            return Refused(asked, error);
        }

        // A new leader's high watermark may still be lower than the one that the old leader told clients.
        if (!partition.IsCaughtUp)
        {
            return Refused(asked, version >= 5 ? ErrorCode.OffsetNotAvailable : ErrorCode.LeaderNotAvailable);
        }

        try
        {
            return asked.Timestamp switch
            {
                Latest => At(asked, partition, readsCommitted ? partition.LastStableOffset : partition.HighWatermark),
                Earliest => At(asked, partition, partition.LogStartOffset),
                EarliestLocal => At(asked, partition, partition.LocalStartOffset),
                MaxTimestamp => Found(asked, partition, Visible(await RemoteTimeSearch.FindMaxAsync(partition, cancel).ConfigureAwait(false))),
                LatestTiered => RemoteLogState.Of(partition) is { } remote && remote.RemoteEnd > remote.LogStart
                    ? At(asked, partition, remote.RemoteEnd - 1)
                    : Found(asked, partition, null),
                EarliestPendingUpload => RemoteLogState.Of(partition) is { IsLoaded: true } known ? At(asked, partition, known.RemoteEnd) : Found(asked, partition, null),
                _ => Found(asked, partition, Visible(await RemoteTimeSearch.FindAsync(partition, asked.Timestamp, cancel).ConfigureAwait(false))),
            };
        }
        catch (OperationCanceledException)
        {
            return Refused(asked, ErrorCode.RequestTimedOut);
        }
        catch (DamagedSegmentException) when (cancel.CanBeCanceled)
        {
            // Like a consumer, a search waits for the repair.
            await Task.Delay(RepairPause, partitions.Options.Clock.Provider, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return cancel.IsCancellationRequested ? Refused(asked, ErrorCode.RequestTimedOut) : await FindAsync(topic, asked, version, readsCommitted, cancel).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            if (partition.IsDeleted)
            {
                return Refused(asked, ErrorCode.UnknownTopicOrPartition);
            }

            partitions.Options.Logger.LogError(failure, "{Topic}-{Partition} could not be searched by time", topic, asked.PartitionIndex);
            return Refused(asked, ErrorCode.KafkaStorageError);
        }

        OffsetAtTime? Visible(OffsetAtTime? found) => readsCommitted && found?.Offset >= partition.LastStableOffset ? null : found;
    }

    /// <summary>Clients may use each special timestamp only from some version on.</summary>
    private static bool IsSupported(long timestamp, short version) => timestamp switch
    {
        >= Earliest => true,
        MaxTimestamp => version >= 7,
        EarliestLocal => version >= 8,
        LatestTiered => version >= 9,
        EarliestPendingUpload => version >= 11,
        _ => false,
    };

    private static AnsweredPartition At(AskedPartition asked, Partition partition, long offset) =>
        new() { PartitionIndex = asked.PartitionIndex, Offset = offset, LeaderEpoch = partition.EpochAt(offset) };

    private static AnsweredPartition Found(AskedPartition asked, Partition partition, OffsetAtTime? found)
    {
        if (found is not { } at)
        {
            return new() { PartitionIndex = asked.PartitionIndex };
        }

        // The record with the largest timestamp may lie below the log start, where the leader epochs are no longer known. Then this is the nearest known one.
        var epoch = at.LeaderEpoch >= 0 ? at.LeaderEpoch : partition.EpochAt(partition.LogStartOffset);
        return new() { PartitionIndex = asked.PartitionIndex, Offset = at.Offset, Timestamp = at.TimestampMs, LeaderEpoch = epoch };
    }

    private static AnsweredPartition Refused(AskedPartition asked, ErrorCode error) =>
        new() { PartitionIndex = asked.PartitionIndex, ErrorCode = (short)error };

}
