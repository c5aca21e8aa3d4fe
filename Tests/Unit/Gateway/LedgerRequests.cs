using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>
/// A control ledger in which two tenants have ACLs, quotas and users, and the requests with which clients see and change them. A gateway answers these requests from the
/// ledger, without a broker.
/// </summary>
internal sealed class LedgerRequests
{
    private const string Tenant = "demo";
    private const string OtherTenant = "other";
    private const string User = "user";
    private const sbyte ScramSha256 = 1;

    private readonly FederationLedger _ledger = Accounts.Ledger();
    private readonly FederationImage _start;

    /// <param name="own">The name of a topic with an ACL, of an application with a quota and of a user. Both tenants have them.</param>
    /// <param name="foreign">The name of others, which only the other tenant has.</param>
    public LedgerRequests(string own, string foreign)
    {
        _ledger.Do(new FederationCommand.CreateTenant(OtherTenant, [], Plan: null));
        (string Tenant, string Name)[] named = [(Tenant, own), (OtherTenant, own), (OtherTenant, foreign)];
        foreach (var (tenant, name) in named)
        {
            var acl = new Acl(AclResource.Topic, name, AclPattern.Literal, Acl.UserPrefix + name, Acl.Wildcard, AclOperation.Read, AclPermission.Allow);
            _ledger.Do(new FederationCommand.ChangeAcls(tenant, [acl], []));
            _ledger.Do(new FederationCommand.SetQuotas(tenant, name, "", [new("produce", 9)]));
            _ledger.Do(new FederationCommand.CreateCredential(tenant, name, name, Accounts.Secrets("secretForTests")));
        }

        var manages = new Acl(
            AclResource.Cluster, Acl.ClusterName, AclPattern.Literal, "User:ANONYMOUS", "*", AclOperation.All, AclPermission.Allow);
        _ledger.Do(new FederationCommand.ChangeAcls(Tenant, [manages], []));
        _start = _ledger.Image;
    }

    /// <summary>Whether the other tenant has the same ACLs, quotas and users as at the start.</summary>
    public bool IsOtherUnchanged => OfOther(_ledger.Image).SequenceEqual(OfOther(_start));

    /// <summary>A request that shows, creates or removes an ACL, a quota or a user of this name.</summary>
    public static IWireMessage Of(ApiKey key, string name) => key switch
    {
        ApiKey.DescribeAcls => new DescribeAclsRequest
        {
            ResourceTypeFilter = (sbyte)AclResource.Any,
            ResourceNameFilter = name,
            PrincipalFilter = Acl.UserPrefix + name,
            HostFilter = null,
            Operation = (sbyte)AclOperation.Any,
            PermissionType = (sbyte)AclPermission.Any,
        },
        ApiKey.CreateAcls => new CreateAclsRequest
        {
            Creations =
            [
                new()
                {
                    ResourceType = (sbyte)AclResource.Topic,
                    ResourceName = name,
                    Principal = Acl.UserPrefix + name,
                    Host = Acl.Wildcard,
                    Operation = (sbyte)AclOperation.Write,
                    PermissionType = (sbyte)AclPermission.Allow,
                },
            ],
        },
        ApiKey.DeleteAcls => new DeleteAclsRequest
        {
            Filters =
            [
                new()
                {
                    ResourceTypeFilter = (sbyte)AclResource.Any,
                    ResourceNameFilter = name,
                    PrincipalFilter = Acl.UserPrefix + name,
                    HostFilter = null,
                    Operation = (sbyte)AclOperation.Any,
                    PermissionType = (sbyte)AclPermission.Any,
                },
            ],
        },
        ApiKey.DescribeClientQuotas => new DescribeClientQuotasRequest { Components = [new() { EntityType = User, Match = name }] },
        ApiKey.AlterClientQuotas => new AlterClientQuotasRequest
        {
            Entries = [new() { Entity = [new() { EntityType = User, EntityName = name }], Ops = [new() { Key = "producer_byte_rate", Remove = true }] }],
        },
        ApiKey.DescribeUserScramCredentials => new DescribeUserScramCredentialsRequest { Users = [new() { Name = name }] },
        ApiKey.AlterUserScramCredentials => new AlterUserScramCredentialsRequest { Deletions = [new() { Name = name, Mechanism = ScramSha256 }] },
        _ => throw new ArgumentOutOfRangeException(nameof(key), key, "the gateway does not answer this API from the ledger"),
    };

    /// <summary>Starts a gateway that reads and changes the ledger.</summary>
    public Task<Door> OpenAsync(FakeBroker broker)
    {
        var view = new LedgerView(_ledger);
        return Door.OpenAsync(broker, directory: view, execute: command =>
        {
            // The gateway notes uses at any time, also while a request changes the ledger.
            if (command is not FederationCommand.NoteUses)
            {
                view.Do(command);
            }

            return ValueTask.FromResult(new FederationReply(FederationError.None));
        });
    }

    /// <summary>Undoes all changes since the start.</summary>
    public void Restore() => _ledger.Return(_start);

    private static IEnumerable<object?> OfOther(FederationImage image) =>
        [image.Tenants.Find(OtherTenant), .. image.Quotas.Values.Where(static quota => quota.Tenant == OtherTenant)];
}
