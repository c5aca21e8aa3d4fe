using System.Text.Json.Serialization;
using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>What a switch of clients needs to know about their cluster in one region. Names are the cluster's.</summary>
/// <param name="Groups">The tenant's groups with members, and whether one of these may have partitions.</param>
/// <param name="Epochs">The tenant's topics, each with the lowest leader epoch of its partitions.</param>
public sealed record TenantFacts(IReadOnlyDictionary<string, bool> Groups, IReadOnlyDictionary<string, int> Epochs)
{
    /// <summary>The shared topics that the tenant has attached, as far as all their partitions have leaders; null for none.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyDictionary<string, AttachedLog>? Attached { get; init; }

    /// <summary><see cref="Epochs"/>, with those of the shared topics.</summary>
    internal Dictionary<string, int> AllEpochs() =>
        new(Epochs.Concat(Attached?.Select(static log => KeyValuePair.Create(log.Key, log.Value.Epoch)) ?? []));
}

/// <summary>The lowest leader epoch and the end offsets of a shared topic on its reader's cluster.</summary>
internal sealed record AttachedLog(int Epoch, IReadOnlyList<long> Ends);

/// <summary>Asks a tenant's cluster in a region. Fails if that does not answer.</summary>
internal sealed record ReadTenantFacts(RegionId Region, string Tenant) : RegionCall.Of<TenantFacts>;

/// <summary>Removes all members of a group in a region, by its name on the cluster.</summary>
internal sealed record RemoveMembers(RegionId Region, string Group) : RegionCall.Of<object>;
