using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>What a gateway does with requests that the operator's policies do not allow.</summary>
public sealed class TopicPoliciesTests : IAsyncDisposable
{
    private const short All = -1;
    private readonly LedgerView _ledger = new(Accounts.Ledger());
    private readonly FakeBroker _broker = new();

    public TopicPoliciesTests() => _broker.Answer = r => new(r.Message switch
    {
        ProduceRequest produce => PassingTests.Produced(produce),
        CreateTopicsRequest create => new CreateTopicsResponse { Topics = create.Topics.ConvertAll(t => new CreateTopicsResponse.CreatableTopicResult { Name = t.Name, ErrorMessage = null }) },
        IncrementalAlterConfigsRequest alter => new IncrementalAlterConfigsResponse
        {
            Responses = alter.Resources.ConvertAll(t => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse { ResourceType = t.ResourceType, ResourceName = t.ResourceName, ErrorMessage = null }),
        },
        AlterConfigsRequest alter => new AlterConfigsResponse
        {
            Responses = alter.Resources.ConvertAll(t => new AlterConfigsResponse.AlterConfigsResourceResponse { ResourceType = t.ResourceType, ResourceName = t.ResourceName, ErrorMessage = null }),
        },
        _ => _broker.DefaultMetadata(),
    });

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task Only_the_batches_that_break_a_rule_are_refused()
    {
        Set("", new(Idempotence: true));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        var request = new ProduceRequest { Acks = All, TopicData = [new() { Name = "t", PartitionData = [new() { Index = 0, Records = Batch(7) }, new() { Index = 1, Records = Batch(-1) }] }] };
        var answers = (await Door.CallAsync<ProduceResponse>(client, 9, request)).Responses.SelectMany(t => t.PartitionResponses.Select(p => (t.Name, p.Index, (ErrorCode)p.ErrorCode, p.ErrorMessage))).ToList();
        Assert.Equal(("t", 0, ErrorCode.None, null), answers[0]);
        Assert.Equal(("t", 1, ErrorCode.PolicyViolation), (answers[1].Name, answers[1].Index, answers[1].Item3));
        Assert.Contains("`fed policy set demo/t idempotence=any`", answers[1].ErrorMessage, StringComparison.Ordinal);
        Assert.Equal([0], Written().SelectMany(t => t.PartitionData).Select(p => p.Index));
    }

    [Fact]
    public async Task Writes_without_all_acknowledgements_are_refused_unless_their_topic_has_another_rule()
    {
        Set("", new(AllAcks: true));
        Set("metrics", new(AllAcks: false));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        var request = new ProduceRequest { Acks = 1, TopicData = [.. new[] { "orders", "metrics" }.Select(name => new ProduceRequest.TopicProduceData { Name = name, PartitionData = [new() { Records = Batch(7) }] })] };
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, request);
        Assert.Equal([("metrics", ErrorCode.None), ("orders", ErrorCode.PolicyViolation)], answer.Responses.Select(t => (t.Name, (ErrorCode)t.PartitionResponses[0].ErrorCode)));
        Assert.Equal("demo.metrics", Assert.Single(Written()).Name);

