using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>When nothing changes any more, all mirrors (N3), readers (N5) and copies of offsets (N9) agree with the home.</summary>
internal sealed class ReplicaChecks(World world)
{
    public Task MirrorsAsync(TopicLogs home) => Task.WhenAll(world.Plan.Topics.SelectMany(topic => world.RegionsOf(topic).Skip(1).Select(
        region => World.EventuallyAsync("N3", () => CompareAsync(topic, region, home)))));

    /// <inheritdoc cref="Compare"/>
    public async Task<string?> CompareAsync(TopicPlan topic, string region, TopicLogs home) =>
        Compare($"{topic} in {region}", await world.ReadAsync(region, topic.Name, isCommitted: true), home.Records[topic]);

    /// <summary>The first difference between a replica and the home; null if there is none.</summary>
    public string? Compare(string subject, List<Stored> replica, List<Stored> home) =>
        Difference(subject, Latest(home).Except(Latest(replica)), Latest(replica).Except(Latest(home)));

    public async Task ReaderAsync(EpochReader reader, Round round)
    {
        // The runbook says to restart the consumers there.
        if (world.History.CopiedAgain.Contains(reader.Followers?.Region ?? reader.Region))
        {
            reader.Rewind();
        }

        await World.EventuallyAsync("N5", async () =>
        {
            await reader.CatchUpAsync();
            var log =
                (await world.ReadAsync(reader.Region, reader.Topic.OwnName, isCommitted: false)).FindAll(static one => one.Partition == 0);

            // A home that has lost a disk may use the leader epoch of its lost records again.
            var lost = reader.Records.Except(log).Where(record => round.WasRemoved(world.History.Writes[record.Id])).ToList();
            if (lost.Exists(record => !reader.Topic.IsCompacted || log.Exists(other => other.Offset == record.Offset)))
            {
                Excuse.ReadBeforeLostDisk.Use();
                reader.Rewind();
                await reader.CatchUpAsync();
            }

            // Compaction removes records that were read, and a copy on Apache Kafka lacks the aborted ones.
            var kept =
                reader.Records.Except(log).Where(one => !reader.Topic.IsCompacted && world.History.Writes[one.Id].Transaction is null);
            var skipped = Latest(log.FindAll(one => world.History.Writes[one.Id].WasAudited == true)).Except(reader.Records);
            if (world.Plan.Has(Feature.ApacheKafka) && skipped.Any())
            {
                // An audited record is also in the log as an aborted one if a failover has cut off its marker, and its fork is reconciled.
                skipped = skipped.Intersect(await world.ReadAsync(reader.Region, reader.Topic.OwnName, isCommitted: true));
            }

            return Difference($"the reader of {reader.Topic} in {reader.Region}", skipped, kept);
        });
    }

    public Task OffsetsAsync(GroupMember member) => Task.WhenAll(world.RegionsOf(member.Topic).Select(
        region => World.EventuallyAsync("N9", async () =>
        {
            var offset = await world.AskAsync(region, "read offsets", client => client.CommittedAsync(GroupMember.Group, member.Topic));
            return member.IsLast(offset) ? null : $"{region} has the offset {offset}, not {member.LastCommits[0]}";
        })));

    /// <summary>No new commit brings this group's offset back to a region that has lost it.</summary>
    public async Task IdleGroupAsync(TopicPlan topic)
    {
        const string group = "idle";
        var commit = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = topic.Name, Partitions = [new()] }] };
        await World.EventuallyAsync("N9", async () =>
        {
            var regions = world.RegionsOf(topic);
            var offsets = await Task.WhenAll(
                regions.Select(region => world.AskAsync(region, "read offsets", client => client.CommittedAsync(group, topic))));
            if (offsets.All(static offset => offset < 0))
            {
                await world.AskAsync(regions[0], "commit", client =>
                    client.CallAsync(commit, 9, static (OffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode));
            }

            return Array.IndexOf(offsets, -1) is >= 0 and var lacking ? $"{regions[lacking]} lacks the offset of an idle group" : null;
        });
    }

    private static string? Difference(string subject, IEnumerable<Stored> missing, IEnumerable<Stored> further) =>
        missing.Select(record => $"{subject} lacks {record}")
            .Concat(further.Select(record => $"{subject} also has {record}")).FirstOrDefault();

    /// <summary>Each region compacts at its own time, and a failover can undo a deletion.</summary>
    private List<Stored> Latest(List<Stored> log) =>
    [
        .. log.Where(one => world.History.Writes[one.Id] is { MayBeDeleted: false } write && one.Offset >= write.DeletedBefore)
            .GroupBy(one => (one.Partition, world.History.Writes[one.Id] is { Topic.IsCompacted: true } write ? write.Key : one.Offset))
            .Select(static same => same.Last()),
    ];
}
