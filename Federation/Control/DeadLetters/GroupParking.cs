using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Wire.Records;

namespace Federation.Control.DeadLetters;

/// <summary>
/// `fed group park`: stores a record as a dead letter, and only then moves a group past it. Both steps can be repeated, so an operator finishes an interrupted command by running
/// it again. Create one for each request. Methods throw <see cref="RefusedException"/>.
/// </summary>
/// <param name="topic">The tenant's name for the record's topic.</param>
internal sealed class GroupParking(GroupRegions regions, FoundGroup group, string topic, int partition, long offset)
{
    private const string Park = "park", Skip = "skip";
    private const int RecordsPerCall = 1000;

    /// <summary>How long the command waits for the ledger. Without it, the group is not held, and the command usually works all the same.</summary>
    private static readonly TimeSpan LedgerTimeout = TimeSpan.FromSeconds(5);

    private readonly TopicGrant? _grant = regions.Image.AttachedAs(group.Tenant, topic);

    private TopicPartition Source => new(_grant?.ClusterName ?? QualifiedName.Of(group.Tenant, topic), partition);

    private string Place => $"{topic}:{partition}:{offset}";

    public static async Task<ParkResult> RunAsync(GroupRegions regions, string tenant, string name, ParkBody body, Hosting.Clock clock, CancellationToken cancel)
    {
        if (body is not { Topic: { } topic, Partition: >= 0 and { } partition, Offset: >= 0 and < long.MaxValue and { } offset })
        {
            throw RefusedException.Invalid("a record has a topic, a partition from 0 and an offset from 0");
        }

        var earlier = body.Earlier is null ? null : Choice.Find(body.Earlier, Park, Skip) ?? throw RefusedException.Invalid($"`earlier` is {Park} or {Skip}");
        var letterTopic = body.DeadLetterTopic ?? DeadLetter.TopicPrefix + topic;
        if (GroupRegions.ClusterNameOf(tenant, topic) == GroupRegions.ClusterNameOf(tenant, letterTopic))
        {
            throw RefusedException.Invalid("the dead-letter topic must be another one than the record's");
        }

        var region = regions.RegionOf(body.Region);
        var group = await regions.FindGroupAsync(tenant, name, cancel).ConfigureAwait(false);
        group.CheckExists();
        regions.CheckNotMoving(group, [topic]);
        return await new GroupParking(regions, group, topic, partition, offset).RunAsync(region, letterTopic, earlier, clock, cancel).ConfigureAwait(false);
    }

    private async Task<ParkResult> RunAsync(RegionId? named, string letterTopic, string? earlier, Hosting.Clock clock, CancellationToken cancel)
    {
        var (place, others) = Choose(named);
        var region = new RegionId(place.Region);
        var source = await regions.FindTopicAsync(region, group.Tenant, topic, cancel).ConfigureAwait(false)
            ?? throw RefusedException.NotFound($"tenant {group.Tenant} has no topic {topic} in {region}");
        var (start, end) = source.BoundsOf(partition);
        var from = Math.Max(start, OffsetIn(place));
        var record = offset < start || offset >= end ? null
            : (await ReadAsync(region, new(Source, offset, offset + 1, 1, WithUncommitted: true), cancel).ConfigureAwait(false)).Records.FirstOrDefault();
        if (record is null)
        {
            throw RefusedException.NotFound($"there is no record {Place}: " + (offset >= start && offset < end ? "the offset is a transaction's marker, or compaction has removed its record"
                : start == end ? "the partition is empty" : $"the partition has the offsets {start} to {end - 1}"));
        }

        var letters = await FindLetterTopicAsync(region, letterTopic, cancel).ConfigureAwait(false);
        var (parked, notes) = (new List<ParkedRecord>(), regions.BundleNotes(group).ToList());
        if (from < offset && await HandleEarlierAsync(region, from, earlier, records => StoreAsync(letters, records, parked, cancel), cancel).ConfigureAwait(false))
        {
            notes.Add($"The offsets {from} to {offset - 1} were skipped without dead letters.");
        }

        await StoreAsync(letters, [record], parked, cancel, onlyFinds: from > offset).ConfigureAwait(false);
        if (parked.Count == 0)
        {
            throw RefusedException.Conflict($"group {group.Name} is past {Place} already, at offset {from}, so nothing was parked");
        }

        var moving = others.Prepend(place).Where(one => OffsetIn(one) <= offset).ToList();
        var answers = await AdvanceAsync(moving, Math.Min(from, offset), clock, cancel).ConfigureAwait(false);
        var own = moving.IndexOf(place) is >= 0 and var at ? answers[at] : new GroupAnswer { Offset = from };
        if (own.Refusal is { } refusal)
        {
            throw new RefusedException(refusal with { Message = $"{refusal.Message}. The dead letter is stored, but the group may not have moved: run the command again" });
        }

        // Regions in which the group has no members copy the offset by themselves. But if no region had members, the group may consume in one of them.
        List<string> troubles = [.. group.Troubles, .. answers.Select(static answer => answer.Refusal?.Message).OfType<string>()];
        var isDone = place.Members > 0 || named is not null;
        return new(letters.Name, [.. parked], region.Name, own.Offset, [.. notes, .. isDone ? troubles : []], isDone ? [] : [.. troubles]);
    }

