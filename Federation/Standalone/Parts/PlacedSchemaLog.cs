using Federation.Clusters;
using SchemaRegistry.Service.Log;

namespace Federation.Standalone.Parts;

/// <summary>A tenant's schema log on the cluster on which the tenant lives. When that changes, calls fail until the reader has opened the log again, on the new cluster.</summary>
/// <param name="open">Returns the log on a cluster.</param>
internal sealed class PlacedSchemaLog(MemberClusters clusters, string tenant, Func<MemberCluster, ISchemaLog> open) : ISchemaLog
{
    private volatile Placed? _placed;

    /// <summary>Throws <see cref="IOException"/> if the tenant has left the cluster on which the log was opened.</summary>
    private ISchemaLog Log => _placed is { } placed && placed.Cluster == clusters.Of(tenant) ? placed.Log : throw Moved();

    /// <inheritdoc />
    public async Task<SchemaLogBounds> OpenAsync(CancellationToken cancel)
    {
        if (clusters.Of(tenant) is var cluster && (_placed?.Cluster != cluster || _placed.Moved.Task.IsCompleted))
        {
            await DisposeAsync().ConfigureAwait(false);
            _placed = new(cluster, open(cluster));
            clusters.Changed += OnChanged;
        }

        return await UntilMovedAsync(static (log, limited) => log.OpenAsync(limited), cancel).ConfigureAwait(false);
    }

    /// <inheritdoc />
    public async Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel) =>
        await Log.AppendAsync(entries, expectedOffset, cancel).ConfigureAwait(false);

    /// <inheritdoc />
    public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => ContinueAsync(new(offset, -1), cancel);

    /// <inheritdoc />
    public Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel) => UntilMovedAsync((log, limited) => log.ContinueAsync(position, limited), cancel);

    /// <inheritdoc />
    public async Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) =>
        await (_placed is null ? Task.CompletedTask : Log.VerifyAsync(position, cancel)).ConfigureAwait(false);

    public ValueTask DisposeAsync()
    {
        clusters.Changed -= OnChanged;
        return _placed?.Log.DisposeAsync() ?? default;
    }

    private static IOException Moved() => new("the tenant has got another cluster");

    /// <summary>Ends a call that waits for the old cluster, which may be lost.</summary>
    private async Task<T> UntilMovedAsync<T>(Func<ISchemaLog, CancellationToken, Task<T>> call, CancellationToken cancel)
    {
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var moved = _placed?.Moved.Task ?? throw new IOException("the log is not open now");
        var answer = call(Log, limited.Token);
        if (await Task.WhenAny(answer, moved).ConfigureAwait(false) == answer)
        {
            return await answer.ConfigureAwait(false);
        }

        await limited.CancelAsync().ConfigureAwait(false);
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw Moved();
    }

    private void OnChanged()
    {
        if (_placed is { } placed && placed.Cluster != clusters.Of(tenant))
        {
            placed.Moved.TrySetResult();
        }
    }

    private sealed record Placed(MemberCluster Cluster, ISchemaLog Log)
    {
        public TaskCompletionSource Moved { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
