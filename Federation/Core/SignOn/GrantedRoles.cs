using Federation.Core.Homes;

namespace Federation.Core.SignOn;

/// <summary>The sum of the roles that rules give to a person or a pipeline. Immutable.</summary>
internal sealed class GrantedRoles
{
    public GrantedRoles(FederationImage image, ProvenIdentity identity, bool isPipeline = false)
    {
        var claims = identity.Claims.ToHashSet(StringComparer.Ordinal);
        var rules = image.SignInRules.Values
            .Where(rule => rule.Provider == identity.Provider && (!isPipeline || rule.NamesSubject) && rule.Matches(claims)).ToList();
        Rules = [.. rules.Select(static rule => rule.Name)];
        SeesAll = rules.Exists(static rule => rule.IsOfFederation);
        ChangesAll = rules.Exists(static rule => rule is { IsOfFederation: true, IsAdmin: true });
        Tenants = TenantsOf(image, rules);
        AdminOf = TenantsOf(image, rules.Where(static rule => rule.IsAdmin));
    }

    /// <summary>The names of the rules that match. Without any, there is no access.</summary>
    public string[] Rules { get; }

    /// <summary>Whether one of the roles is for the whole federation.</summary>
    public bool SeesAll { get; }

    /// <summary>Whether that role is admin.</summary>
    public bool ChangesAll { get; }

    /// <summary>The tenants that the rules name, with any role, sorted.</summary>
    public string[] Tenants { get; }

    /// <summary>Those with the role admin.</summary>
    public string[] AdminOf { get; }

    public bool MayUseRecords(string tenant, bool writes) => ChangesAll || (writes ? AdminOf : Tenants).Contains(tenant);

    private static string[] TenantsOf(FederationImage image, IEnumerable<SignInRule> rules) =>
        [.. rules.SelectMany(rule => rule.TenantsIn(image)).Distinct().Order(StringComparer.Ordinal)];
}
