using System.Buffers;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Peers;

namespace Federation.Control.Peers;

/// <summary>
/// For rolling upgrades from version 0.2.0, in which a single control node has no observers. It streams the ledger's state as the bytes of a <see cref="ControlLog"/>.
/// </summary>
internal static class StateStream
{
    private const int MaxPartBytes = 2 * 1024 * 1024;

    /// <summary>Sends the whole state now and after each change, until the caller cancels.</summary>
    public static async Task WriteAsync(IFederationView ledger, IServerStreamWriter<LedgerBytes> stream, CancellationToken cancel)
    {
        while (true)
        {
            var sent = ledger.Image;
            var log = ControlLog.Encode([ControlEntry.Encode(sent)]);
            for (var at = 0; at < log.Length; at += MaxPartBytes)
            {
                var part = log.AsMemory(at, Math.Min(MaxPartBytes, log.Length - at));
                await stream.WriteAsync(new() { Offset = at, Entries = UnsafeByteOperations.UnsafeWrap(part) }, cancel).ConfigureAwait(false);
            }

            await ledger.UntilAsync(image => !ReferenceEquals(image, sent), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Passes each state to the callback, until the stream ends. Throws <see cref="InvalidDataException"/> for bytes that it cannot read.</summary>
    public static async Task ReadAsync(IAsyncStreamReader<LedgerBytes> stream, Action<FederationImage> onState, CancellationToken cancel)
    {
        var (ledger, received, next) = (new FederationLedger(), new ArrayBufferWriter<byte>(), 0L);
        while (await stream.MoveNext(cancel).ConfigureAwait(false))
        {
            var message = stream.Current;
            if (message.Offset == 0)
            {
                (ledger, received) = (new(), new());
            }
            else if (message.Offset != next)
            {
                throw new InvalidDataException($"the ledger's log continues at {message.Offset}, but {next} is expected");
            }

            next = message.Offset + message.Entries.Length;
            received.Write(message.Entries.Span);
            var (entries, length) = ControlLog.Split(received.WrittenMemory);
            if (length > 0)
            {
                foreach (var entry in entries)
                {
                    ControlEntry.Apply(ledger, entry.Span);
                }

                var rest = received.WrittenMemory[length..];
                received = new();
                received.Write(rest.Span);
                onState(ledger.Image);
            }
        }
    }
}
