using Federation.Control.Topics;
using SchemaRegistry.Service.Log;

namespace Federation.Standalone.Parts;

/// <summary>A schema log whose topic is created when its tenant registers the first schema: most tenants never do.</summary>
internal sealed class FirstUseLog(ISchemaLog log, SchemaLogs logs, string tenant) : ISchemaLog
{
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc />
    public async Task<SchemaLogBounds> OpenAsync(CancellationToken cancel)
    {
        if (!logs.Exists(tenant))
        {
            return SchemaLogBounds.NoLog;
        }

        var bounds = await OpenHereAsync(cancel).ConfigureAwait(false);
        if (bounds.End == 0 && !logs.IsHome(tenant))
        {
            // The log was created for a schema, so another process has just added this mirror. Clients must not be told that there are no schemas.
            logs.NoteNew(tenant);
            bounds = await OpenHereAsync(cancel).ConfigureAwait(false);
        }

        _opened.TrySetResult();
        return bounds;
    }

    /// <inheritdoc />
    public async Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel)
    {
        if (!_opened.Task.IsCompleted)
        {
            await CreateAsync(cancel).ConfigureAwait(false);
        }

        return await log.AppendAsync(entries, expectedOffset, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc />
    public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => ContinueAsync(new(offset, -1), cancel);

    /// <inheritdoc />
    public async Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel)
    {
        if (_opened.Task.IsCompleted)
        {
            return await log.ContinueAsync(position, cancel).ConfigureAwait(false);
        }

        await logs.UntilCreatedAsync(tenant, cancel).ConfigureAwait(false);
        return new([], position.Next, position.Next);
    }

    /// <inheritdoc />
    public Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) => log.VerifyAsync(position, cancel);

    public ValueTask DisposeAsync() => log.DisposeAsync();

    private async Task<SchemaLogBounds> OpenHereAsync(CancellationToken cancel) => await logs.EnsureAsync(tenant, isFirstUse: true, cancel).ConfigureAwait(false)
        ? await log.OpenAsync(cancel).ConfigureAwait(false)
        : throw new IOException("this region does not have its topic yet");

    /// <summary>Creates the topic, and returns when the reader has opened it. Does not wait for the mirrors in other regions, which may be unreachable.</summary>
    private async Task CreateAsync(CancellationToken cancel)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            var creating = logs.EnsureAsync(tenant, isFirstUse: true, enough.Token);
            var isCreated = await Task.WhenAny(_opened.Task, creating).ConfigureAwait(false) != creating || await creating.ConfigureAwait(false);
            if (!isCreated || !logs.IsHome(tenant))
            {
                throw new IOException("its topic cannot be created, or another region has just done so");
            }

            await _opened.Task.WaitAsync(cancel).ConfigureAwait(false);
        }
        finally
        {
            await enough.CancelAsync().ConfigureAwait(false);
        }
    }
}
