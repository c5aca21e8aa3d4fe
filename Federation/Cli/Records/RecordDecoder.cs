using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>
/// Converts keys and values with a schema to JSON. A record that cannot be decoded does not stop the reader: it is shown as it is, and the first one of each kind gets a
/// warning. One owner.
/// </summary>
internal sealed class RecordDecoder(SchemaCatalog schemas, string topic, Action<string> warn, TimeProvider time)
{
    /// <summary>How long the registry is not asked after a failure. Otherwise each record would wait for its time limit.</summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30);

    private readonly HashSet<(string Part, SchemaLookupFailure? Failure)> _warned = [];
    private (long At, SchemaLookupException Error)? _failed;

    public AvroJson Style { get; init; } = AvroJson.Plain;

    /// <summary>How many keys and values seemed to have a schema, and were not decoded.</summary>
    public long Failures { get; private set; }

    /// <summary>Why the registry could not be asked about the last key or value; null if it could, or was not needed.</summary>
    public SchemaLookupException? Outage { get; private set; }

    /// <summary>Null if the bytes have no schema, or cannot be decoded.</summary>
    /// <param name="part">key or value.</param>
    public async ValueTask<Decoded?> DecodeAsync(TopicRecord record, string part, CancellationToken cancel)
    {
        var header = record.Headers.LastOrDefault(header => header.Name == SchemaData.HeaderOf(part));
        var data = SchemaData.Of(part == "key" ? record.Key : record.Value, header?.Value);
        Outage = data is not null && _failed is var (since, error) && time.GetElapsedTime(since) < PauseAfterFailure ? error : null;
        if (data is null || Outage is not null)
        {
            Failures += data is null ? 0 : 1;
            return null;
        }

        try
        {
            var schema = await schemas.OfAsync(data.Schema, $"{topic}-{part}", cancel).ConfigureAwait(false);
            return new(schema.Id, schema.Decode(data, Style));
        }
        catch (Exception e) when (e is SchemaLookupException or ConversionException)
        {
            Failures++;
            var failure = (e as SchemaLookupException)?.Failure;
            if (failure is SchemaLookupFailure.Unavailable or SchemaLookupFailure.Denied or SchemaLookupFailure.Throttled)
            {
                Outage = (SchemaLookupException)e;
                _failed = (time.GetTimestamp(), Outage);
            }

            if (_warned.Add((part, failure)))
            {
                warn($"the {part} at partition {record.Partition}, offset {record.Offset} seems to have a schema, "
                    + $"but is not decoded, nor are others like it: {e.Message}");
            }

            return null;
        }
    }
}
