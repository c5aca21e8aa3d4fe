using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Subjects.Importing;

/// <summary>
/// Plans the records that bring an old registry's changes into a tenant's registry, which has changes of its own. It never gives an id or
/// a version another schema. Any first part of the plan may be written, and the rest planned again. Pure; for one use.
/// </summary>
/// <param name="own">The tenant's registry.</param>
/// <param name="merged">The old registry at the last complete merge; null before the first one, in which the tenant's state wins.</param>
/// <param name="old">The old registry now.</param>
internal sealed class OldLogMerge(SchemaParser parser, RegistryImage own, RegistryImage? merged, RegistryImage old)
{
    /// <summary>The old registry keeps a multiple of this many ids, of which at least half as many are unused.</summary>
    public const int IdBlock = 100_000_000;

    private const int MaxReservedIds = 20 * IdBlock;
    private const string ReservedMark = "reserved-ids";

    private RegistryImage _own = own;

    /// <summary>The ids up to which only the old registry assigns; 0 if there has never been one.</summary>
    public static int ReservedIds(RegistryImage image, bool hasOldRegistry) =>
        (int)Math.Clamp(image.ImportMarks.GetValueOrDefault(ReservedMark), hasOldRegistry ? IdBlock : 0, MaxReservedIds);

    /// <summary>The records, in order. Modes are left out: operators make a registry read-only when they retire it.</summary>
    public IEnumerable<RegistryRecord> Plan()
    {
        foreach (var record in Reservation().Concat(Removals()).Concat(SchemasOf(old).SelectMany(Changes)).Concat(Settings()))
        {
            _own = _own.With(record);
            yield return record;
        }
    }

    /// <summary>The schemas that cannot be imported, each with the tenant's one that has its id; null if a reference is missing.</summary>
    public IEnumerable<(StoredSchema Old, StoredSchema? Own)> Collisions() => SchemasOf(old).Where(IsSkipped)
        .Select(schema => (schema, HolderOf(schema)));

    /// <summary>The live versions that are only readable by id here, because the tenant has registered other ones in their place.</summary>
    public IEnumerable<StoredSchema> Displaced() => SchemasOf(old).Where(schema => !schema.IsDeleted && !IsSkipped(schema)
        && CopyOf(schema) is { IsDeleted: true } copy && copy.Version != schema.Version && !HasLive(_own, schema));

    /// <summary>A schema usually has a higher id than its references. Otherwise it is skipped, and the next plan has it.</summary>
    private static IEnumerable<StoredSchema> SchemasOf(RegistryImage? image) =>
        (image?.Subjects.Values ?? []).SelectMany(static subject => subject.Versions.Values).OrderBy(static schema => schema.Id);

    private static IEnumerable<StoredSchema> VersionsOf(RegistryImage image, string subject) =>
        image.Subjects.GetValueOrDefault(subject)?.Versions.Values ?? [];

    private static bool HasSameText(StoredSchema one, StoredSchema other) =>
        one.Type == other.Type && one.Utf8Text.SequenceEqual(other.Utf8Text);

    private static bool HasLive(RegistryImage image, StoredSchema schema) => VersionsOf(image, schema.Subject)
        .Where(static one => !one.IsDeleted)
        .Any(one => one.Id == schema.Id || (HasSameText(one, schema) && one.References.SequenceEqual(schema.References)));

    private static string SkipMarkOf(StoredSchema schema) => $"skipped/{schema.Version}/{schema.Subject}";

    private static SchemaRecord RecordOf(StoredSchema schema) => new(schema.Subject, schema.Version, schema);

    private bool IsSkipped(StoredSchema schema) => _own.ImportMarks.ContainsKey(SkipMarkOf(schema));

    private StoredSchema? HolderOf(StoredSchema schema) => _own.Context(SubjectName.Parse(schema.Subject).Context).Schema(schema.Id);

    /// <summary>The tenant's version with an old schema's subject and id. A subject can have one id in several versions.</summary>
    private StoredSchema? CopyOf(StoredSchema schema) => _own.Schema(schema.Key) is { } same && same.Id == schema.Id
        ? same
        : VersionsOf(_own, schema.Subject)
            .FirstOrDefault(one => one.Id == schema.Id && one.Version > schema.Version && old.Schema(one.Key)?.Id != schema.Id);

    private IEnumerable<RegistryRecord> Reservation()
    {
        var highest = old.Contexts.Values.Select(static context => (long)context.HighestId).DefaultIfEmpty().Max();
        var reserved = Math.Min((((highest + (IdBlock / 2)) / IdBlock) + 1) * IdBlock, MaxReservedIds);
        return reserved > ReservedIds(_own, hasOldRegistry: false) ? [new ImportMarkRecord(ReservedMark, reserved)] : [];
    }

    /// <summary>A permanent deletion is a soft one here: teams tidy up a registry that they have left, but records keep ids.</summary>
    private IEnumerable<RegistryRecord> Removals() =>
        from gone in SchemasOf(merged)
        where !gone.IsDeleted && old.Schema(gone.Key)?.Id != gone.Id && !IsSkipped(gone)
        let copy = CopyOf(gone)
        where copy is { IsDeleted: false } && (copy.Version == gone.Version || !HasLive(old, copy)) && IsSame(copy, gone, copy.References)
        select RecordOf(copy.AsDeleted());

