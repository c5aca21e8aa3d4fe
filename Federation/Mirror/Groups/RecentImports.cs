using Federation.Core.Groups;

namespace Federation.Mirror.Groups;

/// <summary>
/// The commits that this process has stored lately in clusters that it polls. A client can replace one before the next poll. Thread-safe.
/// </summary>
internal sealed class RecentImports
{
    private const long KeepMs = 60_000;

    private readonly Queue<(GroupCommit Commit, long StoredMs)> _stored = new();

    public void Add(IEnumerable<GroupCommit> commits, long nowMs)
    {
        lock (_stored)
        {
            while (_stored.TryPeek(out var oldest) && nowMs - oldest.StoredMs > KeepMs)
            {
                _stored.Dequeue();
            }

            foreach (var commit in commits)
            {
                _stored.Enqueue((commit, nowMs));
            }
        }
    }

    /// <summary>Those that were stored at this time or later.</summary>
    public List<GroupCommit> Since(long wallMs)
    {
        lock (_stored)
        {
            return [.. _stored.Where(one => one.StoredMs >= wallMs).Select(static one => one.Commit)];
        }
    }
}
