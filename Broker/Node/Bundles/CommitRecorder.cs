using Broker.Core.Bundles;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Metadata;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using AskedPartition = Protocol.Wire.Messages.DescribeRangesRequest.AskedPartition;

namespace Broker.Node.Bundles;

/// <summary>
/// Appends the transactions of bundles to their commit logs. A coordinator does this before it writes commit markers. It may do it again after an election: the second record
/// names the same records or fewer. One for each broker. Thread-safe.
/// </summary>
internal sealed partial class CommitRecorder : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);
    private const int AttemptsBeforeWarning = 30;

    private readonly BrokerOptions _options;
    private readonly MetadataStore _metadata;
    private readonly BundleHolds _bundles;
    private readonly CommitParts _local;

    // A slow response delays those behind it. So requests that have failed, or that wait for other regions, have their own connections.
    private readonly LeaderCalls _fast;
    private readonly LeaderCalls _slow;

    public CommitRecorder(BrokerOptions options, MetadataStore metadata, BundleHolds bundles, CommitParts local)
    {
        (_options, _metadata, _bundles, _local) = (options, metadata, bundles, local);
        (_fast, _slow) = (new(options, metadata), new(options, metadata));
    }

    /// <summary>See <see cref="TransactionCommand.HomeSince"/>.</summary>
    public long? HomeSince(string transactionalId) => _bundles.Logs.WithPrefixOf(transactionalId) is { } log ? CommitLogs.HomeSince(log) : null;

    /// <summary>
    /// Returns NONE when the commit markers may be written, and PRODUCER_FENCED if another home decides about the transaction. During a
    /// move, it waits, because the move may be cancelled.
    /// </summary>
    /// <param name="isAbandoned">Whether the coordinator has stopped. Then the result is NOT_COORDINATOR.</param>
    public async Task<ErrorCode> RecordAsync(TransactionMarkers markers, Func<bool> isAbandoned)
    {
        for (var attempt = 1; !isAbandoned(); attempt++)
        {
            if (_bundles.Logs.WithPrefixOf(markers.TransactionalId) is not { } log)
            {
                return ErrorCode.None;
            }

            var error = CommitLogs.HasLeft(log, markers.Partitions, _metadata.Image) ? ErrorCode.ProducerFenced
                : log.Mirror is not null ? ErrorCode.NotLeaderOrFollower
                : CommitLogs.HomeSince(log) != markers.HomeSince ? ErrorCode.ProducerFenced
                : await TryAsync(markers, log, attempt > 1 || log.Configs.ContainsKey("rpo.max") ? _slow : _fast).ConfigureAwait(false);
            if (error is ErrorCode.None or ErrorCode.ProducerFenced)
            {
                return error;
            }

            if (attempt == AttemptsBeforeWarning && log.Mirror is null)
            {
                LogDelayed(_options.Logger, markers.TransactionalId, log.Name, error);
            }

            await Task.Delay(Backoff.After(attempt, FirstPause, LongestPause), _options.Clock.Provider).ConfigureAwait(false);
        }

        return ErrorCode.NotCoordinator;
    }

    public async ValueTask DisposeAsync()
    {
        await _fast.DisposeAsync().ConfigureAwait(false);
        await _slow.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<ErrorCode> TryAsync(TransactionMarkers markers, TopicImage log, LeaderCalls leaders)
    {
        // The shard that calls must not wait for the partitions' locks.
        await Task.Yield();
        try
        {
            var record = new CommitLogValue { HomeSince = CommitLogs.HomeSince(log), ProducerId = markers.Producer.Id };
            var written = markers.Partitions.Select(static one => new AskedPartition { Topic = one.Topic, Index = one.Partition });
            var error = await DescribeAsync(markers, written, record, leaders).ConfigureAwait(false);
            List<AskedPartition> read = [.. record.Offsets.Where(static offset => offset.Offset >= 0)
                .Select(static offset => new AskedPartition { Topic = offset.Topic, Index = offset.Index, ReadTo = offset.Offset })];
            error = error == ErrorCode.None ? await DescribeAsync(markers, read, record, leaders).ConfigureAwait(false) : error;
            if (error != ErrorCode.None)
            {
                return error;
            }

            var request = new AppendCommitRequest
            {
                TopicId = log.Id,
                HomeSince = record.HomeSince,
                Value = CommitLog.Encode(record),
                Proof = LinkProof.Of((_options.FederationSecret?.Invoke() ?? default).Span, ApiKey.AppendCommit),
            };
            var answer = await leaders.CallAsync(log.Partitions[0].Leader, request, version: 0, _local.AppendAsync).ConfigureAwait(false);
            return (ErrorCode)answer.ErrorCode;
        }
        catch (Exception)
        {
            // Whatever the failure is: if the attempts ended here, the transaction would stay open.
            return ErrorCode.NetworkException;
        }
    }

    /// <summary>Asks the leaders of the partitions that still exist, and adds their answers to the record.</summary>
    private async Task<ErrorCode> DescribeAsync(
        TransactionMarkers markers, IEnumerable<AskedPartition> partitions, CommitLogValue record, LeaderCalls leaders)
    {
        var image = _metadata.Image;
        var byLeader = partitions.GroupBy(asked => image.Find(asked.Topic)?.Find(asked.Index)?.Leader);
        var answers = await Task.WhenAll(byLeader.Where(static led => led.Key is not null).Select(led => leaders.CallAsync(
            led.Key!.Value,
            new DescribeRangesRequest { ProducerId = markers.Producer.Id, CoordinatorEpoch = markers.Marker.CoordinatorEpoch, Partitions = [.. led] },
            version: 0,
            _local.DescribeAsync))).ConfigureAwait(false);
        record.Ranges.AddRange(answers.SelectMany(static answer => answer.Ranges));
        record.Offsets.AddRange(answers.SelectMany(static answer => answer.Offsets));
        return (ErrorCode)(Array.Find(answers, static answer => answer.ErrorCode != 0)?.ErrorCode ?? 0);
    }

    [LoggerMessage(LogLevel.Warning, "The transaction of {TransactionalId} cannot be committed yet: the attempt to add it to {CommitLog} ends with {Error}")]
    private static partial void LogDelayed(ILogger logger, string transactionalId, string commitLog, ErrorCode error);
}
