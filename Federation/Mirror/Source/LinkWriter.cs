using System.Threading.Channels;
using Federation.Core.Links;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Source;

/// <summary>A message that waits for its connection.</summary>
/// <param name="Owner">Has the memory of the message's records. It is disposed once the message has been written or dropped.</param>
/// <param name="Tenant">Whose records the message has; null if it has none.</param>
/// <param name="IsCompressible">Whether to try to compress the records.</param>
internal readonly record struct Outgoing(FromSource Message, IDisposable? Owner = null, string? Tenant = null, bool IsCompressible = false);

/// <summary>Writes messages to one connection of a stream, in order. Compresses their records, and counts the bytes. Thread-safe.</summary>
/// <param name="compressors">Limits how many writers compress at once; null: this one never waits.</param>
internal sealed class LinkWriter(MirrorOptions options, SemaphoreSlim? compressors = null) : IDisposable
{
    private const int MaxRememberedTopics = 10_000;

    // Records are limited by credits. Other messages would pile up for ever behind a destination that does not read.
    private static readonly TimeSpan WriteLimit = TimeSpan.FromMinutes(1);

    // What is already in line goes out with what is behind it: one write to the socket for many small pushes.
    private static readonly WriteOptions Gathered = new(WriteFlags.BufferHint);

    private readonly Channel<Outgoing> _outgoing = Channel.CreateUnbounded<Outgoing>();
    private readonly Dictionary<uint, LinkCompression> _topics = [];

    public void Send(Outgoing message)
    {
        if (!_outgoing.Writer.TryWrite(message))
        {
            message.Owner?.Dispose();
        }
    }

    /// <summary>Writes until the connection fails or this is cancelled or disposed. Call it once.</summary>
    public async Task RunAsync(IServerStreamWriter<FromSource> stream, CancellationToken cancel)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            await foreach (var next in _outgoing.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                using var owner = next.Owner;
                using var packed = next.IsCompressible ? await CompressAsync(next.Message.Batches, cancel).ConfigureAwait(false) : null;
                stream.WriteOptions = _outgoing.Reader.TryPeek(out _) ? Gathered : WriteOptions.Default;
                var writing = stream.WriteAsync(next.Message, late.Token);
                if (!writing.IsCompleted)
                {
                    late.CancelAfter(WriteLimit);
                    await writing.ConfigureAwait(false);
                    late.CancelAfter(Timeout.InfiniteTimeSpan);
                }

                await writing.ConfigureAwait(false);
                if (next.Tenant is { } tenant)
                {
                    options.CountLinkBytes?.Invoke(tenant, next.Message.Batches.Records.Length);
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or InvalidOperationException or RpcException)
        {
            // The connection is gone, and the caller ends the stream.
        }
    }

    public void Dispose()
    {
        _outgoing.Writer.TryComplete();
        while (_outgoing.Reader.TryRead(out var left))
        {
            left.Owner?.Dispose();
        }
    }

    private async ValueTask<RentedMemory> CompressAsync(Batches batches, CancellationToken cancel)
    {
        if (compressors is null)
        {
            return Compress(batches);
        }

        await compressors.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            // Work that already waits for a thread of the pool goes first.
            await Task.Yield();
            return Compress(batches);
        }
        finally
        {
            compressors.Release();
        }
    }

    /// <summary>Replaces the message's records if they shrink. Returns their memory.</summary>
    private RentedMemory Compress(Batches batches)
    {
        if (!_topics.TryGetValue(batches.Handle, out var compression))
        {
            if (_topics.Count == MaxRememberedTopics)
            {
                _topics.Clear();
            }

            _topics[batches.Handle] = compression = new();
        }

        var packed = new RentedMemory(batches.Records.Length);
        if (compression.Compress(batches.Records.Span, packed.Memory.Span) is { } length)
        {
            (batches.PlainBytes, batches.Records) =
                ((uint)batches.Records.Length, UnsafeByteOperations.UnsafeWrap(packed.Memory[..length]));
        }

        return packed;
    }
}
