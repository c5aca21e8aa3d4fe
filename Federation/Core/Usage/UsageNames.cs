using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Usage;

/// <summary>Keeps apart the usage of tenants that have had the same name.</summary>
public static class UsageNames
{
    /// <summary>What sheets call the tenant that has a name.</summary>
    public static string KeyOf(TenantDirectory tenants, string name) =>
        tenants.Find(name) is { IsNumbered: true } ? tenants.Latest(name).ToString() : name;

    /// <summary>What reports call a tenant in the sheet of a day: its name, or with its number once another tenant has that name.</summary>
    public static string LabelOf(TenantDirectory tenants, string key, DateOnly day)
    {
        if (NumberedTenant.Parse(key) is not { } counted || tenants.Find(counted.Name) is not { } latest)
        {
            return key;
        }

        if (key != KeyOf(tenants, counted.Name))
        {
            return counted.ToString();
        }

        // Release d0d43aa has counted all tenants with a name under that name.
        var isOfEarlierTenant = !latest.IsNumbered && latest.CreatedMs > 0 && day < UsageCounter.DayOf(latest.CreatedMs);
        return isOfEarlierTenant ? counted.ToString() : counted.Name;
    }
}
