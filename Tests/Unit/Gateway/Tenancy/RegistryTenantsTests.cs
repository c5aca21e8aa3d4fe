using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Authentication;
using Federation.Standalone;
using Hosting;
using Kernel.Ids;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.Gateway;

namespace Tests.Unit.Tenancy;

/// <summary>Which tenant a request to a schema registry belongs to. Here, tenant acme may use only region eu.</summary>
public class RegistryTenantsTests
{
    private static readonly TenantQuestion App = new("localhost", null, Basic("acme.app:secret"));
    private readonly LedgerView _ledger = new(Accounts.Ledger().With("acme", "app", "secret", "eu").With("other", "app", "else"));

    [Theory]
    [InlineData(null, null, "demo")]
    [InlineData("anybody:anything", null, "demo")]
    [InlineData("demo.app:anything", null, "demo")]
    [InlineData("acme.app:secret", null, "acme")]
    [InlineData("acme.app:secret", "acme", "acme")]
    [InlineData("acme.app:secret", "other", null)]
    [InlineData("acme.app:secret", "demo", null)]
    [InlineData("acme.app:else", null, null)]
    [InlineData("acme.nobody:secret", null, null)]
    [InlineData("acme.app", null, "demo")]
    public void A_client_that_signs_in_as_a_tenant_gets_this_tenant_and_everybody_else_the_development_tenant(string? user, string? path, string? tenant)
    {
        var answer = Open().Find(new("localhost", path, user is null ? null : Basic(user)));
        Assert.Equal(tenant is null ? (401, "") : (200, tenant), (answer.Status, answer.Tenant));
    }

    /// <summary>The ledger has a tenant with the name acme, and none with the name nobody.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData("acme")]
    [InlineData("nobody")]
    [InlineData("demo")]
    public void An_open_registry_does_not_show_which_tenants_exist(string? path)
    {
        Assert.Equal(TenantAnswer.Unauthorized, Open().Find(new("localhost", path, Basic("acme.app:else"))));
        Assert.Equal(TenantAnswer.Unauthorized, Open().Find(new("localhost", path, Basic("nobody.app:else"))));
        Assert.Equal(Open().Find(new("localhost", "acme", null)), Open().Find(new("localhost", "nobody", null)));
    }

    [Fact]
    public void Without_other_tenants_every_credential_opens_the_development_tenant()
    {
        var tenants = new RegistryTenants(new OpenDirectory("demo"), new LedgerView(Accounts.Ledger()), Door.Secret, Clock.System);
        Assert.Equal((200, "demo"), (tenants.Find(App).Status, tenants.Find(App).Tenant));
        Assert.Equal(404, tenants.Find(App with { PathTenant = "acme" }).Status);
    }

    [Fact]
    public void A_tenant_is_refused_in_other_regions_and_while_it_is_suspended()
    {
        Assert.Equal(200, Open().In(new RegionId("eu")).Find(App).Status);
        Assert.Equal(401, Open().In(new RegionId("us")).Find(App).Status);
        _ledger.Do(new FederationCommand.RefuseWrites("acme"));
        Assert.Equal(200, Open().Find(App).Status);
        _ledger.Do(new FederationCommand.SuspendTenant("acme"));
        Assert.Equal(401, Open().Find(App).Status);
    }

    [Fact]
    public void The_users_of_a_tenants_file_can_still_sign_in()
    {
        // The SHA-256 of "token".
        var file = FileTenantDirectory.Parse(
            """
            { "tenants": [ { "name": "listed", "hosts": ["registry.listed.example"], "tokens": [
                { "sha256": "3C469E9D6C5875D37A43F353D4F88E61FCF812C66EEE3457465A40B0DA4153E0", "permissions": [ { "operations": ["*"], "subjects": ["*"] } ] } ] } ] }
            """u8.ToArray());
        var tenants = new RegistryTenants(file, _ledger, Door.Secret, Clock.System);
        Assert.Equal("listed", tenants.Find(new("localhost", null, "Bearer token")).Tenant);
        Assert.Equal("acme", tenants.Find(App).Tenant);
        Assert.Equal(401, tenants.Find(App with { Host = "registry.listed.example" }).Status);
        Assert.Equal(401, tenants.Find(new("localhost", null, null)).Status);
        Assert.False(tenants.IsOpen);
    }

    [Fact]
    public void ACLs_for_a_topic_also_apply_to_its_subjects()
    {
        _ledger.Do(new FederationCommand.ChangeAcls("acme", [new(AclResource.Topic, "orders", AclPattern.Literal, "User:app", "*", AclOperation.Read, AclPermission.Allow)], []));
        var rights = Open().Find(App).Rights;
        Assert.False(rights.AllowsAll);
        Assert.All(["orders-key", "orders-value", "orders"], subject =>
        {
            Assert.True(rights.Allows(RegistryOperation.SubjectRead, SubjectName.Parse(subject)));
            Assert.False(rights.Allows(RegistryOperation.SubjectWrite, SubjectName.Parse(subject)));
        });
        Assert.False(rights.Allows(RegistryOperation.SubjectWrite, SubjectName.Parse("payments-value")));
    }

    [Fact]
    public void Gateways_can_read_the_schemas_of_a_tenant_in_every_region()
    {
        var question = new TenantQuestion("localhost", "acme", GatewayToken.HeaderOf(Door.Secret, "acme"));
        var answer = Open().In(new RegionId("us")).Find(question);
        Assert.Equal((200, "acme"), (answer.Status, answer.Tenant));
        Assert.True(answer.Rights.Allows(RegistryOperation.SubjectRead, SubjectName.Parse("orders-value")));
        Assert.False(answer.Rights.Allows(RegistryOperation.SubjectWrite, SubjectName.Parse("orders-value")));
        Assert.NotEqual(200, Open().Find(question with { PathTenant = "other" }).Status);
        _ledger.Do(new FederationCommand.DeleteTenant("acme"));
        Assert.NotEqual(200, Open().Find(question).Status);
    }

    private RegistryTenants Open() => new(new OpenDirectory("demo"), _ledger, Door.Secret, Clock.System);

    private static string Basic(string user) => $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(user))}";
}
