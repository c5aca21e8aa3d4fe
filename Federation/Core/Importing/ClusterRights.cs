using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Acls;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.Tenancy.Acls.AclOperation;

namespace Federation.Core.Importing;

/// <summary>Operations that the federation's user may not do with a resource.</summary>
/// <param name="Text">Such as "Read, Write on topic orders".</param>
/// <param name="Hides">Whether a move would leave records or offsets behind.</param>
internal sealed record MissingRight(string Text, bool Hides);

/// <summary>
/// The procedure that finds the rights that the federation's user lacks on Apache Kafka. Lists silently leave out what it may not see. So
/// this also takes names from the brokers' disks and from the ACLs, and asks the brokers about each. It changes nothing. Pure.
/// </summary>
/// <param name="isImported">Whether the cluster's ACLs have names without the tenant's prefix.</param>
internal sealed class ClusterRights(ClusterListing listing, bool isImported)
{
    public const string Caution = "With allow.everyone.if.no.acl.found=true, add ACLs only for names that have some already: "
        + "a first one, such as for *, locks all other users out";

    // Makes a name that only the ACLs for a prefix match.
    private const string AnyRest = "-federation-check";
    private const int PerRequest = 500;

    private static readonly AclOperation[] OnTopics = [Describe, Read, Write, Delete, Alter, DescribeConfigs, AlterConfigs];
    private static readonly AclOperation[] OnGroups = [Describe, Read, Delete];

    private readonly string _prefix = QualifiedName.PrefixOf(listing.Tenant);
    private List<DescribeAclsResponse.DescribeAclsResource> _acls = [];

    public List<MissingRight> Missing { get; } = [];

    /// <summary>Why some topics or groups cannot be copied; null if all can.</summary>
    public string? WhyHidden()
    {
        var hiding = Missing.Where(static right => right.Hides).Select(static right => $"[{right.Text}]").Order(StringComparer.Ordinal);
        return hiding.Any() ? $"the federation's user lacks rights, so data would be left out: {MovePlan.Named(hiding)}. {Caution}" : null;
    }

    public IEnumerable<RegionCall> Find()
    {
        var versions = new KafkaCall<ApiVersionsRequest, ApiVersionsResponse>(null, new(), 0);
        yield return versions;
        if (versions.Answer.ApiKeys.Exists(static api => api.ApiKey == (short)ApiKey.DescribeAcls))
        {
            var acls = new KafkaCall<DescribeAclsRequest, DescribeAclsResponse>(null, AllAcls(), 3);
            yield return acls;
            var error = (ErrorCode)acls.Answer.ErrorCode;
            if (error == ErrorCode.SecurityDisabled)
            {
                yield break;
            }

            _acls = acls.Answer.Resources;
            Missing.AddRange(error == ErrorCode.ClusterAuthorizationFailed ? [new("Describe on the cluster", Hides: true)] : []);
        }

        var groups = listing.Groups.GroupBy(static group => group.Coordinator, static group => group.Name)
            .Select(some => CheckGroups(some.Key, some));
        var unused = NamesInAcls(AclResource.Group).Except(listing.Groups.Select(static group => group.Name));
        yield return new RegionCall.All([CheckTopics(), CheckTransactionalIds(), CheckGroups(null, unused), .. groups]);
    }

    public static DescribeAclsRequest AllAcls() => new()
    {
        ResourceTypeFilter = (sbyte)AclResource.Any, ResourceNameFilter = null, PatternTypeFilter = (sbyte)AclPattern.Any,
        PrincipalFilter = null, HostFilter = null, Operation = (sbyte)Any, PermissionType = (sbyte)AclPermission.Any,
    };

    /// <param name="allowed">A bit for each operation; not positive if the broker does not say.</param>
    private static AclOperation[] Lacking(AclOperation[] needed, bool isDenied, int allowed) =>
        Array.FindAll(needed, operation => isDenied || (allowed > 0 && (allowed & (1 << (int)operation)) == 0));

