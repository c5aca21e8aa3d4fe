using System.Net;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using static Protocol.Wire.SpecialTimestamps;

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
            List<string> attached = [.. from grant in cluster.Image.GrantsTo(tenant) where grant.Alias != null select grant.ClusterName];
            var own = metadata.Topics.FindAll(topic => IsOwn(topic.Name));
            var shared = attached.Count == 0 ? null : await calls.LayoutAsync(attached, end).ConfigureAwait(false);
            return new TenantFacts(
                occupied,
                own.ToDictionary(
                    static topic => topic.Name!,
                    static topic => topic.Partitions.Select(static p => p.LeaderEpoch).DefaultIfEmpty().Min()))
            {
                Attached = shared is null ? null : await ReadAttachedAsync(calls, shared, end).ConfigureAwait(false),
            };
        },
        cancel);

    private static async Task<Dictionary<string, AttachedLog>> ReadAttachedAsync(
        ClusterClient calls, ClusterLayout layout, CancellationToken cancel)
    {
        var ends = await new ClusterLogs(calls, layout).OffsetsAsync(layout.Partitions, Latest, cancel).ConfigureAwait(false);
        return new(
            from topic in layout.Topics
            let offsets = topic.Partitions.Select((_, index) => ends.GetValueOrDefault(new(topic.Name!, index), -1)).ToList()
            where offsets.Count > 0 && !offsets.Contains(-1)
            select KeyValuePair.Create(topic.Name!, new AttachedLog(topic.Partitions.Min(static one => one.LeaderEpoch), offsets)));
    }

    /// <summary>With the consumer protocol, a member without partitions has nothing to give up, and so never asks to leave.</summary>
    private static bool MayRead(GroupMember member) => member is not { Type: GroupType.Consumer, Assigned: null or [] };
}
