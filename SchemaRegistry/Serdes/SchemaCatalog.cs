using Kernel;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Languages;

namespace SchemaRegistry.Serdes;

/// <summary>
/// Finds the schemas of one tenant in its registry, with their references, and caches them. Each answer is fetched again after <see cref="Lifetime"/>: a subject gets new
/// versions, and after a failover with loss an id can name another schema. While the registry is unavailable, the last answer stays in use. Thread-safe. All methods throw
/// <see cref="SchemaLookupException"/>.
/// </summary>
public sealed class SchemaCatalog(RegistryCall call, TimeProvider time)
{
    /// <summary>How long an answer of the registry is used without asking again.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(10);

    /// <summary>The same for an unknown id in a record. It is short, because the record may have reached this region before its schema.</summary>
    private static readonly TimeSpan UnknownLifetime = TimeSpan.FromSeconds(1);

    private readonly RegistryRequests _registry = new(call);
    private readonly Lock _gate = new();
    private readonly Dictionary<Question, (Found Found, long Since)> _cache = [];
    private long _chars;

    private enum Kind
    {
        ById,
        InRecord,
        ByVersion,
        ByText,
        VersionOfId,
    }

    /// <param name="subject">Selects the context in which the id is valid; null for the default context.</param>
    public async ValueTask<RecordSchema> ByIdAsync(int id, string? subject, CancellationToken cancel) =>
        (await AskAsync(new(Kind.ById, subject, id), cancel).ConfigureAwait(false)).Schema!;

    /// <param name="version">Null for the latest one.</param>
    public async ValueTask<RecordSchema> ByVersionAsync(string subject, int? version, CancellationToken cancel) =>
        (await AskAsync(new(Kind.ByVersion, subject, version), cancel).ConfigureAwait(false)).Schema!;

    /// <summary>Finds a schema in a subject, and registers it if it is new. A schema that cannot be used for records is not registered.</summary>
    public async ValueTask<RecordSchema> RegisterAsync(string subject, SchemaType type, string text, CancellationToken cancel) =>
        (await AskAsync(new(Kind.ByText, subject, (int)type, text), cancel).ConfigureAwait(false)).Schema!;

    /// <summary>The version that a schema has in a subject; null if it is not in this subject.</summary>
    public async ValueTask<int?> VersionOfAsync(string subject, int id, CancellationToken cancel) =>
        (await AskAsync(new(Kind.VersionOfId, subject, id), cancel).ConfigureAwait(false)).Version;

    /// <summary>The schema that a key or value names; null if it does not begin with a schema id.</summary>
    /// <param name="subject">See <see cref="ByIdAsync"/>.</param>
    public async ValueTask<RecordSchema?> OfRecordAsync(ReadOnlyMemory<byte> keyOrValue, string? subject, CancellationToken cancel) =>
        !SchemaFrame.TryUnwrap(keyOrValue.Span, out var id, out _) || id == 0 ? null
        : await OfAsync(new(id, Guid.Empty), subject, cancel).ConfigureAwait(false);

    /// <summary>The schema that a <see cref="SchemaData"/> names.</summary>
    /// <param name="subject">See <see cref="ByIdAsync"/>.</param>
    public async ValueTask<RecordSchema> OfAsync(SchemaId id, string? subject, CancellationToken cancel) =>
        (await AskAsync(new(Kind.InRecord, subject, id.Number, Guid: id.Guid), cancel).ConfigureAwait(false)).Schema
            ?? throw new SchemaLookupException(
                SchemaLookupFailure.NotFound, $"the schema registry has no schema {id.Number ?? (object)id.Guid}");

