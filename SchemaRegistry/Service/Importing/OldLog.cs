using Hosting;
using Protocol.Transport.Clusters;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;

namespace SchemaRegistry.Service.Importing;

/// <summary>Reads the topic `_schemas` of an old registry, and never writes to it. Not thread-safe.</summary>
internal sealed class OldLog(ClusterAddress cluster, Clock clock) : IAsyncDisposable
{
    private readonly KafkaSchemaLog _log = new(
        new() { Cluster = cluster, Topic = "_schemas", MakesTopic = false, PollMs = 0, MaxPollMs = 0, Clock = clock });

    private readonly List<(long Offset, RegistryRecord Record)> _records = [];
    private (int Count, RegistryImage Image) _earlier = (0, RegistryImage.Empty);
    private SchemaLogBounds? _bounds;
    private long _next;
    private bool _encrypts;

    public ClusterAddress Cluster => cluster;

    /// <summary>Is only read once a schema has a rule that encrypts. Most registries have no topic for keys.</summary>
    public OldKeyLog KeyLog { get; } = new(cluster, clock);

    /// <summary>The old registry's state.</summary>
    public RegistryImage Image { get; private set; } = RegistryImage.Empty;

    /// <summary>The mark that says that all of <see cref="Image"/> is merged; null while the log has no record of a registry.</summary>
    public ImportMarkRecord? Mark => _records is [.., var last] ? new($"merged/{_bounds!.Value.Identity:N}", last.Offset + 1) : null;

    /// <summary>Reads up to the present end. After an exception, the caller disposes this object.</summary>
    public async Task ReadAsync(CancellationToken cancel)
    {
        var bounds = _bounds ??= await _log.OpenAsync(cancel);
        SchemaLogPage page;
        do
        {
            page = await _log.ReadAsync(Math.Max(_next, bounds.Start), cancel);
            foreach (var read in page.Records.Where(static read => read.IsValid))
            {
                if (RecordCodec.Decode(read.Key, read.Value, read.TimestampMs) is { } record)
                {
                    _records.Add((read.Offset, record));
                    Image = Image.With(record);
                    _encrypts |= record is SchemaRecord { Schema.Rules: not null } && read.Value.AsSpan().IndexOf("\"ENCRYPT"u8) >= 0;
                }
            }

            _next = page.Next;
        }
        while (_next < Math.Max(page.End, bounds.End));
        await (_encrypts ? KeyLog.ReadAsync(cancel) : Task.CompletedTask);
    }

    /// <summary>The state that a registry has last merged; null if it has merged none, or records that this log has lost.</summary>
    public RegistryImage? MergedInto(RegistryImage own)
    {
        if (Mark is not { } mark || !own.ImportMarks.TryGetValue(mark.Name, out var offset) || offset > _next)
        {
            return null;
        }

        // A failover may have lost the last merges.
        var (count, image) = _earlier.Count > 0 && _records[_earlier.Count - 1].Offset >= offset ? (0, RegistryImage.Empty) : _earlier;
        for (; count < _records.Count && _records[count].Offset < offset; count++)
        {
            image = image.With(_records[count].Record);
        }

        _earlier = (count, image);
        return image;
    }

    public async ValueTask DisposeAsync()
    {
        await _log.DisposeAsync();
        await KeyLog.DisposeAsync();
    }
}