        // With acks=0 there is no answer that could have the error.
        request.Acks = 0;
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(client, ApiKey.Produce, 9, request));
        Assert.Single(Written());
    }

    /// <summary>A batch that expands enormously is not checked on the thread of the event loop. Later requests of the client wait for it.</summary>
    [Fact]
    public async Task Batches_with_large_records_are_refused_and_the_others_keep_their_order()
    {
        Set("", new(MaxRecordBytes: 2_000_000));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();

        // Every third partition has the same leader, and only one broker sees an order.
        WireRecords[] batches = [Expanding(1_900_000), Batch(7), Expanding(2_100_000), Batch(7)];
        var answers = await Task.WhenAll(batches.Select((batch, index) => Door.CallAsync<ProduceResponse>(
            client, 9, new ProduceRequest { Acks = All, TopicData = [new() { Name = "t", PartitionData = [new() { Index = 3 * index, Records = batch }] }] })).ToList());
        Assert.Equal(
            [ErrorCode.None, ErrorCode.None, ErrorCode.InvalidRecord, ErrorCode.None],
            answers.Select(static answer => (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode));
        Assert.Equal([0, 3, 9], Written().SelectMany(static t => t.PartitionData).Select(static p => p.Index));

        static WireRecords Expanding(int recordBytes)
        {
            var builder = new RecordBatchBuilder(CompressionType.Zstd);
            for (var i = 0; i < 3; i++)
            {
                builder.Append(1, "k"u8, new byte[recordBytes]);
            }

            return new WireRecords(builder.Build());
        }
    }

    /// <summary>The client may have got the id from another gateway, or before this one started.</summary>
    [Fact]
    public async Task A_topics_own_rule_is_found_by_the_topics_id()
    {
        var id = Guid.NewGuid();
        _broker.Topics = [new() { Name = "demo.t", TopicId = id }];
        Set("t", new(AllAcks: true));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId("demo"));
        var request = new ProduceRequest { Acks = 1, TopicData = [new() { TopicId = cipher.ToTenant(id), PartitionData = [new() { Records = Batch(7) }] }] };
        var topic = Assert.Single((await Door.CallAsync<ProduceResponse>(client, 13, request)).Responses);
        Assert.Equal((cipher.ToTenant(id), ErrorCode.PolicyViolation), (topic.TopicId, (ErrorCode)topic.PartitionResponses[0].ErrorCode));
        Assert.Empty(Written());
    }

    [Fact]
    public async Task New_topics_follow_the_rules_for_names_and_retention()
    {
        Set("", new(MaxRetentionMs: 1000, Names: "orders-*"));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger, brokers: 1);
        await using var client = await door.ConnectAsync();
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new() { Name = "orders-1", NumPartitions = 1 }, new() { Name = "returns", NumPartitions = 1 }, new() { Name = "orders-2", NumPartitions = 1, Configs = [new() { Name = "retention.ms", Value = "-1" }] },
                new() { Name = "orders-3", NumPartitions = 1, Configs = [new() { Name = "retention.ms", Value = "10" }] },
                new() { Name = "orders-4", NumPartitions = 1, Configs = [new() { Name = "retention.ms", Value = "10" }, new() { Name = "retention.ms", Value = "2000" }] },
            ],
        };
        var answer = await Door.CallAsync<CreateTopicsResponse>(client, 7, request);
        Assert.Equal(
            [
                ("orders-1", ErrorCode.None), ("orders-3", ErrorCode.None), ("returns", ErrorCode.PolicyViolation), ("orders-2", ErrorCode.PolicyViolation),
                ("orders-4", ErrorCode.PolicyViolation),
            ],
            answer.Topics.Select(t => (t.Name, (ErrorCode)t.ErrorCode)));
        var created = ((CreateTopicsRequest)Assert.Single(_broker.RequestsOf(ApiKey.CreateTopics)).Message).Topics;
        Assert.Equal([("demo.orders-1", "1000"), ("demo.orders-3", "10")], created.Select(t => (t.Name, Assert.Single(t.Configs).Value)));

        // The cluster would give topics that it creates by itself any name, and its default retention.
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "returns" }] });
        Assert.False(((MetadataRequest)_broker.RequestsOf(ApiKey.Metadata).Last(r => r.ClientId == "test").Message).AllowAutoTopicCreation);
    }

    [Fact]
    public async Task Old_clients_cannot_create_topics_by_asking_for_them()
    {
        Set("", new(Names: "orders-*"));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        for (short version = 0; version < 4; version++)
        {
            await Door.CallAsync<MetadataResponse>(client, version, new MetadataRequest { Topics = [new() { Name = "returns" }] });
        }

        // In version 0, this asks for all topics.
        await Door.CallAsync<MetadataResponse>(client, 0, new MetadataRequest { Topics = [] });
        var asked = _broker.RequestsOf(ApiKey.Metadata).Where(r => r.ClientId == "test").Select(r => (MetadataRequest)r.Message).ToList();
        Assert.All(asked, request => Assert.False(request.AllowAutoTopicCreation));
        Assert.Equal(["demo.returns", "demo.returns", "demo.returns", "demo.returns", null], asked.Select(request => request.Topics?[0].Name));
    }

    [Fact]
    public async Task The_retention_of_a_topic_cannot_be_raised_above_the_limit_nor_returned_to_the_default()
    {
        Set("", new(MaxRetentionMs: 1000));
        await using var door = await Door.OpenAsync(_broker, directory: _ledger);
        await using var client = await door.ConnectAsync();
        const sbyte topic = 2, set = 0, delete = 1;
        IncrementalAlterConfigsRequest Change(string name, sbyte operation, string? value) => new()
        {
            Resources = [new() { ResourceType = topic, ResourceName = name, Configs = [new() { Name = "retention.ms", ConfigOperation = operation, Value = value }] }],
        };
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)(await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, Change("t", set, "1001"))).Responses[0].ErrorCode);
        Assert.Equal(ErrorCode.None, (ErrorCode)(await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, Change("t", delete, null))).Responses[0].ErrorCode);
        var changed = Assert.Single(((IncrementalAlterConfigsRequest)Assert.Single(_broker.RequestsOf(ApiKey.IncrementalAlterConfigs)).Message).Resources[0].Configs);
        Assert.Equal((set, "1000"), (changed.ConfigOperation, changed.Value));

        // This request replaces all settings of the topic.
        var replace = new AlterConfigsRequest { Resources = [new() { ResourceType = topic, ResourceName = "t", Configs = [new() { Name = "cleanup.policy", Value = "delete" }] }] };
        Assert.Equal(ErrorCode.None, (ErrorCode)(await Door.CallAsync<AlterConfigsResponse>(client, 2, replace)).Responses[0].ErrorCode);
        var replaced = ((AlterConfigsRequest)Assert.Single(_broker.RequestsOf(ApiKey.AlterConfigs)).Message).Resources[0].Configs;
        Assert.Contains(replaced, config => config is { Name: "retention.ms", Value: "1000" });
    }

    /// <summary>A batch with one record of this producer.</summary>
    internal static WireRecords Batch(long producer)
    {
        var builder = new RecordBatchBuilder { ProducerId = producer };
        builder.Append(1, "k"u8, "v"u8);
        return new WireRecords(builder.Build());
    }

    private IEnumerable<ProduceRequest.TopicProduceData> Written() => _broker.RequestsOf(ApiKey.Produce).SelectMany(r => ((ProduceRequest)r.Message).TopicData);

    private void Set(string topic, TopicPolicy rules) => _ledger.Do(new FederationCommand.SetPolicy("demo", topic, rules, []));
}
