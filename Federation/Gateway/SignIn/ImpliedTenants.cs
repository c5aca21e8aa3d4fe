using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Gateway.SignIn;

/// <summary>The tenants that a listener implies, so that their clients need not name them. Immutable.</summary>
internal sealed record ImpliedTenants
{
    /// <summary>A listener whose clients name their tenants.</summary>
    public static readonly ImpliedTenants None = new();

    /// <summary>The tenant of all clients; null if tenants share the listener.</summary>
    public string? Only { get; init; }

    /// <summary>The host names (SNI) that imply a tenant, by tenant. The first one is advertised as this gateway's.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Hosts { get; init; } = new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>The implied tenants that the configuration writes with a number, by name. See <see cref="NumberedTenant"/>.</summary>
    public IReadOnlyDictionary<string, string> Numbered { get; init; } = new Dictionary<string, string>();

    /// <summary>The rules for the certificates of <see cref="Only"/>; null: the principal is the whole subject.</summary>
    public PrincipalRules? Rules { get; init; }

    /// <summary>The name under which gateways announce a tenant's address. So clients are sent only to addresses of their tenant.</summary>
    public static string AddressName(string listener, string tenant) => $"{listener}/{tenant}";

    /// <summary>Why the tenant that has an implied name now is not the one that is meant; null if it is.</summary>
    public string? WhyNotServed(string name, TenantDirectory tenants) => tenants.NameOf(Numbered.GetValueOrDefault(name, name)) is null
        ? $"this address is for another tenant with the name {name}. For the present one, the listener has to name {tenants.Latest(name)}"
        : null;

    /// <summary>The tenant of a client that has connected to this host name; null if the client has to name it.</summary>
    public string? Of(string host) =>
        Only ?? Hosts.FirstOrDefault(tenant => tenant.Value.Contains(host, StringComparer.OrdinalIgnoreCase)).Key;
}
