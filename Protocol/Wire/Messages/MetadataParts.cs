using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>
/// Handles a Metadata request with many topics as several small requests, and puts their answers together. If 100,000 topics were decoded at once, the garbage collector
/// would stop the process again and again to move their objects. Pure; used by one thread at a time. Dispose it after <see cref="Write"/>.
/// </summary>
/// <param name="version">The version of the request and its answer.</param>
public sealed class MetadataParts(short version) : IDisposable
{
    /// <summary>The most topics in one part.</summary>
    public const int MaxTopics = 250;

    private readonly FrameWriter _topics = new();
    private MetadataResponse? _whole;
    private int _count;

    /// <summary>The answer to the whole request without its topics. There must be at least one part.</summary>
    public MetadataResponse Whole => _whole ?? throw new InvalidOperationException("there is no part yet");

    /// <summary>Splits a request's body. Returns the bodies of the parts; only the body itself if it has few topics, or asks for all. Throws <see cref="WireFormatException"/>.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Split(ReadOnlyMemory<byte> body, short version)
    {
        var isFlexible = MetadataRequest.FlexibleVersions.Contains(version);
        var reader = new WireReader(body);
        var count = reader.ReadArrayLength(isFlexible);
        if (count <= MaxTopics)
        {
            return [body];
        }

        List<(int Count, int Start, int End)> parts = [];
        for (var left = count; left > 0; left -= MaxTopics)
        {
            var start = reader.Position;
            var topics = Math.Min(left, MaxTopics);
            for (var i = 0; i < topics; i++)
            {
                SkipTopic(ref reader, version, isFlexible);
            }

            parts.Add((topics, start, reader.Position));
        }

        // Behind the topics there are only AllowAutoTopicCreation, IncludeClusterAuthorizedOperations, IncludeTopicAuthorizedOperations and the tagged fields. The parts do
        // not get tagged fields: none applies to named topics, and many copies of long ones would need too much memory.
        var settings = reader.Position;
        reader.Skip((version >= 4 ? 1 : 0) + (version is >= 8 and <= 10 ? 1 : 0) + (version >= 8 ? 1 : 0));
        var end = reader.Position;
        return parts.ConvertAll<ReadOnlyMemory<byte>>(part =>
        {
            using var writer = new FrameWriter();
            writer.WriteArrayLength(part.Count, isFlexible);
            writer.WriteRaw(body.Span[part.Start..part.End]);
            writer.WriteRaw(body.Span[settings..end]);
            if (isFlexible)
            {
                writer.WriteVarUInt(0);
            }

            return writer.ToArray();
        });
    }

    /// <summary>Adds the answer to one part. Takes it over.</summary>
    public void Add(MetadataResponse part)
    {
        foreach (var topic in part.Topics)
        {
            topic.Write(_topics, version);
        }

        _count += part.Topics.Count;
        part.Topics = [];
        if (_whole is null)
        {
            _whole = part;
            return;
        }

        // A broker may have joined or left between the parts. Each topic's leader must be in the list.
        var known = _whole.Brokers.ConvertAll(static broker => broker.NodeId);
        _whole.Brokers.AddRange(part.Brokers.Where(broker => !known.Contains(broker.NodeId)));
        _whole.ThrottleTimeMs = Math.Max(_whole.ThrottleTimeMs, part.ThrottleTimeMs);
        _whole.ErrorCode = _whole.ErrorCode == 0 ? part.ErrorCode : _whole.ErrorCode;
    }

    /// <summary>Writes <see cref="Whole"/> with the topics of all parts.</summary>
    public void Write(FrameWriter writer)
    {
        using var others = new FrameWriter();
        Whole.Write(others, version);
        var bytes = others.Buffer.Span;

        // Behind the empty list of topics there are only these fields: ClusterAuthorizedOperations, ErrorCode and the tagged fields.
        var isFlexible = MetadataResponse.FlexibleVersions.Contains(version);
        var behind = (version is >= 8 and <= 10 ? 4 : 0) + (version >= 13 ? 2 : 0) + (isFlexible ? 1 : 0);
        var emptyList = isFlexible ? 1 : 4;
        writer.WriteRaw(bytes[..^(emptyList + behind)]);
        writer.WriteArrayLength(_count, isFlexible);
        writer.WriteRaw(_topics.Buffer.Span);
        writer.WriteRaw(bytes[^behind..]);
    }

    public void Dispose() => _topics.Dispose();

    private static void SkipTopic(ref WireReader reader, short version, bool isFlexible)
    {
        const int idBytes = 16;
        if (version >= 10)
        {
            reader.Skip(idBytes);
        }

        var length = isFlexible ? (long)reader.ReadVarUInt() - 1 : reader.ReadInt16();
        reader.Skip(Math.Max(0, length));
        if (isFlexible)
        {
            reader.SkipTaggedFields();
        }
    }
}
