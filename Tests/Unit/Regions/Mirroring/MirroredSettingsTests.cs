using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

/// <summary>A mirror has the settings of its source, as far as its cluster supports them.</summary>
public sealed class MirroredSettingsTests
{
    private static readonly Guid Id = new("11111111-2222-4333-8444-555555555555");
    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();

    [Fact]
    public async Task A_topic_of_an_older_cluster_is_mirrored_with_the_settings_that_are_supported()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var kafka = new FakeBroker
        {
            Versions = [New(ApiKey.Fetch, 0, 13), New(ApiKey.ListOffsets, 0, 7), New(ApiKey.Metadata, 0, 12), New(ApiKey.ApiVersions, 0, 3), New(ApiKey.DescribeConfigs, 0, 4)],
        };
        kafka.Answer = received => new(received.Message switch
        {
            MetadataRequest metadata => Describe(kafka, metadata.Topics![0].Name!),
            DescribeConfigsRequest => Configs(),
            FetchRequest { SessionEpoch: 0 } => Records(),
            _ => null,
        });
        await using var eu = await TestRegion.StartAsync("eu", _view, _links, new DnsEndPoint("127.0.0.1", kafka.EndPoint.Port));
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        var topic = new FederatedTopic(new TenantId("demo"), "old", 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        await us.Mirror.WaitUntilMirroredAsync(topic.ClusterName, limit.Token);
        await us.StatusAsync(status => status.Any(s => s.CopyLogEnd == 5), limit.Token);
        Assert.Equal(
            [
                KeyValuePair.Create("message.timestamp.after.max.ms", "1000"), KeyValuePair.Create("message.timestamp.before.max.ms", "1000"),
                KeyValuePair.Create("retention.ms", "-1"), KeyValuePair.Create("segment.bytes", "1048576"),
            ],
            await us.SettingsAsync(topic.ClusterName));
    }

    [Fact]
    public async Task Settings_that_are_changed_in_the_home_reach_the_mirror()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var eu = await TestRegion.StartAsync("eu", _view, _links);
        await using var us = await TestRegion.StartAsync("us", _view, _links);
        var topic = new FederatedTopic(new TenantId("demo"), "t", 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        await eu.CreateTopicAsync(topic.ClusterName, 1);
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        await us.Mirror.WaitUntilMirroredAsync(topic.ClusterName, limit.Token);
        Assert.Equal([KeyValuePair.Create("retention.ms", "-1")], await us.SettingsAsync(topic.ClusterName));
        var altered = await eu.AskAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(new()
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic.ClusterName, Configs = [new() { Name = "retention.ms", ConfigOperation = 1, Value = null }, new() { Name = "segment.ms", Value = "5" }] }],
        });
        Assert.Equal((short)ErrorCode.None, altered.Responses[0].ErrorCode);

        // The ledger changes like this when the home's control node has read the new settings.
        var changed = topic with { Configs = topic.Configs.Add("segment.ms", "5") };
        _view.Swap(image => image with { Version = image.Version + 1, Topics = image.Topics.SetItem(topic.ClusterName, changed) });
        SortedDictionary<string, string> settings;
        do
        {
            limit.Token.ThrowIfCancellationRequested();
            settings = await us.SettingsAsync(topic.ClusterName);
        }
        while (settings.ContainsKey("retention.ms"));
        Assert.Equal([KeyValuePair.Create("segment.ms", "5")], settings);
    }

    private static ApiVersionsResponse.ApiVersion New(ApiKey key, short min, short max) => new() { ApiKey = (short)key, MinVersion = min, MaxVersion = max };

    private static MetadataResponse Describe(FakeBroker kafka, string name)
    {
        var answer = kafka.DefaultMetadata();
        answer.Topics = name != "demo.old"
            ? [new() { Name = name, ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }]
            : [new() { Name = name, TopicId = Id, Partitions = [new() { PartitionIndex = 0, LeaderId = 1, ReplicaNodes = [1], IsrNodes = [1] }] }];
        return answer;
    }

    /// <summary>The configs that `kafka-configs --describe` shows for a topic that was created with these settings on Kafka 3.9.</summary>
    private static DescribeConfigsResponse Configs()
    {
        (string Name, string Value)[] own =
        [
            ("message.downconversion.enable", "false"), ("message.format.version", "3.0-IV1"), ("message.timestamp.difference.max.ms", "1000"),
            ("retention.ms", "-1"), ("segment.bytes", "16384"),
        ];
        return new()
        {
            Results =
            [
                new() { ResourceType = 2, ResourceName = "demo.old", Configs = [.. own.Select(c => new DescribeConfigsResponse.DescribeConfigsResult.DescribeConfigsResourceResult { Name = c.Name, Value = c.Value, ConfigSource = 1 })] },
            ],
        };
    }

    private static FetchResponse Records() => new()
    {
        SessionId = 7,
        Responses = [new() { TopicId = Id, Partitions = [new() { HighWatermark = 5, LastStableOffset = 5, LogStartOffset = 0, Records = new WireRecords(TestRegion.Batch(5, 10, 1)) }] }],
    };
}
