using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Measurements;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;

namespace Federation.Control.Groups;

/// <summary>Describes the members of a group. Their coordinators know their partitions, and the gateways their hosts.</summary>
internal sealed class GroupMembers(AdminRegions admin, ControlOptions options)
{
    /// <summary>The members on one cluster, without their hosts.</summary>
    public static async Task<MemberResource[]> ReadAsync(
        ClusterClient calls, IEnumerable<DnsEndPoint> brokers, RegionId region, string group, FederationImage image,
        CancellationToken cancel)
    {
        var (groups, unreadable) = await ClusterGroups.ReadAsync(calls, brokers, name => name == group, cancel).ConfigureAwait(false);
        string? NameOf(string topic) => GroupTopics.NameOf(image, QualifiedName.Parse(group).Tenant, topic);
        return unreadable.TryGetValue(group, out var error) ? throw new IOException($"{error}") :
        [
            .. groups.SelectMany(static one => one.Members).OrderBy(static one => $"{one.ClientId} {one.Id}", StringComparer.Ordinal)
                .Select(one => new MemberResource(
                    region.Name, one.Id, one.InstanceId, one.ClientId, Host: null, AssignmentOf(one, NameOf))),
        ];
    }

    /// <summary>Adds the members to the description of one group.</summary>
    public async Task<GroupList> AddToAsync(GroupList list, CancellationToken cancel)
    {
        var group = list.Groups[0];
        var active = Array.FindAll(group.Regions, static place => place.Members > 0);
        if (active.Length == 0)
        {
            return list with { Members = [] };
        }

        // The members of a bundle's group can use the gateways of any region.
        var gateways = RegionAnswers.AskAsync(options, Audience.All, new MeasureCall.ReadApplications(group.Tenant), cancel);
        var (members, problems) = (new List<MemberResource>(), new List<string>());
        var call = new AdminCall.ReadMembers(QualifiedName.Of(group.Tenant, group.Name));
        foreach (var place in active)
        {
            try
            {
                members.AddRange((await admin.AskAsync(new(place.Region), group.Tenant, call, cancel).ConfigureAwait(false)).Members);
            }
            catch (RefusedException e)
            {
                problems.Add($"some members are not listed: {e.Message}");
            }
        }

        var hosts = (await gateways.ConfigureAwait(false)).All(static answer => answer.Clients?.Applications ?? [])
            .Where(one => one.Tenant == group.Tenant).OrderByDescending(static one => one.LastMs).SelectMany(static one => one.Members)
            .Where(one => one.Group == group.Name).ToLookup(static one => one.MemberId, static one => one.Host);
        return list with
        {
            Members = [.. members.Select(one => one with { Host = hosts[one.MemberId].FirstOrDefault() })],
            Troubles = [.. list.Troubles, .. problems],
        };
    }

    private static AssignedPartitions[]? AssignmentOf(GroupMember member, Func<string, string?> nameOf) =>
        (member.Assigned ?? member.Shared)
        ?.GroupBy(at => nameOf(at.Topic), static at => at.Partition).Where(static topic => topic.Key is not null)
        .Select(static topic => new AssignedPartitions(topic.Key!, [.. topic.Order()]))
        .OrderBy(static one => one.Topic, StringComparer.Ordinal).ToArray();
}
