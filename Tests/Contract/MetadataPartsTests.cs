using Kernel.Machines;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.Contract;

/// <summary>A Metadata request that is handled in parts gives the same answer as if it was handled at once, in each version.</summary>
public class MetadataPartsTests
{
    public static TheoryData<short> Versions => [.. Enumerable.Range(MetadataRequest.Versions.Min, MetadataRequest.Versions.Max + 1).Select(static version => (short)version)];

    [Theory]
    [MemberData(nameof(Versions))]
    public void The_parts_have_the_topics_and_settings_of_the_whole_request(short version)
    {
        const int topics = (2 * MetadataParts.MaxTopics) + 1;
        var chance = new Prng((ulong)version + 1);
        var request = new MetadataRequest();
        RandomMessage.Fill(request, chance);
        request.TopicPrefix = null;
        request.Topics = [.. Enumerable.Range(0, topics).Select(i => new MetadataRequest.MetadataRequestTopic { Name = new string('x', i % 300) + i, TopicId = new Guid(i, 0, 0, new byte[8]) })];
        var body = Bytes(request, version);
        var parts = MetadataParts.Split(body, version).Select(part => Read<MetadataRequest>(part, version)).ToList();
        Assert.Equal([MetadataParts.MaxTopics, MetadataParts.MaxTopics, 1], parts.Select(static part => part.Topics!.Count));

        // Together, they are the request again.
        request.Topics = [.. parts.SelectMany(static part => part.Topics!)];
        Assert.Equal(body, Bytes(request, version));
        Assert.All(parts, part =>
        {
            part.Topics = request.Topics;
            Assert.Equal(body, Bytes(part, version));
        });
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public void Short_requests_and_those_for_all_topics_are_not_split(short version)
    {
        var some = Bytes(new MetadataRequest { Topics = [new() { Name = "t" }] }, version);
        Assert.Equal(some, Assert.Single(MetadataParts.Split(some, version)));
        var all = Bytes(new MetadataRequest { Topics = version == 0 ? [] : null }, version);
        Assert.Equal(all, Assert.Single(MetadataParts.Split(all, version)));
    }

    /// <summary>A request of 100 MB could need many gigabytes otherwise.</summary>
    [Fact]
    public void Unknown_fields_are_not_copied_to_each_part()
    {
        var body = Bytes(new MetadataRequest { Topics = [.. Enumerable.Range(0, 1500).Select(static i => new MetadataRequest.MetadataRequestTopic { Name = $"n{i}" })] }, 12);
        using var longer = new FrameWriter();
        longer.WriteRaw(body.AsSpan(0, body.Length - 1));
        longer.WriteVarUInt(1);
        longer.WriteVarUInt(99);
        longer.WriteVarUInt(100_000);
        longer.WriteRaw(new byte[100_000]);
        Assert.Equal(
            MetadataParts.Split(body, 12).Select(static part => part.ToArray()),
            MetadataParts.Split(longer.ToArray(), 12).Select(static part => part.ToArray()));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public void The_answers_together_are_the_answer_to_the_whole_request(short version)
    {
        var chance = new Prng((ulong)version + 1);
        for (var run = 0; run < 50; run++)
        {
            var whole = new MetadataResponse();
            RandomMessage.Fill(whole, chance);
            whole.Topics = [.. Enumerable.Range(0, 1 + chance.Next(200)).Select(_ => RandomTopic(chance))];
            var bytes = Bytes(whole, version);
            using var parts = new MetadataParts(version);
            foreach (var topics in whole.Topics.Chunk(1 + chance.Next(100)))
            {
                var part = Read<MetadataResponse>(bytes, version);
                part.Topics = [.. topics];
                parts.Add(part);
            }

            using var written = new FrameWriter();
            parts.Write(written);
            Assert.Equal(bytes, written.ToArray());
        }
    }

    [Fact]
    public void The_answer_has_the_brokers_of_all_parts()
    {
        using var parts = new MetadataParts(12);
        parts.Add(new() { Brokers = [new() { NodeId = 1 }, new() { NodeId = 2 }], Topics = [new()] });
        parts.Add(new() { Brokers = [new() { NodeId = 1 }, new() { NodeId = 3 }], Topics = [new()] });
        Assert.Equal([1, 2, 3], parts.Whole.Brokers.Select(static broker => broker.NodeId));
    }

    [Fact]
    public void Malformed_requests_are_refused()
    {
        var body = Bytes(new MetadataRequest { Topics = [.. Enumerable.Range(0, 1500).Select(static i => new MetadataRequest.MetadataRequestTopic { Name = $"n{i}" })] }, 12);
        Assert.Throws<WireFormatException>(() => MetadataParts.Split(body.AsMemory(0, 10_000), 12));
        var chance = new Prng(1);
        for (var run = 0; run < 2000; run++)
        {
            var damaged = (byte[])body.Clone();
            damaged[chance.Next(damaged.Length)] = (byte)chance.Next(256);
            try
            {
                Assert.NotEmpty(MetadataParts.Split(damaged, 12));
            }
            catch (WireFormatException)
            {
                // The other result that is allowed.
            }
        }
    }

    private static MetadataResponse.MetadataResponseTopic RandomTopic(Prng chance)
    {
        var topic = new MetadataResponse.MetadataResponseTopic();
        RandomMessage.Fill(topic, chance);
        return topic;
    }

    private static byte[] Bytes(IWireMessage message, short version)
    {
        using var writer = new FrameWriter();
        message.Write(writer, version);
        return writer.ToArray();
    }

    private static TMessage Read<TMessage>(ReadOnlyMemory<byte> bytes, short version)
        where TMessage : IWireMessage<TMessage>, new()
    {
        var reader = new WireReader(bytes);
        var message = new TMessage();
        message.Read(ref reader, version);
        return message;
    }
}
