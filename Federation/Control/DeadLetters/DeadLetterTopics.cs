using Federation.Control.Grants;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.DeadLetters;

/// <summary>Finds dead-letter topics and reads their records. Methods throw <see cref="RefusedException"/>. Thread-safe; keeps no state.</summary>
internal sealed class DeadLetterTopics(GroupRegions regions)
{
    /// <summary>A list ends early after so many reads, so that the request ends in time.</summary>
    private const int MaxReadsPerList = 50;

    /// <summary>
    /// The topics with dlq or dlt as a word of their name, or with the name that a framework gives them. A federated one is counted in its
    /// home.
    /// </summary>
    /// <param name="tenant">Null: of all tenants.</param>
    public async Task<DeadLetterTopicList> ListTopicsAsync(string? tenant, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(
            regions.All.SelectMany(region => regions.Image.ClustersFor(region, tenant).Select(cluster => ListTopicsAsync(region, cluster, tenant, cancel)))).ConfigureAwait(false);
        return new(
            [.. answers.SelectMany(static answer => answer.Topics).OrderBy(static topic => QualifiedName.Of(topic.Tenant, topic.Name), StringComparer.Ordinal)],
            [.. answers.SelectMany(static answer => answer.Troubles).Distinct()]);
    }

    /// <summary>Finds a topic: in the named region, else in its home, else in the only region that has it.</summary>
    public async Task<FoundTopic> FindAsync(string tenant, string name, RegionId? region, CancellationToken cancel)
    {
        if (regions.Image.AttachedAs(tenant, name) is { } grant)
        {
            var places = region is { } named ? [named] : GrantResources.RegionsOf(regions.Image, grant);
            return (places is [] ? null : await regions.FindTopicAsync(places[0], tenant, name, cancel).ConfigureAwait(false))
                ?? throw RefusedException.NotFound($"tenant {tenant} has no topic {name} in {region?.Name ?? "its regions"}");
        }

        var clusterName = GroupRegions.ClusterNameOf(tenant, name);
        if (regions.Image.ActiveActive.GetValueOrDefault(clusterName) is { } whole)
        {
            throw RefusedException.Invalid($"{name} is an active-active topic. Name one of its regional topics: {string.Join(", ", whole.AllNames())}");
        }

        var asked = (region ?? regions.Image.Topics.GetValueOrDefault(clusterName)?.Home) is { } one ? [one] : regions.All;
        var answers = await Task.WhenAll(asked.Select(each => regions.CallAsync(each, new GroupCall.ReadLogs([clusterName]), cancel))).ConfigureAwait(false);
        if (answers.Select(static answer => answer.Refusal).OfType<Refusal>().FirstOrDefault() is { } refusal)
        {
            throw new RefusedException(refusal with { Message = $"{refusal.Message}. --region reads the topic in another region" });
        }

        return asked.Zip(answers, static (each, answer) => new FoundTopic(each, answer.Logs)).Where(static topic => topic.Logs.Count > 0).ToList() switch
        {
            [var found] => found,
            [] => throw RefusedException.NotFound($"tenant {tenant} has no topic {name}{(region is null ? "" : $" in {region}")}"),
            var several => throw RefusedException.Conflict(
                $"{string.Join(" and ", several.Select(static topic => topic.Region))} each have a topic {name} of their own; choose one with --region"),
        };
    }

    /// <summary>Lists records from a position on.</summary>
    /// <param name="group">Only those of this group; null: all.</param>
    public async Task<DeadLetterList> ListAsync(FoundTopic topic, DeadLetterPosition from, string? group, int limit, CancellationToken cancel)
    {
        if (limit is < 1 or > Limits.MaxListedDeadLetters || from.Offset < 0)
        {
            throw RefusedException.Invalid($"a list has 1 to {Limits.MaxListedDeadLetters} dead letters, and begins at an offset from 0");
        }

        _ = topic.BoundsOf(from.Partition);
        var (letters, reads) = (new List<DeadLetterResource>(), 0);
        for (var partition = from.Partition; partition < topic.Logs.Count; partition++)
        {
            var (start, end) = topic.BoundsOf(partition);
            for (var next = Math.Max(start, partition == from.Partition ? from.Offset : 0); next < end;)
            {
                if (letters.Count == limit || reads++ == MaxReadsPerList)
                {
                    return new([.. letters], new(partition, next));
                }

                var page = await ReadAsync(topic, partition, next, end, group is null ? limit - letters.Count : Limits.MaxListedDeadLetters, cancel).ConfigureAwait(false);
                var wanted = page.Records.Select(record => Describe(partition, record, Limits.MaxDeadLetterMessageChars)).Where(letter => group is null || letter.Source?.Group == group).ToList();
                var room = limit - letters.Count;
                letters.AddRange(wanted.Take(room));

                // A read that makes no progress has met an open transaction.
                next = wanted.Count > room ? wanted[room].Offset : page.Next > next ? page.Next : end;
            }
        }

        return new([.. letters], Next: null);
    }

