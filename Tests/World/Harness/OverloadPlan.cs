using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.World.Harness;

/// <summary>
/// How much a tenant tries in an <see cref="Overload"/>, and its large requests. They are built in advance, because that takes seconds of processor time. In
/// production, clients do it on their own machines.
/// </summary>
/// <param name="connections">How many idle connections it opens, and how many members its group gets.</param>
/// <param name="names">The topics in each of its Metadata requests.</param>
/// <param name="megabytesPerBatch">The size of its batches before compression. Gateways decompress up to 128 MB.</param>
/// <param name="frames">How many frames of 100 MB it begins.</param>
internal sealed class OverloadPlan(int connections, int names = 100_000, int megabytesPerBatch = 100, int frames = 20)
{
    /// <summary>The correlation id in <see cref="MetadataFrame"/>.</summary>
    public const int CorrelationId = 1000;

    /// <summary>The version of the request in <see cref="MetadataFrame"/>.</summary>
    public const short MetadataVersion = 9;

    public int Connections => connections;

    public int Names { get; } = names;

    public int MegabytesPerBatch { get; } = megabytesPerBatch;

    public int Frames => frames;

    /// <summary>A Metadata request, with its length, for the topics n1, n2 and so on.</summary>
    public byte[] MetadataFrame { get; } = AskFor(names);

    /// <summary>A batch that has only a few kilobytes because it is compressed.</summary>
    public byte[] Batch { get; } = Compress(megabytesPerBatch);

    private static byte[] AskFor(int names)
    {
        var topics = Enumerable.Range(1, names).Select(static i => new MetadataRequest.MetadataRequestTopic { Name = $"n{i}" });
        var request = new MetadataRequest { AllowAutoTopicCreation = false, Topics = [.. topics] };
        using var frame = FrameClient.WriteRequest(request, ApiKey.Metadata, MetadataVersion, CorrelationId, "test");
        return frame.ToArray();
    }

    private static byte[] Compress(int megabytes)
    {
        var zeros = new byte[1_000_000];
        var batch = new RecordBatchBuilder(CompressionType.Zstd);
        for (var i = 0; i < megabytes; i++)
        {
            batch.Append(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(), NullableBytes.Null, zeros);
        }

        return batch.Build();
    }
}
