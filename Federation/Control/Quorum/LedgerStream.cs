using System.Buffers;
using Consensus;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

/// <summary>
/// Sends one replica's requests. While the replica catches up, the other node streams the responses to the requests that will follow, so
/// these cost no round trip. HTTP/2's window limits what is under way. An open stream ends with its channel. Thread-safe.
/// </summary>
internal sealed class LedgerStream
{
    private OpenStream? _open;

    public static QuorumMessage Write(ByteString quorum, RaftMessage message)
    {
        var bytes = new ArrayBufferWriter<byte>(256);
        RaftMessageCodec.Write(bytes, message);
        return new() { Quorum = quorum, Message = UnsafeByteOperations.UnsafeWrap(bytes.WrittenMemory), Mode = (uint)message.Mode };
    }

    /// <summary>Throws <see cref="InvalidDataException"/> if the message is damaged.</summary>
    public static RaftMessage Read(QuorumMessage message) =>
        RaftMessageCodec.Read(message.Message.Span) with { Mode = (FetchMode)message.Mode };

    /// <summary>Throws <see cref="RpcException"/>, or <see cref="InvalidDataException"/> if the response cannot be read.</summary>
    public async Task<RaftMessage> AskAsync(
        ControlQuorum.ControlQuorumClient client, Guid quorum, RaftMessage request, CancellationToken cancel)
    {
        var open = request.Mode.HasFlag(FetchMode.Probe) ? null : Interlocked.Exchange(ref _open, null);
        if (open is not null && (open.Client != client || open.Next != Unnumbered(request)))
        {
            open.Call.Dispose();
            open = null;
        }

        var message = Write(ByteString.CopyFrom(quorum.ToByteArray()), request);
        if (!request.Mode.HasFlag(FetchMode.More))
        {
            return Read(await client.AskAsync(message, cancellationToken: cancel).ConfigureAwait(false));
        }

        var call = open?.Call ?? client.CatchUp(message, cancellationToken: CancellationToken.None);
        try
        {
            if (!await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
            {
                throw new InvalidDataException("the stream of the ledger has ended early");
            }

            var response = Read(call.ResponseStream.Current);
            if (request.NextAfter(response) is { } next)
            {
                // Keeps this call, and closes one that a concurrent request has left.
                call = Interlocked.Exchange(ref _open, new(client, call, Unnumbered(next)))?.Call;
            }

            return (request, response) switch
            {
                (RaftMessage.FetchRequest asked, RaftMessage.FetchResponse part) => part with { Number = asked.Number },
                (RaftMessage.FetchSnapshotRequest asked, RaftMessage.FetchSnapshotResponse part) => part with { Number = asked.Number },
                _ => throw new InvalidDataException("the stream of the ledger has a response of another kind"),
            };
        }
        finally
        {
            call?.Dispose();
        }
    }

    /// <summary>Ends the open stream, if there is one.</summary>
    public void Close() => Interlocked.Exchange(ref _open, null)?.Call.Dispose();

    /// <summary>The request without the fields on which the content of its response does not depend.</summary>
    private static RaftMessage Unnumbered(RaftMessage request) => request switch
    {
        RaftMessage.FetchRequest fetch => fetch with { Number = 0, HighWatermark = 0 },
        RaftMessage.FetchSnapshotRequest fetch => fetch with { Number = 0 },
        _ => request,
    };

    /// <param name="Next">The request that the stream's next message answers.</param>
    private sealed record OpenStream(
        ControlQuorum.ControlQuorumClient Client, AsyncServerStreamingCall<QuorumMessage> Call, RaftMessage Next);
}
