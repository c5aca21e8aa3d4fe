using System.Text;
using System.Text.Json;
using Federation.WebConsole.Api;
using Federation.WebConsole.Records;
using Kernel;

namespace Federation.WebConsole.Changes;

/// <summary>Writes one record, with the API v3 below /kafka.</summary>
internal static class ProduceChange
{
    private const string Tombstone = "tombstone";

    public static async Task<Change> DescribeAsync(Visit visit, Form form)
    {
        var (tenant, topic) = (visit.Need("tenant"), visit.Need("topic"));
        var api = await visit.OpenTenantAsync(tenant);
        var key = form.Text("key", "Key", "Records with the same key go to the same partition. Empty: no key.", isTrimmed: false);

        // A key with other bytes than those of the topic's producers is another key, and has another partition.
        var keySchema = await api.TryGetAsync<int[]>($"/registry/subjects/{topic}-key/versions");
        (string Name, string Label)[] keyFormats =
            [("schema", $"Stored with the latest schema of {topic}-key"), ("text", "Text, as it is")];
        var hasKeySchema = keySchema is not null && form.Choice("key-format", "Format of the key", keyFormats) != "text" && key is not null;

        // If the topic has a schema, it is the default: its consumers could not read a plain text.
        var hasSchema = await api.TryGetAsync<int[]>($"/registry/subjects/{topic}-value/versions") is not null;
        (string Name, string Label)[] formats = [("text", "Text, as it is"), ("json", "JSON, stored without white space"), ("schema", $"JSON, stored with the latest schema of {topic}-value"), (Tombstone, "Tombstone: no value")];
        var format = form.Choice("format", "Format", formats.OrderBy(option => hasSchema && option.Name != "schema"));
        var value = form.Area("value", "Value", example: """{"id": 4711}""");
        var headers = form.Pairs("headers", "Headers", "One name=value on each line. Spaces are kept.", "source=console", isTrimmed: false);
        var partition = form.Number("partition", "Partition", "Empty: the key chooses it.");
        if (format == Tombstone && (key is null || value.Length > 0))
        {
            form.Refuse("a tombstone needs a key, and has no value");
        }
        else if (format != "text" && value.Trim() == "null")
        {
            form.Refuse("the JSON value null would be stored as a tombstone. Choose the format Tombstone for that, or Text for these four letters");
        }

        var command = new FedCommand("produce", topic);
        command = format == Tombstone
            ? command.WithInput($"{key}\t").With("--key-separator", "\\t").WithFlag("--tombstones")
            : command.WithInput(value).With("--format", format == "text" ? "raw" : "jsonl").With("--schema", format == "schema" ? "latest" : null).With("--key", key);
        command = command.With("--key-schema", hasKeySchema ? "latest" : null);
        return new($"Produce to {topic}", "The record is written as a producer of this tenant would write it, with acks=all.", "Produce record", Address.Topic(tenant, topic))
        {
            Command = command.WithEach("--header", TopicChanges.WordsOf(headers)).With("--partition", partition).WithPass(visit),
            Run = async () =>
            {
                var record = new
                {
                    PartitionId = partition,
                    Headers = headers.Select(static header => new { Name = header.Key, Value = Encoding.UTF8.GetBytes(header.Value) }),
                    Key = key is null ? null : new Part(hasKeySchema ? null : "STRING", key, "TEXT"),
                    Value = format switch { Tombstone => null, "text" => new Part("STRING", value), _ => new Part(format == "json" ? "JSON" : null, JsonOf(value)) },
                };
                var cluster = (await api.GetAsync<KafkaClusters>($"/kafka/v3/clusters")).Data[0].ClusterId;
                var report = (await api.PostAsync<ProduceReport>($"/kafka/v3/clusters/{cluster}/topics/{topic}/records", record)).Value;
                return report.ErrorCode == 200
                    ? new($"The record is stored in partition {report.PartitionId} at offset {report.Offset}")
                    {
                        Next = ("Show the record", Address.Record(tenant, topic, report.PartitionId, report.Offset)),
                    }
                    : throw new ApiException(report.Status, $"{report.Message?.Replace("value.data", "the value", StringComparison.Ordinal)}{(report.MayBeWritten ? "; the record may be stored" : "")}");
            },
        };
    }

    private static JsonElement JsonOf(string text)
    {
        try
        {
            var json = JsonElement.Parse(text);

            // Half of a surrogate pair is found only when a string is read.
            _ = JsonSerializer.Serialize(json);
            return json;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw ApiException.Invalid($"the value is not JSON: {(e is JsonException fault ? JsonProblem.Of(fault) : e.Message)}");
        }
    }

    /// <summary>A key or a value. Without a type, it is stored with the latest schema of its subject.</summary>
    private sealed record Part(string? Type, object Data, string Notation = "PLAIN");
}
