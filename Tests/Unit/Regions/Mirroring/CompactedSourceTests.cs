using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Harness;

namespace Tests.Unit.Mirroring;

/// <summary>
/// A region whose cluster is Apache Kafka (FEDERATION_TEST_KAFKA), with a topic that the log cleaner has compacted, like a schema log. A region that is
/// added later must mirror the topic with its offset gaps.
/// </summary>
public sealed class CompactedSourceTests
{
    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();

    [Fact]
    public async Task A_compacted_topic_is_mirrored_with_its_gaps()
    {
        var address = RealParts.KafkaCluster();
        var port = address.LastIndexOf(':');
        var cluster = new DnsEndPoint(address[..port], int.Parse(address.AsSpan(port + 1), CultureInfo.InvariantCulture));
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(4));
        await using var eu = await TestRegion.StartAsync("eu", _view, _links, cluster);
        var name = $"compacted{Guid.NewGuid():N}";
        var id = await CreateAsync(eu, $"demo.{name}");
        var range = default(BatchRange);
        for (var i = 0; range.BaseOffset < 20 || range.NextOffset == 0; i++)
        {
            // Kafka does not compact the active segment, so the test produces until the cleaner has removed the first 20 offsets.
            limit.Token.ThrowIfCancellationRequested();
            await eu.ProduceAsync(id, 0, Keyed(i));
            range = BatchRange.Read((await eu.ReadAllAsync(id, $"demo.{name}", 0)).Bytes);
        }

        await using var us = await TestRegion.StartAsync("us", _view, _links);
        var topic = new FederatedTopic(
            new TenantId("demo"), name, 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        var sourceEnd = await eu.OffsetAsync(topic.ClusterName, 0, -1);
        await us.StatusAsync(status => status.Any(s => s.Region == "us" && s.CopyLogEnd == sourceEnd), limit.Token);

        // The cleaner keeps running, so the logs may differ. But the last value of each key must be the same, at the same offset.
        var (_, end, bytes) = await us.ReadAllAsync(id, topic.ClusterName, 0);
        Assert.Equal(sourceEnd, end);
        Assert.Equal(Last((await eu.ReadAllAsync(id, topic.ClusterName, 0)).Bytes), Last(bytes));
    }

    private static async Task<Guid> CreateAsync(TestRegion region, string name)
    {
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact", ["segment.ms"] = "50", ["min.cleanable.dirty.ratio"] = "0.0", ["max.compaction.lag.ms"] = "1",
        };
        var answer = await region.AskAsync<CreateTopicsRequest, CreateTopicsResponse>(new()
        {
            Topics =
            [
                new()
                {
                    Name = name, NumPartitions = 1, ReplicationFactor = 1, Configs = [.. settings.Select(s => new CreateTopicsRequest.CreatableTopic.CreatableTopicConfig { Name = s.Key, Value = s.Value })],
                },
            ],
            TimeoutMs = 30_000,
        });
        Assert.Equal((short)ErrorCode.None, answer.Topics[0].ErrorCode);
        return answer.Topics[0].TopicId;
    }

    /// <summary>One of three keys, and another value each time.</summary>
    private static byte[] Keyed(int i)
    {
        var builder = new RecordBatchBuilder();
        builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), new NullableBytes(new[] { (byte)(i % 3) }), new NullableBytes(BitConverter.GetBytes(i)));
        return builder.Build();
    }

    private static SortedDictionary<byte, (long Offset, int Value)> Last(byte[] bytes)
    {
        var last = new SortedDictionary<byte, (long, int)>();
        var batches = new RecordBatchReader(bytes);
        while (batches.MoveNext())
        {
            using var reader = new RecordReader(batches.Current);
            while (reader.MoveNext())
            {
                last[reader.Key.Span[0]] = (reader.Offset, BitConverter.ToInt32(reader.Value.Span));
            }
        }

        return last;
    }
}
