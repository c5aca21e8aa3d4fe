using Federation.Core.Bundles;
using Federation.Core.Health;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Operating;

/// <summary>The operator deletes records, a mirrored topic or a region, and brings the topic and the region back.</summary>
internal sealed class Removals(World world, Fed fed)
{
    /// <summary>As <see cref="Round.DeletedBefore"/>, but for the whole run: a verification may come rounds later.</summary>
    private readonly Dictionary<(Guid? TopicId, int Partition), long> _deletedBefore = [];

    private int _deletions;

    private TopicPlan Topic => world.Plan[Plan.DeletedTopic];

    /// <summary>The tenant may have left the cluster whose defaults the first topic had. Another one would delete old records.</summary>
    private string Creation => SetUp.CreationOf(Topic, world.Plan, world.Plan.Home)
        + (world.Plan.Has(Feature.OtherDefaults) && world.Plan.SharedRegion == world.Plan.Home
            ? $" --config retention.ms=-1 --config max.message.bytes={ClusterPlan.OtherMaxBatchBytes}" : "");

    /// <summary>Gives the region's topics other homes first. It removes a region with a fault as lost.</summary>
    /// <param name="asked">The region whose address the operator uses.</param>
    public async Task<int> RemoveRegionAsync(Round round, string asked, Prng random)
    {
        var others = world.Plan.Regions.Except([asked]).ToList();
        var region = round.RemovedRegion = random.Pick(others.Intersect(round.Troubled).DefaultIfEmpty(random.Pick(others)));
        var isLost = round.Troubled.Contains(region);
        var leave = isLost ? $"failover --region {region} --accept-loss --accept-duplicates" : $"region drain {region} --accept-wait";
        await fed.RunAsync($"{leave} --no-clients", asked);
        return await fed.RunAsync($"region remove {region} --yes {(isLost ? "--accept-loss" : "")}", asked);
    }

    /// <summary>The region joins with the disks that it has, and gets all mirrors again.</summary>
    public async Task AddRegionAgainAsync(Round round)
    {
        if (round.RemovedRegion is not { } region)
        {
            return;
        }

        var asked = world.Plan.Regions.First(other => other != region);
        await World.EventuallyAsync("N6", async () =>
        {
            var isAllowed = await fed.RunAsync($"region add {region}", asked) is 0 or Fed.NotYetEverywhere;
            var hasJoined = isAllowed && world.Ledger.Regions.ContainsKey(region) && world.ControlOf(region).IsStarted;
            return hasJoined ? null : $"{region} does not join again";
        });
        await World.EventuallyAsync("N6", async () =>
        {
            var lacking = world.Ledger.Topics.Values.Where(topic => !topic.IsIn(new(region)) && !topic.IsSchemaLog).ToList();
            foreach (var topic in lacking.DistinctBy(topic => world.Ledger.BundleOf(topic) is null ? topic.Name : null))
            {
                var subject = world.Ledger.BundleOf(topic) is null ? $"topic alter {topic.Name}" : "bundle alter app";
                await fed.RunAsync($"{subject} --mirror {region}", asked);
            }

            return lacking.Count == 0 ? null : $"{region} gets no mirror of {lacking[0].Name}";
        });
    }

    /// <summary>As retention does, mostly up to the end of a log.</summary>
    public async Task<int> DeleteRecordsAsync(Round round, Prng random)
    {
        using var client = new KafkaClient(world, world.HomeOf(Topic));
        var partition = random.Next(TopicPlan.Partitions);
        try
        {
            var end = await client.OffsetOfAsync(Topic.Name, partition, Reads.Latest);
            var offset = random.Chance(0.7) ? end : random.Next((int)end + 1);
            var deleted = world.History.Writes.FindAll(one => one.Topic == Topic && one.Partition == partition && one.Offset < offset);
            world.Story.Tell($"the operator deletes the records of {Topic}-{partition} before {offset} in {client.Region}");
            round.DeletedBefore[partition] = Math.Max(round.DeletedBefore[partition], offset);
            var log = (world.Find(Topic)?.HomeId, partition);
            _deletedBefore[log] = Math.Max(_deletedBefore.GetValueOrDefault(log), offset);
            var request = new DeleteRecordsRequest { TimeoutMs = 5_000, Topics = [new() { Name = Topic.Name }] };
            request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Offset = offset });
            await client.CallAsync(request, 2, static (DeleteRecordsResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
            deleted.ForEach(write => write.MustBeDeleted |= world.IsCalm && !write.MayBeDeleted);
            return 0;
        }
        catch (RequestFailedException)
        {
            return 1;
        }
    }

