using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Metadata;
using Broker.Node.Producing;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Transactions;

/// <summary>Brings the markers of transactions to the leaders of their partitions, and repeats them until they are committed. One for each broker. Thread-safe.</summary>
internal sealed partial class MarkerSender : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);
    private const int AttemptsBeforeWarning = 30;

    // With more partitions, the shard that calls would wait too long for the local appends.
    private const int MaxPartitionsInline = 16;

    private readonly BrokerOptions _options;
    private readonly MetadataStore _metadata;
    private readonly MarkerWriter _local;
    private readonly TransactionCounts _metrics;

    // A response waits for its slowest marker. So markers that have failed, or that wait for other regions, have their own requests.
    private readonly Calls _fast;
    private readonly Calls _slow;

    private volatile ClusterImage? _applied;
    private volatile bool _isClosed;

    public MarkerSender(BrokerOptions options, MetadataStore metadata, MarkerWriter local, TransactionCounts metrics)
    {
        (_options, _metadata, _local, _metrics) = (options, metadata, local, metrics);
        (_fast, _slow) = (new Calls(options, metadata), new Calls(options, metadata));

        // A shard can be opened before the store publishes the image that makes this broker its leader. With the image before, a new topic would seem deleted.
        metadata.Applied += (_, after, _) => _applied = after;
    }

    /// <summary>Returns NONE when all partitions have their marker or were deleted, and POLICY_VIOLATION if the only exceptions have another home by now.</summary>
    /// <param name="isAbandoned">Whether the coordinator has stopped. Then the result is NOT_COORDINATOR, and the next coordinator sends the markers.</param>
    public async Task<ErrorCode> SendAsync(TransactionMarkers markers, Func<bool> isAbandoned)
    {
        if (markers.Partitions.Count > MaxPartitionsInline)
        {
            await Task.Yield();
        }

        var write = new MarkerWrite(
            markers.Producer.Id, markers.Producer.Epoch, markers.Marker.IsCommit, markers.Marker.CoordinatorEpoch, markers.TransactionVersion);
        IEnumerable<TopicPartition> missing = markers.Partitions;
        var result = ErrorCode.None;
        for (var attempt = 1; !_isClosed && !isAbandoned(); attempt++)
        {
            var failed = await TryAsync(write, missing, isRetry: attempt > 1, isAbandoned).ConfigureAwait(false);
            result = failed.Exists(static failure => failure.Error == ErrorCode.PolicyViolation) ? ErrorCode.PolicyViolation : result;
            failed.RemoveAll(static failure => TransactionMarkers.IsSettledBy(failure.Error));
            if (failed.Count == 0)
            {
                return result;
            }

            if (attempt == AttemptsBeforeWarning)
            {
                LogDelayed(_options.Logger, markers.TransactionalId, failed[0].Partition, failed[0].Error);
            }

            _metrics.CountRetries(failed.Count);
            missing = failed.ConvertAll(static failure => failure.Partition);
            await Task.Delay(Backoff.After(attempt, FirstPause, LongestPause), _options.Clock.Provider).ConfigureAwait(false);
        }

        return ErrorCode.NotCoordinator;
    }

    public async ValueTask DisposeAsync()
    {
        _isClosed = true;
        await _fast.DisposeAsync().ConfigureAwait(false);
        await _slow.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Sends each marker once, all at the same time. Returns the errors.</summary>
    private async Task<List<(TopicPartition Partition, ErrorCode Error)>> TryAsync(
        MarkerWrite write, IEnumerable<TopicPartition> partitions, bool isRetry, Func<bool> isAbandoned)
    {
        var image = _applied ?? _metadata.Image;
        Dictionary<(int Leader, bool IsSlow), List<TopicPartition>> routes = [];
        foreach (var partition in partitions)
        {
            if (image.Find(partition.Topic) is { } topic && topic.Find(partition.Partition) is { } found)
            {
                var route = (found.Leader, isRetry || topic.Configs.ContainsKey("rpo.max"));
                routes.TryAdd(route, []);
                routes[route].Add(partition);
            }
        }

        // Other brokers come first, because their markers take longer.
        var sent = routes.OrderBy(route => route.Key.Leader == _options.NodeId).Select(route => (Partitions: route.Value, Errors: route.Key.Leader switch
        {
            PartitionImage.NoLeader => Task.FromResult<ErrorCode[]>([.. route.Value.Select(static _ => ErrorCode.LeaderNotAvailable)]),
            var leader when leader == _options.NodeId => Task.WhenAll(route.Value.Select(partition => WriteLocalAsync(partition, write))),
            var leader => (route.Key.IsSlow ? _slow : _fast).CallAsync(leader, new Call(write, route.Value, isAbandoned)),
        })).ToList();

        List<(TopicPartition, ErrorCode)> failed = [];
        foreach (var (asked, errors) in sent)
        {
            failed.AddRange(asked.Zip(await errors.ConfigureAwait(false)).Where(static answer => answer.Second != ErrorCode.None));
        }

        return failed;
    }

    private async Task<ErrorCode> WriteLocalAsync(TopicPartition partition, MarkerWrite write)
    {
        try
        {
            return await _local.WriteAsync(partition, write).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // If the attempts ended here, the transaction would stay open in the partition.
            LogFailed(_options.Logger, e, partition);
            return ErrorCode.UnknownServerError;
        }
    }

    [LoggerMessage(LogLevel.Warning, "The transaction of {TransactionalId} cannot be completed yet: {Partition} answers its marker with {Error}")]
    private static partial void LogDelayed(ILogger logger, string transactionalId, TopicPartition partition, ErrorCode error);

    [LoggerMessage(LogLevel.Error, "A marker cannot be written to {Partition}")]
    private static partial void LogFailed(ILogger logger, Exception cause, TopicPartition partition);

    private sealed record Call(MarkerWrite Write, IReadOnlyList<TopicPartition> Partitions, Func<bool> CheckAbandoned) : IPartitionCall
    {
        public bool IsAbandoned => CheckAbandoned();
    }

    private sealed class Calls(BrokerOptions options, MetadataStore metadata)
        : BatchedCalls<Call, WriteTxnMarkersRequest, WriteTxnMarkersResponse>(options, metadata, version: 2)
    {
        protected override WriteTxnMarkersRequest Compose(IEnumerable<Call> calls) => new()
        {
            Markers = [.. calls.Select(static call => new WriteTxnMarkersRequest.WritableTxnMarker
            {
                ProducerId = call.Write.ProducerId,
                ProducerEpoch = call.Write.ProducerEpoch,
                TransactionResult = call.Write.IsCommit,
                CoordinatorEpoch = call.Write.CoordinatorEpoch,
                TransactionVersion = (sbyte)call.Write.TransactionVersion,
                Topics = [.. call.Partitions.GroupBy(static p => p.Topic, static p => p.Partition).Select(
                    static topic => new WriteTxnMarkersRequest.WritableTxnMarker.WritableTxnMarkerTopic { Name = topic.Key, PartitionIndexes = [.. topic] })],
            })],
        };

        protected override IEnumerable<(TopicPartition Partition, short Error)> Read(WriteTxnMarkersResponse response, int position, Call call)
            => response.Markers.ElementAtOrDefault(position) is { } result && result.ProducerId == call.Write.ProducerId
                ? result.Topics.SelectMany(static topic => topic.Partitions.Select(p => (new TopicPartition(topic.Name, p.PartitionIndex), p.ErrorCode)))
                : [];
    }
}
