using System.Collections.Concurrent;
using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.Regions;
using Grpc.Core;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Peers;

namespace Federation.Control.Peers;

using Host = LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>;

/// <summary>
/// The ledger of a single control node (<see cref="ControlStore"/>) in another process, which is an observer of that node's Raft quorum. It gets a new replica whenever the
/// control node has started, and serves the former state until that replica has caught up. So it also starts and serves while the control node is unreachable. It forwards
/// commands to the control node. At any time, <see cref="Image"/> is a state that the ledger had.
/// </summary>
public sealed partial class LedgerFollower : IControlLedger, IAsyncDisposable
{
    /// <summary>See <see cref="FollowRequest.Version"/>.</summary>
    internal const uint Version = 3;

    // The end of the stream shows sooner than these timeouts that the control node is lost. No node has the contact's id.
    private static readonly RaftSettings Fetches = ControlStore.Fetches with
    {
        FetchTimeout = TimeSpan.FromSeconds(20),
        ElectionTimeout = TimeSpan.FromSeconds(5),
        Contacts = [(-1, "")],
        IsDistant = true,
        MaxFetchWait = TimeSpan.FromSeconds(1),
        RelayTimeout = TimeSpan.FromSeconds(2),
    };

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CommandLimit = TimeSpan.FromSeconds(10);
    private readonly string _folder;
    private readonly PeerChannel _channel;
    private readonly Func<Uri, PeerChannel> _connect;
    private readonly (string Region, string Node) _self;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _isCurrent = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile FederationImage _image;
    private volatile Host? _replica;
    private volatile string? _trouble;
    private volatile bool _isSilent;
    private volatile bool _isUpgraded;
    private Task _following = Task.CompletedTask;

    private LedgerFollower(
        string folder, Uri control, Func<Uri, PeerChannel> connect, string region, string node, Clock clock, ILogger logger)
    {
        _folder = folder;
        (_channel, _connect) = (connect(control), connect);
        _self = (region, node);
        _clock = clock;
        _logger = logger;
        var (stored, level) = StoredCopy.ReadWithLevel(folder);
        (_image, _isUpgraded) = (stored ?? FederationImage.Empty, level >= ControlCodec.SafeDefaults);
        Secret = FederationSecret.Read(folder);
    }

    public event Action? Changed;

    public FederationImage Image => _image;

    /// <summary>The federation's secret; null until the control node sent it for the first time.</summary>
    public byte[]? Secret { get; private set; }

    /// <summary>Why this process receives no changes of the ledger at present; null while it receives them.</summary>
    public string? Trouble => _replica?.Status.Trouble ?? _trouble;

    /// <summary>A stored copy may be outdated before the first attempt has failed. That needs no finding, but parts must know it.</summary>
    string? IFederationView.Trouble => Trouble ?? (_isCurrent.Task.IsCompleted ? null : "the control node has not answered yet");

    /// <summary>The address of the control node while it does not answer, so that the ledger cannot be changed; null while it answers.</summary>
    public string? SilentNode => _trouble is not null && _isSilent ? _channel.Address.Authority : null;

    /// <summary>It stays true while the control node is unreachable, because the ids and epochs that clients see depend on it.</summary>
    public bool HasSafeDefaults => _isUpgraded || (_replica?.Status.Level >= ControlCodec.SafeDefaults && (_isUpgraded = true));

    bool IControlLedger.HasCaughtUp => _isCurrent.Task.IsCompleted;

    /// <summary>Opens the copy in a folder, which may be empty, and begins to follow. Throws <see cref="InvalidDataException"/> when the copy is damaged.</summary>
    /// <param name="control">The control node that keeps the ledger.</param>
    /// <param name="region">The process's region, for the control node's log.</param>
    public static LedgerFollower Open(string folder, Uri control, string region, string node, Clock clock, ILogger logger, Action<SocketsHttpHandler>? secure = null)
        => Open(folder, control, region, node, clock, logger, secure, maxRoundTrip: default);

