using System.Text;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Federation.Core.Tenancy.Acls.AclOperation;
using static Federation.Core.Tenancy.Acls.AclResource;

namespace Tests.Unit.Tenancy;

/// <summary>From a tenant's first ACL on, what is not allowed is denied. Tenants of release d0d43aa keep their open resources.</summary>
public sealed class DenyByDefaultTests
{
    private static readonly Acl Payroll = new(Topic, "payroll", AclPattern.Literal, "User:hr", "*", Read, AclPermission.Allow);

    private static readonly IWireMessage[] Changes =
        [new CreateAclsRequest(), new DeleteAclsRequest(), new AlterUserScramCredentialsRequest(), new AlterClientQuotasRequest()];

    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "admin", "x");

    private AclSet Acls => _ledger.Image.Tenants.Find("acme")!.Acls;

    [Fact]
    public void The_first_ACL_closes_everything_also_after_it_is_removed()
    {
        Assert.True(May("shop", Write, Topic, "orders"));
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [Payroll], []));
        Assert.True(May("hr", Read, Topic, "payroll"));
        AssertOnlyAdminMay();
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [], [Payroll]));
        Assert.Empty(Acls.All);
        Assert.False(May("hr", Read, Topic, "payroll"));
        AssertOnlyAdminMay();
    }

    [Fact]
    public void Admin_keeps_its_rights_when_all_principals_are_denied()
    {
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [Payroll with { Principal = "User:*", Permission = AclPermission.Deny }], []));
        AssertOnlyAdminMay();
    }

    [Fact]
    public void Without_ACLs_only_admin_changes_ACLs_passwords_and_quotas() =>
        Assert.Equal((4, 0), (ChangesOf("admin"), ChangesOf("shop")));

    [Fact]
    public void A_permission_lets_an_application_change_them()
    {
        var alter = Payroll with { Resource = AclResource.Cluster, Name = Acl.ClusterName, Operation = Alter };
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [alter], []));
        Assert.Equal(3, ChangesOf("hr"));
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [alter with { Operation = AlterConfigs }], []));
        Assert.Equal(4, ChangesOf("hr"));
    }

    [Fact]
    public void Applications_of_the_last_release_keep_working()
    {
        StoreManualsExample();
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [Payroll], []));
        Assert.True(May("orders-service", Write, Topic, "orders-eu") && May("orders-service", Write, TransactionalId, "orders"));
        Assert.True(May("billing-service", Read, Topic, "orders-eu") && May("billing-service", Read, Group, "billing"));
        Assert.True(May("billing-service", Write, Topic, "invoices"));
        Assert.True(May("billing-service", Create, AclResource.Cluster, Acl.ClusterName));

        // An upgrade widens no access.
        Assert.False(May("billing-service", Write, Topic, "orders-eu") || May("admin", Read, Topic, "orders-eu"));
    }

    [Fact]
    public void In_a_tenant_of_the_last_release_only_admin_changes_ACLs_passwords_and_quotas()
    {
        StoreManualsExample();
        Assert.Equal((4, 0), (ChangesOf("admin"), ChangesOf("billing-service")));
    }

    [Fact]
    public void In_a_tenant_of_the_last_release_a_resource_stays_closed_without_its_ACLs()
    {
        StoreManualsExample();
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [], [.. Acls.All]));
        Assert.Empty(Acls.All);
        Assert.False(May("shop", Read, Topic, "orders-eu"));
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [Payroll], []));
        Assert.True(May("shop", Write, Topic, "invoices"));
    }

    [Fact]
    public void A_denial_for_admin_is_refused_because_it_would_deny_nothing()
    {
        var denial = Payroll with { Principal = Acl.Admin, Permission = AclPermission.Deny };
        var change = new FederationCommand.ChangeAcls("acme", [denial], []);
        Assert.Equal(FederationError.Invalid, _ledger.Decide(change, default).Reply.Error);
        _ledger.Do(change with { Default = AclDefault.Allow });
        Assert.False(May("admin", Read, Topic, "payroll"));
    }

    [Fact]
    public void An_imported_tenant_denies_by_default_without_a_super_user_also_when_its_ACLs_are_replaced()
    {
        _ledger.Apply(new FederationRecord.AclsChanged("acme", [.. BuiltInAcls.CloseAll.Select(BuiltInAcls.Listed)], []));
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [Payroll with { Name = "*" }], [.. Acls.All]));
        Assert.Equal(AclDefault.Deny, Acls.Default);
        Assert.False(May("admin", Read, Topic, "orders") || May("shop", Read, Group, "g"));
    }

    [Fact]
    public void The_default_needs_no_new_feature_level_and_is_in_snapshots()
    {
        var (codec, bytes) = (new ControlCodec(), new System.Buffers.ArrayBufferWriter<byte>());
        var change = new FederationCommand.ChangeAcls("acme", [Payroll], []);
        Assert.Equal(1, codec.LevelOf(Assert.Single(_ledger.Decide(change, default).Records)));
        _ledger.Do(change);
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [], [.. Acls.Stored]));
        codec.WriteImage(bytes, _ledger.Image);
        _ledger.Return(codec.ReadImage(bytes.WrittenSpan));
        AssertOnlyAdminMay();
    }

    /// <summary>The two ACLs of the manual, as release d0d43aa wrote them to the ledger.</summary>
    private void StoreManualsExample()
    {
        foreach (var (principal, operation) in new[] { ("orders-service", 2), ("billing-service", 3) })
        {
            var acl = $$"""
                {"resource":2,"name":"orders-","pattern":4,"principal":"User:{{principal}}","host":"*","operation":{{operation}},
                "permission":3}
                """;
            var entry = $$$"""{"tenant":{"kind":"acls","added":[{{{acl}}}],"removed":[],"tenant":"acme"}}""";
            ControlEntry.Apply(_ledger, Encoding.UTF8.GetBytes(entry));
        }
    }

    private void AssertOnlyAdminMay()
    {
        (AclResource Type, string Name)[] all =
            [(Topic, "payroll"), (Topic, "orders"), (Group, "g"), (TransactionalId, "t"), (AclResource.Cluster, Acl.ClusterName)];
        foreach (var (type, name) in all)
        {
            Assert.All([Read, Write, Describe], operation =>
                Assert.Equal((true, false), (May("admin", operation, type, name), May("shop", operation, type, name))));
        }

        Assert.Equal((4, 0), (ChangesOf("admin"), ChangesOf("shop")));
    }

    private bool May(string user, AclOperation operation, AclResource resource, string name) =>
        Acls.Allows($"User:{user}", "10.0.0.1", operation, resource, name);

    private int ChangesOf(string user) =>
        Changes.Count(request => new RequestAccess(Acls, $"User:{user}", "10.0.0.1", static _ => null).Take(request) == ErrorCode.None);
}
