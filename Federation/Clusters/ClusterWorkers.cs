using Microsoft.Extensions.Logging;

namespace Federation.Clusters;

/// <summary>
/// Runs one worker for each of a region's clusters, and starts and stops them as clusters come and go. A cluster that has to be reached in another way gets a new worker, while
/// the old one stops. No worker waits for another, so a cluster that hangs delays only its own. Disposing this stops all of them. Thread-safe.
/// </summary>
public sealed class ClusterWorkers<T> : IAsyncDisposable
    where T : class, IAsyncDisposable
{
    private readonly MemberClusters _clusters;
    private readonly Func<MemberCluster, T> _start;
    private readonly Lock _gate = new();
    private readonly List<Task> _stopping = [];
    private volatile Running _running = new([], []);
    private volatile bool _isDisposed;

    /// <summary>Starts the workers of the present clusters.</summary>
    /// <param name="start">Starts a worker. It returns at once, does not throw, and does not use this object.</param>
    public ClusterWorkers(MemberClusters clusters, Func<MemberCluster, T> start)
    {
        (_clusters, _start) = (clusters, start);
        clusters.Changed += OnChanged;
        Match();
    }

    /// <summary>The workers of the clusters that the ledger has now, that of the default cluster first.</summary>
    public IReadOnlyList<(MemberCluster Cluster, T Worker)> All => Match().All;

    /// <summary>The worker of the cluster with this name; null if the region has no such cluster.</summary>
    public T? Find(string cluster) => Match().ByName.GetValueOrDefault(cluster);

    /// <summary>The worker of the cluster on which a tenant lives.</summary>
    public T Of(string tenant)
    {
        while (true)
        {
            if (Find(_clusters.Of(tenant).Name) is { } worker)
            {
                return worker;
            }

            ObjectDisposedException.ThrowIf(_isDisposed, this);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _clusters.Changed -= OnChanged;
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
        }

        await Task.WhenAll(_running.All.Select(static one => one.Worker.DisposeAsync().AsTask()).Concat(_stopping)).ConfigureAwait(false);
    }

    // Workers use the ledger when they start, which its handlers must not do.
    private void OnChanged() => ThreadPool.QueueUserWorkItem(static workers => workers.Match(), this, preferLocal: false);

    private Running Match()
    {
        if (_running is var running && ReferenceEquals(running.From, _clusters.All))
        {
            return running;
        }

        lock (_gate)
        {
            var (members, before) = (_clusters.All, _running);
            if (_isDisposed || ReferenceEquals(before.From, members))
            {
                return before;
            }

            _stopping.RemoveAll(static stopped => stopped.IsCompleted);
            _stopping.AddRange(before.All.Where(one => !members.Contains(one.Cluster)).Select(one => StopAsync(one.Cluster, one.Worker)));
            return _running = new(members, [.. members.Select(member => (member, before.From.Contains(member) ? before.ByName[member.Name] : _start(member)))]);
        }
    }

    private async Task StopAsync(MemberCluster cluster, T worker)
    {
        try
        {
            await worker.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // No caller waits for this.
            _clusters.Logger.LogError(e, "the work for cluster {Cluster} has not stopped cleanly", cluster.Name);
        }
    }

    private sealed record Running(IReadOnlyList<MemberCluster> From, IReadOnlyList<(MemberCluster Cluster, T Worker)> All)
    {
        public Dictionary<string, T> ByName { get; } = All.ToDictionary(static one => one.Cluster.Name, static one => one.Worker, StringComparer.Ordinal);
    }
}