    /// <summary>Whether a finding says that a mirror lacks the start of a log, and the operator has asked to delete all of that.</summary>
    public async Task<bool> ExplainsAsync(FindingResource finding)
    {
        foreach (var ((_, partition), before) in _deletedBefore.Where(one => one.Key.TopicId == world.Find(Topic)?.HomeId))
        {
            var home = world.HomeOf(Topic);
            var starts = await Task.WhenAll(new[] { home, finding.Region! }.Select(
                region => world.AskAsync(region, "list offsets", client => client.OffsetOfAsync(Topic.Name, partition, Reads.Earliest))));
            var evidence = $"{Topic.ClusterName}-{partition} from {home}: {home} has records at offset {starts[0]} ";
            if (starts[0] < starts[1] && starts[1] <= before && finding.Evidence.Contains(evidence, StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Deletes the topic just after a group's commit, and tries to create another one with its name.</summary>
    public async Task<int> ReplaceTopicAsync(string asked)
    {
        var (group, id) = ($"readers-{++_deletions}", world.Find(Topic)?.HomeId);
        using var client = new KafkaClient(world, world.HomeOf(Topic));
        var commit = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = Topic.Name, Partitions = [new()] }] };
        var attempt = client.CallAsync(commit, 9, static (OffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
        await Task.WhenAny(attempt, Task.Delay(1_000));
        var hasCommitted = attempt.IsCompletedSuccessfully;
        var old = world.History.Writes.FindAll(one => one.Topic == Topic && one.IsAcknowledged);
        var code = await fed.RunAsync($"topic delete {Topic} --yes", asked);
        if (code == 0)
        {
            old.ForEach(static write => write.MustBeDeleted = true);
            world.History.GroupsOfDeletedTopics.AddRange(hasCommitted && id is not null ? [group] : []);
            await fed.RunAsync(Creation, asked);
        }

        return code;
    }

    /// <summary>Takes the next step if the ledger lacks the topic. Returns null if it does not.</summary>
    public async Task<string?> CreateTopicAgainAsync()
    {
        if (!world.Plan.Has(Feature.Deletions) || world.Find(Topic) is { HomeId: not null })
        {
            return null;
        }

        if (world.Find(Topic) is null && world.Ledger.Leaving.IsEmpty && !await AdoptAsync()
            && await fed.RunAsync(Creation, world.Plan.Home) is not (0 or Fed.NotYetEverywhere))
        {
            // An old disk has brought the deleted topic back.
            await Task.WhenAll(world.Plan.Regions.Select(FreeNameAsync));
        }

        return $"{Topic} cannot be created again";
    }

    /// <summary>Whether a restored ledger has a topic that the operator knows to have deleted.</summary>
    public bool IsDeletionForgotten()
    {
        var (last, id) = (world.History.LedgerBeforeRestore?.Topics.GetValueOrDefault(Topic.ClusterName), world.Find(Topic)?.HomeId);

        // A successor that was adopted on Apache Kafka has the id that Kafka gave it.
        return world.History.LedgerBeforeRestore is not null && id != last?.HomeId && id != last?.IdIn(last.Home);
    }

    /// <summary>Replaces the restored ledger's topic with its successor, or deletes it if it has none.</summary>
    public async Task<bool> RepeatDeletionAsync(string region) => world.History.LedgerBeforeRestore!.Topics.ContainsKey(Topic.ClusterName)
        ? await AdoptAsync()
        : await fed.RunAsync($"topic delete {Topic} --yes", region) == 0;

    /// <summary>Adopts an empty topic if no broker has the ledger's: its home has lost it before a mirror had it.</summary>
    public async Task<bool> BeginAgainAsync(string home)
    {
        // A restore may still bring the topic back. A cancelled move never ends, because the home cannot confirm it without the topic.
        var brokers = world.Plan.Regions.SelectMany(region => world.BrokersOf(world.ClusterIn(region).Name));
        if (world.Find(Topic) is not { Move: null or { IsCancelled: true } } lost || Disks.HaveTopic(brokers, Topic.ClusterName))
        {
            return false;
        }

        world.Story.Tell($"the operator creates an empty {Topic.ClusterName} in {home}");
        var broker = world.BrokersOf(world.ClusterIn(home).Name)[0];
        using var client = new KafkaClient(world, home) { Server = (broker, MachineConfig.BrokerPort) };
        var request = new CreateTopicsRequest { TimeoutMs = 5_000 };
        request.Topics.Add(new() { Name = Topic.ClusterName, NumPartitions = lost.Partitions, ReplicationFactor = -1 });
        foreach (var (name, value) in MissingTopicChecks.SettingsToCreate(lost))
        {
            request.Topics[0].Configs.Add(new() { Name = name, Value = value });
        }

        await client.CallAsync(request, 7, static (CreateTopicsResponse answer) => answer.Topics[0].ErrorCode);
        await fed.UntilDoneAsync($"topic create {Topic} {SetUp.PlacementOf(world.Plan, home)} --adopt --accept-duplicates");
        return true;
    }

    /// <summary>Saves the records of a topic that has the name in a region, and deletes it there.</summary>
    public Task<bool> FreeNameAsync(string region)
    {
        var cluster = world.ClusterIn(region).Name;
        world.History.Saved.UnionWith(world.RecordsOn(cluster).Where(id => world.History.Writes[id].Topic == Topic));
        return DeleteAtBrokerAsync(cluster, [Topic.ClusterName]);
    }

    public async Task<bool> DeleteAtBrokerAsync(string cluster, List<string> topics)
    {
        world.Story.Tell($"the operator deletes {string.Join(", ", topics)} on {cluster}");
        var broker = world.BrokersOf(cluster)[0];
        using var client = new KafkaClient(world, broker.Region) { Server = (broker, MachineConfig.BrokerPort) };
        var request = new DeleteTopicsRequest { TopicNames = topics, TimeoutMs = 5_000 };
        var answer = await client.CallAsync<DeleteTopicsRequest, DeleteTopicsResponse>(request, 5, static _ => 0);
        return answer.Responses.Exists(static topic => topic.ErrorCode == 0);
    }

    /// <summary>Takes over a topic that was created after the backup of a restored ledger.</summary>
    private async Task<bool> AdoptAsync()
    {
        if (world.History.LedgerBeforeRestore?.Topics.GetValueOrDefault(Topic.ClusterName) is not { Home.Name: var home })
        {
            return false;
        }

        // Apache Kafka cannot store this setting, so it was lost with the ledger, like the failover mode.
        var rpo = Topic.HasRpoZero && world.ClusterIn(home).IsKafka && world.Find(Topic) is null ? " --config rpo.max=0" : "";
        var options = $"{SetUp.PlacementOf(world.Plan, home)}{rpo} --adopt --accept-duplicates";
        return await fed.RunAsync($"topic create {Topic} {options}", world.Plan.Home)
            is 0 or Fed.NotYetEverywhere;
    }
}
