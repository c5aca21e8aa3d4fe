using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Grpc.Core;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

using Host = LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>;

/// <summary>
/// This node's replica of the control ledger. The federation's control nodes are the voters of its Raft quorum, all other nodes are observers. Every node has
/// the whole state, and starts from its own copy while the others are unreachable. Any node accepts a command; the leader decides it. Thread-safe.
/// </summary>
public sealed partial class QuorumLedger : IControlLedger, IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private readonly QuorumOptions _options;
    private readonly QuorumPeers _peers;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private volatile Host? _host;
    private readonly BackgroundLoop _keepingVoters;
    private readonly BackgroundLoop _reportingOldCopy;
    private readonly bool _hadReplica;

    /// <summary>
    /// The replica is opened by <see cref="StartAsync"/>. By then, the node's listener has to serve this ledger, because new nodes wait for each other.
    /// </summary>
    public QuorumLedger(QuorumOptions options, Clock clock, ILogger logger)
    {
        (_options, _clock, _logger, _peers) = (options, clock, logger, new QuorumPeers(options, logger));
        _keepingVoters = new("keeping the configured nodes voters of the control quorum", CheckDelay, clock, logger);
        _reportingOldCopy = new("repeating the revocations of the former control ledger", CheckDelay, clock, logger);
        Disk.CreateDirectory(options.Folder);
        _hadReplica = LedgerFolder.Exists(options.Folder);
        Secret = FederationSecret.Read(options.Folder);
    }

    public event Action? Changed;

    public FederationImage Image => _host?.Image ?? FederationImage.Empty;

    /// <summary>The federation's secret; null until this node belongs to one.</summary>
    public byte[]? Secret { get; private set; }

    /// <summary>The quorum as this node sees it; null while it starts.</summary>
    public LedgerStatus? Status => _host?.Status;

    /// <summary>The name of the node that leads the quorum; null if none is known.</summary>
    public string? Leader => Status?.Leader is { } leader ? NameOf(leader.Key.Id) : null;

    /// <summary>The epoch in which this node leads the quorum; null if it does not.</summary>
    public int? LeadingEpoch => Status is { Role: RaftRole.Leader } status ? status.Epoch : null;

    /// <summary>The problem that keeps this node from following the ledger; null when there is none.</summary>
    public string? Trouble => _peers.LastRefusal ?? Status switch
    {
        null => "the control ledger is opening",
        { Trouble: { } trouble } => trouble,
        { Leader: null } status => $"the control quorum has no leader since {DateTimeOffset.FromUnixTimeMilliseconds(status.SinceMs):yyyy-MM-dd HH:mm:ss} UTC: "
            + $"{(status.Voters.Count / 2) + 1} of {status.Voters.Count} control nodes have to be connected",
        _ => null,
    };

    /// <inheritdoc/>
    public bool HasSafeDefaults => field = field || Status?.Level >= ControlCodec.SafeDefaults;

    bool IControlLedger.HasCaughtUp => _host?.Ready.IsCompletedSuccessfully == true;

    /// <summary>Whether this node has a state of the ledger. The replica of a node that still joins, or was stopped while it joined, has none.</summary>
    internal bool HasLedger => _host is { } host ? host.Status.Voters.Count > 0 : LedgerFolder.HasState(_options.Folder);

    internal Guid? QuorumId => _host?.QuorumId;

    /// <summary>
    /// A node's name by its id in the quorum: a control node's region, or region/name of another process. The id itself if neither the configuration nor the ledger has the node.
    /// </summary>
    public string NameOf(int id) =>
        _options.Voters.Select(static v => v.Key).Append(_options.Node).Concat(Image.Nodes.Keys).FirstOrDefault(name => QuorumOptions.IdOf(name) == id) ?? $"{id}";

    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        using var late = new CancellationTokenSource(RoundTrip.Extend(_options.CommandLimit), _clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel, _stop.Token);

        // The error gives this reason only if the quorum has a leader. Otherwise it gives Trouble.
        var reason = "the leader has not confirmed the change in time, and it may still take effect. A disk or the network may be slow";

        // A leader may commit the command and be lost before it answers. The next one recognizes the command by its id.
        command = command.CommandId is null ? command with { CommandId = Guid.NewGuid() } : command;
        try
        {
            while (true)
            {
                // Without a leader, wait for the next one: an election takes a second or two.
                if (await DecideHereAsync(command, both.Token).ConfigureAwait(false) is { } own)
                {
                    return own.Reply;
                }

                if (_host?.Status.Leader is { } leader && _peers.ClientOf(leader.Key.Id, leader.Endpoint) is { } client)
                {
                    try
                    {
                        return await ForwardAsync(client, leader, command, both.Token).ConfigureAwait(false);
                    }
                    catch (RpcException e) when (!both.IsCancellationRequested && !IsRefusal(e.StatusCode))
                    {
                        reason = $"{NameOf(leader.Key.Id)}: {e.Status.Detail}";
                    }
                }

                await Task.Delay(RetryDelay, _clock.Provider, both.Token).ConfigureAwait(false);
            }
        }
        catch (RpcException e) when (cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException(e.Status.Detail, e, cancel);
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException && !cancel.IsCancellationRequested)
        {
            throw new IOException($"the federation's ledger cannot be changed now: {(e is RpcException rpc && IsRefusal(rpc.StatusCode) ? rpc.Status.Detail : Trouble ?? reason)}", e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _keepingVoters.DisposeAsync().ConfigureAwait(false);
        await _reportingOldCopy.DisposeAsync().ConfigureAwait(false);
        _host?.Dispose();
        _peers.Dispose();
    }

    /// <summary>Decides a command if this node leads; null when it does not. Throws <see cref="IOException"/> when the outcome is unknown or the disk refuses.</summary>
    internal async Task<(FederationReply Reply, long Version)?> DecideHereAsync(FederationCommand command, CancellationToken cancel)
    {
        if (_host is not { } host)
        {
            return null;
        }

        var outcome = await host.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return outcome.Error switch
        {
            LedgerError.None => (outcome.Value, host.Image.Version),
            LedgerError.NotLeader => null,
            _ => throw new IOException(outcome.Message),
        };
    }

    internal Task<RaftMessage> AnswerAsync(RaftMessage request, CancellationToken cancel) => _host!.AnswerAsync(request, cancel);

    /// <summary>Whether the leader refused the command itself, so that no other node will accept it. All other errors are the connection's or the leader's.</summary>
    private static bool IsRefusal(StatusCode code) => code is StatusCode.InvalidArgument or StatusCode.PermissionDenied or StatusCode.Unimplemented;

    private async Task<FederationReply> ForwardAsync(ControlQuorum.ControlQuorumClient client, Voter leader, FederationCommand command, CancellationToken cancel)
    {
        var request = PeerCodec.Write(command, _options.Node);
        using var replaced = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var call = client.DecideAsync(
            new() { Quorum = Google.Protobuf.ByteString.CopyFrom(QuorumId!.Value.ToByteArray()), Kind = request.Kind, Json = request.Json },
            cancellationToken: replaced.Token);

        // A dead leader never answers, and the other nodes elect a new one long before the connection to a missing machine fails. So stop waiting when there is
        // a new leader.
        var answer = call.ResponseAsync;
        while (await Task.WhenAny(answer, Task.Delay(RetryDelay, _clock.Provider, cancel)).ConfigureAwait(false) != answer)
        {
            if (cancel.IsCancellationRequested || (_host!.Status.Leader is { } now && now.Key != leader.Key))
            {
                await replaced.CancelAsync().ConfigureAwait(false);
                break;
            }
        }

        var reply = await answer.ConfigureAwait(false);

        // When this returns, the image must have the caller's change.
        await this.UntilAsync(image => image.Version >= reply.Version, cancel).ConfigureAwait(false);
        return PeerCodec.ReadReply(reply.Json);
    }
}
