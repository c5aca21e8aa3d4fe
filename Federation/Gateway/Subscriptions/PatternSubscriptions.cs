using System.Security.Cryptography;
using System.Text;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Apis;
using Federation.Gateway.Connections;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Subscriptions;

/// <summary>
/// Turns the regular expressions of one connection's consumers (KIP-848) into lists of topics: those of the tenant that match, and that the consumer may describe. A heartbeat has
/// only what has changed, so this remembers each member's subscription, and adds the list whenever that changes. Heartbeats run alone on their connection, so it needs no lock.
/// </summary>
internal sealed class PatternSubscriptions
{
    private const short FirstWithPatterns = 1;

    private readonly Dictionary<(string Group, string Member), Subscription> _members = [];
    private ((string, string) Key, Subscription Value)? _unconfirmed;

    /// <summary>Changes a heartbeat, which has the tenant's names. Returns the answer if it must not be sent.</summary>
    public async ValueTask<ConsumerGroupHeartbeatResponse?> ResolveAsync(GatewayRequest r, ConsumerGroupHeartbeatRequest request)
    {
        var (key, text) = ((request.GroupId, request.MemberId), request.SubscribedTopicRegex);
        (request.SubscribedTopicRegex, request.PatternScope, _unconfirmed) = (null, null, null);

        // If the heartbeat fails, it is not known what the coordinator has.
        _members.Remove(key, out var known);
        if (r.Version < FirstWithPatterns || request.MemberEpoch < 0)
        {
            return null;
        }

        var before = request.MemberEpoch == 0 ? null : known ?? await DescribeAsync(r, request).ConfigureAwait(false);
        var after = (before ?? Subscription.None) with { Names = request.SubscribedTopicNames is { } names ? [.. names] : before?.Names ?? [] };
        if (text is not null && text != after.Text)
        {
            (after, var problem) = await ParseAsync(r, after, text).ConfigureAwait(false);
            if (problem is not null)
            {
                return new() { ErrorCode = (short)ErrorCode.InvalidRegularExpression, ErrorMessage = problem };
            }
        }

        if (after.Pattern is not null)
        {
            var now = r.Connection.Clock.Monotonic;
            if (await r.Tenant.Topics.ListAsync(r, after.Seen is null ? now : now + -TenantTopics.MaxAge).ConfigureAwait(false) is not { } topics)
            {
                return new() { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress };
            }

            after = await MatchAsync(r, after, topics).ConfigureAwait(false);
            request.PatternScope = ScopeOf(r.Connection, after);
        }

        after = after with { Sent = [.. after.Names.Union(after.Matches.Where(name => r.Access?.May(AclOperation.Describe, AclResource.Topic, name) != false)).Order(StringComparer.Ordinal)] };
        if ((after.Pattern ?? before?.Pattern) is not null && (request.SubscribedTopicNames is not null || text is not null || !after.Sent.SequenceEqual(before?.Sent ?? [])))
        {
            request.SubscribedTopicNames = [.. after.Sent];
        }

        request.SubscribedTopicRegex = text is null ? null : StoredPattern.Write(text);
        _unconfirmed = before is not null || request.MemberEpoch == 0 ? (key, after) : null;
        return null;
    }

    /// <summary>The coordinator has accepted the last heartbeat.</summary>
    public void Confirm()
    {
        if (_members.Count >= Limits.MaxJoinedGroupsPerConnection)
        {
            _members.Clear();
        }

        if (_unconfirmed is var (key, value))
        {
            _members[key] = value;
        }
    }

    /// <summary>A hash of what decides a member's topics beside its expression: the topics that it names, and its ACLs.</summary>
    private static string ScopeOf(TenantConnection connection, Subscription subscription)
    {
        var principal = connection.Acls is { AllowsAll: false } ? connection.AclPrincipal : "";
        var host = connection.Acls is { NamesHosts: true } ? connection.Host : "";
        string[] parts = [principal, host, .. subscription.Names.Order(StringComparer.Ordinal)];
        return Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(string.Concat(parts.Select(static p => $"{p.Length}:{p}")))));
    }

    /// <summary>Compiling and matching can take long, so neither runs on the thread of an event loop.</summary>
    private static async Task<(Subscription, string? Problem)> ParseAsync(GatewayRequest r, Subscription subscription, string text)
    {
        SubscriptionPattern? pattern = null;
        var problem = Encoding.UTF8.GetByteCount(text) > Limits.MaxSubscriptionPatternBytes ? $"The regular expression has more than {Limits.MaxSubscriptionPatternBytes} bytes." : null;
        if (text.Length > 0 && problem is null)
        {
            await r.CheckLargeBatchAsync(() => SubscriptionPattern.TryParse(text, out pattern, out problem)).ConfigureAwait(false);
        }

        return (subscription with { Text = text, Pattern = pattern, Seen = null, Matches = [] }, problem);
    }

    private static async Task<Subscription> MatchAsync(GatewayRequest r, Subscription subscription, IReadOnlyList<string> topics)
    {
        if (subscription.Seen != topics)
        {
            await r.CheckLargeBatchAsync(() => subscription = subscription with { Seen = topics, Matches = [.. topics.Where(subscription.Pattern!.Matches)] }).ConfigureAwait(false);
        }

        return subscription;
    }

    /// <summary>Asks the coordinator about a member that has joined on another connection. Null if it does not say: then the heartbeat will fail too, or the next one asks again.</summary>
    private static async Task<Subscription?> DescribeAsync(GatewayRequest r, ConsumerGroupHeartbeatRequest request)
    {
        var group = r.Tenant.Names.MemberGroupToCluster(request.GroupId);
        using var reply = CoordinatorCalls.Find(r, isTransaction: false, group) is { } broker
            ? await r.AskFirstAsync<ConsumerGroupDescribeResponse>(broker, new ConsumerGroupDescribeRequest { GroupIds = [group] }, version: 0).ConfigureAwait(false)
            : null;
        if (reply?.Message.Groups.FirstOrDefault()?.Members.Find(member => member.MemberId == request.MemberId) is not { } stored)
        {
            return null;
        }

        // A topic that is both named and matched needs no name: whenever it exists, it matches.
        string[] sent =
            [.. stored.SubscribedTopicNames.Where(r.Names.CanTranslate).Select(r.Names.TopicToTenant).Order(StringComparer.Ordinal)];
        var (subscription, _) = await ParseAsync(r, Subscription.None, StoredPattern.Read(stored.SubscribedTopicRegex)).ConfigureAwait(false);
        return subscription with { Names = [.. sent.Where(name => subscription.Pattern?.Matches(name) != true)], Sent = sent };
    }

    /// <param name="Names">The topics that the consumer has named.</param>
    /// <param name="Seen">The tenant's topics among which <paramref name="Matches"/> were found.</param>
    /// <param name="Sent">The topics that the coordinator has.</param>
    private sealed record Subscription(string[] Names, string Text, SubscriptionPattern? Pattern, IReadOnlyList<string>? Seen, string[] Matches, string[] Sent)
    {
        public static readonly Subscription None = new([], "", null, null, [], []);
    }
}
