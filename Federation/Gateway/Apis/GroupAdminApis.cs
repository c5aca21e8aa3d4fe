using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using DeletedGroup = Protocol.Wire.Messages.DeleteGroupsResponse.DeletableGroupResult;
using DescribedGroup = Protocol.Wire.Messages.DescribeGroupsResponse.DescribedGroup;

namespace Federation.Gateway.Apis;

/// <summary>DescribeGroups: also translates the topic names in members' subscriptions and assignments to the tenant's.</summary>
internal sealed class DescribeGroupsApi : GroupsApi<DescribeGroupsRequest, DescribeGroupsResponse, string, DescribedGroup>
{
    protected override List<string> Groups(GatewayRequest r, DescribeGroupsRequest request) => request.Groups;

    protected override string GroupId(string group) => group;

    protected override DescribeGroupsRequest With(DescribeGroupsRequest request, List<string> groups) =>
        new() { Groups = groups, IncludeAuthorizedOperations = request.IncludeAuthorizedOperations };

    protected override List<DescribedGroup> Answers(DescribeGroupsResponse response) => response.Groups;

    protected override bool IsElsewhere(DescribeGroupsResponse response) => response.Groups.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode));

    protected override DescribedGroup Refused(string group, ErrorCode error) => new() { GroupId = group, ErrorCode = (short)error };

    protected override void Merge(DescribeGroupsResponse into, DescribeGroupsResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);

    // Groups of one answer may have different protocol types, and only the consumer protocol's bytes hold names.
    protected override void ToTenant(GatewayRequest r, DescribeGroupsResponse response)
    {
        foreach (var group in response.Groups)
        {
            r.ToTenant(new DescribeGroupsResponse { Groups = [group] }, group.ProtocolType);
        }
    }
}

/// <summary>DeleteGroups.</summary>
internal sealed class DeleteGroupsApi : GroupsApi<DeleteGroupsRequest, DeleteGroupsResponse, string, DeletedGroup>
{
    protected override List<string> Groups(GatewayRequest r, DeleteGroupsRequest request) => request.GroupsNames;

    protected override string GroupId(string group) => group;

    protected override DeleteGroupsRequest With(DeleteGroupsRequest request, List<string> groups) => new() { GroupsNames = groups };

    protected override List<DeletedGroup> Answers(DeleteGroupsResponse response) => response.Results;

    protected override bool IsElsewhere(DeleteGroupsResponse response) => response.Results.Exists(static group => CoordinatorTable.IsElsewhere(group.ErrorCode));

    protected override DeletedGroup Refused(string group, ErrorCode error) => new() { GroupId = group, ErrorCode = (short)error };

    protected override void Merge(DeleteGroupsResponse into, DeleteGroupsResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
}

/// <summary>ListGroups: the tenant's groups from all brokers. If the region has several gateways, each lists the groups that it coordinates for clients.</summary>
internal sealed class ListGroupsApi : GatewayApi<ListGroupsRequest, ListGroupsResponse>
{
    protected override ListGroupsResponse Refused(GatewayRequest r, ListGroupsRequest request, ErrorCode error, string? reason) => new() { ErrorCode = (short)error };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ListGroupsRequest request)
    {
        r.ToCluster(request);
        var clusters = CoordinatorLists.ClustersOf(r);
        var lists = await Task.WhenAll(clusters.Select(cluster => ListAsync(r, request, cluster))).ConfigureAwait(false);
        var merged = lists[0];

        // If a bundle's home does not answer, its groups are listed as this region has their mirrored offsets.
        foreach (var (home, list) in clusters.Zip(lists).Skip(1).Where(static asked => asked.Second.ErrorCode == 0))
        {
            merged.Groups.RemoveAll(group => CoordinatorCalls.ClusterOf(r, group.GroupId) == home);
            merged.Groups.AddRange(list.Groups.Where(group => CoordinatorCalls.ClusterOf(r, group.GroupId) == home));
        }

        r.Tenant.Filter.Groups(merged);
        r.ToTenant(merged);
        merged.Groups.RemoveAll(group => !r.Brokers.Lists(group.GroupId));
        return r.Write(merged);
    }

    private static async Task<ListGroupsResponse> ListAsync(GatewayRequest r, ListGroupsRequest request, UpstreamCluster? cluster)
    {
        var merged = new ListGroupsResponse();
        var parts = await CoordinatorLists.AskAllAsync(r, cluster, broker => r.AskAsync<ListGroupsResponse>(broker, request))
            .ConfigureAwait(false);
        foreach (var part in parts ?? [new() { ErrorCode = (short)ErrorCode.CoordinatorNotAvailable }])
        {
            merged.ErrorCode = merged.ErrorCode == 0 ? part.ErrorCode : merged.ErrorCode;
            merged.ThrottleTimeMs = Throttle(merged.ThrottleTimeMs, part.ThrottleTimeMs);
            merged.Groups.AddRange(part.Groups);
        }

        // While a group gets another coordinator, two brokers may list it.
        merged.Groups = [.. merged.Groups.DistinctBy(static group => group.GroupId)];
        return merged;
    }
}
