using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>What a switch of clients needs to know about their cluster in one region. Names are the cluster's.</summary>
/// <param name="Groups">The tenant's groups with members, and whether one of these may have partitions.</param>
/// <param name="Epochs">The tenant's topics, each with the lowest leader epoch of its partitions.</param>
public sealed record TenantFacts(IReadOnlyDictionary<string, bool> Groups, IReadOnlyDictionary<string, int> Epochs);

/// <summary>Asks a tenant's cluster in a region. Fails if that does not answer.</summary>
internal sealed record ReadTenantFacts(RegionId Region, string Tenant) : RegionCall.Of<TenantFacts>;

/// <summary>Removes all members of a group in a region, by its name on the cluster.</summary>
internal sealed record RemoveMembers(RegionId Region, string Group) : RegionCall.Of<object>;
