using System.Net;
using Federation.Core.Consumers;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Groups;

/// <summary>Some groups of a cluster at one moment.</summary>
/// <param name="Unreadable">The groups that their coordinators list but do not describe, with the errors.</param>
internal sealed record GroupsSample(List<GroupSample> Groups, Dictionary<string, ErrorCode> Unreadable);

/// <summary>
/// Reads groups of all types from the broker that coordinates them. Names are the cluster's. Create one for each piece of work. Methods throw <see cref="IOException"/> when the
/// broker does not answer.
/// </summary>
internal sealed class ClusterGroups(ClusterClient calls, DnsEndPoint coordinator)
{
    // The highest versions that this class understands.
    private const short ListVersion = 5;
    private const short DescribeVersion = 5;
    private const short NewDescribeVersion = 1;
    private const short OffsetFetchVersion = 8;

    private const sbyte ClassicMember = 0;
    private const string Stable = "Stable";
    private const int MaxGroupsPerRequest = 500;

    private readonly Dictionary<string, ErrorCode> _errors = new(StringComparer.Ordinal);

    /// <summary>Reads the wanted groups from all brokers, with their offsets.</summary>
    public static async Task<GroupsSample> ReadAsync(ClusterClient calls, IEnumerable<DnsEndPoint> brokers, Func<string, bool> isWanted, CancellationToken cancel)
    {
        var (groups, errors) = (new Dictionary<string, GroupSample>(StringComparer.Ordinal), new Dictionary<string, ErrorCode>(StringComparer.Ordinal));
        foreach (var broker in brokers)
        {
            var reader = new ClusterGroups(calls, broker);
            foreach (var group in await reader.WithOffsetsAsync(await reader.ListAsync(isWanted, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false))
            {
                if (reader._errors.TryGetValue(group.Name, out var error))
                {
                    errors[group.Name] = error;
                }
                else
                {
                    groups[group.Name] = group;
                }
            }
        }

        // While a group gets another coordinator, both may list it.
        return new([.. groups.Values], errors.Where(error => !groups.ContainsKey(error.Key)).ToDictionary());
    }

    /// <summary>The wanted groups with their members, but without offsets. A group that cannot be described has no members here.</summary>
    public async Task<List<GroupSample>> ListAsync(Func<string, bool> isWanted, CancellationToken cancel)
    {
        using var listed = await calls.CallAsync<ListGroupsRequest, ListGroupsResponse>(coordinator, new(), ListVersion, cancel).ConfigureAwait(false);
        if (listed.Message.ErrorCode != 0)
        {
            throw new IOException($"the broker at {coordinator.Host}:{coordinator.Port} does not list its groups yet: {(ErrorCode)listed.Message.ErrorCode}");
        }

        var groups = new List<GroupSample>();
        foreach (var ofType in listed.Message.Groups.Where(group => isWanted(group.GroupId)).GroupBy(static group => TypeOf(group.GroupType)))
        {
            foreach (var part in ofType.Chunk(MaxGroupsPerRequest))
            {
                List<string> names = [.. part.Select(static group => group.GroupId)];
                var described = await (ofType.Key switch
                {
                    GroupType.Consumer => DescribeConsumerGroupsAsync(names, cancel),
                    GroupType.Share => DescribeShareGroupsAsync(names, cancel),
                    _ => DescribeClassicGroupsAsync(names, cancel),
                }).ConfigureAwait(false);
                var members = described.ToLookup(static member => member.Group, static member => member.Member, StringComparer.Ordinal);
                groups.AddRange(part.Select(
                    group => new GroupSample(
                        group.GroupId, ofType.Key, group.GroupState, [.. members[group.GroupId]],
                        new Dictionary<TopicPartition, SampledOffset>())
                    {
                        ExpiredMembers = group.ExpiredMembers,
                    }));
            }
        }

        return groups;
    }

    /// <summary>Brokers before Apache Kafka 3.8 name no type.</summary>
    private static GroupType TypeOf(string listed) => Kernel.Choice.Find<GroupType>(listed) ?? GroupType.Classic;

    /// <summary>The partitions in a classic consumer's assignment; null if the bytes are not the consumer protocol. A client has written them, so they can name anything.</summary>
    private static List<TopicPartition>? AssignmentOf(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            // All versions begin like the first one.
            var assignment = new ConsumerProtocolAssignment();
            var reader = new WireReader(bytes);
            _ = reader.ReadInt16();
            assignment.Read(ref reader, 0);
            return
            [
                .. assignment.AssignedPartitions.Where(topic => topic.Topic.Length <= Kernel.Limits.MaxTopicNameChars)
                    .SelectMany(static topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition))),
            ];
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    private async Task<List<(string Group, GroupMember Member)>> DescribeClassicGroupsAsync(List<string> names, CancellationToken cancel)
    {
        using var reply = await calls.CallAsync<DescribeGroupsRequest, DescribeGroupsResponse>(coordinator, new() { Groups = names }, DescribeVersion, cancel).ConfigureAwait(false);
        return
        [
            .. reply.Message.Groups.Where(group => IsRead(group.GroupId, group.ErrorCode)).SelectMany(static group => group.Members.Select(member => (group.GroupId, new GroupMember(
                member.MemberId, member.GroupInstanceId, member.ClientId, GroupType.Classic,
                group is { GroupState: Stable, ProtocolType: "consumer" } ? AssignmentOf(member.MemberAssignment) : null)
            {
                Host = member.ClientHost,
            }))),
        ];
    }

