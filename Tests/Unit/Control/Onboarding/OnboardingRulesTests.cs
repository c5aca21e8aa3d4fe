using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Kernel.Machines;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>The control ledger's rules for the set-up of tenants.</summary>
public sealed class OnboardingRulesTests
{
    private readonly FederationLedger _ledger = Accounts.Ledger();

    [Fact]
    public void A_region_that_comes_too_late_cannot_complete_what_another_one_has_begun_again()
    {
        _ledger.Do(Begin("eu"));
        _ledger.Do(new FederationCommand.NoteVerified("acme", "eu"));
        _ledger.Do(new FederationCommand.NoteVerified("acme", "us"));
        _ledger.Do(new FederationCommand.CompleteOnboarding("acme"));

        // The tenant has no credential, so the next request begins again.
        _ledger.Do(Begin("us"));
        var late = _ledger.Decide(new FederationCommand.CompleteOnboarding("acme"), new Now(default, 0));
        Assert.Equal((FederationError.Conflict, 0), (late.Reply.Error, late.Records.Count));
        Assert.False(_ledger.Image.Onboardings["acme"].IsComplete);
    }

    [Fact]
    public void A_tenant_has_its_ACLs_from_the_beginning_or_is_not_created()
    {
        var acl = new Acl(AclResource.Topic, "orders", AclPattern.Literal, "User:billing", Acl.Wildcard, AclOperation.Read, AclPermission.Allow);
        var refused = _ledger.Decide(Begin("eu") with { Acls = [acl with { Name = "" }] }, new Now(default, 0));
        Assert.Equal((FederationError.Invalid, 0), (refused.Reply.Error, refused.Records.Count));
        _ledger.Do(Begin("eu") with { Acls = [acl] });
        Assert.Equal(acl, Assert.Single(_ledger.Image.Tenants.Find("acme")!.Acls.All));
    }

    private static FederationCommand.StartOnboarding Begin(string coordinator) => new("acme", [], null, [], [], coordinator);
}
