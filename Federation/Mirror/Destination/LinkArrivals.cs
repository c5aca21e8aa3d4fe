using System.Collections.Immutable;
using Federation.Core.Mirroring;
using Protocol.Contracts.Link;
using Protocol.Wire;

namespace Federation.Mirror.Destination;

/// <summary>Turns the messages of one stream's connections into the machine's inputs, in the right order. Not thread-safe.</summary>
/// <param name="stream">The stream's number.</param>
internal sealed class LinkArrivals(int stream, Action<MirrorInput> post) : IDisposable
{
    private readonly LaneOrder<(SourceMessage Message, PushAssembly Assembly)> _order = new();
    private readonly PushAssembly _main = new();
    private readonly PushAssembly _lanes = new();

    /// <inheritdoc cref="LaneOrder{TMessage}.Position"/>
    public long Position => _order.Position;

    /// <summary>Takes over a message. Throws <see cref="InvalidDataException"/>.</summary>
    public void Add(SourceMessage message, bool isOfLane)
    {
        var bytes = message.Records?.Memory.Length ?? 0;
        if (isOfLane)
        {
            _order.AddLane((message, _lanes), bytes, message.Batches?.Position ?? -1, message.Batches?.After ?? 0);
        }
        else
        {
            _order.AddMain((message, _main), bytes, message.Batches?.After ?? 0);
        }

        while (_order.Take() is var ((next, assembly), isLate))
        {
            if ((next.Batches is null ? Read(next.Other!) : Read(next, assembly, isLate)) is { } input)
            {
                post(input);
            }
        }
    }

    public void Dispose()
    {
        _main.Dispose();
        _lanes.Dispose();
        foreach (var (message, _) in _order.Held)
        {
            message.Records?.Dispose();
        }
    }

    private MirrorInput.BatchesPushed? Read(SourceMessage message, PushAssembly assembly, bool isLate)
    {
        var batches = message.Batches!;
        return assembly.Take(batches, message.Records) is not { } payload ? null : new(
            stream, batches.Handle, (int)batches.Partition, batches.Session, batches.FromOffset, batches.CommittedEnd, batches.LogStart,
            batches.ClockMs, payload)
        {
            IsLate = isLate,
            SchemaCheck = batches.SchemaCheck,
        };
    }

    private MirrorInput? Read(FromSource message)
    {
        switch (message.BodyCase)
        {
            case FromSource.BodyOneofCase.Heartbeat:
                var ends = message.Heartbeat.Ends.Select(e => new SourceEnd(e.Handle, (int)e.Partition, e.CommittedEnd, e.LogStart));
                return new MirrorInput.HeartbeatReceived(stream, message.Heartbeat.ClockMs, [.. ends]);
            case FromSource.BodyOneofCase.Topic:
                var topic = message.Topic;
                if (topic.TopicId.Length != 16)
                {
                    throw new InvalidDataException("a topic id has 16 bytes");
                }

                return new MirrorInput.TopicDescribed(
                    stream, topic.Handle, new Guid(topic.TopicId.Span, bigEndian: true), (int)Math.Min(topic.PartitionCount, int.MaxValue),
                    HomeDefaults.With(topic.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal), topic.Defaults));
            case FromSource.BodyOneofCase.Error:
                var error = message.Error;
                return new MirrorInput.SourceRefused(
                    stream, error.Handle, error.Partition, (ErrorCode)(short)error.Code, error.Text,
                    TimeSpan.FromMilliseconds(Math.Min(error.StalledMs, int.MaxValue)));
            case FromSource.BodyOneofCase.SchemasNeeded:
                var needed = message.SchemasNeeded;
                return new MirrorInput.SchemasNeeded(
                    stream, needed.Log, needed.Check, new(needed.End, needed.Failover, needed.Error.Length > 0 ? needed.Error : null));
            default:
                // For the stream itself. Or a later version's message, which it may send only where leaving it out does no harm.
                return null;
        }
    }
}
