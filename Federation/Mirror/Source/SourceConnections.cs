using Federation.Core.Mirroring;
using Google.Protobuf;
using Grpc.Core;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Source;

/// <summary>
/// The connections on which one stream sends: the main one, and its lanes. One TCP connection carries only its buffer in each round trip,
/// and little when packets are lost. So large pushes are spread over the lanes, which the destination opens when they are first needed.
/// Thread-safe.
/// </summary>
/// <param name="agreed">The source's greeting.</param>
internal sealed class SourceConnections(MirrorOptions options, Hello agreed) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly LinkWriter _main = new(options);
    private readonly Lane[] _lanes = LanesOf(options, (int)agreed.Lanes);
    private long _mainMessages;
    private bool _areLanesAsked;

    /// <summary>The destination names it when it opens a lane.</summary>
    public ByteString StreamId => agreed.StreamId;

    /// <summary>Sends a message without records.</summary>
    public void Send(FromSource message) => SendOnMain(new(message));

    /// <summary>Sends batches, and releases their payload afterwards.</summary>
    public void Push(SourceEffect.SendBatches push)
    {
        var pieces = PushSplit.Cut(push.Payload.Bytes, push.FromOffset).ToList();
        var (owner, from, position) = (new SharedReply(push.Payload, pieces.Count), push.FromOffset, push.LanePosition);
        foreach (var piece in pieces)
        {
            var batches = new Batches
            {
                Handle = push.Handle,
                Partition = (uint)push.Partition,
                Session = push.Session,
                FromOffset = from,
                CommittedEnd = push.CommittedEnd,
                LogStart = push.LogStart,
                ClockMs = options.Clock.WallMs,
                Continues = piece.Continues,
                SchemaCheck = push.SchemaCheck,

                // Copied when the message is written, before the payload is released.
                Records = UnsafeByteOperations.UnsafeWrap(piece.Bytes),
            };
            var message = new Outgoing(new() { Batches = batches }, owner, push.Tenant, agreed.Compresses && !piece.IsCompressed);
            if (position is { } at)
            {
                batches.Position = at;
                SendOnLane(message);
            }
            else
            {
                batches.After = push.AfterLanes;
                SendOnMain(message);
            }

            (from, position) = (piece.NextOffset, position + piece.Bytes.Length);
        }
    }

    /// <inheritdoc cref="LinkWriter.RunAsync"/>
    public Task RunMainAsync(IServerStreamWriter<FromSource> outgoing, CancellationToken cancel) => _main.RunAsync(outgoing, cancel);

    /// <summary>Serves a lane until it fails or is cancelled. Its first message has been read.</summary>
    public async Task RunLaneAsync(
        IAsyncStreamReader<FromLane> incoming, IServerStreamWriter<FromSource> outgoing, CancellationToken cancel)
    {
        var lane = Take(incoming.Current.Lane);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        Task[] both = [lane.Writer.RunAsync(outgoing, end.Token), ReadReceiptsAsync(lane, incoming, end.Token)];
        await Task.WhenAny(both).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(both).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        _main.Dispose();
        Array.ForEach(_lanes, static lane => lane.Writer.Dispose());
    }

    /// <summary>If all lanes compressed at once, they would take all threads of the pool, and current records would wait.</summary>
    private static Lane[] LanesOf(MirrorOptions options, int count)
    {
        var compressors = new SemaphoreSlim(Math.Max(1, Environment.ProcessorCount / 2));
        return [.. Enumerable.Range(0, count).Select(_ => new Lane(new(options, compressors)))];
    }

    private Lane Take(uint index)
    {
        lock (_gate)
        {
            if (index >= _lanes.Length || _lanes[index].IsOpen)
            {
                throw new RpcException(new(StatusCode.InvalidArgument, $"the stream has no free lane {index}"));
            }

            _lanes[index].IsOpen = true;
            return _lanes[index];
        }
    }

    private void SendOnMain(Outgoing message)
    {
        lock (_gate)
        {
            _mainMessages++;
            _main.Send(message);
        }
    }

    /// <summary>Takes the lane with the fewest bytes under way, so that a slow one gets less.</summary>
    private void SendOnLane(Outgoing message)
    {
        lock (_gate)
        {
            if (!_areLanesAsked)
            {
                _areLanesAsked = true;
                Send(new() { OpenLanes = new() });
            }

            var (lane, bytes) = (_lanes.MinBy(static lane => lane.Bytes)!, message.Message.Batches.Records.Length);
            message.Message.Batches.After = _mainMessages;
            lane.Messages.Enqueue(bytes);
            lane.Bytes += bytes;
            lane.Writer.Send(message);
        }
    }

    private async Task ReadReceiptsAsync(Lane lane, IAsyncStreamReader<FromLane> incoming, CancellationToken cancel)
    {
        while (await incoming.MoveNext(cancel).ConfigureAwait(false))
        {
            lock (_gate)
            {
                lane.Bytes -= lane.Messages.TryDequeue(out var bytes) ? bytes : 0;
            }
        }
    }

    private sealed class Lane(LinkWriter writer)
    {
        public LinkWriter Writer => writer;

        public bool IsOpen { get; set; }

        /// <summary>The sizes of the messages that the destination has not confirmed.</summary>
        public Queue<int> Messages { get; } = new();

        /// <summary>Their sum.</summary>
        public long Bytes { get; set; }
    }
}