    /// <summary>Opens the copy, with timeouts for the largest round trip between regions.</summary>
    public static LedgerFollower Open(
        string folder, Uri control, string region, string node, Clock clock, ILogger logger, Action<SocketsHttpHandler>? secure,
        TimeSpan maxRoundTrip)
    {
        Disk.CreateDirectory(folder);
        if (ControlRecovery.MakeCopy(folder, clock) is { } own)
        {
            LogDemoted(logger, control.Authority, own);
        }

        var follower = new LedgerFollower(
            Path.GetFullPath(folder), control, address => new(address, secure, new(maxRoundTrip)), region, node, clock, logger);
        follower._following = Task.Run(follower.RunAsync);
        return follower;
    }

    /// <summary>Returns when there is a state to start from: immediately if an earlier run left a copy, else when the control node has sent one.</summary>
    public Task WaitForStateAsync(CancellationToken cancel) => Secret is not null ? Task.CompletedTask : _isCurrent.Task.WaitAsync(cancel);

    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        CommandReply reply;
        try
        {
            reply = await SendAsync(command, cancel).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException($"the federation's ledger cannot be changed now: {_channel.Explain(e)}", e);
        }

        // When this returns, the image must have the caller's change.
        using var late = new CancellationTokenSource(CommandLimit, _clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await this.UntilAsync(image => image.Version >= reply.State, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new IOException("the change was made, but this node does not receive the ledger's changes at the moment");
        }

        return PeerCodec.ReadReply(reply.Json);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        _channel.Dispose();
        _stop.Dispose();
    }

    /// <summary>What answers the region's other processes; null if this process has no replica of that quorum.</summary>
    internal Func<RaftMessage, CancellationToken, Task<RaftMessage>>? ReplicaOf(Guid quorum) =>
        _replica is { } replica && replica.QuorumId == quorum ? replica.AnswerAsync : null;

    /// <summary>The region's control node, unless it keeps the ledger. It has the id that it would have as the keeper.</summary>
    private IEnumerable<(int Id, string Endpoint)> Relays() => LedgerRelays.Of(_image, RegionNode.KeyOf(_self.Region, _self.Node), [])
        .Where(relay => relay.Value != _channel.Address).Select(relay => (QuorumOptions.IdOf(_self.Region), relay.Value.ToString()));

    private async Task<CommandReply> SendAsync(FederationCommand command, CancellationToken cancel)
    {
        var deadline = _clock.Provider.GetUtcNow().UtcDateTime + _channel.RoundTrip.Extend(CommandLimit);
        return await _channel.Client.ExecuteAsync(PeerCodec.Write(command, _self.Region), deadline: deadline, cancellationToken: cancel)
            .ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(_stop.Token).ConfigureAwait(false);
                Note("the control node ended the stream");
            }
            catch (RpcException e)
            {
                // A node that answers with one of these codes runs, and refuses this process.
                Note(_channel.Explain(e), isSilent: e.StatusCode is not (StatusCode.FailedPrecondition or StatusCode.PermissionDenied or StatusCode.Unimplemented));
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // Try again after every error, for example when the folder cannot be written.
                Note(e.Message);
            }

