using Federation.Core.TenantMoves;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Grants;

/// <summary>The rules S1 to S5 for shared topics.</summary>
internal sealed class GrantChecks(World world, ReadingTenant tenant)
{
    /// <summary>A region looks for topics that the ledger does not know every 33 s, so its finding can come after all others.</summary>
    private const int StrayTopicsMs = 40_000;

    private const int RevocationMs = 5_000;

    /// <summary>Null unless an old disk may have brought a deleted copy back in this round. Only the operator deletes that one.</summary>
    public Func<Task>? FollowAdvice { get; set; }

    /// <summary>Checks a revocation of the round, and undoes it.</summary>
    public async Task AttachAgainAsync()
    {
        if (!tenant.Reads(tenant.Orders))
        {
            await RequireRevokedAsync([.. world.Plan.Regions.Select(Connect)]);
        }

        await tenant.AttachAllAsync();
        await tenant.AwaitSettingAsync();
    }

    public async Task RequireAsync(TopicLogs logs, ReplicaChecks replicas)
    {
        foreach (var group in tenant.Groups)
        {
            var (topic, records) = (group.Topic, logs.Records[world.Plan[group.Topic.OwnName]]);
            await Task.WhenAll(world.RegionsOf(topic).Select(region => World.EventuallyAsync("S2", async () => replicas.Compare(
                $"{topic} in {region}", await tenant.AskAsync(region, "read", client => client.ReadAllAsync(topic.Name, true)), records))));
            var wanted = records.FindAll(record => !logs.Replaces(world.History.Writes[record.Id]));
            await QueueChecks.RequireDeliveredAsync("S1", group, group.Delivered, wanted.Where(static record => record.Partition == 0));
            if (tenant.Worker is { } worker && worker.Topic == topic)
            {
                await QueueChecks.RequireDeliveredAsync("S1", worker, worker.Delivered, wanted);
            }

            await Task.WhenAll(world.RegionsOf(topic).Select(region => RequireLastCommitAsync(group, region)));
            await Task.WhenAll(world.RegionsOf(topic).Select(region => RequireReadOnlyAsync(topic, region)));
            await RequireNoOtherCopyAsync(topic);
        }
    }

    /// <summary>Each run ends with a revocation that has to reach open connections.</summary>
    public async Task RevokeAsync()
    {
        var clients = world.RegionsOf(tenant.Orders).ConvertAll(Connect);
        await Task.WhenAll(clients.Select(client =>
            World.EventuallyAsync("N6", async () => await CanReadAsync(client) ? null : $"the reader cannot read in {client.Region}")));
        Rules.Require("N6", await tenant.RevokeAsync(world.Plan.Home) == 0, "the sharing cannot be ended");
        await RequireRevokedAsync(clients);
    }

    private KafkaClient Connect(string region) => new(world, region)
    {
        Access = world.ReaderAccess, Server = (world.GatewaysOf(region)[^1], MachineConfig.SignInPort), DeliveryTimeoutMs = -1,
    };

    private Task RequireLastCommitAsync(SharedConsumer group, string region) => World.EventuallyAsync("N9", async () =>
    {
        // For commits that pass through Apache Kafka, the regions' clocks decide.
        var offset = await tenant.AskAsync(region, "read offsets", client => client.CommittedAsync(GroupMember.Group, group.Topic));
        var isEarlierAllowed = world.Plan.Has(Feature.ApacheKafka) && world.Plan.Has(Feature.SkewedClocks);
        return offset == group.LastCommit || Excuse.EarlierCommitByClock.If(isEarlierAllowed && offset >= 0 && offset < group.LastCommit)
            ? null : $"the reader's group has the offset {offset} for {group.Topic} in {region}, not {group.LastCommit}";
    });

    private async Task RequireReadOnlyAsync(TopicPlan topic, string region)
    {
        var write = ProducerSession.RequestFor(new(id: 0, topic, partition: 0, key: 0, null), topic.Name, new RecordBatchBuilder());
        var answer = await tenant.AskAsync(region, "produce", client => client.CallAsync(write, 9, static (ProduceResponse _) => 0));
        var error = (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode;
        Rules.Require("S3", error == ErrorCode.TopicAuthorizationFailed, $"a write to {topic} in {region} gets {error}");
    }

    private async Task RequireRevokedAsync(List<KafkaClient> clients)
    {
        await Task.Delay(RevocationMs);
        foreach (var client in clients)
        {
            Rules.Require("S4", !await CanReadAsync(client), $"the reader still reads {tenant.Orders} in {client.Region}");
            client.Dispose();
        }

        await RequireNoOtherCopyAsync(tenant.Orders);
    }

    private async Task<bool> CanReadAsync(KafkaClient client)
    {
        try
        {
            await client.FetchAsync(tenant.Orders.Name, partition: 0, offset: 0, isCommitted: false);
            return true;
        }
        catch (RequestFailedException e)
        {
            return e.Error == ErrorCode.OffsetOutOfRange;
        }
    }

    private Task RequireNoOtherCopyAsync(TopicPlan topic)
    {
        bool MayHave(ClusterPlan cluster) => cluster == world.ClusterIn(cluster.Region)
            || world.Ledger.MovesOf(new(cluster.Region), "demo")?.OldCopies.Any(copy => copy.Cluster == cluster.Name) == true
            || (tenant.Reads(topic) && world.RegionsOf(topic).Contains(cluster.Region)
                && cluster == world.ClusterIn(cluster.Region, ReadingTenant.Name));

        var reportedMs = World.NowMs + StrayTopicsMs;
        return World.EventuallyAsync("S5", async () =>
        {
            await (FollowAdvice is not null && World.NowMs >= reportedMs ? FollowAdvice() : Task.CompletedTask);
            return world.Machines.Where(one => one.Cluster is { } at && !MayHave(at))
                .Where(broker => Disks.RecordsOf(broker).Any(id => world.History.Writes[id].Topic.Name == topic.OwnName))
                .Select(broker => $"{broker.Name} still has a copy of {topic.OwnName}").FirstOrDefault();
        });
    }
}
