using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Bundles;
using Broker.Node.Coordinators;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Producing;
using Broker.Node.Waiting;
using Hosting;
using Kernel;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Transactions;

/// <summary>
/// Coordinates the transactional ids whose partition of __transaction_state this broker leads, with one shard for each partition. The first transactional producer creates
/// the topic. Thread-safe.
/// </summary>
internal sealed partial class TransactionCoordinator : IAsyncDisposable
{
    // A client that is beyond a limit repeats its request many times.
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(10);

    private readonly CoordinatorRuntime<TransactionShard> _runtime;
    private readonly TransactionCounts _metrics = new();
    private readonly MarkerSender _sender;
    private readonly CommitRecorder _recorder;
    private readonly MetadataStore _metadata;
    private readonly ProducerIds _producerIds;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private long _nextWarningTicks = long.MinValue;

    /// <param name="markers">Writes the markers of the partitions that this broker leads.</param>
    /// <param name="recorder">Appends the transactions of bundles to their commit logs. The coordinator disposes it.</param>
    public TransactionCoordinator(
        BrokerOptions options, PartitionTable partitions, MetadataStore metadata, ProducerIds producerIds, TimingWheel wheel, MarkerWriter markers, CommitRecorder recorder)
    {
        (_metadata, _producerIds, _clock, _logger) = (metadata, producerIds, options.Clock, options.Logger);
        _recorder = recorder;
        IsHomeUncertain = topic => topic.Mirror is null
            && (options.HoldsWrites?.Invoke(topic.Id) == true || (topic.NeedsLease && !partitions.Lease.Covers(topic.Id)));
        _sender = new MarkerSender(options, metadata, markers, _metrics);
        _runtime = new CoordinatorRuntime<TransactionShard>(
            TopicNames.TransactionState, () => TransactionTopic.Wanted(metadata), CreateShard, partitions, metadata, wheel, _clock, _logger);

        TransactionShard CreateShard(ShardContext context)
        {
            var count = partitions.FindTopic(TopicNames.TransactionState)?.Image.PartitionCount ?? 1;
            return new(context, TransactionSettings.Of(metadata.Settings, count), _sender, recorder, _metrics, partitions.ExpiryClock);
        }
    }

    /// <summary>The metadata as of now.</summary>
    public ClusterImage Metadata => _metadata.Image;

    /// <summary>Whether a topic may have failed over: this broker has just started, or its lease has ended.</summary>
    public Func<TopicImage, bool> IsHomeUncertain { get; }

    /// <summary>Starts to load the transactions. Call this once the partitions and the metadata are loaded.</summary>
    public void Start() => _runtime.Start();

    /// <inheritdoc cref="CoordinatorRuntime{TShard}.OnAssigned"/>
    public void OnAssigned(Partition partition) => _runtime.OnAssigned(partition);

    /// <summary>Creates __transaction_state if it does not exist. Returns COORDINATOR_NOT_AVAILABLE if that is not possible now.</summary>
    public ValueTask<ErrorCode> EnsureTopicAsync() => _runtime.EnsureTopicAsync();

    /// <summary>The node id of the id's coordinator; -1 if there is none.</summary>
    public int CoordinatorOf(string transactionalId) => _runtime.LeaderOf(Metadata, transactionalId);

    /// <summary>Decides a command, and returns the reply once the decision is committed.</summary>
    public async ValueTask<TransactionReply> ExecuteAsync(TransactionCommand command)
    {
        // As in Kafka, every broker refuses the empty id, not only its coordinator.
        var (shard, error) = command.TransactionalId.Length == 0 ? (null, ErrorCode.InvalidRequest)
            : await _runtime.FindAsync(command.TransactionalId).ConfigureAwait(false);
        if (shard is null)
        {
            return new TransactionReply.Plain(error);
        }

        command = _recorder.HomeSince(command.TransactionalId) is { } homeSince ? command with { HomeSince = homeSince } : command;
        var reply = await SubmitAsync(shard, command).ConfigureAwait(false);
        if (reply is TransactionReply.NeedsProducerId)
        {
            try
            {
                reply = await SubmitAsync(shard, command with { NewProducerId = await _producerIds.NextAsync().ConfigureAwait(false) }).ConfigureAwait(false);
            }
            catch (IOException)
            {
                return new TransactionReply.Plain(ErrorCode.CoordinatorNotAvailable);
            }
        }

        if (reply.Error == ErrorCode.PolicyViolation)
        {
            WarnOfLimit(command);
        }

        return reply;
    }