    private IEnumerable<RegistryRecord> Changes(StoredSchema schema)
    {
        var (before, wasSkipped) = (merged?.Schema(schema.Key), IsSkipped(schema));
        var isKnown = !wasSkipped && before?.Id == schema.Id && HasSameText(before, schema);
        if (isKnown && before!.IsDeleted == schema.IsDeleted)
        {
            yield break;
        }

        var holder = HolderOf(schema);
        if (ReferencesOf(schema) is not { } references || (holder is not null && !IsSame(holder, schema, references)))
        {
            if (!wasSkipped)
            {
                yield return new ImportMarkRecord(SkipMarkOf(schema), schema.Id);
            }

            yield break;
        }

        var copy = CopyOf(schema);
        if (copy is null && !isKnown)
        {
            yield return RecordOf(Place(schema, holder?.References ?? references, holder ?? schema));
        }
        else if (copy is not null && merged is not null && copy.IsDeleted != IsDeletedHere(schema, copy))
        {
            yield return RecordOf(copy.IsDeleted ? copy.AsLive() : copy.AsDeleted());
        }

        if (wasSkipped)
        {
            yield return new ImportMarkRecord(SkipMarkOf(schema), null);
        }
    }

    private bool IsDeletedHere(StoredSchema schema, StoredSchema copy) => copy.Version == schema.Version
        ? schema.IsDeleted
        : !HasLive(old, copy) || (copy.IsDeleted && !MayBeLatest(schema));

    /// <summary>If a schema's version is taken, it gets a number that neither registry has used.</summary>
    private StoredSchema Place(StoredSchema schema, IReadOnlyList<SchemaReference> references, StoredSchema content)
    {
        var (version, isDeleted) = (schema.Version, schema.IsDeleted);
        if (_own.Schema(schema.Key) is not null)
        {
            version = checked(Math.Max(_own.Subjects[schema.Subject].HighestVersion, old.Subjects[schema.Subject].HighestVersion) + 1);
            isDeleted |= !MayBeLatest(schema);
        }

        return new(
            schema.Subject, version, schema.Id, content.Guid, content.Type, references, content.Metadata, content.Rules, content.Text,
            isDeleted, schema.TimestampMs);
    }

    /// <summary>Whether all live versions here precede it in the old registry too, which has then checked its compatibility.</summary>
    private bool MayBeLatest(StoredSchema schema) =>
        !VersionsOf(old, schema.Subject).Any(one => one.Version >= schema.Version && HasLive(_own, one))
        && VersionsOf(_own, schema.Subject).All(one => one.IsDeleted || HasLive(old, one));

    /// <summary>A schema's references with the numbers that their versions have here; null if one of them is not imported.</summary>
    private List<SchemaReference>? ReferencesOf(StoredSchema schema)
    {
        var references = new List<SchemaReference>();
        foreach (var (reference, key) in schema.References.Zip(RegistryImage.Targets(schema)))
        {
            if (old.Schema(key) is not { } target)
            {
                references.Add(reference);
            }
            else if (!IsSkipped(target) && CopyOf(target) is { } copy && IsSame(copy, target, copy.References))
            {
                references.Add(reference with { Version = copy.Version });
            }
            else
            {
                return null;
            }
        }

        return references;
    }

    /// <summary>`fed schema import` may have copied the schema before, in this registry's spelling.</summary>
    private bool IsSame(StoredSchema holder, StoredSchema schema, IReadOnlyList<SchemaReference> references)
    {
        if (HasSameText(holder, schema) && holder.References.SequenceEqual(references))
        {
            return true;
        }

        try
        {
            var request = new SchemaRequest { Text = schema.Text, Type = schema.Type.Name(), References = references };
            var parsed = parser.Parse(_own, SubjectName.Parse(schema.Subject).Context, request, normalize: false, ParseRules.Lookup);
            parsed = SchemaLookup.WithContentOf(_own, parser, holder, parsed);
            return parsed.Type == holder.Type && parsed.Text == holder.Text && parsed.References.SequenceEqual(holder.References);
        }
        catch (RegistryException)
        {
            return false;
        }
    }

    private IEnumerable<RegistryRecord> Settings()
    {
        foreach (var name in old.Configs.Keys.Union(merged?.Configs.Keys ?? []))
        {
            var record = new ConfigRecord(name.Length == 0 ? null : name, old.Configs.GetValueOrDefault(name));
            if (merged is null ? !_own.Configs.ContainsKey(name) : Differs(merged, record) && Differs(_own, record))
            {
                yield return record;
            }
        }

        static bool Differs(RegistryImage image, ConfigRecord record) =>
            !RecordCodec.EncodeValue(image.Present(record)!).AsSpan().SequenceEqual(RecordCodec.EncodeValue(record));
    }
}
