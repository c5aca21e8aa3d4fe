using Federation.Clusters;
using Federation.Control.Topics;
using SchemaRegistry.Service.Log;

namespace Federation.Standalone.Parts;

/// <summary>A tenant's schema log that takes no appends while its home on Apache Kafka or its cluster changes. Registries write to the brokers, not through a gateway.</summary>
internal sealed class FencedSchemaLog(ISchemaLog log, WriteFence fence, SchemaLogs logs, string tenant) : ISchemaLog
{
    public async Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel)
    {
        using var pass = fence.Enter(tenant);
        return fence.IsFenced(SchemaLogs.ClusterTopicOf(tenant)) || (logs.Exists(tenant) && !logs.IsHome(tenant)) ? throw new IOException("its home is moving to another region or cluster")
            : await (fence.Guard?.WriteAsync(SchemaLogs.ClusterTopicOf(tenant), 0, Append, first => first + entries.Count) ?? Append())
                .ConfigureAwait(false);

        Task<long> Append() => log.AppendAsync(entries, expectedOffset, cancel);
    }

    public Task<SchemaLogBounds> OpenAsync(CancellationToken cancel) => log.OpenAsync(cancel);

    public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => log.ReadAsync(offset, cancel);

    public Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel) => log.ContinueAsync(position, cancel);

    public Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) => log.VerifyAsync(position, cancel);

    public ValueTask DisposeAsync() => log.DisposeAsync();
}
