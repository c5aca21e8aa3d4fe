using System.Text;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Authentication;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Standalone;
using Hosting;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.Gateway;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Tenancy;

/// <summary>A new tenant gets the name of a deleted one, and nothing else of it.</summary>
public sealed class NameReuseTests
{
    private const long CreatedMs = 1_800_000_000_500;
    private static readonly CreateTenant Create = new("acme", [], null);
    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", "secret");

    private TenantAccount Acme => _ledger.Image.Tenants.Find("acme")!;

    private SignInContext Context => new(_ledger.Image.Tenants, new("eu"), CreatedMs, new byte[32]);

    [Fact]
    public void The_name_is_free_when_all_regions_have_removed_the_tenant_and_its_topics()
    {
        _ledger.Do(new CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        _ledger.Do(new DeleteTenant("acme", WithTopics: true));
        Assert.Contains("data in eu, us.", Refusal(Create), StringComparison.Ordinal);
        Sweep("eu", "us");
        Assert.Contains("data in eu.", Refusal(Create), StringComparison.Ordinal);
        _ledger.Do(new NoteRemoved("acme", "orders", "eu"));
        _ledger.Do(Create);
        Assert.Empty(Acme.Credentials);
        Assert.False(Acme.IsSweepDue(new("eu")));
    }

    [Fact]
    public void A_region_that_only_waits_for_a_topics_home_is_not_named()
    {
        _ledger.Do(new CreateTopic("acme", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new DeleteTenant("acme", WithTopics: true));
        Sweep("us");
        Assert.Contains("data in eu.", Refusal(Create), StringComparison.Ordinal);
    }

    [Fact]
    public void A_region_that_was_removed_meanwhile_gets_the_new_tenant_after_it_has_removed_the_old_one()
    {
        _ledger.Do(new DeleteTenant("acme"));
        Sweep("eu");
        _ledger.Do(new RemoveRegion("us", null, AcceptsLoss: true));
        _ledger.Do(Create);
        _ledger.Do(new CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        Assert.Contains("was removed", Refusal(new NoteTenantRemoved("acme", "us", 0, 0)), StringComparison.Ordinal);
        _ledger.Do(new AllowRegion("us"));
        _ledger.Do(new JoinRegion(new("us")));
        Assert.True(Acme.IsSweepDue(new("us")));
        Assert.All(
            [Acme.WhyRefused(new("us")), Refusal(new AddMirror("acme", "orders", "us")), Refusal(new CreateTopic("acme", "clicks", 1, "us", [], new Dictionary<string, string>()))],
            static why => Assert.Contains("earlier tenant", why, StringComparison.Ordinal));

        Sweep("us");
        Assert.Null(Acme.WhyRefused(new("us")));
    }

    [Fact]
    public void Sessions_tokens_certificates_and_keys_of_the_old_tenant_do_not_work()
    {
        var (byToken, byCertificate) = (SignIn(issuedMs: 0).Identity!, Context.AdmitCertificate("acme.alice", 0, long.MaxValue).Identity!);
        var secret = Acme.SecretOf(Context.Secret).ToArray();
        Assert.Equal(Context.Secret.ToArray(), secret);
        _ledger.Do(new DeleteTenant("acme"));
        Sweep("eu", "us");
        _ledger.Do(Create, CreatedMs);
        _ledger.Do(new CreateCredential("acme", "alice", "alice", Accounts.Secrets("secret")));
        _ledger.Do(new CreateCredential("acme", "service", "service", Accounts.Secrets("secret")));

        Assert.True(byToken.IsRevoked(Context));
        Assert.True(byCertificate.IsRevoked(Context));
        Assert.Null(SignIn(CreatedMs - 1_500).Identity);
        Assert.Contains("too old", Context.AdmitCertificate("acme.alice", CreatedMs - 1_500, long.MaxValue).Failure, StringComparison.Ordinal);
        Assert.False(SignIn(CreatedMs - 500).Identity!.IsRevoked(Context));
        Assert.False(Context.AdmitCertificate("acme.alice", CreatedMs - 500, long.MaxValue).Identity!.IsRevoked(Context));
        Assert.NotEqual(secret, Acme.SecretOf(Context.Secret).ToArray());
    }

    /// <summary>An identity provider knows only the name, and may go on issuing tokens to the old tenant's applications.</summary>
    [Fact]
    public void A_new_token_needs_a_principal_that_the_new_tenant_has_named()
    {
        Replace();
        Assert.Null(SignIn(CreatedMs).Identity);
        var acl = new Acl(AclResource.Topic, "orders", AclPattern.Literal, "User:service", "*", AclOperation.Read, AclPermission.Allow);
        _ledger.Apply(new FederationRecord.AclsChanged("acme", [acl with { Principal = "User:*" }], []));
        Assert.Null(SignIn(CreatedMs).Identity);
        _ledger.Apply(new FederationRecord.AclsChanged("acme", [acl], []));
        Assert.NotNull(SignIn(CreatedMs).Identity);
    }

    [Fact]
    public void The_users_in_the_registrys_file_are_those_of_the_old_tenant()
    {
        var file = FileTenantDirectory.Parse(Encoding.UTF8.GetBytes(
            $$"""{"tenants":[{"name":"acme","tokens":[{"sha256":"{{Operators.HashOf("old")}}","permissions":[]}]}]}"""));
        int Status() => new RegistryTenants(file, new LedgerView(_ledger), new byte[32], Clock.System)
            .Find(new("localhost", "acme", "Bearer old")).Status;
        Assert.Equal(200, Status());
        Replace();
        Assert.Equal(401, Status());
    }

    [Fact]
    public void A_restored_ledger_removes_a_deleted_tenant_only_when_an_operator_repeats_the_deletion()
    {
        _ledger.Do(new DeleteTenant("acme"));
        _ledger.Return(RepairRules.AfterRestore(_ledger.Image));
        Assert.False(Acme.IsSweepDue(new("eu")));
        Assert.Contains("from a backup", Refusal(Create), StringComparison.Ordinal);
        _ledger.Do(new DeleteTenant("acme"));
        Assert.True(Acme.IsSweepDue(new("eu")));
    }

    private SaslStep SignIn(long issuedMs) => new OAuthBearerExchange(Context).Finish(new TokenVerdict.Valid(["acme"], "service", long.MaxValue) { IssuedMs = issuedMs });

    private void Replace()
    {
        _ledger.Do(new DeleteTenant("acme"));
        Sweep("eu", "us");
        _ledger.Do(Create, CreatedMs);
    }

    private void Sweep(params string[] regions) => Array.ForEach(regions, region => _ledger.Do(new NoteTenantRemoved("acme", region, 0, 0)));

    private string? Refusal(FederationCommand command) => _ledger.Decide(command, default).Reply.Message;
}
