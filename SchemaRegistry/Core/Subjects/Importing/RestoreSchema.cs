using Kernel.Machines;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Subjects.Importing;

/// <summary>
/// Brings back a schema that a failover has lost, with its id. It becomes a softly deleted version with the subject's next number: records
/// can be decoded again, and the latest version stays what it is. Repeating the command changes nothing.
/// </summary>
/// <param name="Fork">All lost schemas. Those that this one refers to have to be restored first.</param>
internal sealed record RestoreSchema(StoredSchema Schema, IReadOnlyList<StoredSchema> Fork) : RegistryCommand
{
    /// <summary>The commands for the records of a fork, in order. Schemas that the fork deletes permanently are left out.</summary>
    public static List<RestoreSchema> For(IEnumerable<RegistryRecord?> fork)
    {
        var schemas = new List<StoredSchema>();
        foreach (var record in fork.OfType<SchemaRecord>())
        {
            if (record.Schema is null)
            {
                schemas.RemoveAll(schema => schema.Key == new SchemaKey(record.Subject, record.Version));
            }
            else if (!record.Schema.IsDeleted)
            {
                schemas.Add(record.Schema);
            }
        }

        return schemas.ConvertAll(schema => new RestoreSchema(schema, schemas));
    }

    public Decision<RegistryRecord, RegistryReply> Decide(RegistryImage image)
    {
        var holder = image.Context(SubjectName.Parse(Schema.Subject).Context).Schema(Schema.Id);
        if (holder is not null && (holder.Type != Schema.Type || !holder.Utf8Text.SequenceEqual(Schema.Utf8Text)))
        {
            throw Conflict($"the id {Schema.Id} of subject {Schema.Subject} names another schema by now");
        }

        if (CopyOf(image, Schema) is not null)
        {
            return new([], new RegistryReply.Done());
        }

        var (content, version) = (holder ?? Schema, (image.Subjects.GetValueOrDefault(Schema.Subject)?.HighestVersion ?? 0) + 1);
        var restored = new StoredSchema(
            Schema.Subject, version, Schema.Id, content.Guid, content.Type, holder?.References ?? ReferencesIn(image), content.Metadata,
            content.Rules, content.Text, isDeleted: true, Schema.TimestampMs);
        return new([new SchemaRecord(Schema.Subject, version, restored)], new RegistryReply.Registered(restored));
    }

    private static StoredSchema? CopyOf(RegistryImage image, StoredSchema lost) => image.Subjects.GetValueOrDefault(lost.Subject)?.Versions
        .Values.FirstOrDefault(one => one.Id == lost.Id && one.Utf8Text.SequenceEqual(lost.Utf8Text));

    private static RegistryException Conflict(string message) => new(new(409, message));

    /// <summary>The lost versions have other numbers now.</summary>
    private List<SchemaReference> ReferencesIn(RegistryImage image) =>
        [.. Schema.References.Zip(RegistryImage.Targets(Schema), (reference, key) => Renumbered(image, reference, key))];

    private SchemaReference Renumbered(RegistryImage image, SchemaReference reference, SchemaKey key)
    {
        var target = Fork.LastOrDefault(lost => lost.Key == key) is { } lost ? CopyOf(image, lost) : image.Schema(key);
        return target is null
            ? throw Conflict($"the schema with id {Schema.Id} refers to a version of {reference.Subject} that is missing")
            : reference with { Version = target.Version };
    }
}
