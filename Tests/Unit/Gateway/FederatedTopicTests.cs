using Federation.Core.Homes;
using Federation.Gateway.Quotas;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Quotas;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>What a tenant's client may not do, by the Kafka protocol, to topics that the federation keeps.</summary>
public class FederatedTopicTests
{
    private static readonly Guid FederatedId = new("11111111-2222-3333-4444-555555555555");
    private static readonly Guid OwnId = new("99999999-8888-7777-6666-555555555555");

    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    public async Task Federated_topics_are_not_deleted_by_name_and_others_are(short version)
    {
        await using var broker = Broker();
        await using var door = await Door.OpenAsync(broker, isFederated: name => name == "demo.fl");
        await using var client = await door.ConnectAsync();
        string[] names = ["fl", "own"];
        var request = version < 6
            ? new DeleteTopicsRequest { TopicNames = [.. names] }
            : new DeleteTopicsRequest { Topics = [.. names.Select(n => new DeleteTopicsRequest.DeleteTopicState { Name = n })] };
        var answer = await Door.CallAsync<DeleteTopicsResponse>(client, version, request);
        Assert.Equal([("own", ErrorCode.None), ("fl", ErrorCode.PolicyViolation)], answer.Responses.Select(t => (t.Name, (ErrorCode)t.ErrorCode)));
        Assert.Equal(["demo.own"], Deleted(broker));
        if (version >= 6)
        {
            Assert.Contains("fed topic delete fl", answer.Responses[1].ErrorMessage, StringComparison.Ordinal);
        }
    }

