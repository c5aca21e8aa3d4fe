using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Tenancy;

/// <summary>Tenants and credentials in the control ledger.</summary>
public class TenantRulesTests
{
    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", "secret");

    [Fact]
    public void The_development_tenant_exists_from_the_beginning_and_can_have_credentials()
    {
        _ledger.Do(new FederationCommand.CreateCredential("demo", "app", "app", Accounts.Secrets("x")));
        Assert.Equal("app", _ledger.Image.Tenants.FindUser("demo.app")!.Principal);
    }

    [Fact]
    public void A_user_is_found_by_tenant_and_name_alone()
    {
        Assert.Equal("alice", _ledger.Image.Tenants.FindUser("acme.alice")!.Name);
        Assert.All(["alice", "acme", "acme.", ".alice", "acme.bob", "ACME.alice", "demo.alice"], user => Assert.Null(_ledger.Image.Tenants.FindUser(user)));
    }

    [Fact]
    public void Impossible_commands_are_refused_with_the_reason()
    {
        Refuses(new FederationCommand.CreateTenant("Acme", [], null), FederationError.Invalid, "beginning with a letter");
        Refuses(new FederationCommand.CreateTenant("acme", [], null), FederationError.Conflict, "exists");
        Refuses(new FederationCommand.CreateTenant("globex", ["mars"], null), FederationError.Invalid, "'mars' is not a region here");
        Refuses(new FederationCommand.CreateTenant("globex", [null!], null), FederationError.Invalid, "'' is not a region here");
        Refuses(new FederationCommand.SuspendTenant("globex"), FederationError.NotFound, "fed tenant create globex");
        Refuses(new FederationCommand.CreateCredential("acme", "alice", "alice", Accounts.Secrets("x")), FederationError.Conflict, "fed credential rotate alice");
        Refuses(new FederationCommand.CreateCredential("acme", "a b", "alice", Accounts.Secrets("x")), FederationError.Invalid, "credential's name");
        Refuses(new FederationCommand.CreateCredential("acme", "bob", "bob", new(null, null, null)), FederationError.Invalid, "password");
        Refuses(new FederationCommand.RotateCredential("acme", "bob", Accounts.Secrets("x"), 0), FederationError.NotFound, "no credential bob");
        Refuses(new FederationCommand.RevokeCredential("acme", "bob"), FederationError.NotFound, "no credential bob");
    }

    [Fact]
    public void A_tenant_with_federated_topics_is_not_deleted_and_its_name_is_not_free_at_once()
    {
        _ledger.Do(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        Refuses(new FederationCommand.DeleteTenant("acme"), FederationError.Conflict, "?topics=delete");
        _ledger.Do(new FederationCommand.SetQuotas("acme", "", "", [new("produce", 1)]));
        _ledger.Do(new FederationCommand.DeleteTenant("acme", WithTopics: true));
        Assert.Empty(_ledger.Image.Topics);
        Assert.Equal("acme.orders", Assert.Single(_ledger.Image.Leaving).Key);
        Assert.Empty(_ledger.Image.Quotas);

        // Each region reports once that it has removed the tenant. A second report changes nothing.
        _ledger.Do(new FederationCommand.NoteTenantRemoved("acme", "eu", 2, 1));
        _ledger.Do(new FederationCommand.NoteTenantRemoved("acme", "eu", 0, 0));
        Assert.Equal(new("eu", new(2, 1)), Assert.Single(_ledger.Image.Tenants.Find("acme")!.Removed));
        Assert.Null(_ledger.Image.Tenants.FindUser("acme.alice"));
        Refuses(new FederationCommand.CreateTenant("acme", [], null), FederationError.Conflict, "deleted");
        Refuses(new FederationCommand.ResumeTenant("acme"), FederationError.NotFound, "no tenant acme");
        Refuses(new FederationCommand.CreateTopic("acme", "late", 1, "eu", [], new Dictionary<string, string>()), FederationError.Invalid, "acme was deleted");
    }

    [Fact]
    public void A_session_ends_with_its_credential_also_when_the_name_is_used_again()
    {
        var identity = SignIn("secret");
        Assert.False(HasEnded(identity));
        _ledger.Do(new FederationCommand.RevokeCredential("acme", "alice"));
        Assert.True(HasEnded(identity));
        _ledger.Do(new FederationCommand.CreateCredential("acme", "alice", "alice", Accounts.Secrets("secret")));
        Assert.True(HasEnded(identity));
        Assert.False(HasEnded(SignIn("secret")));
    }

    [Fact]
    public void A_session_lives_through_a_rotation_until_the_overlap_ends()
    {
        var identity = SignIn("secret");
        _ledger.Do(new FederationCommand.RotateCredential("acme", "alice", Accounts.Secrets("new"), OverlapMs: 100), wallMs: 1000);
        Assert.False(HasEnded(identity, wallMs: 1099));
        Assert.True(HasEnded(identity, wallMs: 1100));
        var again = new FederationCommand.RotateCredential("acme", "alice", Accounts.Secrets("newer"), OverlapMs: 100);
        Assert.Equal(FederationError.Conflict, _ledger.Decide(again, new(default, 1099)).Reply.Error);
        Assert.Equal(FederationError.None, _ledger.Decide(again, new(default, 1100)).Reply.Error);
        _ledger.Do(again with { EndsPrevious = true }, wallMs: 1050);
        Assert.True(HasEnded(identity, wallMs: 1060));
    }

    [Fact]
    public void A_session_ends_when_its_tenant_is_suspended()
    {
        var identity = SignIn("secret");
        _ledger.Do(new FederationCommand.SuspendTenant("acme"));
        Assert.True(HasEnded(identity));
        _ledger.Do(new FederationCommand.ResumeTenant("acme"));
        Assert.False(HasEnded(identity));
    }

    [Fact]
    public void Refused_writes_are_accepted_again_when_the_tenant_is_resumed()
    {
        var identity = SignIn("secret");
        _ledger.Do(new FederationCommand.RefuseWrites("acme"));
        _ledger.Do(new FederationCommand.RefuseWrites("acme"));
        Assert.False(HasEnded(identity));
        Assert.Contains("`fed tenant resume acme`", _ledger.Image.Tenants.Find("acme")!.WhyReadOnly(), StringComparison.Ordinal);
        _ledger.Do(new FederationCommand.ResumeTenant("acme"));
        Assert.Null(_ledger.Image.Tenants.Find("acme")!.WhyReadOnly());
    }

    [Fact]
    public void A_suspended_tenant_stays_suspended_when_its_writes_are_refused()
    {
        _ledger.Do(new FederationCommand.SuspendTenant("acme"));
        _ledger.Do(new FederationCommand.RefuseWrites("acme"));
        Assert.Equal(TenantState.Suspended, _ledger.Image.Tenants.Find("acme")!.State);
    }

    private ClientIdentity SignIn(string password) => new PlainExchange(Context(0)).Next([0, .. "acme.alice"u8, 0, .. System.Text.Encoding.UTF8.GetBytes(password)]).Identity!;

    private bool HasEnded(ClientIdentity identity, long wallMs = 0) => identity.HasEnded(Context(wallMs));

    private SignInContext Context(long wallMs) => new(_ledger.Image.Tenants, new RegionId("eu"), wallMs, new byte[32]);

    private void Refuses(FederationCommand command, FederationError error, string reason)
    {
        var decision = _ledger.Decide(command, new Now(default, 0));
        Assert.Empty(decision.Records);
        Assert.Equal(error, decision.Reply.Error);
        Assert.Contains(reason, decision.Reply.Message, StringComparison.Ordinal);
    }
}
