using Broker.Node.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// ListGroups: all groups of this broker except <see cref="InternalGroups"/>, filtered by state and type without regard to case.
/// </summary>
internal sealed class ListGroupsApi(GroupCoordinator coordinator) : Api<ListGroupsRequest, ListGroupsResponse>
{
    protected override async ValueTask<ListGroupsResponse?> HandleAsync(RequestContext context, ListGroupsRequest request)
    {
        var listed = await coordinator.ListAsync().ConfigureAwait(false);
        var response = new ListGroupsResponse { ErrorCode = (short)listed.Error };
        var types = new HashSet<string>(request.TypesFilter, StringComparer.OrdinalIgnoreCase);
        var states = new HashSet<string>(request.StatesFilter, StringComparer.OrdinalIgnoreCase);
        foreach (var group in listed.Groups.Where(listing => !InternalGroups.Contains(listing.GroupId)))
        {
            var (state, type) = (group.State.ToString(), group.Type.ToString().ToLowerInvariant());
            if ((states.Count == 0 || states.Contains(state)) && (types.Count == 0 || types.Contains(type)))
            {
                response.Groups.Add(new()
                {
                    GroupId = group.GroupId, ProtocolType = group.ProtocolType, GroupState = state, GroupType = type,
                    ExpiredMembers = context.IsFromFederation ? group.ExpiredMembers : -1,
                });
            }
        }

        return response;
    }
}
