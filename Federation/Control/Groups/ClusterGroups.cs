using System.Net;
using Federation.Control.Clusters;
using Protocol.Contracts.Control;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Groups;

/// <summary>A consumer group on one cluster. Names of groups and topics have the tenant's prefix.</summary>
internal sealed record ClusterGroup(string Name, string State, int Members, IReadOnlyList<ClusterPosition> Positions);

/// <summary>A group's committed offset in a partition.</summary>
internal sealed record ClusterPosition(string Topic, int Partition, long Offset);

/// <summary>Reads consumer groups from one cluster: each group from the broker that coordinates it.</summary>
internal static class ClusterGroups
{
    // The highest versions that this class understands.
    private const short ListVersion = 4;
    private const short DescribeVersion = 5;
    private const short OffsetFetchVersion = 8;
    private const short ListOffsetsVersion = 7;
    private const long Latest = -1;
    private const int MaxGroupsPerRequest = 500;

    /// <summary>Reads the groups of a region's cluster, with this region alone.</summary>
    /// <param name="tenant">The tenant whose groups to read; null for all tenants.</param>
    /// <param name="name">The tenant's name for one group; null for all groups.</param>
    public static async Task<GroupList> ReadAsync(ClusterCalls calls, string region, string? tenant, string? name, CancellationToken cancel)
    {
        bool IsWanted(string group) =>
            name is not null ? group == $"{tenant}.{name}"
            : tenant is not null ? group.StartsWith($"{tenant}.", StringComparison.Ordinal)
            : group.Contains('.', StringComparison.Ordinal);
        var groups = new List<ClusterGroup>();
        foreach (var broker in (await calls.LayoutAsync([], cancel).ConfigureAwait(false)).Brokers)
        {
            using var listed = await calls.CallAsync<ListGroupsRequest, ListGroupsResponse>(broker, new(), ListVersion, cancel).ConfigureAwait(false);
            if (listed.Message.ErrorCode != 0)
            {
                throw new IOException($"the broker at {broker.Host}:{broker.Port} does not list its groups yet: {(ErrorCode)listed.Message.ErrorCode}");
            }

            foreach (var wanted in listed.Message.Groups.Where(group => IsWanted(group.GroupId)).Chunk(MaxGroupsPerRequest))
            {
                groups.AddRange(await ReadAsync(calls, broker, wanted.ToDictionary(static group => group.GroupId, static group => group.GroupState), cancel).ConfigureAwait(false));
            }
        }

        var ends = await EndsAsync(calls, groups, cancel).ConfigureAwait(false);
        return new([.. groups.Select(group => Describe(region, group, ends))], []);
    }

    private static GroupResource Describe(string region, ClusterGroup group, Dictionary<(string Topic, int Partition), long> ends)
    {
        // Tenant names contain no dot, so the tenant's name ends at the first one.
        var dot = group.Name.IndexOf('.', StringComparison.Ordinal);
        GroupPosition[] positions =
        [
            .. group.Positions.OrderBy(static position => position.Topic, StringComparer.Ordinal).ThenBy(static position => position.Partition)
                .Select(position => new GroupPosition(
                    position.Topic[(position.Topic.IndexOf('.', StringComparison.Ordinal) + 1)..], position.Partition, position.Offset,
                    ends.GetValueOrDefault((position.Topic, position.Partition), -1))),
        ];
        return new()
        {
            Tenant = group.Name[..dot],
            Name = group.Name[(dot + 1)..],
            IsActiveInSeveralRegions = false,
            Regions =
            [
                new()
                {
                    Region = region,
                    State = group.State,
                    Members = group.Members,
                    Lag = Array.Exists(positions, static position => position.LogEnd < 0) ? -1 : positions.Sum(static position => Math.Max(0, position.LogEnd - position.Offset)),
                    Positions = positions,
                },
            ],
        };
    }

    /// <param name="states">The states of the groups by name.</param>
    private static async Task<IEnumerable<ClusterGroup>> ReadAsync(ClusterCalls calls, DnsEndPoint broker, Dictionary<string, string> states, CancellationToken cancel)
    {
        var names = states.Keys;
        using var described = await calls.CallAsync<DescribeGroupsRequest, DescribeGroupsResponse>(broker, new() { Groups = [.. names] }, DescribeVersion, cancel)
            .ConfigureAwait(false);
        var question = new OffsetFetchRequest { Groups = [.. names.Select(name => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = name, Topics = null })] };
        using var fetched = await calls.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(broker, question, OffsetFetchVersion, cancel).ConfigureAwait(false);
        var positions = fetched.Message.Groups.ToDictionary(group => group.GroupId, group => group.Topics.SelectMany(topic => topic.Partitions
            .Where(p => p.CommittedOffset >= 0).Select(p => new ClusterPosition(topic.Name, p.PartitionIndex, p.CommittedOffset))).ToList());

        // Apache Kafka describes groups of the new consumer protocol (KIP-848) as dead here, although it lists them with their state.
        return described.Message.Groups.ConvertAll(
            group => new ClusterGroup(group.GroupId, states[group.GroupId], group.Members.Count, positions.GetValueOrDefault(group.GroupId) ?? []));
    }

    private static async Task<Dictionary<(string Topic, int Partition), long>> EndsAsync(ClusterCalls calls, List<ClusterGroup> groups, CancellationToken cancel)
    {
        var wanted = groups.SelectMany(group => group.Positions).Select(position => (position.Topic, position.Partition)).ToHashSet();
        var ends = new Dictionary<(string, int), long>();
        if (wanted.Count == 0)
        {
            return ends;
        }

        var layout = await calls.LayoutAsync(wanted.Select(partition => partition.Topic).Distinct(), cancel).ConfigureAwait(false);
        foreach (var broker in wanted.Where(layout.Leaders.ContainsKey).GroupBy(partition => layout.Leaders[partition]))
        {
            var question = new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics = [.. broker.GroupBy(partition => partition.Topic).Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(p => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = p.Partition, Timestamp = Latest })],
                })],
            };
            using var reply = await calls.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(broker.Key, question, ListOffsetsVersion, cancel).ConfigureAwait(false);
            foreach (var topic in reply.Message.Topics)
            {
                foreach (var partition in topic.Partitions.Where(p => p.ErrorCode == 0))
                {
                    ends[(topic.Name, partition.PartitionIndex)] = partition.Offset;
                }
            }
        }

        return ends;
    }
}
