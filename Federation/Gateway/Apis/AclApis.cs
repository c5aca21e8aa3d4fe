using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>DescribeAcls: the tenant's ACLs, from the control ledger.</summary>
internal sealed class DescribeAclsApi : GatewayApi<DescribeAclsRequest, DescribeAclsResponse>
{
    protected override DescribeAclsResponse Refused(GatewayRequest r, DescribeAclsRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeAclsRequest request)
    {
        var filter = new AclFilter(
            (AclResource)request.ResourceTypeFilter, request.ResourceNameFilter, (AclPattern)request.PatternTypeFilter, request.PrincipalFilter, request.HostFilter,
            (AclOperation)request.Operation, (AclPermission)request.PermissionType);
        var found = r.Connection.Acls.All.Where(filter.Matches).GroupBy(static acl => (acl.Resource, acl.Name, acl.Pattern));
        return new(r.Write(new DescribeAclsResponse
        {
            ErrorMessage = null,
            Resources = [.. found.Select(static resource => new DescribeAclsResponse.DescribeAclsResource
            {
                ResourceType = (sbyte)resource.Key.Resource,
                ResourceName = resource.Key.Name,
                PatternType = (sbyte)resource.Key.Pattern,
                Acls = [.. resource.Select(static acl => new DescribeAclsResponse.DescribeAclsResource.AclDescription
                {
                    Principal = acl.Principal,
                    Host = acl.Host,
                    Operation = (sbyte)acl.Operation,
                    PermissionType = (sbyte)acl.Permission,
                })],
            })],
        }));
    }
}

/// <summary>CreateAcls: adds ACLs of the tenant to the control ledger, so that they apply in all regions.</summary>
internal sealed class CreateAclsApi : GatewayApi<CreateAclsRequest, CreateAclsResponse>
{
    protected override CreateAclsResponse Refused(GatewayRequest r, CreateAclsRequest request, ErrorCode error, string? reason) =>
        new() { Results = request.Creations.ConvertAll(_ => new CreateAclsResponse.AclCreationResult { ErrorCode = (short)error, ErrorMessage = reason }) };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, CreateAclsRequest request)
    {
        var acls = request.Creations.ConvertAll(static c => new Acl(
            (AclResource)c.ResourceType, c.ResourceName, (AclPattern)c.ResourcePatternType, c.Principal, c.Host, (AclOperation)c.Operation, (AclPermission)c.PermissionType));
        var mistakes = new AclMistakes(r.Connection.Image ?? FederationImage.Empty, r.Connection.TenantName);
        var problems = acls.ConvertAll(acl => acl.WhyInvalid() ?? (r.Connection.Acls.All.Contains(acl) ? null : mistakes.In(acl)));
        var valid = acls.Where((_, index) => problems[index] is null).ToList();
        var change = new FederationCommand.ChangeAcls(r.Tenant.Names.Tenant.Name, valid, []);
        var (error, reason) = valid.Count == 0 ? (ErrorCode.None, null)
            : WhyLockout(r.Connection, change) is { } lockout ? (ErrorCode.PolicyViolation, lockout)
            : await r.ExecuteAsync(change).ConfigureAwait(false);
        return r.Write(new CreateAclsResponse
        {
            Results = problems.ConvertAll(why => why is not null
                ? new CreateAclsResponse.AclCreationResult { ErrorCode = (short)ErrorCode.InvalidRequest, ErrorMessage = why }
                : new CreateAclsResponse.AclCreationResult { ErrorCode = (short)error, ErrorMessage = reason }),
        });
    }

    /// <summary>Kafka's protocol has no confirmation, so a first ACL that locks out applications is refused.</summary>
    private static string? WhyLockout(TenantConnection connection, FederationCommand.ChangeAcls change)
    {
        if (connection is not { Acls: { Default: null } before, Image: { } image })
        {
            return null;
        }

        var applications = connection.Tenant.Applications.Read().Where(static one => one.Connections > 0)
            .Append(Lockout.Idle(change.Tenant, connection.AclPrincipal))
            .Concat(Lockout.Recent(image, change.Tenant, connection.Clock.WallMs));
        return Lockout.Describe(image, change.Tenant, AclRules.After(before, change), applications) is { } lockout
            ? $"With its first ACL, {lockout}. Add their ACLs in the same request, or let an operator confirm: "
                + $"`fed acl default deny --tenant {change.Tenant} --yes`."
            : null;
    }
}

/// <summary>DeleteAcls: removes ACLs of the tenant from the control ledger.</summary>
internal sealed class DeleteAclsApi : GatewayApi<DeleteAclsRequest, DeleteAclsResponse>
{
    protected override DeleteAclsResponse Refused(GatewayRequest r, DeleteAclsRequest request, ErrorCode error, string? reason) =>
        new() { FilterResults = request.Filters.ConvertAll(_ => new DeleteAclsResponse.DeleteAclsFilterResult { ErrorCode = (short)error, ErrorMessage = reason }) };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, DeleteAclsRequest request)
    {
        if (await r.CatchUpAsync().ConfigureAwait(false) is (not ErrorCode.None and var failure, var why))
        {
            return r.Write(Refused(r, request, failure, why));
        }

        var all = r.Connection.Acls.All;
        var found = request.Filters.ConvertAll(f =>
        {
            var filter = new AclFilter(
                (AclResource)f.ResourceTypeFilter, f.ResourceNameFilter, (AclPattern)f.PatternTypeFilter, f.PrincipalFilter, f.HostFilter,
                (AclOperation)f.Operation, (AclPermission)f.PermissionType);
            return all.Where(filter.Matches).ToList();
        });
        var removed = found.SelectMany(static acls => acls).Distinct().ToList();
        var (error, reason) = removed.Count == 0 ? (ErrorCode.None, null)
            : await r.ExecuteAsync(new FederationCommand.ChangeAcls(r.Tenant.Names.Tenant.Name, [], removed), OmitAbsent).ConfigureAwait(false);
        return r.Write(new DeleteAclsResponse
        {
            FilterResults = found.ConvertAll(acls => new DeleteAclsResponse.DeleteAclsFilterResult
            {
                ErrorCode = (short)error,
                ErrorMessage = reason,
                MatchingAcls = error != ErrorCode.None ? [] : acls.ConvertAll(static acl => new DeleteAclsResponse.DeleteAclsFilterResult.DeleteAclsMatchingAcl
                {
                    ErrorMessage = null,
                    ResourceType = (sbyte)acl.Resource,
                    ResourceName = acl.Name,
                    PatternType = (sbyte)acl.Pattern,
                    Principal = acl.Principal,
                    Host = acl.Host,
                    Operation = (sbyte)acl.Operation,
                    PermissionType = (sbyte)acl.Permission,
                }),
            }),
        });

        // Of several concurrent requests, only the one that removed an ACL reports it.
        void OmitAbsent(FederationReply reply)
        {
            var absent = new HashSet<Acl>(reply.AbsentAcls ?? []);
            found.ForEach(acls => acls.RemoveAll(absent.Contains));
        }
    }
}