    private async Task<List<(string Group, GroupMember Member)>> DescribeConsumerGroupsAsync(List<string> names, CancellationToken cancel)
    {
        using var reply = await calls.CallAsync<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(coordinator, new() { GroupIds = names }, NewDescribeVersion, cancel)
            .ConfigureAwait(false);
        return
        [
            .. reply.Message.Groups.Where(group => IsRead(group.GroupId, group.ErrorCode)).SelectMany(static group => group.Members.Select(member => (group.GroupId, new GroupMember(
                member.MemberId, member.InstanceId, member.ClientId, member.MemberType == ClassicMember ? GroupType.Classic : GroupType.Consumer,
                group.GroupState != Stable && member.Assignment.TopicPartitions.Count == 0 ? null
                    : [.. member.Assignment.TopicPartitions.SelectMany(
                        static topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))])
            {
                Host = member.ClientHost,
            }))),
        ];
    }

    private async Task<List<(string Group, GroupMember Member)>> DescribeShareGroupsAsync(List<string> names, CancellationToken cancel)
    {
        using var reply = await calls.CallAsync<ShareGroupDescribeRequest, ShareGroupDescribeResponse>(coordinator, new() { GroupIds = names }, NewDescribeVersion, cancel)
            .ConfigureAwait(false);
        return
        [
            .. reply.Message.Groups.Where(group => IsRead(group.GroupId, group.ErrorCode)).SelectMany(static group => group.Members.Select(
                member => (group.GroupId, new GroupMember(
                    member.MemberId, InstanceId: null, member.ClientId, GroupType.Share, Assigned: null)
                {
                    Subscribed = member.SubscribedTopicNames, Host = member.ClientHost,
                    Shared = [.. member.Assignment.TopicPartitions.SelectMany(
                        static topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))],
                }))),
        ];
    }

    private async Task<List<GroupSample>> WithOffsetsAsync(List<GroupSample> groups, CancellationToken cancel)
    {
        var offsets = new List<(string Group, TopicPartition Partition, SampledOffset Offset)>();
        foreach (var part in groups.Where(static group => group.Type != GroupType.Share).Chunk(MaxGroupsPerRequest))
        {
            var question = new OffsetFetchRequest { Groups = [.. part.Select(static group => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = group.Name, Topics = null })] };
            using var reply = await calls.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(coordinator, question, OffsetFetchVersion, cancel).ConfigureAwait(false);
            offsets.AddRange(reply.Message.Groups.Where(group => IsRead(group.GroupId, group.ErrorCode)).SelectMany(static group => group.Topics.SelectMany(
                topic => topic.Partitions.Select(p => (
                    group.GroupId, new TopicPartition(topic.Name, p.PartitionIndex), new SampledOffset(p.CommittedOffset) { Metadata = p.Metadata is { Length: > 0 } text ? text : null })))));
        }

        foreach (var part in groups.Where(static group => group.Type == GroupType.Share).Chunk(MaxGroupsPerRequest))
        {
            var question = new DescribeShareGroupOffsetsRequest
            {
                Groups = [.. part.Select(static group => new DescribeShareGroupOffsetsRequest.AskedGroup { GroupId = group.Name, Topics = null })],
            };
            using var reply = await calls.CallAsync<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(coordinator, question, NewDescribeVersion, cancel)
                .ConfigureAwait(false);
            offsets.AddRange(reply.Message.Groups.Where(group => IsRead(group.GroupId, group.ErrorCode)).SelectMany(group => group.Topics.SelectMany(
                topic => topic.Partitions.Where(p => p.ErrorCode != (short)ErrorCode.UnknownTopicOrPartition && IsRead(group.GroupId, p.ErrorCode))
                    .Select(p => (group.GroupId, new TopicPartition(topic.TopicName, p.PartitionIndex), new SampledOffset(p.StartOffset, p.Lag))))));
        }

        var byGroup = offsets.Where(static found => found.Offset.Offset >= 0).ToLookup(static found => found.Group, StringComparer.Ordinal);
        return groups.ConvertAll(group => group with
        {
            Offsets = byGroup[group.Name].DistinctBy(static found => found.Partition).ToDictionary(static found => found.Partition, static found => found.Offset),
        });
    }

    /// <summary>Notes an error, and returns whether there is none.</summary>
    private bool IsRead(string group, short error)
    {
        if (error != 0)
        {
            _errors[group] = (ErrorCode)error;
        }

        return error == 0;
    }
}
