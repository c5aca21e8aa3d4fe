using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Tenants;

/// <summary>Chooses the home of a new topic or bundle whose request names none. Pure.</summary>
internal static class DefaultHome
{
    /// <summary>The region that has received the request, unless the tenant may not use it.</summary>
    public static string Of(FederationImage image, string tenant, RegionId here) =>
        image.Tenants.Find(tenant) is { Regions.IsEmpty: false } account && !account.Regions.Contains(here.Name)
            ? account.Regions[0]
            : here.Name;
}
