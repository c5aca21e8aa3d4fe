using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects.Contracts;

namespace SchemaRegistry.Core.Subjects;

/// <summary>Finds the version of a subject that is the same as a given schema.</summary>
public static class SchemaLookup
{
    /// <summary>The newest version that counts as the same; null when none does.</summary>
    /// <param name="withDeleted">Softly deleted versions count too.</param>
    /// <param name="latestOnly">Only the latest version counts.</param>
    public static StoredSchema? Find(
        RegistryImage image, SchemaParser parser, SubjectName name, Candidate candidate, bool withDeleted, bool latestOnly = false)
    {
        if (image.Subject(name) is not { } subject)
        {
            return null;
        }

        var guid = candidate.Guid;
        var versions = Eligible(subject, withDeleted, latestOnly);
        if (versions.FirstOrDefault(version => version.Guid == guid && version.Type == candidate.Type) is { } equal)
        {
            return equal;
        }

        // This may have to parse all versions.
        var resolved = new ResolvedTexts(image, parser, candidate);
        return versions.FirstOrDefault(version => IsSame(resolved, version, candidate));
    }

    /// <summary>
    /// Like <see cref="FindAsRegistered"/> for the parsed request, but parses a <see cref="Spelling"/> only once. Throws <see cref="RegistryException"/> if the
    /// request cannot be parsed.
    /// </summary>
    public static StoredSchema? FindRequested(
        RegistryImage image, SchemaParser parser, SubjectName name, SchemaRequest request, bool normalize, RegistryConfig config, bool withDeleted, bool latestOnly = false)
    {
        var subject = image.Subject(name);
        var spelling = subject is null ? null : Spelling.Of(request, normalize);
        if (spelling is not null && subject!.Versions.Values.FirstOrDefault(version => version.Spelling == spelling) is { } known
            && Eligible(subject, withDeleted, latestOnly).FirstOrDefault(version => version.Guid == known.Guid && version.Type == known.Type) is { } equal)
        {
            return equal;
        }

        var candidate = parser.Parse(image, name.Context, request, normalize, ParseRules.Lookup);
        var found = FindAsRegistered(image, parser, name, candidate, config, withDeleted, latestOnly);
        if (spelling is not null && found is { References.Count: 0, Metadata: null, Rules: null } && found.Guid == candidate.Guid)
        {
            found.Spelling = spelling;
        }

        return found;
    }

    /// <summary>
    /// Like <see cref="Find"/>. If nothing is found, searches again with the metadata and rules that the schema would get if it was registered: those of the latest
    /// version, unless the client sends its own. So a client finds a schema by its text alone, even if metadata such as an owner was added to it.
    /// </summary>
    /// <param name="config">Effective settings of the subject.</param>
    public static StoredSchema? FindAsRegistered(
        RegistryImage image, SchemaParser parser, SubjectName name, Candidate candidate, RegistryConfig config, bool withDeleted, bool latestOnly = false)
    {
        if (Find(image, parser, name, candidate, withDeleted, latestOnly) is { } found)
        {
            return found;
        }

        // A client that accepts only the latest version wants the version's number in the metadata. Without this number, it gets a new version.
        if (image.Subject(name)?.Latest is not { } latest || latestOnly && latest.Metadata?.Property(SchemaMetadata.VersionProperty) is null)
        {
            return null;
        }

        var (metadata, rules) = Contract(config, candidate.Metadata, candidate.Rules, latest);
        return SchemaMetadata.Same(metadata, candidate.Metadata) && RuleSet.Same(rules, candidate.Rules)
            ? null
            : Find(image, parser, name, candidate with { Metadata = metadata, Rules = rules }, withDeleted, latestOnly);
    }

    /// <summary>
    /// The metadata and rules with which a schema is registered. Merges the defaults from the settings, then those of the client or else of the previous version,
    /// then the overrides from the settings.
    /// </summary>
    public static (SchemaMetadata? Metadata, RuleSet? Rules) Contract(RegistryConfig config, SchemaMetadata? metadata, RuleSet? rules, StoredSchema? previous) => (
        SchemaMetadata.Merge(SchemaMetadata.Merge(config.DefaultMetadata, metadata ?? previous?.Metadata), config.OverrideMetadata),
        RuleSet.Merge(RuleSet.Merge(config.DefaultRules, rules ?? previous?.Rules), config.OverrideRules));

    /// <summary>
    /// The version that a request would get without anything being written; null when it has to be written, or is wrong. A reader may ask
    /// before it sends the request on to whoever writes.
    /// </summary>
    public static StoredSchema? Existing(
        RegistryImage image, SchemaParser parser, SubjectName name, SchemaRequest request, bool normalize, RegistryConfig config)
    {
        var latestOnly = request.Version == -1;
        StoredSchema? found;
        try
        {
            if (config.HasContract && !request.HasId)
            {
                var candidate = parser.Parse(image, name.Context, request, normalize, ParseRules.Lookup);
                found = Find(image, parser, name, WithContract(candidate, config, image.Subject(name)?.Latest), withDeleted: false, latestOnly);
            }
            else
            {
                found = FindRequested(image, parser, name, request, normalize, config, withDeleted: false, latestOnly);
            }
        }
        catch (RegistryException)
        {
            // The registration says what is wrong, after the mode had its say.
            return null;
        }

        return found is not null && (!request.HasVersion || request.Version == found.Version) && (!request.HasId || request.Id == found.Id) ? found : null;
    }

