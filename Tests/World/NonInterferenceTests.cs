using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Text;
using Kernel.Machines;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Gateway;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// One tenant sends the same random requests to two federations: in one it is alone, in the other there is another tenant. During the first half of the traces, the
/// other tenant works with its own topics, groups and transactions. During the second half, it is hostile: it also uses the first tenant's names. The answers must be equal, and
/// contain no data of the other tenant. TRACES sets the number of traces (default 60), SEED repeats a run.
/// The other tenant shares a topic with a third one, which acts in the same way. At the end, the first tenant attaches it too.
/// </summary>
public sealed class NonInterferenceTests(ITestOutputHelper output)
{
    private const int Steps = 12;
    private const string Offered = "offered";
    private const string Alias = "theirs";
    private static readonly string[] Topics = ["orders", "refunds", "a.b_c", "x"];
    private static readonly string[] Groups = ["billing", "g"];

    /// <summary>
    /// Settings of both federations. The test compares answers, so records need not wait for the disk. Every ten minutes, a broker would remove groups without offsets;
    /// the two would do it at different moments.
    /// </summary>
    private static readonly string[] Settings = ["--flush", "os", "--set", "offsets.retention.check.interval.ms=86400000"];

    /// <summary>The time of all records. It is recent, so that none of them expires during the test.</summary>
    private static readonly long RecordTimeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Fields that differ between two clusters: values that the cluster assigns.</summary>
    private static readonly HashSet<Meaning> Assigned = [Meaning.TopicId, Meaning.ClusterId, Meaning.ProducerId, Meaning.MemberId, Meaning.BrokerPort, Meaning.DirectoryId];

    /// <summary>The fields that must be equal, by the type of the message or structure. They are kept, because reflection is slow.</summary>
    private static readonly ConcurrentDictionary<Type, PropertyInfo[]> Compared = new();

    [Fact]
    public async Task Another_tenant_changes_nothing_and_is_never_seen()
    {
        var traces = TestSettings.Number("TRACES", 60);
        var seed = (ulong)RandomSeed.Choose(usual: 1, $"TRACES={traces}");
        await using var alone = new FederationProcess(["eu"], Settings);
        await using var shared = new FederationProcess(["eu"], Settings);
        await alone.StartAsync();
        await shared.StartAsync();
        await using var other = await OtherTenant.CreateAsync(shared, new Prng(seed + 1_000_000), Topics, Groups);
        await using var reader = await OtherTenant.CreateAsync(shared, new Prng(seed + 2_000_000), Topics, Groups);
        await CreateOfferedAsync(shared, other.Name);
        await ShareAsync(shared, other.Name, reader.Name, alias: Topics[0]);
        var offered = await ReadOfferedAsync(shared, other.Name);
        await using var first = new Caller(alone.Gateway("eu"));
        await using var second = new Caller(shared.Gateway("eu"), answer => Assert.Null(other.FindIn(answer) ?? reader.FindIn(answer)));
        using var served = await (await first.ConnectAsync()).CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0);
        var versions = served.Message.ApiKeys.ToDictionary(api => (ApiKey)api.ApiKey, api => (Min: (int)api.MinVersion, Max: (int)api.MaxVersion));
        var half = traces / 2;
        await Task.WhenAll(other.StartAsync(isHostile: false), reader.StartAsync(isHostile: true));
        for (var trace = 0; trace < traces; trace++)
        {
            if (trace == half)
            {
                var own = await other.StopAsync();
                output.WriteLine($"{half} traces beside an active tenant, which did {own} actions with its own names");
                await other.StartAsync(isHostile: true);
            }

            await CompareAsync(first, second, versions, Topics, seed + (ulong)trace);
        }

