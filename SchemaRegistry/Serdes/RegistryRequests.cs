using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Kernel;
using SchemaRegistry.Core.Languages;

namespace SchemaRegistry.Serdes;

/// <summary>Sends one request to a tenant's schema registry, with its credential and a time limit.</summary>
/// <param name="path">Relative to the registry's address, such as `schemas/ids/7`.</param>
public delegate Task<HttpResponseMessage> RegistryCall(HttpMethod method, string path, HttpContent? body, CancellationToken cancel);

/// <summary>The requests of a serializer to Confluent's API. All failures are <see cref="SchemaLookupException"/>s. Thread-safe.</summary>
internal sealed class RegistryRequests(RegistryCall call)
{
    public Task<RegistryAnswer> ByIdAsync(int id, string? subject, CancellationToken cancel) => GetAsync($"schemas/ids/{id}{Query(subject)}", cancel);

    /// <summary>The schema with its id, and with its context as the subject. It is the same schema in all its contexts.</summary>
    /// <param name="subject">Leads to the owner's schemas if the topic is shared.</param>
    public async Task<RegistryAnswer> ByGuidAsync(Guid guid, string? subject, CancellationToken cancel)
    {
        var schema = await GetAsync($"schemas/guids/{guid}{Query(subject)}", cancel).ConfigureAwait(false);
        var path = $"schemas/guids/{guid}/ids{Query(subject)}";
        var ids = await SendAsync(HttpMethod.Get, path, null, RegistryAnswerJson.Default.RegistryAnswerArray, cancel).ConfigureAwait(false);
        return ids is [{ } first, ..]
            ? schema with { Id = first.Id, Subject = first.Context is null or "." ? null : $":{first.Context}:" }
            : throw new SchemaLookupException(SchemaLookupFailure.NotFound, $"schema {guid} has no id");
    }

    public Task<RegistryAnswer> ByVersionAsync(string subject, int? version, CancellationToken cancel) =>
        GetAsync($"{PathOf(subject)}/versions/{(version is null ? "latest" : $"{version}")}", cancel);

    public Task<RegistryAnswer[]> VersionsOfAsync(int id, string subject, CancellationToken cancel) =>
        SendAsync(HttpMethod.Get, $"schemas/ids/{id}/versions{Query(subject)}", null, RegistryAnswerJson.Default.RegistryAnswerArray, cancel);