    /// <summary>The region in which the group consumes, and those that have copies of its offset.</summary>
    private (GroupInRegion Place, List<GroupInRegion> Others) Choose(RegionId? named)
    {
        var image = regions.Image;
        var readers = group.Places.Where(place => (place.Details?.Topics.Contains(topic) ?? false) || OffsetIn(place) >= 0).ToList();
        var current = readers.FindAll(place => MeasuredGroups.IsCurrentIn(image, new(place.Region), group.Tenant, group.Name) && (named is null || place.Region == named.Value.Name));
        if (group.Places.Any(static place => place.Details?.Type == GroupResources.NameOf(GroupType.Share)))
        {
            throw RefusedException.Invalid($"{group.Name} is a share group. It parks records by itself, if its setting {DeadLetter.TopicSetting} names a topic");
        }

        if (current.Count == 0)
        {
            var topics = group.Places.SelectMany(static place => place.Details?.Topics ?? []).Distinct().ToList();
            throw group.Troubles.Count > 0 ? RefusedException.Unavailable(string.Join("; ", group.Troubles)) : RefusedException.NotFound(
                $"group {group.Name} does not read topic {topic}{(named is null ? "" : $" in {named}")}{(topics.Count == 0 ? "" : $". It reads {string.Join(", ", topics)}")}");
        }

        // Between two restarts, no region has members. The regions of a federated topic then have the same offset, or will have the highest one.
        var isFederated = image.Topics.ContainsKey(Source.Topic);
        var possible = current.FindAll(static place => place.Members > 0) is [_, ..] active ? active : isFederated ? [current.MaxBy(OffsetIn)!] : current;
        return possible is [var chosen] ? (chosen, isFederated ? readers.FindAll(place => place != chosen && place.Members == 0) : [])
            : throw RefusedException.Conflict($"group {group.Name} has offsets of its own in {string.Join(" and ", possible.Select(static place => place.Region))}; choose one with --region");
    }

    /// <summary>-1 if the group has no offset in the partition.</summary>
    private long OffsetIn(GroupInRegion place) => place.Positions.FirstOrDefault(at => at.Topic == topic && at.Partition == partition)?.Offset ?? -1;

    private async Task<FoundTopic> FindLetterTopicAsync(RegionId region, string name, CancellationToken cancel)
    {
        var tenant = group.Tenant == TenantId.Development.Name ? "" : $" --tenant {group.Tenant}";
        var found = await regions.FindWritableAsync(region, group.Tenant, name, cancel).ConfigureAwait(false) ?? throw RefusedException.NotFound(
            $"tenant {group.Tenant} has no dead-letter topic {name} in {region}, so nothing was parked. Create it with `fed topic create {name} --home {region}{tenant}`, or name "
            + "another one with --dlq. It must belong to the group's tenant");
        return found.Name != topic ? found : throw RefusedException.Invalid("the dead-letter topic must be another one than the record's");
    }

