using System.Text.Json;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>
/// The metadata of a broker: a replica of the log that the quorum keeps. It sends each command to the broker that leads the log, and repeats the
/// command while a new leader is elected. It returns the reply once this broker's image has the change.
/// </summary>
internal sealed partial class QuorumMetadataStore : MetadataStore
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a reply waits until this broker has applied the change. After that the broker replies although its own image lacks the change.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How often a command that waits for the controller's answer checks whether there is another controller.</summary>
    private static readonly TimeSpan ControllerCheck = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<(long Version, TaskCompletionSource Reached)> _waiting = [];
    private readonly LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> _host;

    // Null if the cluster has only this broker.
    private readonly NodeConnections? _connections;
    private readonly string _clusterId;
    private readonly int _expectedBrokers;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _closing = new();
    private int _controllerId = -1;

    public QuorumMetadataStore(
        LedgerHost<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> host,
        NodeConnections? connections,
        string clusterId,
        int expectedBrokers,
        StaticBrokerConfigs configs,
        Clock clock,
        ILogger logger)
        : base(host.Image, configs)
    {
        (_host, _connections, _clusterId, _expectedBrokers, _clock, _logger) = (host, connections, clusterId, expectedBrokers, clock, logger);
        host.Applied += (_, after, records) => OnApplied(after, records);

        // Applies what was committed before the handler was registered.
        OnApplied(host.Image, []);
    }

    public override int ControllerId => Volatile.Read(ref _controllerId);

    public override int ExpectedBrokers => _expectedBrokers;

    public override string? Trouble => _host.Status.Trouble;

    /// <summary>Adds to a command what only the controller knows, such as whether another broker is alive. Called before this broker decides the command.</summary>
    public Func<ClusterCommand, ClusterCommand>? Complete { get; set; }

    /// <summary>Raised when <see cref="ControllerId"/> has changed. Handlers must not block or throw.</summary>
    public event Action? ControllerChanged;

    /// <summary>Notes the leader of the quorum, as the controller last saw it.</summary>
    public void NoteController(int nodeId)
    {
        if (Interlocked.Exchange(ref _controllerId, nodeId) != nodeId)
        {
            ControllerChanged?.Invoke();
        }
    }

    public override async ValueTask<ClusterReply> ExecuteAsync(ClusterCommand command)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
        limit.CancelAfter(CommandTimeout);
        var why = "";
        try
        {
            while (true)
            {
                var outcome = await DecideAsync(command, limit.Token).ConfigureAwait(false);
                if (outcome.Error == LedgerError.None)
                {
                    return outcome.Reply!;
                }

                if (outcome.Error != LedgerError.NotLeader || _connections is null)
                {
                    throw outcome.Error == LedgerError.Unknown ? new ControllerUnavailableException(outcome.Message!) : new IOException(outcome.Message);
                }

                why = outcome.Message ?? "";
                if (outcome.Leader is { } leader && leader.Key.Id != Configs.NodeId)
                {
                    (var reply, why) = await ForwardAsync(_connections, leader.Key.Id, command, limit.Token).ConfigureAwait(false);
                    if (reply is not null)
                    {
                        return reply;
                    }
                }

                await Task.Delay(RetryDelay, _clock.Provider, limit.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            throw new ControllerUnavailableException(
                _closing.IsCancellationRequested ? "the broker stops" : $"no controller has answered within {CommandTimeout.TotalSeconds:0} s: {why}");
        }
    }

    /// <summary>Decides a command on this broker, if it leads the metadata log.</summary>
    public ValueTask<LedgerOutcome<ClusterReply>> DecideAsync(ClusterCommand command, CancellationToken cancel)
        => _host.ExecuteAsync(Complete?.Invoke(command) ?? command, cancel);

    public override void Dispose()
    {
        _closing.Cancel();
        _host.Dispose();
    }

    /// <summary>The reply, or the reason why the command must be sent again.</summary>
    private async Task<(ClusterReply? Reply, string Why)> ForwardAsync(NodeConnections connections, int leader, ClusterCommand command, CancellationToken cancel)
    {
        using var replaced = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        ForwardCommandResponse answer;
        try
        {
            var request = new ForwardCommandRequest { ClusterId = _clusterId, Command = ClusterJson.Write(command) };
            var asking = connections.CallAsync<ForwardCommandRequest, ForwardCommandResponse>(
                leader, ConnectionUse.Commands, request, 0, replaced.Token).AsTask();

            // A machine that vanishes does not close its connections, and the others elect a new controller long before the command's time limit.
            while (await Task.WhenAny(asking, Task.Delay(ControllerCheck, _clock.Provider, CancellationToken.None)).ConfigureAwait(false) != asking)
            {
                if (_host.Status.Leader is { } now && now.Key.Id != leader)
                {
                    await replaced.CancelAsync().ConfigureAwait(false);
                    break;
                }
            }

            using var reply = await asking.ConfigureAwait(false);
            answer = reply.Message;
            answer.Reply = answer.Reply.ToArray();
        }
        catch (IOException e) when (e is BrokerUnreachableException || IsRepeatable(command))
        {
            return (null, e.Message);
        }
        catch (IOException e)
        {
            throw new ControllerUnavailableException($"broker {leader} has not answered, but may have made the change: {e.Message}");
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested && IsRepeatable(command))
        {
            return (null, $"broker {leader} has not answered, and no longer leads the metadata");
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ControllerUnavailableException($"broker {leader} has not answered, and no longer leads the metadata, but may have made the change");
        }

        switch ((ErrorCode)answer.ErrorCode)
        {
            case ErrorCode.None:
                await WaitForAsync(answer.MetadataVersion, cancel).ConfigureAwait(false);
                return (ReplyOf(leader, answer), "");
            case ErrorCode.NotController:
                return (null, $"broker {leader} no longer leads the metadata");
            case ErrorCode.RequestTimedOut:
                throw new ControllerUnavailableException(answer.ErrorMessage ?? $"broker {leader} has not confirmed the change in time");
            default:
                throw new IOException(answer.ErrorMessage ?? ((ErrorCode)answer.ErrorCode).ToString());
        }
    }

    private static ClusterReply ReplyOf(int leader, ForwardCommandResponse answer)
    {
        try
        {
            return ClusterJson.ReadReply(answer.Reply.Span);
        }
        catch (JsonException e)
        {
            throw new IOException($"broker {leader} has another version, and its answer cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Whether a command may run twice: the second time it changes nothing, or an epoch makes it fail.</summary>
    private static bool IsRepeatable(ClusterCommand command)
        => command is not (ClusterCommand.CreateTopics or ClusterCommand.DeleteTopics or ClusterCommand.CreatePartitions);

    private void OnApplied(ClusterImage after, IReadOnlyList<ClusterRecord> records)
    {
        List<TaskCompletionSource> reached;
        lock (_gate)
        {
            var before = Image;
            if (after.Version <= before.Version)
            {
                return;
            }

            // After a snapshot, the handlers get its records. So they delete only topics that the metadata knows to be deleted.
            var isNext = records.Count > 0 && after.Version == before.Version + records.Count;
            Publish(after, isNext ? records : [.. ClusterLedger.SnapshotOf(after)], (failure, version) => LogHandlerFailed(_logger, failure, version));
            reached = [.. _waiting.Where(w => w.Version <= after.Version).Select(w => w.Reached)];
            _waiting.RemoveAll(w => w.Version <= after.Version);
        }

        reached.ForEach(r => r.TrySetResult());
    }

    private async Task WaitForAsync(long version, CancellationToken cancel)
    {
        TaskCompletionSource reached;
        lock (_gate)
        {
            if (Image.Version >= version)
            {
                return;
            }

            reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((version, reached));
        }

        try
        {
            await reached.Task.WaitAsync(CatchUpTimeout, _clock.Provider, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            LogBehind(_logger, version, Image.Version);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "A change of the metadata (version {Version}) could not be carried out in full.")]
    private static partial void LogHandlerFailed(ILogger logger, Exception failure, long version);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A command was answered before its change (version {Version}) reached this broker, which has version {Present}.")]
    private static partial void LogBehind(ILogger logger, long version, long present);
}

/// <summary>No controller confirmed a command in time; it may still take effect. The caller may send it again.</summary>
internal sealed class ControllerUnavailableException(string message) : IOException(message);
