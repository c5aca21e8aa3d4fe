using Hosting;
using Protocol.Transport.Clusters;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Service.Log;

namespace SchemaRegistry.Service.Importing;

/// <summary>Reads the topic in which Confluent's registry keeps encryption keys. Not thread-safe.</summary>
internal sealed class OldKeyLog(ClusterAddress cluster, Clock clock) : IAsyncDisposable
{
    private const string Topic = "_dek_registry_keys";

    private readonly KafkaSchemaLog _log = new(new()
    {
        Cluster = cluster,
        Topic = cluster.Names?.TopicToFederation(Topic) ?? Topic,
        MakesTopic = false,
        PollMs = 0,
        MaxPollMs = 0,
        Clock = clock,
    });

    private SchemaLogBounds? _bounds;
    private long _next;

    public KeySet Keys { get; private set; } = KeySet.Empty;

    /// <summary>Why the last read failed; null if it did not. That must not stop the import of schemas.</summary>
    public string? Problem { get; private set; }

    /// <summary>Reads up to the present end.</summary>
    public async Task ReadAsync(CancellationToken cancel)
    {
        try
        {
            var bounds = _bounds ??= await _log.OpenAsync(cancel);
            var keys = _next == 0 ? KeySet.Empty : Keys;
            SchemaLogPage page;
            do
            {
                page = await _log.ReadAsync(Math.Max(_next, bounds.Start), cancel);
                keys = page.Records.Aggregate(keys, static (old, read) => OldKeyMerge.Apply(old, read.Key, read.Value, read.TimestampMs));
                _next = page.Next;
            }
            while (_next < Math.Max(page.End, bounds.End));
            (Keys, Problem) = (keys, null);
        }
        catch (Exception e) when (e is IOException or SchemaLogLostException)
        {
            (_bounds, _next, Problem) = (null, 0, e.Message);
        }
    }

    public ValueTask DisposeAsync() => _log.DisposeAsync();
}