    /// <summary>Decides about the records from the group's offset to the parked one. Returns whether some are skipped.</summary>
    private async Task<bool> HandleEarlierAsync(RegionId region, long from, string? earlier, Func<IReadOnlyList<LogRecord>, Task> store, CancellationToken cancel)
    {
        if (earlier == Park && offset - from > Limits.MaxEarlierParkedRecords)
        {
            throw RefusedException.Invalid($"the group is {offset - from} offsets before {Place}, and one command parks at most {Limits.MaxEarlierParkedRecords} earlier records");
        }

        for (var next = from; next < offset;)
        {
            var page = await ReadAsync(region, new(Source, next, offset, earlier == Park ? RecordsPerCall : 1), cancel).ConfigureAwait(false);
            if (earlier != Park && (page.Records.Count > 0 || page.Next == next))
            {
                return earlier == Skip ? true : throw RefusedException.Conflict(
                    $"group {group.Name} is at offset {from}, so it would also pass the offsets {from} to {offset - 1}. Nothing was parked. If the consumer has processed them "
                    + $"without committing, add `--earlier {Skip}`. To store them as dead letters too, add `--earlier {Park}`");
            }

            if (page.Records.Count > 0)
            {
                await store(page.Records).ConfigureAwait(false);
            }

            next = page.Next > next ? page.Next : throw RefusedException.Conflict($"a transaction at offset {next} is still open; try again when it has ended");
        }

        return false;
    }

    private async Task<RecordPage> ReadAsync(RegionId region, GroupCall.ReadRecords read, CancellationToken cancel) =>
        (await regions.AskAsync(region, read with { Reader = _grant?.Reader }, cancel).ConfigureAwait(false)).Page!;

    private async Task StoreAsync(FoundTopic letters, IReadOnlyList<LogRecord> records, List<ParkedRecord> parked, CancellationToken cancel, bool onlyFinds = false)
    {
        LogRecord LetterOf(LogRecord record)
        {
            var message = record.Offset == offset ? "Parked by an operator." : $"Parked by an operator, together with offset {offset}.";
            return record with { Headers = [.. record.Headers, .. new DeadLetter(topic, partition, record.Offset, group.Name, DeliveryCount: null, message).Headers()] };
        }

        var target = letters.Logs[partition % letters.Logs.Count].Partition;
        var answer = await regions.CallAsync(letters.Region, new GroupCall.StoreDeadLetters(target, [.. records.Select(LetterOf)], onlyFinds), cancel).ConfigureAwait(false);
        parked.AddRange(answer.Refusal is { } refusal ? throw new RefusedException(refusal with { Message = $"{refusal.Message}. The group has not moved" })
            : records.Zip(answer.Stored, (record, letter) => new ParkedRecord(record.Offset, target.Partition, letter.Offset, letter.IsNew)));
    }

    private async Task<GroupAnswer[]> AdvanceAsync(List<GroupInRegion> places, long from, Hosting.Clock clock, CancellationToken cancel)
    {
        if (places.Count == 0)
        {
            return [];
        }

        try
        {
            var advance = new GroupCall.Advance(group.ClusterName, from, new(Source, offset + 1), await HoldAsync(isHeld: true, clock).ConfigureAwait(false));
            return await Task.WhenAll(places.Select(place => regions.CallAsync(new(place.Region), advance, cancel))).ConfigureAwait(false);
        }
        finally
        {
            await HoldAsync(isHeld: false, clock).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the version of the ledger that has the change; 0 if the ledger cannot be changed.</summary>
    private async Task<long> HoldAsync(bool isHeld, Hosting.Clock clock)
    {
        using var late = new CancellationTokenSource(LedgerTimeout, clock.Provider);
        try
        {
            return await regions.ExecuteAsync(new FederationCommand.HoldGroup(group.Tenant, group.Name, isHeld), late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or RefusedException)
        {
            return 0;
        }
    }
}
