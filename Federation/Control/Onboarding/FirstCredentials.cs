using System.Collections.Concurrent;
using System.Text;
using Federation.Control.Tenants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Protocol.Contracts.Control;

namespace Federation.Control.Onboarding;

/// <summary>
/// The first credential of each tenant that is being set up. Until an operator gets its password, only the memory of this process has it. Another process that continues
/// the set-up therefore replaces the credential. It does not replace a password that an operator has set, because clients may use that one. Thread-safe.
/// </summary>
/// <param name="coordinator">Returns the name under which this process sets up tenants.</param>
internal sealed class FirstCredentials(Func<string> coordinator, TenantAdmin tenants)
{
    private readonly ConcurrentDictionary<string, IssuedCredential> _issued = new();

    /// <summary>Whether this process has a tenant's password that no operator has received.</summary>
    public bool Has(string tenant) => _issued.TryGetValue(tenant, out var issued) && IsValid(issued);

    /// <summary>Returns the credential for an operator, only once; null if there is none.</summary>
    public IssuedCredential? Take(string tenant) => _issued.TryRemove(tenant, out var issued) && IsValid(issued) ? issued : null;

    /// <summary>Keeps a credential that <see cref="Take"/> returned, because the operator did not receive it.</summary>
    public void Return(IssuedCredential issued) => _issued.TryAdd(issued.Tenant, issued);

    /// <summary>Returns a credential that works. The tenant never has two of them. Throws <see cref="IOException"/> if that is not possible now.</summary>
    /// <param name="hasCaller">Whether an operator waits for the credential. Then a password that an operator has set is replaced too, and works for another day.</param>
    public async Task<IssuedCredential> EnsureAsync(string tenant, bool hasCaller, CancellationToken cancel)
    {
        if (_issued.TryGetValue(tenant, out var known) && IsValid(known))
        {
            return known;
        }

        var isRotated = Find(tenant) is { Previous: not null };
        if (isRotated && !hasCaller)
        {
            throw new IOException($"an operator has changed the password of {tenant}.{TenantOnboarder.CredentialName}; `fed tenant create {tenant}` continues with a new one");
        }

        await WithdrawAsync(tenant, cancel).ConfigureAwait(false);
        var issued = isRotated
            ? await tenants.RotateCredentialAsync(tenant, TenantOnboarder.CredentialName, null, endsPrevious: true, cancel)
                .ConfigureAwait(false)
            : await tenants.CreateCredentialAsync(tenant, TenantOnboarder.CredentialName, null, cancel).ConfigureAwait(false);
        return _issued[tenant] = issued.Value ?? throw new IOException($"the credential of {tenant} cannot be made: {issued.Message}");
    }

    /// <summary>
    /// Revokes the credential if no operator has its password. Throws <see cref="IOException"/> if another region continues the set-up by now: an operator may already
    /// have received the credential there.
    /// </summary>
    public async Task WithdrawAsync(string tenant, CancellationToken cancel)
    {
        _issued.TryRemove(tenant, out _);
        if (Find(tenant) is not { Previous: null })
        {
            return;
        }

        var reply = await tenants.Ledger.ExecuteAsync(new FederationCommand.WithdrawCredential(tenant, TenantOnboarder.CredentialName, coordinator()), cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            throw new IOException(reply.Message);
        }
    }

    private Credential? Find(string tenant) => tenants.Ledger.Image.Tenants.Find(tenant)?.Credentials.GetValueOrDefault(TenantOnboarder.CredentialName);

    private bool IsValid(IssuedCredential issued) => Find(issued.Tenant)?.Secrets.Hash?.Matches(Encoding.UTF8.GetBytes(issued.Password)) == true;
}
