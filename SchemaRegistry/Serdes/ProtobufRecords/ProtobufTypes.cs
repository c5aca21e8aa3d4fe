using System.Collections.Concurrent;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kernel;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Protobuf;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>The messages of a Protobuf schema and of the files that it imports, as descriptors of Google.Protobuf. Thread-safe.</summary>
internal sealed class ProtobufTypes
{
    private readonly Dictionary<string, MessageDescriptor> _byName = new(StringComparer.Ordinal);
    private readonly List<(MessageDescriptor Message, int[] Indexes)> _own = [];
    private readonly Dictionary<string, MessageDescriptor> _byIndexes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<MessageDescriptor, Dictionary<string, FieldDescriptor>> _fields = [];

    /// <summary>Throws <see cref="SchemaLookupException"/> if a file or a type is missing.</summary>
    public ProtobufTypes(ProtobufSchema schema, SchemaSource source)
    {
        try
        {
            foreach (var file in FileDescriptor.BuildFromByteStrings(Files(schema, source)))
            {
                Add(file.MessageTypes);
            }
        }
        catch (Exception e) when (e is ProtoFault or DescriptorValidationException or ArgumentException or InvalidOperationException or InvalidProtocolBufferException)
        {
            throw SchemaLookupException.Invalid(e.InnerException?.Message ?? e.Message);
        }

        Number(schema.File.Types, schema.File.Package is { } package ? $"{package}." : "", []);
    }

    /// <summary>A message of the schema itself by its full or short name, and the indexes with which records name it.</summary>
    /// <param name="name">Null for the first message.</param>
    public (MessageDescriptor Message, int[] Indexes) Own(string? name, Conversion at)
    {
        var found = _own.Find(own => name is null || own.Message.FullName == name);
        found = found.Message is null ? _own.Find(own => own.Message.Name == name) : found;
        return found.Message is not null ? found
            : _own.Count == 0 ? throw at.Error("the schema has no message")
            : throw at.Error($"the schema has no message {Conversion.Excerpt(name!)}; it has {Conversion.List(_own.Select(static own => own.Message.FullName))}");
    }

    /// <summary>The message that a record names; null if the schema has none with these indexes.</summary>
    public MessageDescriptor? At(int[] indexes) => _byIndexes.GetValueOrDefault(string.Join('.', indexes));

    /// <summary>The message that an Any names.</summary>
    public MessageDescriptor OfUrl(string url, Conversion at) => url[(url.LastIndexOf('/') + 1)..] is var name && _byName.TryGetValue(name, out var message) ? message
        : WellKnownJson.Find(name) ?? throw at.Error($"the type {Conversion.Excerpt(url)} is not in the schema or in the files that it imports");

    /// <summary>A field by its name in the schema or in JSON; null if there is none.</summary>
    public FieldDescriptor? FieldOf(MessageDescriptor message, string name) => _fields.GetOrAdd(message, static message =>
    {
        var fields = new Dictionary<string, FieldDescriptor>(StringComparer.Ordinal);
        foreach (var field in message.Fields.InDeclarationOrder())
        {
            fields.TryAdd(field.Name, field);
            fields[field.JsonName] = field;
        }

        return fields;
    }).GetValueOrDefault(name);

    /// <summary>The descriptors of the schema and of all that it imports, each after its imports.</summary>
    private static List<ByteString> Files(ProtobufSchema schema, SchemaSource source)
    {
        var texts = new Dictionary<string, string>(StringComparer.Ordinal);
        for (var open = new Queue<ResolvedReference>(source.References); open.TryDequeue(out var reference);)
        {
            if (texts.TryAdd(reference.Name, reference.Source.Text))
            {
                reference.Source.References.ToList().ForEach(open.Enqueue);
            }
        }

        var (files, seen, budget) = (new List<ByteString>(), new HashSet<string>(StringComparer.Ordinal), new ProtoBudget());
        Visit("<schema>", schema, 0);
        return files;

        void Visit(string name, ProtobufSchema file, int depth)
        {
            var descriptor = DescriptorWriter.Write(file);
            foreach (var import in descriptor.Dependency.Where(seen.Add))
            {
                var imported = depth > Limits.MaxSchemaReferenceDepth ? throw new ProtoFault("its imports are nested too deeply")
                    : texts.TryGetValue(import, out var text) ? ProtoParser.Parse(text, budget)
                    : WellKnownFiles.Find(import) ?? throw new ProtoFault($"it imports {Conversion.Excerpt(import)}, but has no reference with this name");

                // The schema's scopes have the names of all files that it can see.
                Visit(import, new ProtobufSchema(imported, schema.Scopes), depth + 1);
            }

            // Records need no services and no custom options.
            descriptor.Name = name;
            descriptor.Service.Clear();
            descriptor.Extension.Clear();
            if (descriptor.HasEdition)
            {
                KeepMapsLengthPrefixed(descriptor.MessageType);
            }

            files.Add(descriptor.ToByteString());
        }
    }

    /// <summary>A file's feature `message_encoding` does not apply to maps, but Google.Protobuf lets them inherit it.</summary>
    private static void KeepMapsLengthPrefixed(IEnumerable<DescriptorProto> messages)
    {
        foreach (var message in messages)
        {
            var entries = message.NestedType.Where(static type => type.Options?.MapEntry == true)
                .Select(static type => type.Name).ToHashSet();
            foreach (var field in message.Field.Where(
                field => message.Options?.MapEntry == true || entries.Contains(field.TypeName.Split('.')[^1])))
            {
                ((field.Options ??= new()).Features ??= new()).MessageEncoding = FeatureSet.Types.MessageEncoding.LengthPrefixed;
            }

            KeepMapsLengthPrefixed(message.NestedType);
        }
    }

    private void Add(IEnumerable<MessageDescriptor> messages)
    {
        foreach (var message in messages)
        {
            _byName[message.FullName] = message;
            Add(message.NestedTypes);
        }
    }

    /// <summary>Confluent's indexes count the messages of the text. A descriptor also has one for each map.</summary>
    private void Number(IEnumerable<ProtoType> types, string prefix, int[] outer)
    {
        foreach (var (index, message) in types.OfType<ProtoMessage>().Index())
        {
            int[] indexes = [.. outer, index];
            var descriptor = _byName[prefix + message.Name];
            _own.Add((descriptor, indexes));
            _byIndexes[string.Join('.', indexes)] = descriptor;
            Number(message.Types, $"{prefix}{message.Name}.", indexes);
        }
    }
}
