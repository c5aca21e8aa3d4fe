using System.Threading.Channels;
using Federation.Core.Mirroring;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Channels;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Destination;

/// <summary>
/// The destination side of one stream: greets, opens the lanes, passes on what comes, and writes what the machine sends. It ends when one
/// of its connections does, and stays ended.
/// </summary>
internal sealed class LinkStream(int number, LinkChannels channels, LinkMeter meter, Action<MirrorInput> post) : IDisposable
{
    private static readonly Method<FromDestination, SourceMessage> Follow = MethodOf("Follow", FromDestination.Parser);
    private static readonly Method<FromDestination, SourceMessage> Read = MethodOf("Read", FromDestination.Parser);
    private static readonly Method<FromLane, SourceMessage> Carry = MethodOf("Carry", FromLane.Parser);

    private readonly CancellationTokenSource _end = new();
    private readonly Channel<FromDestination> _outgoing = Channel.CreateUnbounded<FromDestination>(new() { SingleReader = true });

    // The reader of a connection also passes its message on, unless another one is doing that.
    private readonly Channel<(SourceMessage Message, bool IsOfLane)> _incoming =
        Channel.CreateUnbounded<(SourceMessage, bool)>(new() { SingleReader = true, AllowSynchronousContinuations = true });

    /// <summary>
    /// Everything that happens to the stream arrives as inputs with its number, beginning with StreamOpened or StreamLost and ending with
    /// StreamLost.
    /// </summary>
    /// <param name="hello">Without the version.</param>
    /// <param name="transactions">The cluster with the mirrors; null for a stream that reads ranges.</param>
    public void Start(Hello hello, TransactionSupport? transactions) => _ = Task.Run(() => RunAsync(hello, transactions));

    /// <summary>Puts a message in line.</summary>
    public void Send(FromDestination message) => _outgoing.Writer.TryWrite(message);

    /// <summary>Ends it without a word.</summary>
    public void Dispose()
    {
        _outgoing.Writer.TryComplete();
        _end.Cancel();
    }

    private static Method<TRequest, SourceMessage> MethodOf<TRequest>(string name, MessageParser<TRequest> parser)
        where TRequest : IMessage<TRequest> => new(
        MethodType.DuplexStreaming,
        "federation.link.v1.Link",
        name,
        Marshallers.Create(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context => parser.ParseFrom(context.PayloadAsReadOnlySequence())),
        Marshallers.Create(
            static (SourceMessage _, SerializationContext _) => throw new NotSupportedException("the destination sends no such message"),
            static context => SourceMessage.Read(context.PayloadAsReadOnlySequence())));

    private async Task RunAsync(Hello hello, TransactionSupport? transactions)
    {
        var reason = "the source ended the stream";
        try
        {
            var hasTransactions = transactions is null || await transactions.AskAsync(_end.Token).ConfigureAwait(false);
            hello.Version = hasTransactions ? Source.LinkService.Version : Source.LinkService.VersionWithoutTransactions;
            var method = transactions is null ? Read : Follow;
            using var call = channels.Main().AsyncDuplexStreamingCall(method, null, new CallOptions(cancellationToken: _end.Token));
            await call.RequestStream.WriteAsync(new() { Hello = hello }, _end.Token).ConfigureAwait(false);
            var isAnswered = await call.ResponseStream.MoveNext(_end.Token).ConfigureAwait(false);
            if (!isAnswered || call.ResponseStream.Current.Other?.Hello is not { } answer)
            {
                throw new InvalidDataException("the source did not greet");
            }

            if (answer.Version < 1 || answer.Version > hello.Version || answer.SourceRegion != hello.SourceRegion)
            {
                throw new InvalidDataException($"the source is {answer.SourceRegion} and speaks version {answer.Version}");
            }

            if (answer.Lanes == 0)
            {
                throw new InvalidDataException($"region {answer.SourceRegion} {Kernel.Releases.TooOld}");
            }

            post(new MirrorInput.StreamOpened(number));
            _ = hasTransactions ? Task.CompletedTask : RenewAsync(transactions!);
            _ = EndWithAsync(WriteAsync(call.RequestStream));
            _ = EndWithAsync(ReadMainAsync(call.ResponseStream));
            await PassOnAsync(answer).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            reason = ServiceChannel.Explain(e, "link", channels.Address);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or OperationCanceledException or InvalidOperationException)
        {
            reason = e.Message;
        }

        await _end.CancelAsync().ConfigureAwait(false);
        _incoming.Writer.TryComplete();
        while (_incoming.Reader.TryRead(out var left))
        {
            left.Message.Records?.Dispose();
        }

        meter.Lost();
        post(new MirrorInput.StreamLost(number, reason));
    }

