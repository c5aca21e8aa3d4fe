using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Control.Tenants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel.Ids;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>The credential admin of a tenant whose set-up was interrupted.</summary>
public sealed class FirstCredentialsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("first-credentials-").FullName;
    private readonly ControlStore _ledger;
    private readonly FirstCredentials _credentials;

    public FirstCredentialsTests()
    {
        _ledger = ControlStore.Open(_folder, Clock.System);
        _credentials = new FirstCredentials(static () => "eu", new TenantAdmin(_ledger, static () => [], Clock.System));
        _ledger.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        _ledger.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        _ledger.Execute(Begin("eu"));
        _ledger.Execute(new FederationCommand.CreateCredential("acme", "admin", "admin", Accounts.Secrets("lost")));
    }

    public void Dispose()
    {
        _ledger.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_lost_password_is_replaced_and_the_new_one_is_given_out_once()
    {
        var issued = await _credentials.EnsureAsync("acme", hasCaller: false, default);
        Assert.Equal(issued, await _credentials.EnsureAsync("acme", hasCaller: true, default));
        Assert.Equal((true, false), (Works(issued.Password), Works("lost")));
        Assert.Single(Tenant.Credentials);
        Assert.Equal((issued, null), (_credentials.Take("acme"), _credentials.Take("acme")));
    }

    [Fact]
    public async Task A_password_that_an_operator_has_set_is_replaced_only_for_an_operator()
    {
        await _credentials.EnsureAsync("acme", hasCaller: false, default);
        _ledger.Execute(new FederationCommand.RotateCredential("acme", "admin", Accounts.Secrets("chosen"), OverlapMs: 0));
        Assert.False(_credentials.Has("acme"));
        await Assert.ThrowsAsync<IOException>(() => _credentials.EnsureAsync("acme", hasCaller: false, default));
        await _credentials.WithdrawAsync("acme", default);
        Assert.True(Works("chosen"));

        var issued = await _credentials.EnsureAsync("acme", hasCaller: true, default);
        Assert.Equal((true, true), (Works(issued.Password), Works("chosen")));
    }

    [Fact]
    public async Task A_password_that_nobody_receives_leaves_no_credential()
    {
        await _credentials.EnsureAsync("acme", hasCaller: false, default);
        await _credentials.WithdrawAsync("acme", default);
        Assert.Empty(Tenant.Credentials);
        Assert.Null(_credentials.Take("acme"));
    }

    [Fact]
    public async Task A_region_that_comes_too_late_leaves_the_credential_of_the_next_one()
    {
        await _credentials.EnsureAsync("acme", hasCaller: false, default);
        _ledger.Execute(Begin("us"));
        await Assert.ThrowsAsync<IOException>(() => _credentials.WithdrawAsync("acme", default));
        _ledger.Execute(Begin("eu"));
        _ledger.Execute(new FederationCommand.NoteVerified("acme", "eu"));
        _ledger.Execute(new FederationCommand.NoteVerified("acme", "us"));
        _ledger.Execute(new FederationCommand.CompleteOnboarding("acme"));
        await Assert.ThrowsAsync<IOException>(() => _credentials.WithdrawAsync("acme", default));
        Assert.Single(Tenant.Credentials);
    }

    private static FederationCommand.StartOnboarding Begin(string coordinator) => new("acme", [], null, [], [], coordinator);

    private TenantAccount Tenant => _ledger.Image.Tenants.Find("acme")!;

    private bool Works(string password) =>
        PasswordCheck.Find(_ledger.Image.Tenants, "acme.admin", System.Text.Encoding.UTF8.GetBytes(password), Clock.System.WallMs).Credential is not null;
}
