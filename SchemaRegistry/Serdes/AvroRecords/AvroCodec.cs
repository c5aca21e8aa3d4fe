using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Kernel;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Avro;

namespace SchemaRegistry.Serdes.AvroRecords;

/// <summary>
/// Avro's binary encoding, by the schema as the registry has parsed it. Apache.Avro encodes and decodes the values. Its own parser and readers are not used: they refuse
/// schemas that Java accepts, and allocate whatever a length in the data demands.
/// </summary>
internal sealed class AvroCodec(AvroType root) : IRecordCodec
{
    private readonly ConcurrentDictionary<AvroField, JsonElement> _defaults = [];

    /// <summary>The name by which Avro's JSON encoding selects a branch of a union.</summary>
    public static string NameOf(AvroType type) => type is AvroNamed named ? named.Name.Full : AvroText.Name(type.Kind);

    public static IEnumerable<AvroType> BranchesOf(AvroUnion union) => Enumerable.Range(0, union.Count).Select(index => union[index]);

    public byte[] Serialize(int id, JsonElement json, string? message, Conversion at)
    {
        using var bytes = new MemoryStream();
        new AvroWriter(bytes, DefaultOf, at).Write(root, json);
        return SchemaFrame.Wrap(id, bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
    }

    public void WriteJson(ReadOnlySpan<byte> framed, AvroJson style, JsonOutput output, Conversion at)
    {
        SchemaFrame.TryUnwrap(framed, out _, out var data);
        using var bytes = new MemoryStream(data.ToArray(), 0, data.Length, writable: false, publiclyVisible: true);
        new AvroReader(bytes, style, output, at).ReadAll(root);
    }

    public JsonKinds KindsOf(string? field, string? message, Conversion at) =>
        (field is null ? root : (root as AvroRecord)?.Field(field)?.Type ?? (root as AvroMap)?.Values) is { } type ? KindsOf(type) : JsonKinds.Any;

    private static JsonKinds KindsOf(AvroType type) => type.Kind switch
    {
        AvroKind.Union => BranchesOf((AvroUnion)type).Aggregate(JsonKinds.None, static (kinds, branch) => kinds | KindsOf(branch)),
        AvroKind.Null => JsonKinds.Null,
        AvroKind.Boolean => JsonKinds.Boolean,
        AvroKind.Int or AvroKind.Long or AvroKind.Float or AvroKind.Double => JsonKinds.Number,
        AvroKind.Array => JsonKinds.Array,
        AvroKind.Map or AvroKind.Record => JsonKinds.Object,
        _ => AvroLogicalValues.DecimalOf(type) is null ? JsonKinds.String : JsonKinds.Number,
    };

    private JsonElement DefaultOf(AvroField field) => _defaults.GetOrAdd(field, static field =>
        JsonElement.Parse(new StringBuilder().AppendJson(field.Default!).ToString(), new JsonDocumentOptions { MaxDepth = Limits.MaxSchemaAvroDepth }));
}
