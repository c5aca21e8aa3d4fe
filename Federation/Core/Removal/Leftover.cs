using Kernel.Ids;

namespace Federation.Core.Removal;

/// <summary>A deleted topic or fork that a removed region may still have on its disks. The region deletes it if it joins again. Immutable.</summary>
/// <param name="Name">Its name on the cluster. Another topic may have this name in other regions.</param>
/// <param name="Id">Its topic id.</param>
public sealed record Leftover(RegionId Region, string Name, Guid Id);
