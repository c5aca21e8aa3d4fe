using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Avro.IO;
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

    /// <summary>Whether a whole key or value of this type is its bytes. Confluent's serializers write no length before them.</summary>
    public static bool HasNoLength(AvroType type) => type.Kind == AvroKind.Bytes;

    public byte[] Serialize(int id, JsonElement json, string? message, Conversion at)
    {
        using var bytes = new MemoryStream();
        var type = Chosen(message, at);
        if (type != root)
        {
            new BinaryEncoder(bytes).WriteUnionIndex(BranchesOf((AvroUnion)root).ToList().IndexOf(type));
        }

        new AvroWriter(bytes, DefaultOf, at).WriteAll(type, json);
        return SchemaFrame.Wrap(id, bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
    }

    public void WriteJson(ReadOnlySpan<byte> framed, AvroJson style, JsonOutput output, Conversion at)
    {
        SchemaFrame.TryUnwrap(framed, out _, out var data);
        using var bytes = new MemoryStream(data.ToArray(), 0, data.Length, writable: false, publiclyVisible: true);
        new AvroReader(bytes, style, output, at).ReadAll(root);
    }

    public FieldShape ShapeOf(string? field, string? message, Conversion at)
    {
        List<AvroType> declared = [Chosen(message, at)];
        if (field is not null)
        {
            var fields = Alternatives(declared[0]).Select(type => (type as AvroRecord)?.Field(field)?.Type ?? (type as AvroMap)?.Values);
            declared = [.. fields.OfType<AvroType>()];
        }

        var types = declared.SelectMany(Alternatives).ToList();
        var numbers = types.FindAll(static type => KindsOf(type) == JsonKinds.Number);
        var hasOthers = types.Exists(static type => KindsOf(type) is not (JsonKinds.Number or JsonKinds.Null));

        // If the records of a union give the field different types, no branch can be named.
        var canChooseTime = !hasOthers || declared.TrueForAll(static type => type is AvroUnion);
        var (time, unit) = canChooseTime && numbers.Select(AvroLogicalValues.TimeOf).Distinct().ToList() is [var only] ? only : default;
        return new(types.Count == 0 ? JsonKinds.Any : types.Aggregate(JsonKinds.None, static (kinds, type) => kinds | KindsOf(type)))
        {
            IsWhole = numbers.Count > 0 && numbers.TrueForAll(IsWhole),
            IsDecimal = numbers.Exists(static type => AvroLogicalValues.DecimalOf(type) is not null),
            Time = time,
            NanosPerUnit = unit,
            TimeBranch = time != TimeKind.None && hasOthers ? NameOf(numbers[0]) : null,
        };
    }

    public IEnumerable<string> FieldsOf(string? message, Conversion at) =>
        Alternatives(Chosen(message, at)).OfType<AvroRecord>()
            .SelectMany(static record => record.Fields).Select(static field => field.Name);

    private static bool IsWhole(AvroType type) =>
        type.Kind is AvroKind.Int or AvroKind.Long || AvroLogicalValues.DecimalOf(type) is { Scale: 0 };

    private static IEnumerable<AvroType> Alternatives(AvroType type) => type is AvroUnion union ? BranchesOf(union) : [type];

    /// <summary>The record of the outermost union that has this full or short name; the schema itself if it is no union.</summary>
    private AvroType Chosen(string? name, Conversion at)
    {
        if (name is null || root is not AvroUnion union)
        {
            return root;
        }

        var records = BranchesOf(union).OfType<AvroRecord>().ToList();
        return records.Find(record => record.Name.Full == name)
            ?? (records.FindAll(record => record.Name.Name == name) is [var only] ? only : null)
            ?? throw at.Error($"{Conversion.Excerpt(name)} is not one of the union's records, {Conversion.List(records.Select(NameOf))}");
    }

    private static JsonKinds KindsOf(AvroType type) => type.Kind switch
    {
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