    /// <summary>Looks a schema up first, which needs only the permission to read.</summary>
    public async Task<RegistryAnswer> RegisterAsync(string subject, SchemaType type, string text, CancellationToken cancel)
    {
        try
        {
            return await PostAsync(PathOf(subject)).ConfigureAwait(false);
        }
        catch (SchemaLookupException e) when (e.Failure == SchemaLookupFailure.NotFound)
        {
            // Older registries answer with the id alone.
            var registered = await PostAsync($"{PathOf(subject)}/versions").ConfigureAwait(false);
            return registered.Version is null ? await PostAsync(PathOf(subject)).ConfigureAwait(false) : registered;
        }

        async Task<RegistryAnswer> PostAsync(string path)
        {
            var json = RegistryAnswerJson.Default.RegistryAnswer;
            using var body = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(new RegistryAnswer { Schema = text, SchemaType = type.Name() }, json));
            body.Headers.ContentType = new("application/vnd.schemaregistry.v1+json");
            return await SendAsync(HttpMethod.Post, path, body, json, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Fetches the schemas that a schema refers to, each once. Returns them with the schema, and the characters of all texts.</summary>
    /// <param name="subject">The schema's subject. References without a context are in the same context.</param>
    public async Task<(SchemaSource Source, long Chars)> WithReferencesAsync(RegistryAnswer schema, string? subject, CancellationToken cancel)
    {
        var fetched = new Dictionary<(string, int), SchemaSource>();
        long chars = 0;
        var source = await ResolveAsync(schema, subject, 0).ConfigureAwait(false);
        return (source, chars);

        async Task<SchemaSource> ResolveAsync(RegistryAnswer answer, string? owner, int depth)
        {
            var text = answer.Schema ?? throw NoRegistry();
            if ((chars += text.Length) > Limits.MaxSchemaCharsInAll || fetched.Count > Limits.MaxSchemaReferencesInAll || depth > Limits.MaxSchemaReferenceDepth)
            {
                throw SchemaLookupException.Invalid("its references are too many, too long or nested too deeply");
            }

            var references = new List<ResolvedReference>();
            foreach (var reference in answer.References ?? [])
            {
                if (reference is not { Name: { } name, Subject: { } named, Version: { } version })
                {
                    throw NoRegistry();
                }

                var qualified = ContextOf(named).Length > 0 ? named : ContextOf(owner) + named;
                if (!fetched.TryGetValue((qualified, version), out var found))
                {
                    var next = await GetAsync($"{PathOf(qualified)}/versions/{version}?deleted=true", cancel).ConfigureAwait(false);
                    fetched[(qualified, version)] = found = await ResolveAsync(next, qualified, depth + 1).ConfigureAwait(false);
                }

                references.Add(new(name, qualified, version, found));
            }

            return new(text, references);
        }
    }

    internal static SchemaLookupException NoRegistry() => new(SchemaLookupFailure.Unavailable, "the answer is not that of a schema registry");

    /// <summary>The beginning `:.name:` of a subject in a context; empty for others.</summary>
    private static string ContextOf(string? subject) => subject is [':', '.', ..] ? subject[..(subject.IndexOf(':', 1) + 1)] : "";

    private static string Query(string? subject) => subject is null ? "" : $"?subject={Uri.EscapeDataString(subject)}";

    /// <summary>In a path, dots alone would name another resource.</summary>
    private static string PathOf(string subject) => subject is "" or "." or ".." || subject.Length > Limits.MaxSchemaSubjectChars
        ? throw new SchemaLookupException(SchemaLookupFailure.Invalid, $"'{Conversion.Excerpt(subject)}' is not the name of a subject")
        : $"subjects/{Uri.EscapeDataString(subject)}";

    private static SchemaLookupException Refusal(int status, byte[] body)
    {
        RegistryAnswer? problem = null;
        try
        {
            problem = JsonSerializer.Deserialize(body, RegistryAnswerJson.Default.RegistryAnswer);
        }
        catch (JsonException)
        {
            // A proxy has answered.
        }

        var failure = (status, problem?.ErrorCode) switch
        {
            (401 or 403, _) => SchemaLookupFailure.Denied,
            (429, _) => SchemaLookupFailure.Throttled,
            (404, > 40400) => SchemaLookupFailure.NotFound,
            (422, 42201 or 42202) or (413, _) => SchemaLookupFailure.Invalid,
            (400 or 409 or 422, not null) => SchemaLookupFailure.Refused,
            _ => SchemaLookupFailure.Unavailable,
        };
        return new(failure, $"the schema registry answered {status}{(problem?.Message is { } message ? $": {message}" : "")}") { RegistryCode = problem?.ErrorCode ?? 0 };
    }

    private Task<RegistryAnswer> GetAsync(string path, CancellationToken cancel) => SendAsync(HttpMethod.Get, path, null, RegistryAnswerJson.Default.RegistryAnswer, cancel);

    private async Task<T> SendAsync<T>(HttpMethod method, string path, HttpContent? content, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        try
        {
            using var answer = await call(method, path, content, cancel).ConfigureAwait(false);
            await answer.Content.LoadIntoBufferAsync(Limits.MaxSchemaRequestBytes, cancel).ConfigureAwait(false);
            var body = await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false);
            return answer.IsSuccessStatusCode ? JsonSerializer.Deserialize(body, type) ?? throw NoRegistry() : throw Refusal((int)answer.StatusCode, body);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
        {
            throw new SchemaLookupException(SchemaLookupFailure.Unavailable, $"the schema registry is unreachable: {e.GetBaseException().Message}");
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new SchemaLookupException(SchemaLookupFailure.Unavailable, "the schema registry did not answer in time");
        }
        catch (JsonException)
        {
            throw NoRegistry();
        }
    }
}

/// <summary>The members of the registry's schemas, references and errors that a serializer needs.</summary>
internal sealed record RegistryAnswer
{
    public int? Id { get; init; }
    public string? Name { get; init; }
    public string? Subject { get; init; }
    public string? Context { get; init; }
    public int? Version { get; init; }
    public string? SchemaType { get; init; }
    public string? Schema { get; init; }
    public RegistryAnswer?[]? References { get; init; }
    public AnsweredRules? RuleSet { get; init; }

    [JsonPropertyName("error_code")]
    public int? ErrorCode { get; init; }
    public string? Message { get; init; }
}

internal sealed record AnsweredRules(AnsweredRule?[]? DomainRules, AnsweredRule?[]? EncodingRules)
{
    public bool Encrypts() => (DomainRules ?? []).Concat(EncodingRules ?? [])
        .Any(static rule => rule is { Type: "ENCRYPT" or "ENCRYPT_PAYLOAD", Mode: not "READ", Disabled: not true });
}

internal sealed record AnsweredRule(string? Type, string? Mode, bool? Disabled);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RegistryAnswer[]))]
internal sealed partial class RegistryAnswerJson : JsonSerializerContext;
