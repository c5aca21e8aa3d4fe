using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>What administration tools see of a tenant's topics, and what they may change.</summary>
public class AdminViewTests
{
    [Fact]
    public async Task AlterConfigs_changes_the_tenants_topics_and_neither_copies_nor_the_schema_log_nor_the_broker()
    {
        await using var broker = new FakeBroker
        {
            Answer = r => new(new AlterConfigsResponse
            {
                Responses = ((AlterConfigsRequest)r.Message).Resources.ConvertAll(t => new AlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = t.ResourceType, ResourceName = t.ResourceName, ErrorMessage = null,
                }),
            }),
        };
        await using var door = await Door.OpenAsync(broker, isFederated: n => n == "demo._schemas", homeOfCopy: n => n == "demo.copy" ? new RegionId("us") : null);
        await using var client = await door.ConnectAsync();
        AlterConfigsRequest Request(params (sbyte Type, string Name)[] resources) => new()
        {
            Resources = [.. resources.Select(resource => new AlterConfigsRequest.AlterConfigsResource
            {
                ResourceType = resource.Type, ResourceName = resource.Name, Configs = [new() { Name = "retention.ms", Value = "5" }],
            })],
        };
        var answer = await Door.CallAsync<AlterConfigsResponse>(client, 2, Request((2, "own"), (2, "copy"), (2, "_schemas"), (4, $"{Door.NodeId}")));
        Assert.Equal(
            [("own", ErrorCode.None), ("copy", ErrorCode.PolicyViolation), ("_schemas", ErrorCode.PolicyViolation), ($"{Door.NodeId}", ErrorCode.ClusterAuthorizationFailed)],
            answer.Responses.Select(r => (r.ResourceName, (ErrorCode)r.ErrorCode)));
        var asked = Assert.Single(((AlterConfigsRequest)Assert.Single(broker.RequestsOf(ApiKey.AlterConfigs)).Message).Resources);
        Assert.Equal(("demo.own", "5"), (asked.ResourceName, Assert.Single(asked.Configs).Value));
    }

    /// <summary>Other tenants' topics sort before and after the tenant's topics. They must not make a page empty or end the list early.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(100)]
    public async Task Pages_of_all_topics_hold_the_tenants_and_nothing_else(int limit)
    {
        string[] topics = ["acme.a", "acme.b", "demo", "demo.a", "demo.b", "demo.c", "demo2.a", "other.a"];
        await using var broker = new FakeBroker { Answer = r => new(Page((DescribeTopicPartitionsRequest)r.Message, topics)) };
        await using var door = await Door.OpenAsync(broker);
        await using var client = await door.ConnectAsync();
        var request = new DescribeTopicPartitionsRequest { ResponsePartitionLimit = limit };
        List<(string?, int)> seen = [];
        for (var pages = 0; ; pages++)
        {
            Assert.True(pages < 10, "the pages do not end");
            var answer = await Door.CallAsync<DescribeTopicPartitionsResponse>(client, 0, request);
            Assert.NotEmpty(answer.Topics);
            seen.AddRange(answer.Topics.SelectMany(t => t.Partitions.Select(p => (t.Name, p.PartitionIndex))));
            Assert.All(answer.Topics.SelectMany(t => t.Partitions), p => Assert.Equal((Door.NodeId, 3, 2), (p.LeaderId, p.ReplicaNodes.Count, p.IsrNodes.Count)));
            if (answer.NextCursor is not { } next)
            {
                break;
            }

            request.Cursor = new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex };
        }

        Assert.Equal([("a", 0), ("a", 1), ("b", 0), ("b", 1), ("c", 0), ("c", 1)], seen);

        // An empty cursor, which no response contains, also starts at the tenant's first topic.
        request.Cursor = new() { TopicName = "" };
        Assert.Equal("a", (await Door.CallAsync<DescribeTopicPartitionsResponse>(client, 0, request)).Topics[0].Name);
    }

    [Fact]
    public async Task A_cursor_does_not_name_a_topic_that_the_client_may_not_describe()
    {
        List<string> topics = ["demo.a", "demo.hidden-1", "demo.hidden-2", "demo.z"];
        await using var broker = new FakeBroker { Answer = r => new(Page((DescribeTopicPartitionsRequest)r.Message, [.. topics])) };
        await using var door = await Door.OpenAsync(broker, directory: Hidden());
        await using var client = await door.ConnectAsync();
        var request = new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 2 };
        var answer = await Door.CallAsync<DescribeTopicPartitionsResponse>(client, 0, request);
        Assert.Equal(("a", "z"), (Assert.Single(answer.Topics).Name, answer.NextCursor?.TopicName));
        topics.Remove("demo.z");
        Assert.Null((await Door.CallAsync<DescribeTopicPartitionsResponse>(client, 0, request)).NextCursor);
    }

    /// <summary>The client may have got the id from another gateway, or before this one started.</summary>
    [Fact]
    public async Task With_ACLs_a_topic_can_be_deleted_by_its_id_although_the_gateway_has_not_seen_its_name()
    {
        var id = Guid.NewGuid();
        await using var broker = new FakeBroker { Topics = [new() { Name = "demo.t", TopicId = id }] };
        broker.Answer = r => new(r.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            DeleteTopicsRequest d => new DeleteTopicsResponse { Responses = d.Topics.ConvertAll(t => new DeleteTopicsResponse.DeletableTopicResult { Name = "demo.t", TopicId = t.TopicId }) },
            _ => null,
        });
        await using var door = await Door.OpenAsync(broker, directory: Hidden());
        await using var client = await door.ConnectAsync();
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId("demo"));
        var answer = await Door.CallAsync<DeleteTopicsResponse>(client, 6, new DeleteTopicsRequest { Topics = [new() { TopicId = cipher.ToTenant(id) }] });
        Assert.Equal(ErrorCode.None, (ErrorCode)Assert.Single(answer.Responses).ErrorCode);
        Assert.Equal(id, ((DeleteTopicsRequest)Assert.Single(broker.RequestsOf(ApiKey.DeleteTopics)).Message).Topics[0].TopicId);
    }

    /// <summary>From version 10 on, the answer has the ids of topics and not their names.</summary>
    [Fact]
    public async Task With_ACLs_a_client_gets_a_groups_offsets_in_all_topics_although_the_gateway_has_not_seen_their_names()
    {
        var id = Guid.NewGuid();
        await using var broker = new FakeBroker { Topics = [new() { Name = "demo.t", TopicId = id }] };
        broker.Answer = r => new(r.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            OffsetFetchRequest => new OffsetFetchResponse
            {
                Groups = [new() { GroupId = "demo.g", Topics = [new() { TopicId = id, Partitions = [new() { CommittedOffset = 7 }] }] }],
            },
            _ => null,
        });
        await using var door = await Door.OpenAsync(broker, directory: Hidden());
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<OffsetFetchResponse>(client, 10, new OffsetFetchRequest { Groups = [new() { GroupId = "g", Topics = null }] });
        Assert.Equal(7, Assert.Single(Assert.Single(answer.Groups).Topics).Partitions[0].CommittedOffset);
    }

    /// <summary>A ledger in which only one principal may use the tenant's topics that begin with "hidden".</summary>
    private static LedgerView Hidden()
    {
        var ledger = Accounts.Ledger();
        var acl = new Acl(AclResource.Topic, "hidden", AclPattern.Prefixed, "User:owner", "*", AclOperation.All, AclPermission.Allow);
        ledger.Do(new FederationCommand.ChangeAcls("demo", [acl], []) { Default = AclDefault.Allow });
        return new LedgerView(ledger);
    }

    [Fact]
    public async Task Resources_with_settings_are_the_tenants_and_the_virtual_broker()
    {
        await using var broker = new FakeBroker
        {
            Answer = _ => new(new ListConfigResourcesResponse
            {
                ConfigResources =
                [
                    new() { ResourceType = 2, ResourceName = "other.t" }, new() { ResourceType = 2, ResourceName = "demo.t" }, new() { ResourceType = 4, ResourceName = "1" },
                    new() { ResourceType = 4, ResourceName = "2" }, new() { ResourceType = 8, ResourceName = "1" }, new() { ResourceType = 16, ResourceName = "operators" },
                    new() { ResourceType = 32, ResourceName = "demo.g" }, new() { ResourceType = 32, ResourceName = "other.g" },
                ],
            }),
        };
        await using var door = await Door.OpenAsync(broker);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<ListConfigResourcesResponse>(client, 1, new ListConfigResourcesRequest());
        Assert.Equal([(2, "t"), (4, $"{Door.NodeId}"), (32, "g")], answer.ConfigResources.Select(r => ((int)r.ResourceType, r.ResourceName)));
    }

    [Fact]
    public async Task Log_directories_are_one_with_the_sizes_of_the_tenants_partitions()
    {
        List<FakeBroker> brokers = [];
        await using var first = new FakeBroker(1, brokers) { Answer = _ => new(Directories(("demo.t", 0, 100), ("demo.t", 1, 40), ("other.t", 0, 9))) };
        await using var second = new FakeBroker(2, brokers) { Answer = _ => new(Directories(("demo.t", 0, 80), ("demo.t", 1, 70), ("demo.u", 0, 5))) };
        await using var door = await Door.OpenAsync(first);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<DescribeLogDirsResponse>(client, 4, new DescribeLogDirsRequest { Topics = null });
        var directory = Assert.Single(answer.Results);
        Assert.Equal(("/", -1L, -1L), (directory.LogDir, directory.TotalBytes, directory.UsableBytes));
        Assert.Equal([("t", 0, 100L), ("t", 1, 70L), ("u", 0, 5L)], directory.Topics.SelectMany(t => t.Partitions.Select(p => (t.Name, p.PartitionIndex, p.PartitionSize))));

        await Door.CallAsync<DescribeLogDirsResponse>(client, 4, new DescribeLogDirsRequest { Topics = [new() { Topic = "t", Partitions = [1] }] });
        Assert.Equal("demo.t", ((DescribeLogDirsRequest)second.RequestsOf(ApiKey.DescribeLogDirs).Last().Message).Topics![0].Topic);
    }

    private static DescribeLogDirsResponse Directories(params (string Topic, int Partition, long Size)[] partitions) => new()
    {
        Results =
        [
            new() { LogDir = "/var/broken", ErrorCode = (short)ErrorCode.KafkaStorageError },
            new()
            {
                LogDir = "/var/kafka",
                TotalBytes = 1000,
                UsableBytes = 500,
                Topics = [.. partitions.GroupBy(p => p.Topic).Select(t => new DescribeLogDirsResponse.DescribeLogDirsResult.DescribeLogDirsTopic
                {
                    Name = t.Key,
                    Partitions = [.. t.Select(p => new DescribeLogDirsResponse.DescribeLogDirsResult.DescribeLogDirsTopic.DescribeLogDirsPartition
                    {
                        PartitionIndex = p.Partition, PartitionSize = p.Size,
                    })],
                })],
            },
        ],
    };

    /// <summary>A page as Apache Kafka makes it: all topics from the cursor on, two partitions each.</summary>
    private static IWireMessage Page(DescribeTopicPartitionsRequest request, string[] topics)
    {
        var left = request.ResponsePartitionLimit;
        var answer = new DescribeTopicPartitionsResponse();
        foreach (var name in topics.Where(name => string.CompareOrdinal(name, request.Cursor?.TopicName ?? "") >= 0))
        {
            var from = name == request.Cursor?.TopicName ? request.Cursor.PartitionIndex : 0;
            if (left == 0)
            {
                answer.NextCursor = new() { TopicName = name };
                break;
            }

            var count = Math.Min(left, 2 - from);
            left -= count;
            answer.Topics.Add(new()
            {
                Name = name,
                TopicId = Guid.NewGuid(),
                Partitions = [.. Enumerable.Range(from, count).Select(p => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic.DescribeTopicPartitionsResponsePartition
                {
                    PartitionIndex = p, LeaderId = 1, ReplicaNodes = [1, 2, 3], IsrNodes = [1, 2], EligibleLeaderReplicas = [3, 2], LastKnownElr = [2, 3], OfflineReplicas = [3],
                })],
            });
            if (from + count < 2)
            {
                answer.NextCursor = new() { TopicName = name, PartitionIndex = from + count };
                break;
            }
        }

        return answer;
    }
}