            await Task.Delay(RetryDelay, _clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task FollowAsync(CancellationToken cancel)
    {
        var request = new FollowRequest { Version = Version, Region = _self.Region, Node = _self.Node };
        if (Secret is { } secret)
        {
            request.Federation = Google.Protobuf.ByteString.CopyFrom(FederationIdentity.Of(secret));
        }

        using var call = _channel.Client.Follow(request, cancellationToken: cancel);
        if (!await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
        {
            return;
        }

        var first = call.ResponseStream.Current;
        if (first.Quorum.IsEmpty)
        {
            throw new InvalidDataException($"the control node {Kernel.Releases.TooOld}");
        }

        _isSilent = false;
        await ObserveAsync(first, call.ResponseStream.MoveNext(cancel)).ConfigureAwait(false);
    }

    /// <summary>Runs a replica until the stream has ended.</summary>
    private async Task ObserveAsync(LedgerBytes first, Task ended)
    {
        var (quorum, node) = (new Guid(first.Quorum.Span), QuorumOptions.IdOf(RegionNode.KeyOf(_self.Region, _self.Node)));
        var name = StoredCopy.NameOf(quorum, node);
        var options = new LedgerOptions
        {
            Folder = Path.Combine(_folder, name), Name = "control ledger", NodeId = node, Forms = false, QuorumId = quorum,
            Raft = Fetches with { Relays = [.. Relays()] },
        };
        using var peers = new OnlyVoter(_channel, _connect, quorum);
        using var replica = Host.Open(options, new FederationLedger(), new ControlCodec(), peers, _clock, _logger);
        var changed = new SemaphoreSlim(1);
        replica.Changed += () => changed.Release();
        _ = replica.Failed.ContinueWith(_ => changed.Release(), TaskScheduler.Default);
        _replica = replica;
        try
        {
            FederationImage? published = null;
            var needed = first.State;
            while (await Task.WhenAny(ended, changed.WaitAsync(CancellationToken.None)).ConfigureAwait(false) != ended)
            {
                if (replica.Failed.IsCompleted)
                {
                    Note((await replica.Failed.ConfigureAwait(false)).Message);
                    break;
                }

                // A replica that is behind would take back changes that this process has served.
                if (replica.Image is var image && image.Version >= needed && !ReferenceEquals(image, published))
                {
                    // This copy may be the only one that has some revocations. So it is replaced only when the ledger has them too.
                    if (published is null && !_image.Generations.IsEmpty && LostChanges.Report(_image, image) is { } lost)
                    {
                        LogReplaced(_logger, _channel.Address.Authority, lost.Changes.Count);
                        needed = Math.Max(image.Version + 1, (await SendAsync(lost, _stop.Token).ConfigureAwait(false)).State);
                        continue;
                    }

                    if (published is null)
                    {
                        StoredCopy.UseReplica(_folder, name);
                    }

                    Publish(published = image, first);
                    replica.UseRelays(Relays());
                }
            }

            await ended.ConfigureAwait(false);
        }
        finally
        {
            _isUpgraded = HasSafeDefaults;
            _replica = null;
        }
    }

    /// <summary>Serves a state that is on disk.</summary>
    private void Publish(FederationImage image, LedgerBytes first)
    {
        // The secret is last: a process that has one starts with its copy.
        Secret ??= FederationSecret.Write(_folder, first.Secret.ToByteArray());
        _image = image;
        if (_trouble is not null)
        {
            _trouble = null;
            LogFollows(_logger, _channel.Address.Authority);
        }

        _isCurrent.TrySetResult();
        Changed?.Invoke();
    }

    /// <summary>Logs why no changes are received, once for each reason and not for each attempt.</summary>
    private void Note(string trouble, bool isSilent = false)
    {
        _isSilent = isSilent;
        if (_trouble != trouble && !_stop.IsCancellationRequested)
        {
            _trouble = trouble;
            LogLost(_logger, trouble);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "this node receives no changes of the federation's ledger; it serves the last known state and retries: {Reason}")]
    private static partial void LogLost(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "this node receives the federation's ledger from {Control}")]
    private static partial void LogFollows(ILogger logger, string control);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Control} keeps the federation's ledger now, and this node follows it. This node's own ledger was moved to {Folder}")]
    private static partial void LogDemoted(ILogger logger, string control, string folder);

    [LoggerMessage(Level = LogLevel.Warning, Message = "the federation's ledger at {Control} lacks changes that this node's copy has. "
        + "It repeats {Count} changes of access, and the other changes are lost")]
    private static partial void LogReplaced(ILogger logger, string control, int count);

    /// <summary>Sends requests to a relay, or to the configured control node, whichever id and address its ledger has for it.</summary>
    private sealed class OnlyVoter(PeerChannel channel, Func<Uri, PeerChannel> connect, Guid quorum) : ILedgerPeers, IDisposable
    {
        private readonly ConcurrentDictionary<Uri, PeerChannel> _relays = new();
        private readonly LedgerStream _stream = new();

        public void Dispose()
        {
            _stream.Close();
            foreach (var relay in _relays.Values)
            {
                relay.Dispose();
            }
        }

        public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
        {
            try
            {
                var to = request.Mode.HasFlag(FetchMode.Relayed) ? _relays.GetOrAdd(new(endpoint), connect) : channel;
                return await _stream.AskAsync(to.Quorum, quorum, request, cancel).ConfigureAwait(false);
            }
            catch (Exception e) when (e is RpcException or InvalidDataException)
            {
                return null;
            }
        }
    }
}
