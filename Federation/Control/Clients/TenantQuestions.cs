using System.Net;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Core.Consumers;
using Kernel.Ids;

namespace Federation.Control.Clients;

/// <summary>A region's side of a switch of clients. Methods throw <see cref="IOException"/> if the cluster does not answer.</summary>
internal static class TenantQuestions
{
    public static Task<TenantFacts> ReadAsync(LocalCluster cluster, string tenant, CancellationToken cancel) => cluster.AskAsync(
        async end =>
        {
            bool IsOwn(string? name) => name is not null && QualifiedName.Parse(name).Tenant == tenant;
            await using var calls = cluster.Groups.Open();
            var metadata = await calls.MetadataAsync(null, end, QualifiedName.Of(tenant, "")).ConfigureAwait(false);
            var brokers = metadata.Brokers.Select(static broker => new DnsEndPoint(broker.Host, broker.Port));
            var (groups, unreadable) = await ClusterGroups.ReadAsync(calls, brokers, IsOwn, end).ConfigureAwait(false);
            var occupied = groups.Where(static group => group.Members.Count > 0)
                .ToDictionary(static group => group.Name, static group => group.Members.Any(MayRead));
            unreadable.Keys.ToList().ForEach(group => occupied[group] = true);
            return new TenantFacts(
                occupied,
                metadata.Topics.Where(topic => IsOwn(topic.Name)).ToDictionary(
                    static topic => topic.Name!,
                    static topic => topic.Partitions.Select(static p => p.LeaderEpoch).DefaultIfEmpty().Min()));
        },
        cancel);

    /// <summary>With the consumer protocol, a member without partitions has nothing to give up, and so never asks to leave.</summary>
    private static bool MayRead(GroupMember member) => member is not { Type: GroupType.Consumer, Assigned: null or [] };
}