    private IEnumerable<string> NamesInAcls(AclResource type) => _acls
        .Where(acl => acl.ResourceType == (sbyte)type && acl.ResourceName != Acl.Wildcard)
        .Select(acl => (isImported ? _prefix : "") + acl.ResourceName + (acl.PatternType == (sbyte)AclPattern.Prefixed ? AnyRest : ""))
        .Where(name => QualifiedName.IsOf(name, listing.Tenant));

    private IEnumerable<RegionCall> CheckTopics()
    {
        var disks = listing.Brokers.ConvertAll(static broker =>
            new KafkaCall<DescribeLogDirsRequest, DescribeLogDirsResponse>(broker, new() { Topics = null }, 4) { MayFail = true });
        yield return RegionCall.All.Calls(disks);
        var described = disks.FindAll(static disk => disk.Failure is null && disk.Answer is { ErrorCode: 0, Results.Count: > 0 });
        var stored = described.SelectMany(static disk => disk.Answer.Results).SelectMany(static folder => folder.Topics)
            .Select(static topic => topic.Name).Where(name => QualifiedName.IsOf(name, listing.Tenant)).ToHashSet();

        // Hosted services may not describe their disks, or only in part. Then each name in an ACL may be a topic.
        var knowsAll = described.Count == disks.Count && stored.IsSupersetOf(listing.Topics);
        foreach (var some in stored.Union(listing.Topics).Union(NamesInAcls(AclResource.Topic)).Chunk(PerRequest))
        {
            var request = MetadataLookUp.Of(some);
            request.IncludeTopicAuthorizedOperations = true;
            var ask = new KafkaCall<MetadataRequest, MetadataResponse>(null, request, ClusterListing.MetadataVersion);
            yield return ask;
            foreach (var topic in ask.Answer.Topics)
            {
                var isDenied = topic.ErrorCode == (short)ErrorCode.TopicAuthorizationFailed;
                var mayExist = !knowsAll || stored.Contains(topic.Name!);
                Add("topic", topic.Name!, Lacking(OnTopics, isDenied, topic.TopicAuthorizedOperations), mayExist);
            }
        }
    }

    /// <param name="coordinator">Null for groups that do not exist.</param>
    private IEnumerable<RegionCall> CheckGroups(DnsEndPoint? coordinator, IEnumerable<string> names)
    {
        foreach (var some in names.Chunk(PerRequest))
        {
            var request = new DescribeGroupsRequest { Groups = [.. some], IncludeAuthorizedOperations = true };
            var ask = new KafkaCall<DescribeGroupsRequest, DescribeGroupsResponse>(coordinator, request, 5);
            yield return ask;
            foreach (var group in ask.Answer.Groups)
            {
                var isDenied = group.ErrorCode == (short)ErrorCode.GroupAuthorizationFailed;
                Add("group", group.GroupId, Lacking(OnGroups, isDenied, group.AuthorizedOperations), hasData: coordinator is not null);
            }
        }
    }

    private IEnumerable<RegionCall> CheckTransactionalIds()
    {
        foreach (var some in NamesInAcls(AclResource.TransactionalId).Chunk(PerRequest))
        {
            var request = new DescribeTransactionsRequest { TransactionalIds = [.. some] };
            var ask = new KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse>(null, request, 0);
            yield return ask;
            foreach (var id in ask.Answer.TransactionStates)
            {
                var isDenied = id.ErrorCode == (short)ErrorCode.TransactionalIdAuthorizationFailed;
                Add("transactional id", id.TransactionalId, isDenied ? [Describe, Write] : [], hasData: false);
            }
        }
    }

    private void Add(string type, string qualified, AclOperation[] lacking, bool hasData)
    {
        if (lacking.Length > 0)
        {
            var name = isImported ? qualified[_prefix.Length..] : qualified;
            name = name.EndsWith(AnyRest, StringComparison.Ordinal) ? $"{name[..^AnyRest.Length]}*" : name;
            var hides = hasData && Array.Exists(lacking, static operation => operation is Describe or Read or DescribeConfigs);
            Missing.Add(new($"{string.Join(", ", lacking)} on {type} {name}", hides));
        }
    }
}
