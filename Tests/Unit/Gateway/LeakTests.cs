using Federation.Core.Connections;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

/// <summary>
/// Whatever a broker answers, in every API and version: a tenant sees no name, id, address or text that is not its own. Either the answer
/// is clean, or the door closes.
/// </summary>
public class LeakTests
{
    public static TheoryData<ApiKey> Apis() => [.. ServedApis.All.Select(a => a.Key).Where(k => k != ApiKey.ApiVersions)];

    [Theory]
    [MemberData(nameof(Apis))]
    public async Task Nothing_foreign_passes(ApiKey key)
    {
        await using var broker = new FakeBroker();
        var answered = 0;
        var chance = new Prng((ulong)key + 1);
        var versions = ApiVersionTable.Known;
        broker.Answer = received =>
        {
            if (key == ApiKey.TxnOffsetCommit && received.Key == ApiKey.DescribeTransactions)
            {
                // The gateway checks the producer's id first.
                return new(new DescribeTransactionsResponse { TransactionStates = [new()] });
            }

            var response = WireTypes.NewResponse(key);
            new ForeignFill(chance, "demo").Fill(response, received.Version);
            return new(response);
        };
        await using var door = await Door.OpenAsync(broker);
        for (var version = WireTypes.Versions(key).Min; version <= WireTypes.Versions(key).Max; version++)
        {
            if (!versions.Serves((short)key, version))
            {
                continue;
            }

            for (var i = 0; i < 12; i++)
            {
                var client = await door.ConnectAsync();
                try
                {
                    var body = await Door.CallAsync(client, key, version, Request(key));
                    Assert.Empty(ForeignFill.Leaks(body));

                    // The tenant's own names have no prefix.
                    Assert.True(body.AsSpan().IndexOf("demo.t"u8) < 0, $"{key} version {version} shows the name that the cluster has for a topic, group or transaction");
                    answered++;
                }
                catch (IOException)
                {
                    // The gateway closed the connection, so it leaked nothing.
                }

                await client.DisposeAsync();
            }
        }

        Assert.True(answered > 0, "no answer of this API ever passed, so nothing was tested");
    }

    /// <summary>Without a broker, the gateway answers from the request, in which it has already put the cluster's names. They must not reach the tenant.</summary>
    [Fact]
    public async Task An_answer_without_the_broker_has_the_tenants_names_and_ids()
    {
        await using var broker = new FakeBroker(ForeignFill.EvilInt);
        await using var door = await Door.OpenAsync(broker, tenant: ForeignFill.Evil);
        await broker.DieAsync();
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId(ForeignFill.Evil));
        var tenant = new TenantFill(Door.NodeId, cipher.ToTenant(ForeignFill.EvilId));
        var answered = new HashSet<ApiKey>();
        var leaks = new List<string>();
        foreach (var (key, _) in ServedApis.All.Where(api => api.Key != ApiKey.ApiVersions))
        {
            for (var version = WireTypes.Versions(key).Min; version <= WireTypes.Versions(key).Max; version++)
            {
                if (!ApiVersionTable.Known.Serves((short)key, version))
                {
                    continue;
                }

                var request = WireTypes.NewRequest(key);
                tenant.Fill(request);
                if (request is ProduceRequest produce)
                {
                    produce.Acks = 1;
                }

                await using var client = await door.ConnectAsync();
                try
                {
                    leaks.AddRange(ForeignFill.Leaks(await Door.CallAsync(client, key, version, request)).Select(leak => $"{key} {version}: {leak}"));
                    answered.Add(key);
                }
                catch (IOException)
                {
                    // The gateway closed the connection, so it leaked nothing.
                }
            }
        }

        Assert.Empty(leaks);
        Assert.All([ApiKey.Produce, ApiKey.Fetch, ApiKey.ListOffsets, ApiKey.OffsetCommit, ApiKey.FindCoordinator, ApiKey.DescribeGroups], key => Assert.Contains(key, answered));
    }

    // A request that reaches the broker.
    private static IWireMessage Request(ApiKey key) => key switch
    {
        ApiKey.Produce => new ProduceRequest { Acks = 1, TopicData = [new() { Name = "t1", PartitionData = [new() { Records = WireRecords.Empty }] }] },
        ApiKey.Metadata => new MetadataRequest { Topics = [] },
        ApiKey.FindCoordinator => new FindCoordinatorRequest { Key = "g", CoordinatorKeys = ["g"] },
        ApiKey.DescribeConfigs => new DescribeConfigsRequest { Resources = [new() { ResourceType = 4, ResourceName = $"{Door.NodeId}" }] },
        ApiKey.IncrementalAlterConfigs => new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = "t1" }] },
        ApiKey.CreateTopics => new CreateTopicsRequest { Topics = [new() { Name = "t1", NumPartitions = 1, ReplicationFactor = 1 }] },
        ApiKey.JoinGroup => new JoinGroupRequest { GroupId = "g", ProtocolType = "consumer" },
        ApiKey.WriteTxnMarkers => new WriteTxnMarkersRequest { Markers = [new() { Topics = [new() { Name = "t1", PartitionIndexes = [0] }] }] },
        _ => WireTypes.NewRequest(key),
    };
}
