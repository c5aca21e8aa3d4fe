using System.Buffers;
using System.Collections.Concurrent;
using Consensus;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>Sends the messages of the metadata quorum over the brokers' Kafka connections.</summary>
internal sealed partial class QuorumPeers(string clusterId, BrokerOptions options, NodeConnections connections) : ILedgerPeers
{
    private readonly ConcurrentDictionary<int, string> _refusals = [];

    /// <summary>The ids of the controllers that this broker was started with, in ascending order.</summary>
    public List<int> Controllers { get; } = [.. options.Controllers.Select(static c => c.NodeId).Order()];

    /// <summary>Why other brokers and this one do not accept each other, for the message of a start that failed; empty if they do.</summary>
    public string Refusals => string.Join(' ', _refusals.ToArray().OrderBy(static one => one.Key).Select(static one => one.Value));

    public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
    {
        var bytes = new ArrayBufferWriter<byte>(256);
        RaftMessageCodec.Write(bytes, request);
        var use = request is RaftMessage.FetchRequest or RaftMessage.FetchSnapshotRequest ? ConnectionUse.Following : ConnectionUse.Voting;
        try
        {
            using var reply = await AskAsync(node, use, bytes.WrittenMemory, cancel).ConfigureAwait(false);
            var error = (ErrorCode)reply.Message.ErrorCode;
            if (error == ErrorCode.None)
            {
                return RaftMessageCodec.Read(reply.Message.Message.Span);
            }

            if (error != ErrorCode.RequestTimedOut)
            {
                NoteRefusal(node, $"Broker {node} refuses this broker: {reply.Message.ErrorMessage ?? error.ToString()}");
            }

            return null;
        }
        catch (Exception e) when (e is IOException or WireFormatException or InvalidDataException or ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Asks a broker whether it has metadata, and whether it refuses this broker. Throws <see cref="IOException"/> if it cannot be reached.</summary>
    public async Task<(bool HasMetadata, string? Refusal)> ProbeAsync(int node, CancellationToken cancel)
    {
        using var reply = await AskAsync(node, ConnectionUse.Voting, default, cancel).ConfigureAwait(false);
        return (reply.Message.HasMetadata, reply.Message.ErrorCode == 0 ? null : reply.Message.ErrorMessage ?? ((ErrorCode)reply.Message.ErrorCode).ToString());
    }

    private async ValueTask<FrameReply<ClusterPeerResponse>> AskAsync(int node, ConnectionUse use, ReadOnlyMemory<byte> message, CancellationToken cancel)
    {
        var request = new ClusterPeerRequest { ClusterId = clusterId, NodeId = node, Message = message, Controllers = Controllers, RegionSlot = options.RegionSlot };
        try
        {
            var reply = await connections.CallAsync<ClusterPeerRequest, ClusterPeerResponse>(node, use, request, 0, cancel).ConfigureAwait(false);
            if (reply.Message.ErrorCode == 0)
            {
                _refusals.TryRemove(node, out _);
            }

            return reply;
        }
        catch (BrokerUnreachableException e)
        {
            if (e.InnerException is IOException handshake)
            {
                // The broker runs, but the TLS handshake failed, for example because of an expired certificate.
                NoteRefusal(node, $"Broker {node}: {handshake.Message.TrimEnd('.')}.");
            }

            throw;
        }
        catch (IOException)
        {
            // With TLS 1.3, this is also how a broker refuses this one's certificate. A broker that stops does the same, so it is not an error for the log.
            _refusals[node] = $"Broker {node} closed the connection without an answer: see its log.";
            throw;
        }
    }

    /// <summary>Logs a reason once, and keeps it until the broker accepts a request.</summary>
    private void NoteRefusal(int node, string refusal)
    {
        if (_refusals.GetValueOrDefault(node) != refusal)
        {
            _refusals[node] = refusal;
            LogRefused(options.Logger, refusal);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Refusal}")]
    private static partial void LogRefused(ILogger logger, string refusal);
}
