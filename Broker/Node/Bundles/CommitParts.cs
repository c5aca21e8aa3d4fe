using Broker.Core.Append;
using Broker.Core.Bundles;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Apis;
using Broker.Node.Groups;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Broker.Node.Bundles;

/// <summary>Does the work of a partition's leader for the commit log of a bundle, for this broker's coordinators and for requests. Each wait has a limit. Thread-safe.</summary>
internal sealed class CommitParts(PartitionTable partitions, GroupCoordinator groups)
{
    // Below the time for which callers wait for a response.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(4);

    /// <summary>See <see cref="DescribeRangesRequest"/>.</summary>
    public async Task<DescribeRangesResponse> DescribeAsync(DescribeRangesRequest request)
    {
        var answer = new DescribeRangesResponse { ClockMs = partitions.Options.Clock.WallMs };
        var waits = new List<Task<ErrorCode>>();
        foreach (var asked in request.Partitions)
        {
            if (await DescribeAsync(request, asked, answer, waits).ConfigureAwait(false) is var error and not ErrorCode.None)
            {
                return new() { ErrorCode = (short)error };
            }
        }

        return await FirstErrorAsync(waits).ConfigureAwait(false) is var late and not ErrorCode.None ? new() { ErrorCode = (short)late } : answer;
    }

    /// <summary>See <see cref="AppendCommitRequest"/>. The record is appended before this returns.</summary>
    public async Task<AppendCommitResponse> AppendAsync(AppendCommitRequest request)
    {
        if (partitions.Find(request.TopicId, 0) is not { } log || !CommitLogs.IsLog(log.Topic.Name))
        {
            return new() { ErrorCode = (short)ErrorCode.UnknownTopicId };
        }

        var regions = log.OtherRegionsOrNull();
        var image = log.Topic.Image;
        var refusal = image.Mirror is not null || CommitLogs.HomeSince(image) < request.HomeSince ? ErrorCode.NotLeaderOrFollower
            : CommitLogs.HomeSince(image) > request.HomeSince ? ErrorCode.ProducerFenced
            : regions?.WhyRefused() is not null ? ErrorCode.NotEnoughReplicas
            : ErrorCode.None;
        if (refusal != ErrorCode.None)
        {
            return new() { ErrorCode = (short)refusal };
        }

        var committed = new CommitCompletion();
        var outcome = log.Append(CommitLog.ToBatch(request.Value.Span, partitions.Options.Clock.WallMs), ProduceRequest.Versions.Max, committed, tag: 0, acksAll: true);
        var error = outcome.Error != ErrorCode.None ? outcome.Error : await FirstErrorAsync([committed.Task, AwaitAsync(regions, outcome.BaseOffset + 1)]).ConfigureAwait(false);
        return new() { ErrorCode = (short)error, Offset = outcome.BaseOffset };
    }

    private static Task<ErrorCode> AwaitAsync(OtherRegions? regions, long end)
    {
        if (regions is null)
        {
            return Task.FromResult(ErrorCode.None);
        }

        var copied = new CommitCompletion();
        regions.Await(end, copied, tag: 0);
        return copied.Task;
    }

    private async ValueTask<ErrorCode> DescribeAsync(
        DescribeRangesRequest request, DescribeRangesRequest.AskedPartition asked, DescribeRangesResponse answer, List<Task<ErrorCode>> waits)
    {
        // The caller has left out the partitions that were deleted. So if this broker does not know one, its metadata is behind.
        if (!partitions.TryFind(asked.Topic, asked.Index, askedEpoch: -1, out var partition, out var error))
        {
            return error;
        }

        // The pending offsets are read first. If they are those of a later transaction, the marker before them is seen below.
        var isOffsets = asked is { Topic: TopicNames.ConsumerOffsets, ReadTo: < 0 };
        if (isOffsets)
        {
            var reply = await groups.ReadPendingAsync(asked.Index, request.ProducerId).ConfigureAwait(false);
            if (reply is not GroupReply.Pending pending)
            {
                return reply.Error;
            }

            answer.Offsets.AddRange(pending.Found);
        }

        if (!partition.IsCaughtUp)
        {
            return ErrorCode.OffsetNotAvailable;
        }

        var ranges = new CommitRanges(asked.Topic, partition.Topic.Id, asked.Index, partition.OpenOrNull()?.Epochs ?? new(), answer);
        var (stable, highWatermark) = (partition.LastStableOffset, partition.HighWatermark);
        if (request.ProducerId >= 0 && asked.ReadTo >= 0)
        {
            // With rpo.max=0, a consumer may have read records that no other region has yet.
            waits.Add(AwaitAsync(partition.OtherRegionsOrNull(), ranges.AddRead(asked.ReadTo, highWatermark)));
            return ErrorCode.None;
        }

        (error, var producers) = partition.DescribeProducers();
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (request.ProducerId < 0)
        {
            ranges.AddSample(stable, highWatermark, producers);
            return ErrorCode.None;
        }

        var producer = producers.FindIndex(active => active.ProducerId == request.ProducerId) is >= 0 and var at ? producers[at] : default(ActiveProducer?);
        if (!isOffsets)
        {
            ranges.AddWritten(producer, highWatermark);
        }

        return CommitRanges.CheckCoordinator(producer, request.CoordinatorEpoch);
    }

    private async Task<ErrorCode> FirstErrorAsync(List<Task<ErrorCode>> waits)
    {
        try
        {
            return Array.Find(await Task.WhenAll(waits).WaitAsync(Limit, partitions.Options.Clock.Provider).ConfigureAwait(false), static error => error != ErrorCode.None);
        }
        catch (TimeoutException)
        {
            return ErrorCode.RequestTimedOut;
        }
    }
}