        // A reader gets the same answers as that of an idle owner, which has another name, no other topic and no other reader.
        await alone.FedAsync("tenant", "create", "idle");
        await CreateOfferedAsync(alone, "idle");
        await Task.WhenAll(ShareAsync(alone, "idle", "demo", Alias), ShareAsync(shared, other.Name, "demo", Alias));
        Assert.Contains(Convert.ToHexStringLower("for readers"u8), await second.CallAsync(ApiKey.Fetch, 12, FetchOf(Alias)));
        for (var trace = traces; trace < traces + half; trace++)
        {
            await CompareAsync(first, second, versions, [Alias, Alias, Topics[0]], seed + (ulong)trace);
        }

        Assert.Equal(offered, await ReadOfferedAsync(shared, other.Name));

        var hostile = await other.StopAsync();
        output.WriteLine($"{traces - half} traces beside a hostile tenant, which did {hostile} actions, also with the first tenant's names");
        var answers = first.Requests;
        output.WriteLine($"{answers} equal answers, of which {first.Closed} times a closed connection. None of {second.Answers} answers contains the other tenant's marker");
        Assert.True(first.Closed < answers / 10, $"{first.Closed} of {answers} requests closed the connection");
    }

    private static async Task CreateOfferedAsync(FederationProcess federation, string owner)
    {
        await federation.FedAsync("topic", "create", Offered, "--tenant", owner, "--partitions", "2", "--home", "eu");
        var batch = new RecordBatchBuilder();
        batch.Append(RecordTimeMs, default, "for readers"u8.ToArray());
        await using var broker = new Caller(federation.Broker("eu"));
        await broker.CallAsync(ApiKey.Produce, 9, new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 300_000,
            TopicData = [new() { Name = $"{owner}.{Offered}", PartitionData = [new() { Records = new WireRecords(batch.Build()) }] }],
        });
    }

    private static async Task ShareAsync(FederationProcess federation, string owner, string reader, string alias)
    {
        await federation.FedAsync("topic", "grant", Offered, "--tenant", owner, "--to", reader);
        await federation.FedAsync("topic", "attach", $"{owner}/{Offered}", "--tenant", reader, "--as", alias);
    }

    /// <summary>The records, partitions and settings of the shared topic, as its broker has them.</summary>
    private static async Task<string> ReadOfferedAsync(FederationProcess federation, string owner)
    {
        await using var broker = new Caller(federation.Broker("eu"));
        var name = $"{owner}.{Offered}";
        var settings = new DescribeConfigsRequest();
        settings.Resources.Add(new() { ResourceType = 2, ResourceName = name, ConfigurationKeys = null });
        return await broker.CallAsync(ApiKey.Fetch, 12, FetchOf(name)) + await broker.CallAsync(ApiKey.DescribeConfigs, 4, settings)
            + await broker.CallAsync(ApiKey.Metadata, 12, MetadataLookUp.Of([name]));
    }

    private static FetchRequest FetchOf(string topic) =>
        new() { Topics = [new() { Topic = topic, Partitions = [new() { PartitionMaxBytes = 1_000_000 }, new() { Partition = 1 }] }] };

    /// <summary>Sends one trace to both federations, and compares the answers.</summary>
    private static async Task CompareAsync(
        Caller first, Caller second, Dictionary<ApiKey, (int Min, int Max)> versions, string[] topics, ulong seed)
    {
        var chance = new Prng(seed);
        for (var step = 0; step < Steps; step++)
        {
            foreach (var (key, request) in chance.Chance(0.15) ? TransactionRequests(chance, topics) : [Request(chance, topics)])
            {
                await SendAsync(step, key, request);
            }
        }

        async Task SendAsync(int step, ApiKey key, IWireMessage request)
        {
            // Version 0 of Metadata cannot ask for all topics with null.
            var (min, max) = versions[key];
            min = key == ApiKey.Metadata ? Math.Max(1, min) : min;

            // Later versions have the topic's id, which each cluster assigns itself.
            max = key == ApiKey.Fetch ? Math.Min(12, max) : max;
            var version = (short)(min + chance.Next(max - min + 1));
            var answers = await Task.WhenAll(first.CallAsync(key, version, request), second.CallAsync(key, version, request));
            Assert.True(answers[0] == answers[1], $"SEED={seed} step {step}, {key} version {version}: alone\n{answers[0]}\nbeside another tenant\n{answers[1]}");
        }
    }

    private static (ApiKey Key, IWireMessage Request) Request(Prng chance, string[] topics)
    {
        var topic = topics[chance.Next(topics.Length)];
        var group = Groups[chance.Next(Groups.Length)];
        var partition = chance.Next(3);
        if (chance.Chance(0.15))
        {
            return MemberRequest(chance, topic, group, partition);
        }

        if (chance.Chance(0.4))
        {
            return OtherRequest(chance, topic, group, partition);
        }

        switch (chance.Next(15))
        {
            case 0:
            case 1:
                return (ApiKey.CreateTopics, new CreateTopicsRequest { TimeoutMs = 300_000, Topics = [new() { Name = topic, NumPartitions = 1 + chance.Next(3), ReplicationFactor = 1 }] });
            case 2:
                return (ApiKey.DeleteTopics, new DeleteTopicsRequest { TimeoutMs = 300_000, TopicNames = [topic], Topics = [new() { Name = topic }] });
            case 3:
                return (ApiKey.Metadata, new MetadataRequest { Topics = chance.Chance(0.5) ? null : [new() { Name = topic }], AllowAutoTopicCreation = false });
            case 4:
            case 5:
                byte[] value = [.. Enumerable.Range(0, 1 + chance.Next(200)).Select(_ => (byte)chance.Next(256))];
                var batch = new RecordBatchBuilder();
                batch.Append(RecordTimeMs, default, value);
                return (ApiKey.Produce, new ProduceRequest
                {
                    Acks = -1,
                    TimeoutMs = 300_000,
                    TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = new WireRecords(batch.Build()) }] }],
                });
            case 6:
                return (ApiKey.ListOffsets, new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = -1 - chance.Next(2) }] }] });
            case 7:
                return (ApiKey.FindCoordinator, new FindCoordinatorRequest { Key = group, CoordinatorKeys = [group] });
            case 8:
                return (ApiKey.OffsetCommit, new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, CommittedOffset = chance.Next(50) }] }] });
            case 9:
                return (ApiKey.OffsetFetch, new OffsetFetchRequest
                {
                    GroupId = group,
                    Topics = [new() { Name = topic, PartitionIndexes = [partition] }],
                    Groups = [new() { GroupId = group, Topics = chance.Chance(0.5) ? null : [new() { Name = topic, PartitionIndexes = [partition] }] }],
                });
            case 10:
                return (ApiKey.ListGroups, new ListGroupsRequest());
            case 11:
                return (ApiKey.DescribeGroups, new DescribeGroupsRequest { Groups = [group] });
            case 12:
                return (ApiKey.DescribeConfigs, new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = topic, ConfigurationKeys = null }] });
            case 13:
                return (ApiKey.DeleteGroups, new DeleteGroupsRequest { GroupsNames = [group] });
            default:
                return (ApiKey.CreatePartitions, new CreatePartitionsRequest { TimeoutMs = 300_000, Topics = [new() { Name = topic, Count = 1 + chance.Next(4), Assignments = null }] });
        }
    }

    /// <summary>
    /// A part of a transaction, which stays open during later steps. It has offsets but no records, because records and markers would contain the producer id. The
    /// description at the end waits until its markers are written.
    /// </summary>
    private static List<(ApiKey Key, IWireMessage Request)> TransactionRequests(Prng chance, string[] topics)
    {
        var (topic, id) = (topics[chance.Next(topics.Length)], Groups[0]);
        List<(ApiKey Key, IWireMessage Request)> requests = chance.Next(6) switch
        {
            0 => [(ApiKey.InitProducerId, new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 900_000 })],
            1 or 2 =>
            [
                (ApiKey.AddOffsetsToTxn, new AddOffsetsToTxnRequest { TransactionalId = id, GroupId = id }),
                (ApiKey.TxnOffsetCommit, new TxnOffsetCommitRequest
                {
                    TransactionalId = id, GroupId = id, Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = chance.Next(50) }] }],
                }),
            ],
            3 or 4 => [(ApiKey.EndTxn, new EndTxnRequest { TransactionalId = id, Committed = chance.Chance(0.5) })],
            _ =>
            [
                (ApiKey.ListTransactions, new ListTransactionsRequest()),
                (ApiKey.DescribeProducers, new DescribeProducersRequest { Topics = [new() { Name = topic, PartitionIndexes = [0] }] }),
            ],
        };
        return [.. requests, (ApiKey.DescribeTransactions, new DescribeTransactionsRequest { TransactionalIds = [id] })];
    }

    /// <summary>
    /// Requests of the consumer protocol and of share groups. Their members are unknown, because the state of a group with members depends on the time. A share group has
    /// its own name, because it would keep classic requests from doing anything.
    /// </summary>
    private static (ApiKey Key, IWireMessage Request) MemberRequest(Prng chance, string topic, string group, int partition)
    {
        var queue = chance.Chance(0.8) ? OtherTenant.QueueOf(Groups[0]) : group;
        return chance.Next(10) switch
        {
            0 => (ApiKey.ConsumerGroupHeartbeat, new ConsumerGroupHeartbeatRequest { GroupId = group, MemberId = "absent", MemberEpoch = 1 }),
            1 => (ApiKey.ConsumerGroupDescribe, new ConsumerGroupDescribeRequest { GroupIds = [group] }),
            2 => (ApiKey.ShareGroupHeartbeat, new ShareGroupHeartbeatRequest { GroupId = queue, MemberId = "absent", MemberEpoch = 1 }),
            3 => (ApiKey.ShareGroupDescribe, new ShareGroupDescribeRequest { GroupIds = [queue] }),
            4 => (ApiKey.ShareFetch, new ShareFetchRequest { GroupId = queue, MemberId = OtherTenant.Member, ShareSessionEpoch = 1 }),
            5 => (ApiKey.ShareAcknowledge, new ShareAcknowledgeRequest { GroupId = queue, MemberId = OtherTenant.Member, ShareSessionEpoch = -1 }),
            6 => (ApiKey.DescribeShareGroupOffsets, new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = queue, Topics = null }] }),
            7 => (ApiKey.DeleteShareGroupOffsets, new DeleteShareGroupOffsetsRequest { GroupId = queue, Topics = [new() { TopicName = topic }] }),
            _ => (ApiKey.AlterShareGroupOffsets, new AlterShareGroupOffsetsRequest
            {
                GroupId = queue, Topics = [new() { TopicName = topic, Partitions = [new() { PartitionIndex = partition, StartOffset = chance.Next(5) }] }],
            }),
        };
    }

    /// <summary>Requests that change little: they read, or belong to members that the group does not have.</summary>
    private static (ApiKey Key, IWireMessage Request) OtherRequest(Prng chance, string topic, string group, int partition) => chance.Next(22) switch
    {
        <= 3 => (ApiKey.Fetch, new FetchRequest
        {
            Topics = [new() { Topic = topic, Partitions = [new() { Partition = partition, FetchOffset = chance.Next(5), PartitionMaxBytes = 1_000_000 }] }],
        }),
        4 => (ApiKey.DeleteRecords, new DeleteRecordsRequest { TimeoutMs = 300_000, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Offset = chance.Next(3) }] }] }),
        5 => (ApiKey.OffsetForLeaderEpoch, new OffsetForLeaderEpochRequest { ReplicaId = -1, Topics = [new() { Topic = topic, Partitions = [new() { Partition = partition }] }] }),
        6 => (ApiKey.DescribeCluster, new DescribeClusterRequest()),
        7 => (ApiKey.DescribeLogDirs, new DescribeLogDirsRequest { Topics = null }),
        8 => (ApiKey.DescribeTopicPartitions, new DescribeTopicPartitionsRequest { Topics = chance.Chance(0.5) ? [] : [new() { Name = topic }] }),
        9 => (ApiKey.ListConfigResources, new ListConfigResourcesRequest()),
        10 => (ApiKey.OffsetDelete, new OffsetDeleteRequest { GroupId = group, Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition }] }] }),
        11 => (ApiKey.InitProducerId, new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 1000 }),
        12 => (ApiKey.IncrementalAlterConfigs, new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic, Configs = [new() { Name = "max.message.bytes", Value = $"{1000 + chance.Next(1000)}" }] }],
        }),
        13 => (ApiKey.AlterConfigs, new AlterConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic, Configs = [new() { Name = "max.message.bytes", Value = $"{1000 + chance.Next(1000)}" }] }],
        }),
        14 => (ApiKey.JoinGroup, new JoinGroupRequest { GroupId = group, MemberId = "absent", SessionTimeoutMs = 10_000, ProtocolType = "trace", Protocols = [new() { Name = "any" }] }),
        15 => (ApiKey.SyncGroup, new SyncGroupRequest { GroupId = group, MemberId = "absent", GenerationId = 1 }),
        16 => (ApiKey.Heartbeat, new HeartbeatRequest { GroupId = group, MemberId = "absent", GenerationId = 1 }),
        17 => (ApiKey.LeaveGroup, new LeaveGroupRequest { GroupId = group, MemberId = "absent", Members = [new() { MemberId = "absent" }] }),
        18 => (ApiKey.DescribeAcls, new DescribeAclsRequest
        {
            ResourceTypeFilter = 1, ResourceNameFilter = null, PatternTypeFilter = 1, PrincipalFilter = null, HostFilter = null, Operation = 1, PermissionType = 1,
        }),
        19 => (ApiKey.DescribeClientQuotas, new DescribeClientQuotasRequest()),
        20 => (ApiKey.DescribeUserScramCredentials, new DescribeUserScramCredentialsRequest { Users = null }),
        _ => (ApiKey.ApiVersions, new ApiVersionsRequest { ClientSoftwareName = "trace", ClientSoftwareVersion = "1" }),
    };

    private static PropertyInfo[] FieldsOf(object structure) => Compared.GetOrAdd(structure.GetType(), static type =>
    [
        .. type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(static property =>
            property.GetCustomAttribute<FieldAttribute>() is { } field && !Assigned.Contains(field.Meaning) && property.Name is not ("ThrottleTimeMs" or "LogAppendTimeMs" or "TransactionStartTimeMs")),
    ]);

    /// <summary>Writes every field that must be equal. Lists are sorted, because their order means nothing. Returns true if there is a retriable error.</summary>
    private static bool Write(object message, StringBuilder text, string indent)
    {
        var isRetriable = false;
        foreach (var property in FieldsOf(message))
        {
            var value = property.GetValue(message);
            isRetriable |= property.Name == "ErrorCode" && value is short error && (ErrorCode)error is ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderOrFollower
                or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator or ErrorCode.ConcurrentTransactions;
            isRetriable |= property.Name == "TransactionState" && value is "PrepareCommit" or "PrepareAbort" or "PrepareEpochFence";
            text.Append(CultureInfo.InvariantCulture, $"{indent}{property.Name}:\n");
            if (value is IEnumerable list and not string)
            {
                var elements = new List<string>();
                foreach (var element in list)
                {
                    var inner = new StringBuilder();
                    isRetriable |= WriteValue(element, inner, indent + "  ");
                    elements.Add(inner.ToString());
                }

                text.AppendJoin("", elements.Order(StringComparer.Ordinal));
            }
            else
            {
                isRetriable |= WriteValue(value, text, indent + "  ");
            }
        }

        return isRetriable;
    }

    private static bool WriteValue(object? value, StringBuilder text, string indent)
    {
        if (value is not null && FieldsOf(value).Length > 0)
        {
            return Write(value, text, indent);
        }

        var shown = value switch
        {
            WireRecords records => Convert.ToHexStringLower(records.Memory.Span),
            ReadOnlyMemory<byte> bytes => Convert.ToHexStringLower(bytes.Span),
            _ => value,
        };
        text.Append(CultureInfo.InvariantCulture, $"{indent}{shown}\n");
        return false;
    }

    /// <summary>The first tenant's client in one of the federations. A closed connection is an answer, too.</summary>
    /// <param name="check">Receives the bytes of every answer, also of those after which the request is sent again.</param>
    private sealed class Caller(string server, Action<byte[]>? check = null) : IAsyncDisposable
    {
        private FrameClient? _client;

        // The producer of the tenant's transactional id, as it was last described.
        private (long Id, short Epoch) _producer;

        /// <summary>How many answers have been received.</summary>
        public int Answers { get; private set; }

        /// <summary>How many requests have been sent, without retries.</summary>
        public int Requests { get; private set; }

        /// <summary>How often a request closed the connection.</summary>
        public int Closed { get; private set; }

        public async Task<FrameClient> ConnectAsync()
        {
            if (_client is { IsOpen: true })
            {
                return _client;
            }

            var address = new Uri($"kafka://{server}");
            return _client = await FrameClient.ConnectAsync(address.Host, address.Port, "trace");
        }

        /// <summary>
        /// Sends a request and returns the answer as text, without the fields that may differ. Retriable errors are retried, because a leader election may take longer
        /// in one of the federations.
        /// </summary>
        public async Task<string> CallAsync(ApiKey key, short version, IWireMessage request)
        {
            Requests++;
            using var late = new CancellationTokenSource(Wait.Limit);
            while (true)
            {
                var client = await ConnectAsync();
                var correlationId = client.NextCorrelationId();
                var writer = new FrameWriter();
                writer.BeginFrame();
                new RequestHeader((short)key, version, correlationId, client.ClientId).Write(writer);
                WriteAsProducer(request, writer, version);
                writer.EndFrame();
                byte[] bytes;
                try
                {
                    using var answer = await client.SendAsync(writer, correlationId).AsTask().WaitAsync(Wait.Limit);
                    bytes = answer.Bytes.ToArray();
                }
                catch (IOException)
                {
                    Closed++;
                    await client.DisposeAsync();
                    _client = null;
                    return "closed";
                }

                Answers++;
                check?.Invoke(bytes);
                var reader = new WireReader(bytes);
                ResponseHeader.ReadCorrelationId(ref reader, key, version);
                var response = WireTypes.NewResponse(key);
                response.Read(ref reader, version);
                if (response is DescribeTransactionsResponse { TransactionStates: [{ ErrorCode: 0 } described] })
                {
                    _producer = (described.ProducerId, described.ProducerEpoch);
                }

                var text = new StringBuilder();
                if (!Write(response, text, ""))
                {
                    return text.ToString();
                }

                Assert.False(late.IsCancellationRequested, $"{key} version {version} keeps getting a retriable error:\n{text}");
                await Task.Delay(20);
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (_client is not null)
            {
                await _client.DisposeAsync();
            }
        }

        /// <summary>Writes a request with the producer id that this federation has given. The other federation's caller has the same request.</summary>
        private void WriteAsProducer(IWireMessage request, FrameWriter writer, short version)
        {
            lock (request)
            {
                switch (request)
                {
                    case AddOffsetsToTxnRequest add:
                        (add.ProducerId, add.ProducerEpoch) = _producer;
                        break;
                    case TxnOffsetCommitRequest commit:
                        (commit.ProducerId, commit.ProducerEpoch) = _producer;
                        break;
                    case EndTxnRequest end:
                        (end.ProducerId, end.ProducerEpoch) = _producer;
                        break;
                }

                request.Write(writer, version);
            }
        }
    }
}
