namespace Federation.Core.Regions;

/// <summary>The process that is active for a role which several processes of a region run.</summary>
/// <param name="Node">The name of the process.</param>
/// <param name="Claims">How often the role was claimed. The holder claims it again every second, so this number shows that the holder runs.</param>
/// <param name="IsReleased">Whether the holder has stopped in order, so that another process need not wait.</param>
public sealed record RoleHolder(string Node, long Claims, bool IsReleased);
