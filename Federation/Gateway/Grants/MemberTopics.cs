using System.Collections.Concurrent;
using Federation.Core.Tenancy;
using Federation.Gateway.Apis;
using Federation.Gateway.Connections;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Grants;

/// <summary>
/// Keeps the subscriptions of one connection's consumers (KIP-848) and share consumers right when a topic is attached or its sharing ends.
/// A member sends its topics only once, and its coordinator stores the cluster's names. So this sends them again when a name gets another
/// meaning. Members are identified by the cluster's name of their group, and their id.
/// </summary>
internal sealed class MemberTopics
{
    private readonly ConcurrentDictionary<(string Group, string Id), Member> _members = new();

    /// <summary>Whether the member has to join again, because it was assigned a topic before this gateway knew its alias.</summary>
    public bool HasMissedTopic(GatewayRequest r, string group, string id, int epoch)
    {
        var key = r.Names.MemberGroupToCluster(group);
        return epoch > 0 && _members.TryGetValue((key, id), out var member)
            && member.Withheld.Any(topic => r.Attached.ByClusterId(BundleTopicIds.Of(r, key).FromHome(topic)) is not null);
    }

    /// <summary>The tenant's names to add to a heartbeat that has none; null if the coordinator needs none.</summary>
    public async ValueTask<List<string>?> RenewAsync(GatewayRequest r, string group, string id, int epoch)
    {
        var key = (r.Names.MemberGroupToCluster(group), id);
        var member = _members.GetValueOrDefault(key);
        if (epoch <= 0 || (member?.Attached ?? AttachedTopics.None) == r.Attached)
        {
            return null;
        }

        if (member?.Names is { } sent)
        {
            return [.. sent];
        }

        if (await DescribeAsync(r, key).ConfigureAwait(false) is not { } stored)
        {
            return null;
        }

        // The alias of a topic that is not attached is unknown. So such a topic stays subscribed, unless another name must change.
        var known = stored.FindAll(r.Names.CanTranslate);
        var names = known.ConvertAll(r.Names.TopicToTenant);
        if (!names.Select(r.Names.TopicToCluster).SequenceEqual(known))
        {
            return names;
        }

        Keep(key, (member ?? Member.New) with { Attached = r.Attached, Names = known.Count == stored.Count ? names : null });
        return null;
    }

    /// <summary>Records a heartbeat. Returns the ids to remove from its assignment. All names and ids are the cluster's.</summary>
    /// <param name="sent">The heartbeat's topics; null if it has none, or was refused.</param>
    /// <param name="assigned">The answer's topics; null if it has no assignment.</param>
    public async ValueTask<HashSet<Guid>> ConfirmAsync(
        GatewayRequest r, (string Group, string Id) key, List<string>? sent, IEnumerable<Guid>? assigned)
    {
        var member = _members.GetValueOrDefault(key) ?? Member.New;
        if (sent is not null)
        {
            member = member with { Attached = r.Attached, Names = sent.ConvertAll(r.Names.TopicToTenant) };
        }

        if (assigned is not null)
        {
            var coordinator = CoordinatorCalls.Find(r, isTransaction: false, key.Group);
            member = member with { Withheld = await StoredTopicIds.FindForeignAsync(r, coordinator, assigned).ConfigureAwait(false) };
        }

        Keep(key, member);
        return member.Withheld;
    }

    /// <summary>The topics of a member that has joined on another connection; null if the coordinator does not say.</summary>
    private static async Task<List<string>?> DescribeAsync(GatewayRequest r, (string Group, string Id) key)
    {
        if (CoordinatorCalls.Find(r, isTransaction: false, key.Group) is not { } broker)
        {
            return null;
        }

        if (r.Key == ApiKey.ShareGroupHeartbeat)
        {
            var ofShare = new ShareGroupDescribeRequest { GroupIds = [key.Group] };
            using var share = await r.AskFirstAsync<ShareGroupDescribeResponse>(broker, ofShare, version: 1).ConfigureAwait(false);
            return share?.Message.Groups.FirstOrDefault()?.Members.Find(member => member.MemberId == key.Id)?.SubscribedTopicNames;
        }

        var question = new ConsumerGroupDescribeRequest { GroupIds = [key.Group] };
        using var reply = await r.AskFirstAsync<ConsumerGroupDescribeResponse>(broker, question, version: 0).ConfigureAwait(false);
        return reply?.Message.Groups.FirstOrDefault()?.Members.Find(member => member.MemberId == key.Id)?.SubscribedTopicNames;
    }

    private void Keep((string Group, string Id) key, Member member)
    {
        if (!_members.ContainsKey(key) && _members.Count >= Limits.MaxJoinedGroupsPerConnection)
        {
            _members.Clear();
        }

        _members[key] = member;
    }

    /// <param name="Attached">The attached topics for which the coordinator's names are right.</param>
    /// <param name="Names">The subscription, with the tenant's names; null if it is not known.</param>
    /// <param name="Withheld">The topics that were removed from the last assignment.</param>
    private sealed record Member(AttachedTopics Attached, List<string>? Names, HashSet<Guid> Withheld)
    {
        public static Member New { get; } = new(AttachedTopics.None, null, []);
    }
}
