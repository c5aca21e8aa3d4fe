using System.Security.Cryptography;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;

namespace Tests.Unit.Tenancy;

/// <summary>Tenant directories for tests, made through the ledger.</summary>
internal static class Accounts
{
    private static readonly byte[] Salt = [.. Enumerable.Range(1, 16).Select(i => (byte)i)];

    public static CredentialSecrets Secrets(string password) => new(
        ScramKeys.Derive(HashAlgorithmName.SHA256, password, Salt, TenantLimits.ScramIterations),
        ScramKeys.Derive(HashAlgorithmName.SHA512, password, Salt, TenantLimits.ScramIterations),
        PasswordHash.Of(password, Salt));

    /// <summary>A ledger with regions eu and us.</summary>
    public static FederationLedger Ledger()
    {
        var ledger = new FederationLedger();
        ledger.Do(new FederationCommand.JoinRegion(new("eu")));
        ledger.Do(new FederationCommand.JoinRegion(new("us")));
        return ledger;
    }

    /// <summary>Adds a tenant with one credential.</summary>
    public static FederationLedger With(this FederationLedger ledger, string tenant, string credential, string password, params string[] regions)
    {
        ledger.Do(new FederationCommand.CreateTenant(tenant, regions, Plan: null));
        ledger.Do(new FederationCommand.CreateCredential(tenant, credential, credential, Secrets(password)));
        return ledger;
    }

    /// <summary>Decides and applies a command that must be accepted.</summary>
    public static void Do(this FederationLedger ledger, FederationCommand command, long wallMs = 0)
    {
        var decision = ledger.Decide(command, new Now(default, wallMs));
        Assert.Equal(FederationError.None, decision.Reply.Error);
        foreach (var record in decision.Records)
        {
            ledger.Apply(record);
        }
    }
}
