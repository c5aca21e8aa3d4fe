using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>
/// All tenants with their credentials. The gateways, the schema registry and the HTTP API use it to authenticate clients. Part of the control ledger's
/// image. Immutable. Always contains the tenant of the development ports.
/// </summary>
public sealed record TenantDirectory
{
    /// <summary>The directory before the first record.</summary>
    public static readonly TenantDirectory Initial = new();

    /// <summary>The tenants by name, deleted ones included.</summary>
    public ImmutableSortedDictionary<string, TenantAccount> Tenants { get; init => (field, Steps) = (value, new()); } =
        ImmutableSortedDictionary.Create<string, TenantAccount>(StringComparer.Ordinal)
            .Add(TenantId.Development.Name, new TenantAccount(TenantId.Development));

    /// <summary>The last changes of <see cref="Tenants"/>.</summary>
    internal ChangeSteps Steps { get; private init; } = new();

    /// <summary>Deleted ones do not count: their entries only protect later tenants of that name.</summary>
    internal bool IsFull() => Tenants.Count >= TenantLimits.MaxTenants
        && Tenants.Values.Count(static account => account.State != TenantState.Deleted) >= TenantLimits.MaxTenants;

    /// <summary>The tenant with this name, even if it is suspended or deleted; null if there is none.</summary>
    public TenantAccount? Find(string tenant) => Tenants.GetValueOrDefault(tenant);

    /// <summary>The credential that a client names when it signs in; null when there is none.</summary>
    public Credential? FindUser(string userName)
    {
        var (tenant, name) = QualifiedName.Parse(userName);
        return Find(tenant)?.Credentials.GetValueOrDefault(name);
    }

    /// <summary>The directory with one tenant added or replaced.</summary>
    internal TenantDirectory With(TenantAccount account) => new() { Tenants = Tenants.SetItem(account.Id.Name, account), Steps = Steps.With(account.Id.Name, Tenants.Count) };

    /// <summary>The tenant that has or last had a name. For a name that none has had, the first one that will.</summary>
    public NumberedTenant Latest(string name) => new(name, (Find(name)?.Incarnation ?? 0) + 1);

    /// <summary>The name in `acme` or `acme@2`; null if that is not the tenant that has the name now.</summary>
    public string? NameOf(string written)
    {
        if (NumberedTenant.Parse(written) is not { } tenant)
        {
            return null;
        }

        var isMeant = written == tenant.Name ? Find(written) is not { IsNumbered: true } : tenant == Latest(tenant.Name);
        return isMeant ? tenant.Name : null;
    }
}