    /// <summary>
    /// The candidate with the text and references of the schema that has its id, if both are the same schema. So an id keeps its content, even if another registry or
    /// an older release wrote it in another way.
    /// </summary>
    internal static Candidate WithContentOf(RegistryImage image, SchemaParser parser, StoredSchema holder, Candidate candidate) =>
        holder.Type == candidate.Type && HasSameContent(new ResolvedTexts(image, parser, candidate), holder, candidate)
            ? candidate with { Text = holder.Text, References = holder.References }
            : candidate;

    /// <summary>An empty text stands for the one of the latest version.</summary>
    public static SchemaRequest WithText(RegistryImage image, SubjectName name, SchemaRequest request)
    {
        if (!string.IsNullOrEmpty(request.Text))
        {
            return request;
        }

        var previous = image.Subject(name)?.Latest ?? throw new RegistryException(RegistryError.EmptySchema());
        return request with
        {
            Text = previous.Text,
            Type = previous.Type.Name(),
            References = request.References.Count > 0 ? request.References : previous.References,
        };
    }

    /// <summary>
    /// Adds the metadata and rules that the schema would get if it was registered now. The settings may be newer than the stored versions, and only a version with
    /// these additions counts as the same. The version number in the latest version's metadata is not copied.
    /// </summary>
    private static Candidate WithContract(Candidate candidate, RegistryConfig config, StoredSchema? latest)
    {
        var (metadata, rules) = Contract(config, candidate.Metadata, candidate.Rules, latest);
        var hasVersion = candidate.Metadata?.Property(SchemaMetadata.VersionProperty) is not null;
        return candidate with { Metadata = hasVersion ? metadata : WithoutVersion(metadata), Rules = rules };
    }

    /// <summary>The versions that a look-up may find, newest first.</summary>
    private static IEnumerable<StoredSchema> Eligible(SubjectImage subject, bool withDeleted, bool latestOnly) =>
        (latestOnly ? subject.LiveNewestFirst.Take(1) : subject.Versions.Values.Reverse()).Where(version => withDeleted || !version.IsDeleted);

    private static bool IsSame(ResolvedTexts resolved, StoredSchema version, Candidate candidate)
    {
        if (version.Type != candidate.Type || !RuleSet.Same(version.Rules, candidate.Rules)
            || !IsSameMetadata(version.Metadata, candidate.Metadata, version.Version))
        {
            return false;
        }

        // A schema in one piece is the same as one with references that make the same when put together.
        return HasSameContent(resolved, version, candidate)
            || version.Type == SchemaType.Avro && candidate.References.Count == 0 && version.References.Count > 0 && resolved.IsSame(version);
    }

    /// <summary>
    /// Older releases and other registries print Protobuf with other spacing, and older releases have another order of references in the normal form. The order of
    /// attributes has no meaning in Avro.
    /// </summary>
    private static bool HasSameContent(ResolvedTexts resolved, StoredSchema version, Candidate candidate) =>
        HasSameReferences(version, candidate)
        && (version.TextLength == candidate.Text.Length && version.Text == candidate.Text || version.Type != SchemaType.Json && resolved.IsSame(version));

    private static bool HasSameReferences(StoredSchema version, Candidate candidate)
    {
        var (stored, asked) = (version.References, candidate.References);
        return stored.Count == asked.Count && (stored.Count == 0 || stored.Select(Qualified).ToHashSet().SetEquals(asked.Select(Qualified)));

        (string Name, SubjectName Subject, int Version) Qualified(SchemaReference reference) =>
            (reference.Name, SubjectName.ParseWithin(reference.Subject, SubjectName.Parse(version.Subject).Context), reference.Version);
    }

    private static bool IsSameMetadata(SchemaMetadata? stored, SchemaMetadata? asked, int version)
    {
        var storedVersion = stored?.Property(SchemaMetadata.VersionProperty);
        var askedVersion = asked?.Property(SchemaMetadata.VersionProperty);
        if (storedVersion == askedVersion)
        {
            return SchemaMetadata.Same(stored, asked);
        }

        if (storedVersion is null && askedVersion is not null && askedVersion != version.ToString(System.Globalization.CultureInfo.InvariantCulture))
        {
            return false;
        }

        return (storedVersion is null || askedVersion is null) && SchemaMetadata.Same(WithoutVersion(stored), WithoutVersion(asked));
    }

    private static SchemaMetadata? WithoutVersion(SchemaMetadata? metadata)
    {
        var rest = metadata?.With(SchemaMetadata.VersionProperty, null);
        return rest is { Properties.Count: 0, Tags.Count: 0, Sensitive.Count: 0 } ? null : rest;
    }
}
