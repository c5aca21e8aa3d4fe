using System.Buffers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Protocol.Contracts.Peers;

namespace Federation.Control.Peers;

/// <summary>
/// Lets a single control node ask the other control nodes for their copies of the ledger, before it decides anything. If one of them
/// continues its own, this node has started with a backup or an old disk.
/// </summary>
internal static class NewerCopies
{
    private const int PartBytes = 1024 * 1024;

    /// <summary>The control node's region waits meanwhile. A node that answers later reports its <see cref="LostChanges"/>.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The newest copy that continues a ledger; null if no node that answers has one.</summary>
    /// <param name="self">This process's key among the ledger's nodes.</param>
    public static async Task<FederationImage?> FindAsync(
        FederationImage ledger, byte[] secret, string self, Func<Uri, PeerChannel> connect, Clock clock, CancellationToken cancel)
    {
        var stamp = LedgerHistory.Of(ledger).Last();
        var request = new CopyRequest
        {
            Federation = ByteString.CopyFrom(FederationIdentity.Of(secret)),
            Generation = ByteString.CopyFrom(stamp.Generation.ToByteArray()),
            Version = stamp.Version,
        };
        var addresses = ledger.Nodes.Values.Where(node => node.Key != self)
            .Select(static node => Uri.TryCreate(node.Addresses.GetValueOrDefault("peers"), UriKind.Absolute, out var url) ? url : null);
        var copies = await Task.WhenAll(addresses.OfType<Uri>().Distinct().Select(AskAsync)).ConfigureAwait(false);
        cancel.ThrowIfCancellationRequested();
        return copies.OfType<FederationImage>().MaxBy(static copy => copy.Version);

        async Task<FederationImage?> AskAsync(Uri address)
        {
            using var channel = connect(address);
            using var late = new CancellationTokenSource(channel.RoundTrip.Extend(AnswerTimeout), clock.Provider);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
            using var call = channel.Client.ReadCopy(request, cancellationToken: both.Token);
            var json = new ArrayBufferWriter<byte>();
            try
            {
                while (await call.ResponseStream.MoveNext(both.Token).ConfigureAwait(false))
                {
                    late.CancelAfter(TransferTimeout);
                    json.Write(call.ResponseStream.Current.Json.Span);
                }

                return json.WrittenCount == 0 ? null : new ControlCodec().ReadImage(json.WrittenSpan);
            }
            catch (Exception e) when (e is RpcException or InvalidDataException or OperationCanceledException)
            {
                return null;
            }
        }
    }

    /// <summary>Sends this process's copy if it continues the ledger of the node that asks.</summary>
    public static async Task AnswerAsync(
        CopyRequest request, FederationImage copy, ReadOnlyMemory<byte> secret, IServerStreamWriter<GroupsPart> to,
        CancellationToken cancel)
    {
        // Without a generation, the copy cannot show that it has the same history, and processes of release d0d43aa may still run.
        if (secret.IsEmpty || !request.Federation.Span.SequenceEqual(FederationIdentity.Of(secret.Span)) || request.Generation.Length != 16
            || copy.Generations.IsEmpty || copy.Version <= request.Version
            || !LedgerHistory.Of(copy).Includes(new(new Guid(request.Generation.Span), request.Version)))
        {
            return;
        }

        // Encoding a large ledger takes longer than the other node waits for the first part.
        await to.WriteAsync(new(), cancel).ConfigureAwait(false);
        var json = new ArrayBufferWriter<byte>();
        new ControlCodec().WriteImage(json, copy);
        for (var at = 0; at < json.WrittenCount; at += PartBytes)
        {
            var part = json.WrittenMemory.Slice(at, Math.Min(PartBytes, json.WrittenCount - at));
            await to.WriteAsync(new() { Json = UnsafeByteOperations.UnsafeWrap(part) }, cancel).ConfigureAwait(false);
        }
    }
}
