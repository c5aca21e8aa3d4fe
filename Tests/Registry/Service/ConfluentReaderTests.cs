using System.Text;
using System.Text.Json;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;
using Tests.Registry.Subjects;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>
/// Confluent's registry can read the log. Its reader stops for good at an unknown key type, even if the record is a tombstone. It skips NOOP keys with additional
/// members.
/// </summary>
public class ConfluentReaderTests
{
    /// <summary>The key types that Confluent's registry knows since release 6.2. CONTEXT came later, together with contexts.</summary>
    private static readonly string[] Known = ["SCHEMA", "CONFIG", "MODE", "NOOP", "DELETE_SUBJECT", "CLEAR_SUBJECT", "CONTEXT"];

    private static readonly Exporter Linked = new("x", "AUTO", null, ["*"], null, new Dictionary<string, string> { ["schema.registry.url"] = "http://r" }, true, 2);

    /// <summary>Records with key types that stop Confluent's reader, as earlier releases of our registry wrote them.</summary>
    private static readonly (string Key, string? Value)[] Unreadable =
    [
        ("""{"keytype":"HIGHEST_ID","context":".","magic":0}""", """{"context":".","id":41}"""),
        ("""{"keytype":"EXPORTER","name":"x","magic":0}""", Encoding.UTF8.GetString(RecordCodec.EncodeValue(new ExporterRecord("x", Linked))!)),
        ("""{"keytype":"EXPORTER_STATUS","name":"x","magic":0}""", """{"name":"x","generation":2,"offset":1,"ts":5}"""),
        ("""{"keytype":"EXPORTER","name":"gone","magic":0}""", """{"contextType":"AUTO","subjects":["*"],"config":{}}"""),
        ("""{"keytype":"EXPORTER","name":"gone","magic":0}""", null),
    ];

    [Fact]
    public void Every_kind_of_record_has_a_key_type_that_it_knows()
    {
        var schema = new StoredSchema("s", 1, 1, Guid.NewGuid(), SchemaRegistry.Core.Languages.SchemaType.Avro, [], null, null, "a", false, 1);
        RegistryRecord[] records =
        [
            new SchemaRecord("s", 1, schema), new ConfigRecord("s", RegistryConfig.Empty), new ModeRecord("s", RegistryMode.ReadOnly),
            new DeleteSubjectRecord("s", 1), new ClearSubjectRecord("s"), new ContextRecord(".c", true), new HighestIdRecord(".", 7), new FailoverRecord(".", 3),
            new ExporterRecord("x", Linked), new ExporterProgressRecord("x", new ExporterProgress("x", 1, 2, 3)),
            new ImportMarkRecord("x", 4), SchemaRegistry.Core.Keys.KeyRecord.Of(new(new("k", "s", "AES256_GCM", 1)) { Material = "AAAA" }),
        ];
        Assert.Equal(
            typeof(RegistryRecord).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(RegistryRecord))).Select(type => type.Name).Order(),
            records.Select(record => record.GetType().Name).Order());
        foreach (var record in records)
        {
            var key = RecordCodec.EncodeKey(record);
            AssertReadable(key);
            Assert.Equal(LedgerRun.Text(record), LedgerRun.Text(RecordCodec.Decode(key, RecordCodec.EncodeValue(record), 1)!));
        }
    }

    /// <summary>Compaction compares keys byte by byte. If the two registries wrote different keys for a setting, the log would keep both values.</summary>
    [Fact]
    public void The_default_contexts_settings_have_the_keys_that_it_writes()
    {
        Assert.Equal("""{"keytype":"CONFIG","magic":0}""", Encoding.UTF8.GetString(RecordCodec.EncodeKey(new ConfigRecord(null, null))));
        Assert.Equal("""{"keytype":"MODE","magic":0}""", Encoding.UTF8.GetString(RecordCodec.EncodeKey(new ModeRecord(null, null))));
    }

    [Fact]
    public async Task A_log_with_other_key_types_is_migrated_when_its_writer_starts()
    {
        var storage = new MemorySchemaLog.Storage();
        storage.Append([.. Unreadable.Select(record => new SchemaLogEntry(
            Encoding.UTF8.GetBytes(record.Key), record.Value is null ? null : Encoding.UTF8.GetBytes(record.Value), 1))], expectedOffset: null);
        string before;
        await using (var registry = TenantRegistryTests.Open(storage))
        {
            await registry.CaughtUp;
            await Patience.UntilAsync(() => Task.FromResult(registry.OverwrittenKeys), left => left == 0);
            before = LedgerRun.Text(registry.Image);
            Assert.Equal(41, registry.Image.Context(".").HighestId);
            Assert.Equal(["x"], registry.Image.Exporters.Keys);
            Assert.Equal(1, registry.Image.ExporterProgresses["x"].Offset);
        }

        // Do what compaction does: keep the last record of each key, and drop it if it is a tombstone.
        var compacted = new MemorySchemaLog.Storage();
        foreach (var record in storage.Records.GroupBy(record => Convert.ToBase64String(record.Key)).Select(group => group.Last()).OrderBy(record => record.Offset))
        {
            if (record.Value is not null)
            {
                AssertReadable(record.Key);
                compacted.Append([new SchemaLogEntry(record.Key, record.Value, record.TimestampMs)], expectedOffset: null);
            }
        }

        await using var after = TenantRegistryTests.Open(compacted);
        await after.CaughtUp;
        Assert.Equal(before, LedgerRun.Text(after.Image));
    }

    [Fact]
    public async Task A_region_that_does_not_write_leaves_the_log_as_it_is()
    {
        var storage = new MemorySchemaLog.Storage();
        storage.Append([new SchemaLogEntry(Encoding.UTF8.GetBytes(Unreadable[0].Key), Encoding.UTF8.GetBytes(Unreadable[0].Value!), 1)], expectedOffset: null);
        await using (var reader = TenantRegistryTests.Open(storage, home: () => SchemaRegistry.Service.WriteHome.Unknown))
        {
            await reader.CaughtUp;
            Assert.Equal(41, reader.Image.Context(".").HighestId);
        }

        Assert.Single(storage.Records);
    }

    private static void AssertReadable(byte[] key)
    {
        using var json = JsonDocument.Parse(key);
        Assert.Contains(json.RootElement.GetProperty("keytype").GetString(), Known);
        Assert.InRange(json.RootElement.GetProperty("magic").GetInt32(), 0, 1);
    }
}
