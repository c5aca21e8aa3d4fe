using System.Buffers;
using System.IO.Pipelines;
using System.Threading.Channels;
using Hosting;
using Kernel.Machines;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Federation.Standalone.Up;

/// <summary>
/// Delays all bytes of a listener's connections by half a round trip in each direction, for `fed up --distance`. TCP itself sees no
/// distance, so this shows latencies, but not the rates of a real one.
/// </summary>
internal sealed class Distance(TimeSpan roundTrip, Clock clock)
{
    public const int MaxMs = 1_000;

    // Bounds the memory of a connection: a pipe passes on about 64 KiB at a time.
    private const int MaxChunksUnderWay = 256;

    public void Delay(ListenOptions listener) => listener.Use(next => async connection =>
    {
        var (socket, inward, outward) = (connection.Transport, new Pipe(), new Pipe());
        using var ended = new CancellationTokenSource();
        var receiving = CarryAsync(socket.Input, inward.Writer, ended.Token);
        var sending = CarryAsync(outward.Reader, socket.Output, connection.ConnectionClosed);
        connection.Transport = new Duplex(inward.Reader, outward.Writer);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = socket;
            await outward.Writer.CompleteAsync().ConfigureAwait(false);
            await ended.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll((Task[])[receiving, sending]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    });

    private async Task CarryAsync(PipeReader from, PipeWriter to, CancellationToken cancel)
    {
        var underWay = Channel.CreateBounded<(Instant Due, byte[] Bytes)>(MaxChunksUnderWay);
        var reading = ReadAsync(from, underWay.Writer, cancel);
        try
        {
            await foreach (var (due, bytes) in underWay.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                // Timers count whole milliseconds, and may end early.
                while (due - clock.Monotonic is { Ticks: > 0 } rest)
                {
                    var wait = TimeSpan.FromMilliseconds(Math.Ceiling(rest.TotalMilliseconds));
                    await Task.Delay(wait, clock.Provider, cancel).ConfigureAwait(false);
                }

                await to.WriteAsync(bytes, cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            await to.CompleteAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(false);
        }
    }

    private async Task ReadAsync(PipeReader from, ChannelWriter<(Instant, byte[])> underWay, CancellationToken cancel)
    {
        try
        {
            for (var isEnded = false; !isEnded;)
            {
                var read = await from.ReadAsync(cancel).ConfigureAwait(false);
                (var bytes, isEnded) = (read.Buffer.ToArray(), read.IsCompleted);
                from.AdvanceTo(read.Buffer.End);
                await underWay.WriteAsync((clock.Monotonic + (roundTrip / 2), bytes), cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            underWay.Complete();
            await from.CompleteAsync().ConfigureAwait(false);
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
