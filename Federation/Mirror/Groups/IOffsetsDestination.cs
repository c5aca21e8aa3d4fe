using Federation.Core.Groups;

namespace Federation.Mirror.Groups;

/// <summary>
/// The cluster that stores the commits of another one, which wait in a <see cref="PendingCommits"/>. A commit replaces only an older one, and none of a group with members. If
/// the replica is shorter, its end is stored. Methods throw <see cref="IOException"/> if the cluster does not answer. Not thread-safe.
/// </summary>
internal interface IOffsetsDestination : IAsyncDisposable
{
    /// <summary>Imports pending commits once. Those beyond the end of a replica, and of groups that consume here, stay pending.</summary>
    /// <param name="canImport">Whether a commit can be imported now. The others stay pending.</param>
    Task ImportAsync(Func<GroupCommit, bool> canImport);

    /// <summary>Keeps the offsets of groups that have members in the other region from expiring here. Groups without offsets here are ignored.</summary>
    Task KeepAsync(IEnumerable<string> groups);
}
