using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Control.Tenants.Removal;
using Federation.Control.Topics;
using Federation.Core.Connections;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Cli;

namespace Tests.Unit.GroupOperations;

/// <summary>Groups of each type, on Apache Kafka and on Federation's broker. Members connect to the broker itself, so nothing holds them. Each test has a tenant of its own.</summary>
[Collection(nameof(RunningRegions))]
public sealed class GroupTypesTests(RunningRegions running) : IAsyncDisposable
{
    private readonly string _tenant = $"t{Guid.NewGuid():N}"[..16];
    private readonly Dictionary<string, long> _stored = [];
    private ControlApi? _api;
    private LocalRegion? _region;
    private ClusterClient? _calls;
    private Guid _topicId;

    public static TheoryData<bool, GroupType> Consumers => new() { { true, GroupType.Classic }, { true, GroupType.Consumer }, { false, GroupType.Classic }, { false, GroupType.Consumer } };

    public static TheoryData<bool, GroupType> All => [.. Consumers, new(true, GroupType.Share), new(false, GroupType.Share)];

    private string Group => $"{_tenant}.g";

    private string Topic => $"{_tenant}.orders";

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _api, _region, _calls }.OfType<IAsyncDisposable>())
        {
            await part.DisposeAsync();
        }
    }

    [Theory]
    [MemberData(nameof(All))]
    public async Task A_group_is_described_reset_deleted_and_removed_with_its_tenant(bool onKafka, GroupType type)
    {
        await StartAsync(onKafka);
        await LeaveAsync(await JoinAsync(type));
        await FedAsync("group reset g --topic orders --to-offset 4");
        var member = await JoinAsync(type);
        await Wait.UntilAsync(async () => (await DescribeAsync()).Details!.Lag?.LagRecords == 6);
        var group = await DescribeAsync();
        Assert.Equal((GroupResources.NameOf(type), 1, 4), (group.Details!.Type, group.Members, Assert.Single(group.Positions).Offset));
        Assert.NotNull(group.Details.Lag!.RetentionSeconds);

        // The address that the broker sees is not shown, because it is usually a gateway's.
        Assert.Contains($"eu\ttest\t?\torders:0\t{member.Id}", await FedAsync("group describe g --members"), StringComparison.Ordinal);
        Assert.Contains("has members", await FedAsync("group reset g --to-latest", code: 5), StringComparison.Ordinal);
        if (type == GroupType.Share)
        {
            Assert.Contains("is a share group", await FedAsync("group park g orders:0:4", code: 2), StringComparison.Ordinal);
        }

        await LeaveAsync(member);
        await FedAsync("group reset g --shift-by 2");
        Assert.Equal(6, (await DescribeAsync()).Positions[0].Offset);
        await FedAsync("group delete g --yes");
        await FedAsync("group describe g", code: 3);

        await JoinAsync(type);
        var sweep = new ClusterSweep(new([_calls!.Current]), $"{_tenant}.", new HashSet<string>());
        await sweep.RunAsync(CancellationToken.None);
        Assert.Equal(1, sweep.Groups);
    }

    [Theory]
    [MemberData(nameof(Consumers))]
    public async Task A_crash_loop_is_found_and_its_record_is_parked_although_a_member_has_not_left(bool onKafka, GroupType type)
    {
        await StartAsync(onKafka);
        await FedAsync("group reset g --topic orders --to-offset 4 --create");
        for (var i = 0; i < 3; i++)
        {
            Assert.Empty((await DescribeAsync()).Details!.CrashLoops);
            var member = await JoinAsync(type);
            await DescribeAsync();
            await LeaveAsync(member);
        }

        Assert.Equal(new SuspectOffsets("orders", 0, 4, 9, 3), Assert.Single((await DescribeAsync()).Details!.CrashLoops));
        await JoinAsync(type, instance: "static-1");

        _api!.Ledger.Execute(new FederationCommand.SetQuotas(_tenant, "", "", [new("storage", 1000)]));
        _stored[_tenant] = 1000;
        Assert.Contains("topic dlq.orders is full", await FedAsync("group park g orders:0:4", code: 5), StringComparison.Ordinal);
        Assert.Equal(1, (await DescribeAsync()).Members);

        _stored[_tenant] = 999;
        await FedAsync("group park g orders:0:4");
        var group = await DescribeAsync();
        Assert.Equal((0, 5, 0), (group.Members, group.Positions[0].Offset, group.Details!.CrashLoops.Length));
        Assert.Contains("0:0\torders\t0\t10\n", await FedAsync("dlq replay dlq.orders --all"), StringComparison.Ordinal);
        await new ClusterSweep(new([_calls!.Current]), $"{_tenant}.", new HashSet<string>()).RunAsync(CancellationToken.None);
    }

    /// <summary>Creates the tenant with the topics orders, which has ten records, and dlq.orders.</summary>
    private async Task StartAsync(bool onKafka)
    {
        var address = new Uri($"kafka://{(onKafka ? RealParts.KafkaCluster().Split(',')[0] : $"127.0.0.1:{running.BrokerPort}")}");
        var broker = new DnsEndPoint(address.Host, address.Port);
        (_api, _calls) = (await ControlApi.StartAsync(), new(new([broker]), "test", limit: TimeSpan.FromMinutes(1)));
        _api.Ledger.Execute(new FederationCommand.CreateTenant(_tenant, [], null));
        _api.Regions["eu"] = _region = new(new("eu"), _api.Ledger, new ClusterAdmin([broker], Clock.System), new StorageLink(_stored));
        var created = await AskAsync<CreateTopicsRequest, CreateTopicsResponse>(new()
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = Topic, NumPartitions = 1, ReplicationFactor = -1 }, new() { Name = $"{_tenant}.dlq.orders", NumPartitions = 1, ReplicationFactor = -1 }],
        });
        _topicId = created.Topics.Single(topic => topic.Name == Topic).TopicId;
        await Wait.UntilAsync(async () => (await _region.CallGroupsAsync(new GroupCall.ReadLogs([Topic]), CancellationToken.None)).Logs is [{ Bounds: not null }]);
        var records = Enumerable.Range(0, 10).Select(static n => new LogRecord(0, 0, null, [(byte)n], [])).ToList();
        Assert.Null((await _region.CallGroupsAsync(new GroupCall.Append(new(Topic, 0), records), CancellationToken.None)).Refusal);

        await Wait.UntilAsync(AreCoordinatorsLoadedAsync);
    }

    /// <summary>
    /// The first request for a coordinator creates its topic, and the coordinators then load their partitions. A broker also lists its
    /// groups before it has begun with that, so this asks for offsets, with enough names to reach each partition.
    /// </summary>
    private async Task<bool> AreCoordinatorsLoadedAsync()
    {
        var found = await _calls!.FindCoordinatorsAsync(Enumerable.Range(0, 200).Select(static n => $"probe-{n}"), CancellationToken.None);
        foreach (var groups in found.GroupBy(static group => group.Broker))
        {
            if (groups.Key is not { } coordinator)
            {
                return false;
            }

            var question = new OffsetFetchRequest();
            groups.ToList().ForEach(group => question.Groups.Add(new() { GroupId = group.Key, Topics = null }));
            using var reply = await _calls.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(
                coordinator, question, 8, CancellationToken.None);
            if (reply.Message.Groups.Exists(static group => group.ErrorCode != 0))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Adds a member, and returns when it has the partition.</summary>
    private async Task<GroupMember> JoinAsync(GroupType type, string? instance = null)
    {
        var (id, epoch) = ($"{Guid.NewGuid()}", 0);
        if (type == GroupType.Classic)
        {
            var join = new JoinGroupRequest
            {
                GroupId = Group, GroupInstanceId = instance, SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer",
                Protocols = [new() { Name = "range", Metadata = BytesOf(new ConsumerProtocolSubscription { Topics = [Topic] }) }],
            };
            var joined = new JoinGroupResponse();
            await Wait.UntilAsync(async () =>
            {
                joined = await AskAsync<JoinGroupRequest, JoinGroupResponse>(join);
                join.MemberId = joined.MemberId;
                return joined.ErrorCode == 0;
            });
            var assignment = BytesOf(new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = Topic, Partitions = [0] }] });
            var sync = new SyncGroupRequest
            {
                GroupId = Group, GenerationId = joined.GenerationId, MemberId = id = joined.MemberId, GroupInstanceId = instance, Assignments = [new() { MemberId = id, Assignment = assignment }],
            };
            Assert.Equal(0, (await _calls!.AskAsync<SyncGroupRequest, SyncGroupResponse>(sync, 4, CancellationToken.None)).ErrorCode);
        }
        else if (type == GroupType.Consumer)
        {
            await Wait.UntilAsync(async () =>
            {
                var answer = await AskAsync<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(new()
                {
                    GroupId = Group, MemberId = id, MemberEpoch = epoch, InstanceId = instance, RebalanceTimeoutMs = 60_000, SubscribedTopicNames = [Topic], TopicPartitions = [],
                });
                epoch = answer.MemberEpoch;
                return answer.Assignment?.TopicPartitions.Exists(topic => topic.TopicId == _topicId) == true;
            });
        }
        else
        {
            await Wait.UntilAsync(async () =>
            {
                var answer = await AskAsync<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(new() { GroupId = Group, MemberId = id, MemberEpoch = epoch, SubscribedTopicNames = [Topic] });
                epoch = answer.MemberEpoch;
                return answer.Assignment?.TopicPartitions.Exists(topic => topic.TopicId == _topicId) == true;
            });
        }

        return new(id, instance, "", type, null);
    }

    private Task LeaveAsync(GroupMember member) => new GroupCoordinatorCalls(_calls!, _calls!.Current, Group).RemoveAsync([member], CancellationToken.None);

    private async Task<GroupInRegion> DescribeAsync() => Assert.Single((await _region!.ReadGroupsAsync(_tenant, "g", CancellationToken.None)).Groups).Regions[0];

    /// <summary>Returns all that the command has printed.</summary>
    private async Task<string> FedAsync(string line, int code = 0)
    {
        var run = await _api!.FedAsync($"{line} --tenant {_tenant}");
        Assert.True(run.Code == code, $"fed {line}: {run}");
        return run.Output + run.Errors;
    }

    private Task<TResponse> AskAsync<TRequest, TResponse>(TRequest request)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new() => _calls!.AskAsync<TRequest, TResponse>(request, short.MaxValue, CancellationToken.None);

    private static byte[] BytesOf(IWireMessage message)
    {
        using var writer = new FrameWriter(256);
        writer.WriteInt16(0);
        message.Write(writer, 0);
        return writer.ToArray();
    }

    /// <summary>A region's other parts, of which only the stored bytes matter here.</summary>
    private sealed class StorageLink(IReadOnlyDictionary<string, long> stored) : IRegionLink
    {
        public string? Node => null;

        public IReadOnlyDictionary<string, long> Stored() => stored;

        public IReadOnlyList<PartitionMirrorStatus> Mirrors() => [];

        public Task WaitUntilMirroredAsync(string clusterName, CancellationToken cancel) => Task.CompletedTask;

        public byte[] ShareQuotas(byte[] request) => [];

        public Uri? QuotaAddress() => null;

        public IReadOnlyList<ConnectedClients> Clients() => [];

        public IReadOnlyList<AcknowledgedEnd> Acknowledged() => [];

        public IReadOnlyList<Federation.Core.Health.Finding> Findings() => [];
    }
}
