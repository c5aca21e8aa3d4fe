using Federation.Core.Homes;
using Federation.Core.Removal;
using Federation.Core.Tenancy;
using Kernel;

namespace Federation.Core.Clusters;

/// <summary>A slot for a cluster.</summary>
/// <param name="Records">They must precede the record that gives the cluster this slot.</param>
internal sealed record SlotGrant(int Slot, IReadOnlyList<FederationRecord> Records);

/// <summary>
/// Gives each cluster a slot that no other present cluster has. Regions get unused slots upwards, and further clusters downwards. When
/// none is left, a cluster gets the slot of a removed one, and a new range of producer ids with it. Pure.
/// </summary>
internal static class ClusterSlots
{
    /// <summary>The error message if all slots are taken.</summary>
    public static readonly string NoneLeft = $"a federation has at most {Limits.MaxRegions} clusters, including the regions' default "
        + "clusters: remove one with `fed cluster remove` or `fed region remove`";

    /// <summary>Null if all slots are taken.</summary>
    /// <param name="cluster">The region's name for its default cluster.</param>
    /// <param name="own">The slot that the cluster has, or had before its removal; null if it needs another one.</param>
    public static SlotGrant? For(FederationImage image, string cluster, string region, int? own)
    {
        if (own is { } kept and not RemovedRegion.NoSlot)
        {
            return new(kept, []);
        }

        var lowest = image.Regions.Count + image.RemovedRegions.Count;
        var highest = (image.Clusters.Values.Min(static other => other.Slot) ?? Limits.MaxRegions) - 1;
        if (image.SlotRanges.IsEmpty && lowest <= highest)
        {
            return new(cluster == region ? lowest : highest, []);
        }

        // A removed region may return with its disks, and has to restart if it has lost its slot. So its slot goes last.
        var taken = image.Clusters.Values.Where(static other => other.State != ClusterState.Removed).Select(static other => other.Slot);
        return Enumerable.Range(0, Limits.MaxRegions).Except(image.Regions.Values).Except(taken.OfType<int>())
            .OrderBy(slot => (image.RemovedRegions.Values.Any(removed => removed.Slot == slot), RangeOf(image, slot), -slot))
            .Select(slot => new SlotGrant(slot, [new FederationRecord.SlotReused(cluster, region, slot, NextRange(image))]))
            .FirstOrDefault();
    }

    /// <summary>See <see cref="FederationImage.SlotRanges"/>.</summary>
    public static int RangeOf(FederationImage image, int slot) => image.SlotRanges.ElementAtOrDefault(slot);

    /// <summary>The slot's last owner loses it, and gets another one if it returns.</summary>
    public static FederationImage Apply(FederationImage image, FederationRecord.SlotReused reused) => image with
    {
        SlotRanges = [.. Enumerable.Range(0, Limits.MaxRegions).Select(slot => slot == reused.Slot ? reused.Range : RangeOf(image, slot))],
        Clusters = image.Clusters.SetItems(image.Clusters.Where(last => last.Value.Slot == reused.Slot)
            .Select(static last => KeyValuePair.Create(last.Key, last.Value with { Slot = null }))),
        RemovedRegions = image.RemovedRegions.SetItems(image.RemovedRegions.Where(last => last.Value.Slot == reused.Slot)
            .Select(static last => KeyValuePair.Create(last.Key, last.Value with { Slot = RemovedRegion.NoSlot }))),
    };

    /// <summary>A producer id has only the low bits of a range, so this skips the numbers whose bits a slot still has.</summary>
    private static int NextRange(FederationImage image) => Enumerable.Range(image.SlotRanges.Append(0).Max() + 1, TenantProducerIds.Ranges)
        .First(next => image.SlotRanges.All(used => (next - used) % TenantProducerIds.Ranges != 0));
}
