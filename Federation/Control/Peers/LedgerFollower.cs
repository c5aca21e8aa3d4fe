using System.Buffers;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Grpc.Core;
using Hosting;
using Hosting.Durability;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Peers;

namespace Federation.Control.Peers;

/// <summary>
/// This process's copy of a ledger that another machine keeps. It receives the ledger's log as a stream and writes it to disk, so the process can start and
/// serve while the control node is unreachable. It forwards commands to the control node. At any time, <see cref="Image"/> is a state that the ledger had.
/// </summary>
public sealed partial class LedgerFollower : IControlLedger, IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CommandLimit = TimeSpan.FromSeconds(10);
    private readonly string _folder;
    private readonly PeerChannel _channel;
    private readonly (string Region, string Node) _self;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly ControlLog _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _isCurrent = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FederationLedger _ledger = new();
    private volatile FederationImage _image;

    // The image has all records before this offset of the log. The log is written before the image changes, so the log's end may be higher.
    private long _imageEnd;

    // Where the entries that are being applied and written begin. If that failed, the next attempt begins there too.
    private long _newest = -1;

    // Bytes of entries that are not complete yet, and the offset of the next ones.
    private ArrayBufferWriter<byte> _received = new();
    private long _next;
    private bool _isReplacing;
    private volatile string? _trouble;
    private volatile bool _isSilent;
    private volatile bool _hasLinkProofs = true;
    private volatile bool _hasApiProofs;
    private Task _following = Task.CompletedTask;

    private LedgerFollower(string folder, PeerChannel channel, string region, string node, Clock clock, ILogger logger)
    {
        _folder = folder;
        _channel = channel;
        _self = (region, node);
        _clock = clock;
        _logger = logger;
        _log = ControlLog.Open(Path.Combine(folder, ControlLog.Name), entry => ControlEntry.Apply(_ledger, entry.Span));
        (_image, _imageEnd) = (_ledger.Image, _log.End);
        Secret = FederationSecret.Read(folder);
    }

    public event Action? Changed;

    public FederationImage Image => _image;

    /// <summary>The federation's secret; null until the control node sent it for the first time.</summary>
    public byte[]? Secret { get; private set; }

    /// <summary>Why this process receives no changes of the ledger at present; null while it receives them.</summary>
    public string? Trouble => _trouble;

    /// <summary>The address of the control node while it does not answer, so that the ledger cannot be changed; null while it answers.</summary>
    public string? SilentNode => _trouble is not null && _isSilent ? _channel.Address.Authority : null;

    /// <inheritdoc/>
    /// <remarks>The control node that keeps the ledger is upgraded last. True until it has answered.</remarks>
    public bool HasLinkProofs => _hasLinkProofs;

    /// <inheritdoc/>
    /// <remarks>False until the control node has answered: during an upgrade, a restarted broker must get its lease although that node cannot be reached.</remarks>
    public bool HasApiProofs => _hasApiProofs;

    /// <summary>Opens the copy in a folder, which may be empty, and begins to follow. Throws <see cref="InvalidDataException"/> when the copy is damaged.</summary>
    /// <param name="control">The control node that keeps the ledger.</param>
    /// <param name="region">The process's region, for the control node's log.</param>
    public static LedgerFollower Open(string folder, Uri control, string region, string node, Clock clock, ILogger logger, Action<SocketsHttpHandler>? secure = null)
    {
        Disk.CreateDirectory(folder);
        if (ControlRecovery.MakeCopy(folder, clock) is { } own)
        {
            LogDemoted(logger, control.Authority, own);
        }

        var follower = new LedgerFollower(Path.GetFullPath(folder), new PeerChannel(control, secure), region, node, clock, logger);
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
            var deadline = _clock.Provider.GetUtcNow().UtcDateTime + CommandLimit;
            reply = await _channel.Client.ExecuteAsync(PeerCodec.Write(command, _self.Region), deadline: deadline, cancellationToken: cancel).ConfigureAwait(false);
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
            await this.UntilAsync(image => reply.State > 0 ? image.Version >= reply.State : Volatile.Read(ref _imageEnd) >= reply.Length, both.Token).ConfigureAwait(false);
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
        _log.Dispose();
        _stop.Dispose();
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
        var request = new FollowRequest { Version = LedgerFeed.Images, Region = _self.Region, Node = _self.Node, Length = _log.End, Crc = _log.Checksum() };
        (_received, _next, _isReplacing) = (new ArrayBufferWriter<byte>(), _log.End, false);
        if (Secret is { } secret)
        {
            request.Federation = Google.Protobuf.ByteString.CopyFrom(FederationIdentity.Of(secret));
        }

        using var call = _channel.Client.Follow(request, cancellationToken: cancel);
        var isFirst = true;
        while (await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
        {
            var message = call.ResponseStream.Current;
            Take(message);
            if (isFirst)
            {
                isFirst = false;
                (_hasLinkProofs, _hasApiProofs) = (message.LinkProofs, message.ApiProofs);
                Secret ??= FederationSecret.Write(_folder, message.Secret.ToByteArray());
            }

            // If the last attempt failed because of an entry, the next message has that entry again.
            if (_trouble is not null && _newest != _log.End)
            {
                _trouble = null;
                LogFollows(_logger, _channel.Address.Authority);
            }

            // The first message only has the offset where the log continues. The copy is complete enough once it has entries, because every ledger has an entry
            // for its own region.
            if (_log.End > 0)
            {
                _isCurrent.TrySetResult();
            }
        }
    }

    private void Take(LedgerBytes message)
    {
        if (message.Offset == 0)
        {
            // The copy stays in use until the first entries are complete. Usually the first entry is the whole state.
            (_received, _next, _isReplacing) = (new ArrayBufferWriter<byte>(), 0, _log.End > 0);
        }

        if (message.Offset != _next)
        {
            throw new InvalidDataException($"the ledger's log continues at {message.Offset}, but {_next} is expected");
        }

        _received.Write(message.Entries.Span);
        _next += message.Entries.Length;
        var (entries, length) = ControlLog.Split(_received.WrittenMemory);
        if (length == 0)
        {
            return;
        }

        _newest = _log.End;

        // Apply before writing: if a newer control node wrote an entry that this version cannot read, this node must still be able to restart.
        var ledger = new FederationLedger();
        ledger.Return(_isReplacing ? FederationImage.Empty : _ledger.Image);
        foreach (var entry in entries)
        {
            ControlEntry.Apply(ledger, entry.Span);
        }

        var bytes = _received.WrittenSpan[..length].ToArray();
        if (_isReplacing)
        {
            if (ledger.Image.Version < _image.Version)
            {
                LogReplaced(_logger, _channel.Address.Authority);
            }

            _log.Replace(bytes);
            _isReplacing = false;
        }
        else
        {
            _log.Append(bytes);
        }

        var rest = _received.WrittenSpan[length..].ToArray();
        _received = new();
        _received.Write(rest);
        _ledger = ledger;
        _image = ledger.Image;
        Volatile.Write(ref _imageEnd, _log.End);
        _newest = -1;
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

    [LoggerMessage(Level = LogLevel.Warning, Message = "this node's copy of the federation's ledger differs from the ledger at {Control} and is replaced")]
    private static partial void LogReplaced(ILogger logger, string control);
}