    /// <summary>The schema log holds the tenant's schemas. A client that could set cleanup.policy=delete or delete records would lose them.</summary>
    [Fact]
    public async Task The_schema_log_is_not_deleted_cut_or_configured_by_clients()
    {
        await using var broker = Broker();
        await using var door = await Door.OpenAsync(broker, isFederated: name => name == "demo._schemas");
        await using var client = await door.ConnectAsync();
        var deleted = await Door.CallAsync<DeleteTopicsResponse>(client, 6, new DeleteTopicsRequest { Topics = [new() { Name = "_schemas" }] });
        Assert.Equal("Topic '_schemas' is the log of the schema registry: clients cannot delete it.", Assert.Single(deleted.Responses).ErrorMessage);

        var cut = await Door.CallAsync<DeleteRecordsResponse>(client, 2, new DeleteRecordsRequest
        {
            Topics =
            [
                new() { Name = "_schemas", Partitions = [new() { PartitionIndex = 0, Offset = 5 }] },
                new() { Name = "own", Partitions = [new() { PartitionIndex = 0, Offset = 5 }] },
            ],
        });
        Assert.Equal([("own", ErrorCode.None), ("_schemas", ErrorCode.PolicyViolation)],
            cut.Topics.Select(t => (t.Name, (ErrorCode)Assert.Single(t.Partitions).ErrorCode)));
        Assert.Equal(["demo.own"], ((DeleteRecordsRequest)Assert.Single(broker.RequestsOf(ApiKey.DeleteRecords)).Message).Topics.Select(t => t.Name));

        var altered = await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = "_schemas", Configs = [new() { Name = "cleanup.policy", Value = "delete" }] }],
        });
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)Assert.Single(altered.Responses).ErrorCode);
        Assert.Empty(broker.RequestsOf(ApiKey.IncrementalAlterConfigs));
        Assert.Empty(broker.RequestsOf(ApiKey.DeleteTopics));
        Assert.Empty(broker.RequestsOf(ApiKey.CreatePartitions));
    }

    [Fact]
    public async Task Federated_topics_are_not_deleted_by_id_and_others_are()
    {
        await using var broker = Broker();
        await using var door = await Door.OpenAsync(broker, isFederated: name => name == "demo.fl", brokers: 1);
        await using var client = await door.ConnectAsync();
        var listed = await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = null });
        var ids = listed.Topics.ToDictionary(t => t.Name!, t => t.TopicId);
        var both = new DeleteTopicsRequest { Topics = [new() { TopicId = ids["fl"] }, new() { TopicId = ids["own"] }] };
        var answer = await Door.CallAsync<DeleteTopicsResponse>(client, 6, both);
        Assert.Equal(
            [(ids["own"], ErrorCode.None), (ids["fl"], ErrorCode.PolicyViolation)],
            answer.Responses.Select(t => (t.TopicId, (ErrorCode)t.ErrorCode)));
        Assert.Equal([OwnId.ToString()], Deleted(broker));

        // Alone, nothing is left to ask the cluster.
        answer = await Door.CallAsync<DeleteTopicsResponse>(client, 6, new DeleteTopicsRequest { Topics = [new() { TopicId = ids["fl"] }] });
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)Assert.Single(answer.Responses).ErrorCode);
        Assert.Equal([OwnId.ToString()], Deleted(broker));
    }

    [Fact]
    public async Task Federated_topics_get_partitions_through_the_ledger_and_others_at_the_cluster()
    {
        await using var broker = Broker();
        List<FederationCommand> commands = [];
        await using var door = await Door.OpenAsync(broker, isFederated: name => name is "demo.fl" or "demo.moving", execute: command =>
        {
            commands.Add(command);
            broker.Topics[0].Partitions = [.. Enumerable.Range(0, 9).Select(i => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = i })];
            return new(command is FederationCommand.AddPartitions { Name: "fl" } ? new FederationReply(FederationError.None) : new(FederationError.Conflict, "the home moves"));
        });
        await using var client = await door.ConnectAsync();
        var request = new CreatePartitionsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "fl", Count = 9 }, new() { Name = "own", Count = 9 }, new() { Name = "moving", Count = 9 }] };
        var answer = await Door.CallAsync<CreatePartitionsResponse>(client, 3, request);
        Assert.Equal(
            [("own", ErrorCode.None), ("fl", ErrorCode.None), ("moving", ErrorCode.ReassignmentInProgress)], answer.Results.Select(t => (t.Name, (ErrorCode)t.ErrorCode)));
        Assert.Equal([new FederationCommand.AddPartitions("demo", "fl", 9), new FederationCommand.AddPartitions("demo", "moving", 9)], commands);
        var asked = (CreatePartitionsRequest)Assert.Single(broker.RequestsOf(ApiKey.CreatePartitions)).Message;
        Assert.Equal(["demo.own"], asked.Topics.Select(t => t.Name));
    }

    [Fact]
    public async Task Topics_and_partitions_above_the_tenants_quota_are_refused()
    {
        // The tenant has 2 partitions in this region, and 3 of a federated topic elsewhere.
        await using var broker = Broker();
        var partitions = Enumerable.Range(0, 2).Select(i => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = i });
        broker.Topics = [new() { Name = "demo.own", Partitions = [.. partitions] }, new() { Name = "other.own", Partitions = [.. partitions] }];
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTopic("demo", "away", 3, "us", [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.SetQuotas("demo", "", "", [new("partitions", 7)]));
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger));
        await using var client = await door.ConnectAsync();

        var created = await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest { Topics = [new() { Name = "new", NumPartitions = 3 }] });
        var refused = Assert.Single(created.Topics);
        Assert.Equal(("new", ErrorCode.PolicyViolation), (refused.Name, (ErrorCode)refused.ErrorCode));
        Assert.StartsWith("Tenant demo has 5 partition(s) and its quota is 7: it cannot have 3 more.", refused.ErrorMessage, StringComparison.Ordinal);
        Assert.Empty(broker.RequestsOf(ApiKey.CreateTopics));
        using var metrics = new StringWriter();
        door.Node.WriteMetrics(metrics);
        Assert.Contains("federation_gateway_tenant_refusals_total{tenant=\"demo\"} 1\n", metrics.ToString(), StringComparison.Ordinal);

        var extended = await Door.CallAsync<CreatePartitionsResponse>(client, 3, new CreatePartitionsRequest { Topics = [new() { Name = "own", Count = 5 }] });
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)Assert.Single(extended.Results).ErrorCode);
        extended = await Door.CallAsync<CreatePartitionsResponse>(client, 3, new CreatePartitionsRequest { Topics = [new() { Name = "own", Count = 4 }] });
        Assert.Equal(ErrorCode.None, (ErrorCode)Assert.Single(extended.Results).ErrorCode);
    }

    [Fact]
    public async Task A_tenant_cannot_have_more_topics_than_its_quota()
    {
        await using var broker = Broker();
        broker.Topics = [new() { Name = "demo.own", Partitions = [new()] }, new() { Name = "other.own", Partitions = [new()] }];
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.SetQuotas("demo", "", "", [new("topics", 1)]));
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger));
        await using var client = await door.ConnectAsync();
        var created = await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest { Topics = [new() { Name = "new", NumPartitions = 1 }] });
        Assert.StartsWith("Tenant demo has 1 topic(s) and its quota is 1: it cannot have 1 more.", Assert.Single(created.Topics).ErrorMessage, StringComparison.Ordinal);

        // The cluster would create the topic without asking for the quota.
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "new" }], AllowAutoTopicCreation = true });
        Assert.DoesNotContain(broker.RequestsOf(ApiKey.Metadata), static request => ((MetadataRequest)request.Message).AllowAutoTopicCreation);
    }

    [Theory]
    [InlineData(6, true)]
    [InlineData(7, false)]
    public async Task The_cluster_creates_missing_topics_until_the_tenant_has_used_up_its_quota_for_partitions(long partitions, bool mayCreate)
    {
        await using var broker = Broker();
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.SetQuotas("demo", "", "", [new("partitions", 7)]));
        await using var quotas = new LeasedQuotas(new LeasedQuotasOptions
        {
            Gateway = "gateway/0",
            Limits = new TestLimits(),
            Service = () => null,
            Partitions = () => new Dictionary<string, long> { ["demo"] = partitions },
        });
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), quotas: quotas, brokers: 1);
        await using var client = await door.ConnectAsync();
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "new" }], AllowAutoTopicCreation = true });
        var asked = Assert.Single(broker.RequestsOf(ApiKey.Metadata), static request => request.ClientId == "test");
        Assert.Equal(mayCreate, ((MetadataRequest)asked.Message).AllowAutoTopicCreation);
    }

    /// <summary>Both batches have sequence number 0, so the broker would acknowledge the second one without storing it.</summary>
    [Theory]
    [InlineData("both", "both.eu")]
    [InlineData("both.eu", "both")]
    public async Task An_idempotent_producer_cannot_write_by_both_names_of_an_active_active_topic(string first, string second)
    {
        await using var broker = new FakeBroker { Answer = static _ => new(new ProduceResponse { Responses = [new() { Name = "demo.both.eu", PartitionResponses = [new()] }] }) };
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.JoinRegions("demo", "both", ["eu", "us"], 1, [], new Dictionary<string, string>()));
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger));
        await using var client = await door.ConnectAsync();
        var batch = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0 };
        batch.Append(0, default, new byte[1]);
        foreach (var (name, expected) in new[] { (first, ErrorCode.None), (second, ErrorCode.PolicyViolation) })
        {
            var answer = Assert.Single((await Door.CallAsync<ProduceResponse>(client, 12, PassingTests.Produce(0, batch.Build(), topic: name))).Responses);
            Assert.Equal((name, expected), (answer.Name, (ErrorCode)answer.PartitionResponses[0].ErrorCode));
        }

        Assert.Single(broker.RequestsOf(ApiKey.Produce));
    }

    /// <summary>Region eu has no mirror of these topics. Its cluster would create other topics with the same names.</summary>
    [Fact]
    public async Task Clients_create_no_second_topic_with_the_name_of_a_federated_one()
    {
        await using var broker = Broker();
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.JoinRegion(new("ap")));
        ledger.Do(new FederationCommand.CreateTopic("demo", "away", 1, "us", [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.JoinRegions("demo", "both", ["ap", "us"], 1, [], new Dictionary<string, string>()));
        await using var door = await Door.OpenAsync(broker, directory: new LedgerView(ledger), brokers: 1);
        await using var client = await door.ConnectAsync();

        var request = new CreateTopicsRequest { Topics = [new() { Name = "away", NumPartitions = 1 }, new() { Name = "both", NumPartitions = 1 }] };
        var created = await Door.CallAsync<CreateTopicsResponse>(client, 7, request);
        Assert.All(created.Topics, topic => Assert.Equal(ErrorCode.TopicAlreadyExists, (ErrorCode)topic.ErrorCode));
        Assert.Equal(
            [
                "Topic 'away' already exists in region us, but eu has no mirror of it. An operator can add one: fed topic alter away --tenant demo --mirror eu",
                "Topic 'both' already exists in region ap, but eu has no mirror of it. An operator can add one: fed topic alter both --tenant demo --mirror eu",
            ],
            created.Topics.Select(topic => topic.ErrorMessage));
        Assert.Empty(broker.RequestsOf(ApiKey.CreateTopics));

        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "away" }] });
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "both" }, new() { Name = "own" }] });
        var asked = broker.RequestsOf(ApiKey.Metadata).Where(r => r.ClientId == "test").Select(r => (MetadataRequest)r.Message);
        Assert.Equal(
            [("demo.away", false), ("demo.own", true), ("demo.both", false)], asked.Select(metadata => (Assert.Single(metadata.Topics!).Name!, metadata.AllowAutoTopicCreation)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copys_settings_are_not_altered_and_the_homes_are(bool validateOnly)
    {
        await using var broker = Broker();
        await using var door = await Door.OpenAsync(broker, isFederated: _ => true, homeOfCopy: name => name == "demo.fl" ? new RegionId("us") : null);
        await using var client = await door.ConnectAsync();
        IncrementalAlterConfigsRequest Request(params string[] topics) => new()
        {
            ValidateOnly = validateOnly,
            Resources = [.. topics.Select(t => new IncrementalAlterConfigsRequest.AlterConfigsResource
            {
                ResourceType = 2, ResourceName = t, Configs = [new() { Name = "retention.ms", Value = "5" }],
            })],
        };
        var answer = await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, Request("fl", "own"));
        Assert.Equal([("own", ErrorCode.None), ("fl", ErrorCode.PolicyViolation)], answer.Responses.Select(t => (t.ResourceName, (ErrorCode)t.ErrorCode)));
        Assert.Contains("home is region us", answer.Responses[1].ErrorMessage, StringComparison.Ordinal);
        answer = await Door.CallAsync<IncrementalAlterConfigsResponse>(client, 1, Request("fl"));
        Assert.Equal(ErrorCode.PolicyViolation, (ErrorCode)Assert.Single(answer.Responses).ErrorCode);
        var asked = (IncrementalAlterConfigsRequest)Assert.Single(broker.RequestsOf(ApiKey.IncrementalAlterConfigs)).Message;
        Assert.Equal((validateOnly, "demo.own"), (asked.ValidateOnly, Assert.Single(asked.Resources).ResourceName));
    }

    /// <summary>What the broker was asked to delete: names, or ids.</summary>
    private static IEnumerable<string> Deleted(FakeBroker broker) =>
        broker.RequestsOf(ApiKey.DeleteTopics).Select(r => (DeleteTopicsRequest)r.Message)
            .SelectMany(d => d.TopicNames.Concat(d.Topics.Select(t => t.Name ?? t.TopicId.ToString())));

    private static FakeBroker Broker()
    {
        var broker = new FakeBroker
        {
            Topics = [new() { Name = "demo.fl", TopicId = FederatedId }, new() { Name = "demo.own", TopicId = OwnId }],
        };
        broker.Answer = r => new(r.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            DeleteTopicsRequest deleted => new DeleteTopicsResponse
            {
                Responses =
                [
                    .. deleted.TopicNames.Select(n => new DeleteTopicsResponse.DeletableTopicResult { Name = n }),
                    .. deleted.Topics.Select(t => new DeleteTopicsResponse.DeletableTopicResult
                    {
                        Name = t.Name ?? (t.TopicId == OwnId ? "demo.own" : "demo.fl"),
                        TopicId = t.TopicId,
                    }),
                ],
            },
            DeleteRecordsRequest cut => new DeleteRecordsResponse
            {
                Topics = cut.Topics.ConvertAll(t => new DeleteRecordsResponse.DeleteRecordsTopicResult
                {
                    Name = t.Name, Partitions = t.Partitions.ConvertAll(p => new DeleteRecordsResponse.DeleteRecordsTopicResult.DeleteRecordsPartitionResult
                    {
                        PartitionIndex = p.PartitionIndex,
                    }),
                }),
            },
            CreatePartitionsRequest extended => new CreatePartitionsResponse
            {
                Results = extended.Topics.ConvertAll(t => new CreatePartitionsResponse.CreatePartitionsTopicResult { Name = t.Name }),
            },
            IncrementalAlterConfigsRequest altered => new IncrementalAlterConfigsResponse
            {
                Responses = altered.Resources.ConvertAll(t => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = t.ResourceType, ResourceName = t.ResourceName,
                }),
            },
            _ => null,
        });
        return broker;
    }
}
