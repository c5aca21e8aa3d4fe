using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.SignOn;

/// <summary>Gives a role to the people or pipelines of one identity provider who have certain claims. Immutable.</summary>
/// <param name="Claims">All must match. Each is name=value, and a value that ends with :* or /* is a prefix.</param>
/// <param name="IsAdmin">False for the role viewer.</param>
/// <param name="IsOfFederation">Whether the role is for the whole federation. Then there are no tenants.</param>
/// <param name="Tenants">Each is written as a <see cref="NumberedTenant"/>.</param>
public sealed record SignInRule(
    string Name, string Provider, IReadOnlyList<string> Claims, bool IsAdmin, bool IsOfFederation, IReadOnlyList<string> Tenants)
{
    /// <summary>Everybody can get a token from a public CI system, so only rules with a subject apply to pipelines.</summary>
    internal bool NamesSubject => Claims.Any(static claim => TokenClaims.NameOf(claim) == TokenClaims.Subject);

    internal bool Matches(HashSet<string> claims) => Claims.All(wanted => wanted.EndsWith('*')
        ? claims.Any(claim => claim.AsSpan().StartsWith(wanted.AsSpan(0, wanted.Length - 1), StringComparison.Ordinal))
        : claims.Contains(wanted));

    /// <summary>Whether its role allows a pass for a tenant.</summary>
    internal bool OpensRecords(FederationImage image, string tenant, bool writes) =>
        IsOfFederation ? IsAdmin : TenantsIn(image).Contains(tenant) && (IsAdmin || !writes);

    /// <summary>The names of its tenants, without those whose name another tenant has.</summary>
    internal IEnumerable<string> TenantsIn(FederationImage image) => Tenants.Select(image.Tenants.NameOf).OfType<string>();

    /// <summary>Equal for rules that match the same people or pipelines.</summary>
    internal string Fingerprint() => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', Claims.Order(StringComparer.Ordinal).Prepend(Provider)))));

    /// <summary>Everything but the name, in words.</summary>
    internal string Describe() => $"{(IsAdmin ? "admin" : "viewer")} of {(IsOfFederation ? "the federation" : string.Join(',', Tenants))}"
        + $" for {Provider} with '{string.Join("' and '", Claims)}'";

    /// <summary>Null if the rule is valid.</summary>
    internal string? WhyInvalid()
    {
        var tenants = Tenants.Select(static tenant => tenant is null ? "" : NumberedTenant.Parse(tenant)?.Name ?? tenant);
        if (tenants.Prepend(Provider).Prepend(Name).FirstOrDefault(static name => !TenantId.IsLegal(name)) is { } illegal)
        {
            return $"'{illegal}' is not a name of a rule, a provider or a tenant: {FederationLedger.Names}";
        }

        if (IsOfFederation == Tenants.Count > 0 || Tenants.Count > Limits.MaxSignInRuleTenants)
        {
            return $"a rule is either for the whole federation, or for 1 to {Limits.MaxSignInRuleTenants} tenants";
        }

        return Claims.Count is 0 or > Limits.MaxSignInRuleClaims
            ? $"a rule needs 1 to {Limits.MaxSignInRuleClaims} claims, as groups=platform"
            : Claims.Select(WhyInvalid).FirstOrDefault(static why => why is not null);
    }

    private static string? WhyInvalid(string claim)
    {
        if (claim.Length > Limits.MaxClaimChars || claim.Any(char.IsControl))
        {
            return $"a claim has at most {Limits.MaxClaimChars} characters, and no control characters";
        }

        if (claim.Split('=', 2) is not [{ Length: > 0 }, { Length: > 0 } value])
        {
            return $"'{claim}' is not a claim with a value, as groups=platform";
        }

        // repo:acme* would also admit repo:acme-of-another-owner.
        var literal = value is [_, .., ':' or '/', '*'] ? value[..^1] : value;
        return literal.Contains('*', StringComparison.Ordinal)
            ? $"'{claim}': * is allowed only at the end, after : or /, as in sub=repo:acme/infra:*"
            : null;
    }
}
