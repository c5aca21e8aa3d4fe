using System.Net;
using Federation.Control.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Recovery;
using Federation.Core.Tenancy.Acls;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Importing;

/// <summary>Reads what a cluster has, from inside its region. It sends only requests that change nothing. Create one for each reading.</summary>
internal sealed class ContentsReader
{
    /// <summary>Less than the time limit of a call to another region.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(9);

    private const sbyte BrokerResource = 4;

    private readonly ClusterClient _calls;
    private readonly CancellationToken _cancel;

    private ContentsReader(ClusterClient calls, CancellationToken cancel) => (_calls, _cancel) = (calls, cancel);

    /// <summary>Throws <see cref="IOException"/> if the cluster does not answer, or refuses a request.</summary>
    /// <param name="tenant">The tenant that the cluster is to become.</param>
    public static async Task<ClusterContents> ReadAsync(ClusterAddress cluster, ClusterKind kind, TenantId tenant, Clock clock, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var imported = cluster with { ImportedTenant = tenant };
            var contents = await ControlClients.For(cluster with { ImportedTenant = null }, clock)
                .UseAsync(calls => calls.WithAnyBrokerAsync(() => new ContentsReader(calls, both.Token).ReadAsync(kind, imported.Names!)))
                .ConfigureAwait(false);
            Task<ClusterContents> SurveyAsync(ClusterClient calls) =>
                calls.RunAsync<ClusterContents>((machine, result) => new ImportSurvey(machine, tenant).Run(contents, result), both.Token);

            // Idle connections would translate names with the exclusions of an earlier dry run.
            var own = new ClusterConnector(imported, ControlClients.ClientId, clock.Provider);
            return kind == ClusterKind.Federation ? contents : await own.UseAsync(SurveyAsync).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not IOException && BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            throw new IOException(late.IsCancellationRequested ? $"it has not answered within {Limit.TotalSeconds:0} s" : e.Message, e);
        }
    }

    /// <param name="operation">The operation on the cluster that the request needs.</param>
    private static void Check(short error, string? message, string what, AclOperation operation)
    {
        if (error != 0)
        {
            throw new IOException((ErrorCode)error == ErrorCode.ClusterAuthorizationFailed
                ? $"the credential may not list its {what}: it needs {operation} on the cluster"
                : $"it does not list its {what}: {(ErrorCode)error} {message}".TrimEnd());
        }
    }

    private async Task<ClusterContents> ReadAsync(ClusterKind kind, ImportedNames names)
    {
        var metadata = await _calls.MetadataAsync(null, _cancel).ConfigureAwait(false);
        var brokers = metadata.Brokers.ConvertAll(static broker => (broker.NodeId, Address: new DnsEndPoint(broker.Host, broker.Port)));
        var groups = await Task.WhenAll(brokers.Select(broker => GroupsAsync(broker.Address))).ConfigureAwait(false);
        var contents = new ClusterContents(brokers.Count)
        {
            Excluded = names.Excluded,
            Topics =
            [
                .. metadata.Topics.Where(static topic => topic is { IsInternal: false, Name: not (null or ClusterStamp.Topic) })
                    .Select(topic =>
                    new ListedTopic(topic.Name!, topic.Partitions.Count, names.TopicToFederation(topic.Name!) != QualifiedName.Of(names.Tenant, topic.Name!))),
            ],
            Groups = [.. groups.SelectMany(static some => some).Select(group => new ListedGroup(group, names.GroupToFederation(group) != QualifiedName.Of(names.Tenant, group)))],
        };

        // This product's brokers leave ACLs, quotas and users to the gateways.
        if (kind == ClusterKind.Federation)
        {
            return contents;
        }

        var served = (await _calls.AskAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0, _cancel).ConfigureAwait(false)).ApiKeys;
        var unlisted = new List<string>();
        Task<T> ListAsync<T>(ApiKey key, string what, Func<Task<T>> list, T none)
        {
            if (served.Exists(api => api.ApiKey == (short)key))
            {
                return list();
            }

            unlisted.Add(what);
            return Task.FromResult(none);
        }

        // A service that does not list ACLs may have rules of its own, so it does not count as one without an authorizer.
        var acls = await ListAsync<List<Acl>?>(ApiKey.DescribeAcls, "ACLs", AclsAsync, []).ConfigureAwait(false);
        var settings = await Task.WhenAll(brokers.Take(acls is null ? 0 : 1).Select(broker => AuthorizerSettingsAsync(broker.NodeId, broker.Address))).ConfigureAwait(false);
        return contents with
        {
            Acls = acls,
            AuthorizerSettings = [.. settings.SelectMany(static some => some)],
            Quotas = await ListAsync<List<ListedQuota>>(ApiKey.DescribeClientQuotas, "quotas", QuotasAsync, []).ConfigureAwait(false),
            ScramUsers = await ListAsync<List<string>>(ApiKey.DescribeUserScramCredentials, "SCRAM users", UsersAsync, []).ConfigureAwait(false),
            Unlisted = unlisted,
        };
    }

    /// <summary>Each broker lists only the groups that it coordinates. Those of links are left from an earlier import.</summary>
    private async Task<List<string>> GroupsAsync(DnsEndPoint broker)
    {
        using var listed = await _calls.CallAsync<ListGroupsRequest, ListGroupsResponse>(broker, new(), maxVersion: 5, _cancel).ConfigureAwait(false);
        Check(listed.Message.ErrorCode, null, "groups", AclOperation.Describe);
        return [.. listed.Message.Groups.Select(static group => group.GroupId).Where(static group => !InternalGroups.Contains(group))];
    }

    /// <summary>Null if the cluster has no authorizer.</summary>
    private async Task<List<Acl>?> AclsAsync()
    {
        var all = ClusterRights.AllAcls();
        var answer = await _calls.AskAsync<DescribeAclsRequest, DescribeAclsResponse>(all, maxVersion: 3, _cancel).ConfigureAwait(false);
        if ((ErrorCode)answer.ErrorCode == ErrorCode.SecurityDisabled)
        {
            return null;
        }

        Check(answer.ErrorCode, answer.ErrorMessage, "ACLs", AclOperation.Describe);
        return
        [
            .. answer.Resources.SelectMany(static resource => resource.Acls.Select(acl => new Acl(
                (AclResource)resource.ResourceType, resource.ResourceName, (AclPattern)resource.PatternType, acl.Principal, acl.Host, (AclOperation)acl.Operation,
                (AclPermission)acl.PermissionType))),
        ];
    }

    /// <summary>See <see cref="ClusterContents.AuthorizerSettings"/>. A broker that does not describe its settings may have both.</summary>
    private async Task<List<string>> AuthorizerSettingsAsync(int id, DnsEndPoint broker)
    {
        List<string> wanted = [ClusterContents.SuperUsersSetting, ClusterContents.AllowEveryoneSetting];
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = BrokerResource, ResourceName = $"{id}", ConfigurationKeys = wanted }] };
        using var answer = await _calls.CallAsync<DescribeConfigsRequest, DescribeConfigsResponse>(broker, request, maxVersion: 4, _cancel).ConfigureAwait(false);
        return answer.Message.Results is [{ ErrorCode: 0, Configs: var configs }] ? configs.ConvertAll(static config => config.Name) : wanted;
    }

    private async Task<List<ListedQuota>> QuotasAsync()
    {
        var answer = await _calls.AskAsync<DescribeClientQuotasRequest, DescribeClientQuotasResponse>(new(), maxVersion: 1, _cancel).ConfigureAwait(false);
        Check(answer.ErrorCode, answer.ErrorMessage, "quotas", AclOperation.DescribeConfigs);

        // JSON has only finite numbers.
        return
        [
            .. (answer.Entries ?? []).SelectMany(static entry => entry.Values.Where(static value => double.IsFinite(value.Value)).Select(value => new ListedQuota(
                entry.Entity.DistinctBy(static part => part.EntityType).ToDictionary(static part => part.EntityType, static part => part.EntityName), value.Key, value.Value))),
        ];
    }

    private async Task<List<string>> UsersAsync()
    {
        var answer = await _calls.AskAsync<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(new() { Users = null }, maxVersion: 0, _cancel)
            .ConfigureAwait(false);
        Check(answer.ErrorCode, answer.ErrorMessage, "SCRAM users", AclOperation.Describe);
        return answer.Results.ConvertAll(static user => user.User);
    }
}