    private async ValueTask<Found> AskAsync(Question question, CancellationToken cancel)
    {
        Found? last = null;
        lock (_gate)
        {
            if (_cache.TryGetValue(question, out var entry))
            {
                last = entry.Found;
                if (time.GetElapsedTime(entry.Since) < (last == Found.Nothing ? UnknownLifetime : Lifetime))
                {
                    return last;
                }

                // Only this caller waits for the registry. Meanwhile, others get the last answer.
                _cache[question] = (last, time.GetTimestamp());
            }
        }

        Found? found = null;
        try
        {
            found = await FetchAsync(question, last, cancel).ConfigureAwait(false);
        }
        catch (SchemaLookupException e) when (e.Failure is SchemaLookupFailure.Unavailable or SchemaLookupFailure.Throttled && last?.Schema is not null)
        {
            found = last;
        }
        catch (SchemaLookupException e) when (e.Failure == SchemaLookupFailure.NotFound && question.Kind == Kind.InRecord)
        {
            found = Found.Nothing;
        }
        finally
        {
            Store(question, found);
        }

        return found;
    }

    private async Task<Found> FetchAsync(Question question, Found? last, CancellationToken cancel)
    {
        var (kind, subject, number, text, guid) = question;
        if (kind == Kind.VersionOfId)
        {
            var versions = await _registry.VersionsOfAsync(number!.Value, subject!, cancel).ConfigureAwait(false);
            return new(null, versions.LastOrDefault(version => version?.Subject == subject)?.Version, null, 0);
        }

        if (kind == Kind.ByText)
        {
            var parsed = last?.Schema ?? RecordSchema.Parse(0, (SchemaType)number!, SchemaSource.Of(text!));
            var registered = await _registry.RegisterAsync(subject!, parsed.Type, text!, cancel).ConfigureAwait(false);
            return new(parsed.As(IdOf(registered), registered.Version, registered.RuleSet), null, null, text!.Length);
        }

        var answer = await ((kind, number) switch
        {
            (Kind.ByVersion, _) => _registry.ByVersionAsync(subject!, number, cancel),
            (_, { } given) => _registry.ByIdAsync(given, subject, cancel),
            _ => _registry.ByGuidAsync(guid, subject, cancel),
        }).ConfigureAwait(false);
        var (id, own) = kind == Kind.ByVersion ? (IdOf(answer), answer.Version) : (number ?? IdOf(answer), null);
        var type = SchemaTypes.TryParse(answer.SchemaType, out var known) ? known : throw SchemaLookupException.Invalid($"its type {answer.SchemaType} is unknown");
        if (last is { Schema: { } before } && (before.Id, before.Type, last.Text) == (id, type, answer.Schema))
        {
            return last with { Schema = before.As(id, own, answer.RuleSet) };
        }

        var (source, chars) = await _registry.WithReferencesAsync(answer, answer.Subject ?? subject, cancel).ConfigureAwait(false);
        return new(RecordSchema.Parse(id, type, source).As(id, own, answer.RuleSet), null, answer.Schema, chars);
    }

    private static int IdOf(RegistryAnswer answer) => answer.Id is { } id and >= 0 ? id : throw RegistryRequests.NoRegistry();

    /// <param name="found">Null if the registry has refused: then the last answer is not valid any more.</param>
    private void Store(Question question, Found? found)
    {
        lock (_gate)
        {
            if (_cache.Remove(question, out var old))
            {
                _chars -= old.Found.Chars;
            }

            if (found is null)
            {
                return;
            }

            if (_cache.Count >= Limits.MaxCachedSchemas || _chars + found.Chars > Limits.MaxCachedSchemaChars)
            {
                _cache.Clear();
                _chars = 0;
            }

            _cache[question] = (found, time.GetTimestamp());
            _chars += found.Chars;
        }
    }

    /// <param name="Number">The id or the version; with a text, the schema's type.</param>
    private readonly record struct Question(Kind Kind, string? Subject, int? Number, string? Text = null, Guid Guid = default);

    /// <param name="Text">The schema's text in the registry. If it is the same next time, it is not parsed again.</param>
    /// <param name="Chars">The length of the schema and of its references.</param>
    private sealed record Found(RecordSchema? Schema, int? Version, string? Text, long Chars)
    {
        public static Found Nothing { get; } = new(null, null, null, 0);
    }
}