    /// <summary>Adds partitions to a transaction, or verifies that they belong to it. Returns one error for each partition. If one does not exist, none is added.</summary>
    public async ValueTask<ErrorCode[]> AddAsync(TransactionCommand.Add add, bool isVerifyOnly)
    {
        var (image, partitions) = (Metadata, add.Partitions);
        add = add with { Cluster = image };
        if (!isVerifyOnly && !partitions.All(Exists))
        {
            return [.. partitions.Select(partition => Exists(partition) ? ErrorCode.OperationNotAttempted : ErrorCode.UnknownTopicOrPartition)];
        }

        var reply = await ExecuteAsync(isVerifyOnly ? new TransactionCommand.Verify(add.TransactionalId, add.Producer, partitions) : add).ConfigureAwait(false);
        return [.. partitions.Select(partition => reply is TransactionReply.Unverified some && !some.Partitions.Contains(partition) ? ErrorCode.None : reply.Error)];

        // A marker in __transaction_state would have no meaning, so that topic is unknown to producers.
        bool Exists(TopicPartition partition) => partition.Topic != TopicNames.TransactionState && image.Find(partition.Topic)?.Find(partition.Partition) is not null;
    }

    /// <summary>The ids of all shards that pass a filter. While a shard is being loaded, the result is an error, because the list would be incomplete.</summary>
    public async ValueTask<TransactionReply> ListAsync(TransactionFilter filter)
    {
        List<KeyValuePair<string, TransactionMetadata>> listed = [];
        foreach (var shard in await _runtime.FindAllAsync().ConfigureAwait(false))
        {
            var request = _runtime.NextRequest();
            var reply = await shard.SubmitAsync(new TransactionInput.List(request), request).ConfigureAwait(false);
            if (reply is TransactionReply.Found found)
            {
                // A pattern can take long. Neither a shard nor a thread that serves connections may wait for it.
                await Task.Yield();
                var nowMs = _clock.WallMs;
                listed.AddRange(found.Transactions.Where(entry => filter.Matches(entry.Key, entry.Value, nowMs)));
            }
            else if (reply.Error != ErrorCode.NotCoordinator)
            {
                return reply;
            }
        }

        return new TransactionReply.Found(listed);
    }

    public void WriteMetrics(MetricWriter metrics) => _metrics.Write(metrics, _runtime.Shards);

    /// <summary>Stops. The next coordinator sends the markers that are missing.</summary>
    public async ValueTask DisposeAsync()
    {
        _runtime.Dispose();
        await _recorder.DisposeAsync().ConfigureAwait(false);
        await _sender.DisposeAsync().ConfigureAwait(false);
    }

    private ValueTask<TransactionReply> SubmitAsync(TransactionShard shard, TransactionCommand command)
    {
        var request = _runtime.NextRequest();
        return shard.SubmitAsync(new TransactionInput.Submit(request, command), request);
    }

    /// <summary>The responses have no room for a reason, so the log has it.</summary>
    private void WarnOfLimit(TransactionCommand command)
    {
        _metrics.CountRefusal();
        var now = _clock.Monotonic;
        if (now.Ticks < Volatile.Read(ref _nextWarningTicks))
        {
            return;
        }

        Volatile.Write(ref _nextWarningTicks, (now + WarningInterval).Ticks);
        LogLimit(_logger, command.TransactionalId, command is TransactionCommand.Init
            ? $"a tenant can have about {Limits.MaxTransactionalIdsPerTenant} open transactions. Commit or abort some"
            : $"a transaction can have {Limits.MaxPartitionsPerTransaction} partitions of {Limits.MaxTopicsPerTransaction} topics");
    }

    [LoggerMessage(LogLevel.Warning, "Transactional id {TransactionalId} gets POLICY_VIOLATION: {Reason}.")]
    private static partial void LogLimit(ILogger logger, string transactionalId, string reason);
}
