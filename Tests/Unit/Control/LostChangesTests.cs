using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Control;

/// <summary>A ledger has continued from a backup, and meets a copy with the changes that it has lost.</summary>
public sealed class LostChangesTests
{
    private static readonly CredentialSecrets First = Accounts.Secrets("first");
    private static readonly CredentialSecrets Second = Accounts.Secrets("second");
    private static readonly CredentialSecrets Third = Accounts.Secrets("third");
    private static readonly SignInRule Team = new("team", "company", ["groups=team"], IsAdmin: true, IsOfFederation: true, []);

    private static readonly Acl Read = new(
        AclResource.Topic, "orders", AclPattern.Literal, "User:app", Acl.Wildcard, AclOperation.Read, AclPermission.Allow);

    private readonly FederationLedger _lost = Continue(Accounts.Ledger().Image);
    private readonly FederationLedger _restored;

    public LostChangesTests()
    {
        _lost.Do(new CreateTenant("acme", [], null));
        _lost.Do(new CreateTenant("billing", [], null));
        _lost.Do(new CreateCredential("acme", "app", "app", First));
        _lost.Do(new ChangeAcls("acme", [Read], []));
        _lost.Do(new CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        _lost.Do(new NoteHome("acme", "orders", Guid.NewGuid()));
        _lost.Do(new GrantTopic("acme", "orders", "billing"));
        _lost.Do(new ChangeSignInRules([Team], []));
        _lost.Do(new BeginSignIn(SignInOf('a')));
        _restored = Continue(_lost.Image);
    }

    private TenantAccount Acme => _restored.Image.Tenants.Find("acme")!;

    [Fact]
    public void Revoked_access_stays_revoked_although_the_restored_ledger_has_a_higher_version()
    {
        _lost.Do(new RevokeCredential("acme", "app"));
        _lost.Do(new ChangeAcls("acme", [], [Read]));
        _lost.Do(new RevokeTopic("acme", "orders", "billing"));
        _lost.Do(new ChangeSignInRules([], ["team"]));
        _lost.Do(new EndSession(new("session", "alice", UntilMs: 9)));
        for (var i = 0; i < 9; i++)
        {
            _restored.Do(new CreateCredential("acme", $"new{i}", "app", First));
        }

        Meet(_lost.Image);
        Assert.Equal(9, Acme.Credentials.Count);
        Assert.DoesNotContain("app", Acme.Credentials.Keys);
        Assert.False(Acme.Acls.Allows("User:app", "10.0.0.1", AclOperation.Read, AclResource.Topic, "orders"));
        Assert.Null(_restored.Image.GrantOf("billing", "acme.orders"));
        Assert.Empty(_restored.Image.SignInRules);
        Assert.Empty(_restored.Image.SignIns);
        Assert.Equal(["session"], _restored.Image.EndedSessions.Keys);
        Assert.NotEqual(0, _restored.Image.Topics["acme.orders"].ReservedEpoch);
    }

    [Fact]
    public void A_deleted_tenant_is_suspended_and_keeps_its_topics_but_not_its_readers()
    {
        _lost.Do(new DeleteTenant("acme", WithTopics: true));
        Meet(_lost.Image);
        Assert.Equal(TenantState.Suspended, Acme.State);
        Assert.Contains("acme.orders", _restored.Image.Topics.Keys);
        Assert.Null(_restored.Image.GrantOf("billing", "acme.orders"));
    }

    [Fact]
    public void What_was_given_back_before_the_rollback_stays()
    {
        _lost.Do(new SuspendTenant("acme"));
        _lost.Do(new ResumeTenant("acme"));
        _lost.Do(new RevokeTopic("acme", "orders", "billing"));
        _lost.Do(new GrantTopic("acme", "orders", "billing"));
        Meet(_lost.Image);
        Assert.Equal(TenantState.Active, Acme.State);
        Assert.NotNull(_restored.Image.GrantOf("billing", "acme.orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_credential_gets_its_last_password(bool isRotatedAgain)
    {
        _lost.Do(new RotateCredential("acme", "app", Second, OverlapMs: 0));
        if (isRotatedAgain)
        {
            _restored.Do(new RotateCredential("acme", "app", Third, OverlapMs: 0));
        }

        Meet(_lost.Image);
        Assert.Same(isRotatedAgain ? Third : Second, Acme.Credentials["app"].Secrets);
        Assert.Null(Acme.Credentials["app"].PreviousAt(0));
        Assert.All(_restored.Image.AccessChanges, static change => Assert.Null(change.Credential));
    }

    [Fact]
    public void A_password_of_another_principal_does_not_open_the_old_credential()
    {
        _lost.Do(new RevokeCredential("acme", "app"));
        _lost.Do(new CreateCredential("acme", "app", "guest", Second));
        Meet(_lost.Image);
        Assert.Empty(Acme.Credentials);
    }

    [Fact]
    public void A_longer_copy_of_the_same_history_adds_only_its_further_changes()
    {
        _lost.Do(new SuspendTenant("acme"));
        _lost.Do(new RotateCredential("acme", "app", Second, OverlapMs: 0));
        var shorter = _lost.Image;
        _lost.Do(new RevokeCredential("acme", "app"));
        Meet(shorter);
        _restored.Do(new ResumeTenant("acme"));
        _restored.Do(new BeginSignIn(SignInOf('b')));
        Meet(_lost.Image);
        Assert.Equal((TenantState.Active, 0, 1), (Acme.State, Acme.Credentials.Count, _restored.Image.SignIns.Count));
        Assert.Null(LostChanges.Report(shorter, _restored.Image));
    }

    [Fact]
    public void Repeated_revocations_outlast_a_second_rollback()
    {
        _lost.Do(new RevokeCredential("acme", "app"));
        _restored.Do(new JoinRegion(new("ap")));
        var again = Continue(_restored.Image);
        Meet(_lost.Image);
        again.Do(LostChanges.Report(_restored.Image, again.Image)!);
        Assert.Empty(again.Image.Tenants.Find("acme")!.Credentials);
    }

    [Fact]
    public void A_copy_that_is_only_behind_reports_nothing()
    {
        _restored.Do(new RevokeCredential("acme", "app"));
        Assert.Null(LostChanges.Report(_lost.Image, _restored.Image));
        Assert.Null(LostChanges.Report(Accounts.Ledger().Image, _restored.Image));
    }

    [Fact]
    public void No_generation_begins_while_the_last_release_may_read_the_ledger()
    {
        var ledger = new FederationLedger { Generation = Guid.NewGuid(), HasSafeDefaults = static () => false }.With("acme", "app", "x");
        ledger.Do(new RevokeCredential("acme", "app"));
        Assert.Equal((0, 0), (ledger.Image.Generations.Length, ledger.Image.AccessChanges.Length));
    }

    private static OperatorSignIn SignInOf(char token) =>
        new(new(token, 64), new("company", "https://login.invalid", "17", "alice", ["groups=team"]), "fed", BegunMs: 0, ExpiresMs: 9);

    private static FederationLedger Continue(FederationImage image)
    {
        var ledger = new FederationLedger { Generation = Guid.NewGuid() };
        ledger.Return(image);
        return ledger;
    }

    private void Meet(FederationImage copy) => _restored.Do(LostChanges.Report(copy, _restored.Image)!);
}