    /// <summary>One record with its content.</summary>
    public async Task<DeadLetterContent> ShowAsync(FoundTopic topic, DeadLetterPosition position, CancellationToken cancel)
    {
        var record = (await ReadAsync(topic, [position], cancel).ConfigureAwait(false))[0];
        return new(Describe(position.Partition, record, int.MaxValue), record.Key, record.Value, [.. record.Headers.Select(static header => new DeadLetterHeader(header.Key, header.Value))]);
    }

    /// <summary>The committed records at some positions, in their order.</summary>
    public async Task<List<LogRecord>> ReadAsync(FoundTopic topic, IReadOnlyList<DeadLetterPosition> positions, CancellationToken cancel)
    {
        var found = new Dictionary<DeadLetterPosition, LogRecord>();
        foreach (var position in positions.Where(position => !found.ContainsKey(position)))
        {
            var ((partition, offset), (start, end)) = (position, topic.BoundsOf(position.Partition));
            var last = positions.Where(other => other.Partition == partition && other.Offset < end).Select(static other => other.Offset).DefaultIfEmpty().Max();
            var page = offset >= start && offset < end ? await ReadAsync(topic, partition, offset, last + 1, positions.Count, cancel).ConfigureAwait(false) : null;
            foreach (var record in page?.Records.Where(record => positions.Contains(new(partition, record.Offset))) ?? [])
            {
                found[new(partition, record.Offset)] = record;
            }

            if (!found.ContainsKey(position))
            {
                throw RefusedException.NotFound(
                    $"there is no record {topic.Name}:{position}: {(start == end ? "the partition is empty" : $"the partition has the offsets {start} to {end - 1}")}");
            }
        }

        return [.. positions.Select(position => found[position])];
    }

    private static DeadLetterResource Describe(int partition, LogRecord record, int maxChars)
    {
        string? Cut(string? text) => text is null || text.Length <= maxChars ? text : text[..(char.IsHighSurrogate(text[maxChars - 1]) ? maxChars - 1 : maxChars)] + "…";
        var source = DeadLetterOrigin.Read(record.Headers) is { } origin
            ? new DeadLetterSource(origin.Format, Cut(origin.Topic), origin.Partition, origin.Offset, Cut(origin.Group), origin.DeliveryCount, Cut(origin.Message))
            : null;
        return new(partition, record.Offset, record.TimestampMs, source, (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0));
    }

    private static bool IsDeadLetterName(string name) =>
        name.ToLowerInvariant().Split('.', '-', '_').Any(static word => word is "dlq" or "dlt")
        || name.StartsWith("dead-letter-topic-", StringComparison.Ordinal) || name.Split('.') is ["error", _, _, ..];

    private async Task<RecordPage> ReadAsync(FoundTopic topic, int partition, long from, long to, int most, CancellationToken cancel)
    {
        var read = new GroupCall.ReadRecords(topic.Logs[partition].Partition, from, to, most) { Reader = topic.Grant?.Reader };
        return (await regions.AskAsync(topic.Region, read, cancel).ConfigureAwait(false)).Page!;
    }

    private async Task<DeadLetterTopicList> ListTopicsAsync(RegionId region, string cluster, string? tenant, CancellationToken cancel)
    {
        try
        {
            var image = regions.Image;
            var names = (await regions.ListTopicsAsync(region, cluster, cancel).ConfigureAwait(false)).Where(topic => QualifiedName.Parse(topic) is var (owner, name)
                && owner == (tenant ?? owner) && image.Tenants.Find(owner) is not null && IsDeadLetterName(name) && (image.Topics.GetValueOrDefault(topic)?.Home ?? region) == region).ToList();
            var logs = names.Count == 0 ? [] : (await regions.AskAsync(region, new GroupCall.ReadLogs(names), cancel).ConfigureAwait(false)).Logs;
            return new(
                [
                    .. logs.GroupBy(static log => QualifiedName.Parse(log.Partition.Topic), static log => log.Bounds).Select(topic => new DeadLetterTopic(
                        topic.Key.Tenant, topic.Key.Name, region.Name, topic.Contains(null) ? -1 : topic.Sum(static log => log!.End - log.Start))),
                ],
                []);
        }
        catch (Exception e) when (e is IOException or RefusedException)
        {
            return new([], [$"the topics of {region} cannot be read: {e.Message}"]);
        }
    }
}