    /// <summary>Returns or throws when the first connection has ended.</summary>
    private async Task PassOnAsync(Hello answer)
    {
        using var arrivals = new LinkArrivals(number, post);
        var (confirmed, areLanesOpen) = (0L, false);
        while (await _incoming.Reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false))
        {
            while (_incoming.Reader.TryRead(out var next))
            {
                if (next.Message.Other?.OpenLanes is not null && !areLanesOpen)
                {
                    areLanesOpen = true;
                    for (var lane = 0; lane < Math.Min(answer.Lanes, LinkChannels.Lanes); lane++)
                    {
                        _ = EndWithAsync(ReadLaneAsync(new() { StreamId = answer.StreamId, Lane = (uint)lane }));
                    }
                }

                Measure(next.Message);
                arrivals.Add(next.Message, next.IsOfLane);
            }

            if (arrivals.Position > confirmed)
            {
                Send(new() { Receipt = new() { Position = confirmed = arrivals.Position } });
            }
        }
    }

    private void Measure(SourceMessage message)
    {
        if (message.Records is { } records)
        {
            meter.Count(records.Memory.Length, message.WireBytes);
        }
        else if (message.Other?.Probe is { } probe)
        {
            meter.Answered(probe.Ticks);
        }
        else if (meter.NextProbe() is { } ticks)
        {
            Send(new() { Probe = new() { Ticks = ticks } });
        }
    }

    /// <summary>Has the stream replaced as soon as the next one can have a higher version.</summary>
    private async Task RenewAsync(TransactionSupport transactions)
    {
        try
        {
            await transactions.WaitAsync(_end.Token).ConfigureAwait(false);
            post(new MirrorInput.StreamLost(number, "the stream is replaced, because this region's cluster now supports transactions"));
        }
        catch (Exception) when (_end.IsCancellationRequested)
        {
            // The next stream asks again.
        }
    }

    private async Task EndWithAsync(Task connection)
    {
        try
        {
            await connection.ConfigureAwait(false);
            _incoming.Writer.TryComplete();
        }
        catch (Exception e)
        {
            _incoming.Writer.TryComplete(e);
        }
    }

    private async Task WriteAsync(IClientStreamWriter<FromDestination> stream)
    {
        await foreach (var message in _outgoing.Reader.ReadAllAsync(_end.Token).ConfigureAwait(false))
        {
            await stream.WriteAsync(message, _end.Token).ConfigureAwait(false);
        }
    }

    private async Task ReadMainAsync(IAsyncStreamReader<SourceMessage> stream)
    {
        while (await stream.MoveNext(_end.Token).ConfigureAwait(false))
        {
            Arrive(stream.Current, isOfLane: false);
        }
    }

    private async Task ReadLaneAsync(FromLane first)
    {
        using var call = channels.Lane((int)first.Lane).AsyncDuplexStreamingCall(Carry, null, new(cancellationToken: _end.Token));
        await call.RequestStream.WriteAsync(first, _end.Token).ConfigureAwait(false);
        while (await call.ResponseStream.MoveNext(_end.Token).ConfigureAwait(false))
        {
            Arrive(call.ResponseStream.Current, isOfLane: true);
            await call.RequestStream.WriteAsync(new(), _end.Token).ConfigureAwait(false);
        }
    }

    private void Arrive(SourceMessage message, bool isOfLane)
    {
        if (!_incoming.Writer.TryWrite((message, isOfLane)))
        {
            message.Records?.Dispose();
        }
    }
}
