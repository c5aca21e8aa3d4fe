using System.Collections.Concurrent;
using Consensus;
using Federation.Control.Peers;
using Grpc.Core;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

/// <summary>Sends the messages of the control quorum over gRPC. Uses the configured address of a node, else the one in the ledger. Thread-safe.</summary>
internal sealed partial class QuorumPeers : ILedgerPeers, IDisposable
{
    private readonly Dictionary<int, Uri> _configured;
    private readonly ConcurrentDictionary<Uri, PeerChannel> _channels = new();
    private readonly LedgerStream _stream = new();
    private readonly Func<Uri, PeerChannel> _connect;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Guid> _quorum = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string? _lastRefusal;

    public QuorumPeers(QuorumOptions options, ILogger logger)
    {
        _configured = options.Voters.ToDictionary(static v => QuorumOptions.IdOf(v.Key), static v => v.Value);
        (_connect, _logger) = (address => new(address, options.Secure, new(options.MaxRoundTrip)), logger);
    }

    /// <summary>Why another control node last refused this one; null when none does.</summary>
    public string? LastRefusal => Volatile.Read(ref _lastRefusal);

    /// <summary>Sets the quorum that this node belongs to. A replica sends its first requests while it is opened, and these wait for this call.</summary>
    public void SetQuorum(Guid quorum) => _quorum.TrySetResult(quorum);

    public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
    {
        if (ClientOf(node, endpoint) is not { } client)
        {
            return null;
        }

        var quorum = await _quorum.Task.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            var response = await _stream.AskAsync(client, quorum, request, cancel).ConfigureAwait(false);
            Interlocked.Exchange(ref _lastRefusal, null);
            return response;
        }
        catch (RpcException) when (request.Mode.HasFlag(FetchMode.Relayed))
        {
            // The relay may be the one with an old ledger. Only the refusals of other nodes count.
            return null;
        }
        catch (RpcException e)
        {
            if (e.StatusCode == StatusCode.PermissionDenied && Interlocked.Exchange(ref _lastRefusal, e.Status.Detail) != e.Status.Detail)
            {
                LogRefused(_logger, e.Status.Detail);
            }

            return null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>A client for a node; null when its address is unknown.</summary>
    public ControlQuorum.ControlQuorumClient? ClientOf(int node, string endpoint) =>
        _configured.TryGetValue(node, out var address) || Uri.TryCreate(endpoint, UriKind.Absolute, out address) ? ClientOf(address) : null;

    public ControlQuorum.ControlQuorumClient ClientOf(Uri address) => _channels.GetOrAdd(address, _connect).Quorum;

    public void Dispose()
    {
        foreach (var channel in _channels.Values)
        {
            channel.Dispose();
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "another control node refuses this one: {Refusal}")]
    private static partial void LogRefused(ILogger logger, string refusal);
}
