using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Federation.Bridge.Http;

/// <summary>One HTTP request. Members throw <see cref="ProblemException"/> for what is wrong with it.</summary>
/// <param name="answerType">The media type of its answer.</param>
internal sealed class HttpCall(HttpContext context, BridgeServices services, string answerType)
{
    public const string IdempotencyHeader = "Idempotency-Key";

    public HttpContext Context => context;

    public BridgeServices Services => services;

    public Session Session { get; set; } = null!;

    public CancellationToken Aborted => context.RequestAborted;

    public string AnswerType => answerType;

    /// <summary>When the request's ticket expires, in milliseconds since the Unix epoch; null if it has none.</summary>
    public long? ExpiresMs { get; set; }

    /// <summary>The problem that the answer reports, for metrics.</summary>
    public Problem? Problem { get; set; }

    /// <summary>Whether a part of the answer is written, so that no other one can take its place.</summary>
    public bool HasBegun { get; private set; }

    public ConversionWork Conversions => field ??= new(services.Options);

    public string Topic => Path("topic")!;

    /// <summary>The partition in the path; null if the route has none.</summary>
    public int? Partition => Path("partition") is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var partition) ? partition
        : throw ProblemKind.UnknownPartition.Error($"{Problem.Quote(text)} is not the number of a partition");

    /// <summary>Null if the request has none. The IETF's draft puts it in quotes, and most clients do not.</summary>
    public string? IdempotencyKey => Header(IdempotencyHeader) switch
    {
        ['"', .. var quoted, '"'] => quoted,
        var key => key,
    };

    public string? Path(string name) => (string?)context.Request.RouteValues[name];

    public string? Header(string name) => context.Request.Headers[name] switch
    {
        [] => null,
        [var value] => value,
        _ => throw ProblemKind.Invalid.Error($"the request has the header {name} twice"),
    };

    public string? Query(string name) => !context.Request.QueryString.HasValue ? null : context.Request.Query[name] switch
    {
        [] => null,
        [var value] => value,
        _ => throw ProblemKind.Invalid.Error($"the query has {name} twice"),
    };

    /// <summary>The bytes of a parameter, which need not be UTF-8; null if it is missing.</summary>
    public byte[]? QueryBytes(string name)
    {
        foreach (var pair in new QueryStringEnumerable(Query(name) is null ? null : context.Request.QueryString.Value))
        {
            if (pair.DecodeName().Span.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                var encoded = Encoding.UTF8.GetBytes(pair.EncodedValue.ToString());
                return WebUtility.UrlDecodeToBytes(encoded, 0, encoded.Length);
            }
        }

        return null;
    }

    /// <summary>Refuses a parameter that the route would ignore: the request would do something else than its client thinks.</summary>
    public void CheckQuery(IReadOnlyList<RouteParameter> parameters)
    {
        if (!context.Request.QueryString.HasValue)
        {
            return;
        }

        var known = parameters.Where(static parameter => !parameter.IsHeader).Select(static parameter => parameter.Name).ToList();
        if (context.Request.Query.Keys.FirstOrDefault(name => !known.Contains(name, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw unknown.Equals(ReadQuery.Ticket, StringComparison.OrdinalIgnoreCase)
                ? ProblemKind.Forbidden.Error("a ticket only reads records; this request needs a credential")
                : ProblemKind.Invalid.Error($"the parameter {Problem.Quote(unknown)} is not known; {(known.Count > 0 ? $"possible are {string.Join(", ", known)}" : "this route has none")}");
        }
    }

    /// <summary>A whole number in the query; null if it is missing.</summary>
    public long? Number(string name, long min, long max) => Query(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max ? number
        : throw ProblemKind.Invalid.Error($"{name} is {Problem.Quote(text)}; write a whole number from {min} to {max}");

    /// <summary>One of some words in the query; null if it is missing.</summary>
    public string? Word(string name, params string[] words) => Query(name) is not { } text ? null
        : words.Contains(text) ? text
        : throw ProblemKind.Invalid.Error($"{name} is {Problem.Quote(text)}; write {string.Join(" or ", words)}");

    /// <inheritdoc cref="JsonBody.ParseAsync"/>
    public ValueTask<JsonBody> ParseAsync(ReadOnlyMemory<byte> body, int recordDepth) =>
        JsonBody.ParseAsync(body, recordDepth, Session.NewAllowance(), Session.Share.Memory.Headroom, Aborted);

    /// <summary>Waits for one of the tenant's <see cref="TenantShare.ConversionTurns"/>, if the records have schemas.</summary>
    public async ValueTask<ConversionTurn> TakeTurnAsync(bool hasSchemas)
    {
        var turns = hasSchemas ? Session.Share.ConversionTurns : null;
        await (turns?.WaitAsync(Aborted) ?? Task.CompletedTask).ConfigureAwait(false);
        return new(turns);
    }

    /// <summary>Sends what is written of a page. With a schema, that can be far more than the page has reserved.</summary>
    public ValueTask FlushAsync(Reading.Page page)
    {
        var body = context.Response.BodyWriter;
        return body.CanGetUnflushedBytes && page.Memory?.TryGrow(body.UnflushedBytes) == false
            ? throw new ConnectionAbortedException(Allowance.NoMemory.Message)
            : FlushAsync();
    }

    /// <summary>Adds the <see cref="KeyWarning"/> if it applies. Call it when the gateway has shown the topic to the caller.</summary>
    public void WarnAboutKey()
    {
        if (KeyWarning.Applies(services.Options, Session.Tenant, Topic, IdempotencyKey))
        {
            context.Response.Headers[KeyWarning.Header] = KeyWarning.Text;
        }
    }

    /// <summary>Begins the answer. Flush the writer before <see cref="FlushAsync"/>, and dispose it.</summary>
    /// <param name="failure">The problem that gives the status; null for success.</param>
    public Utf8JsonWriter Begin(Problem? failure = null, string? mediaType = null)
    {
        if (failure is not null)
        {
            Answers.SetStatus(context.Response, Problem = failure);
        }

        context.Response.ContentType = mediaType ?? answerType;
        HasBegun = true;
        return new(context.Response.BodyWriter, Answers.Style);
    }

    /// <summary>Sends what is written. Aborts the request, and throws <see cref="OperationCanceledException"/>, if the client does not read it in time.</summary>
    public async ValueTask FlushAsync()
    {
        var flush = context.Response.BodyWriter.FlushAsync(Aborted);
        using var late = flush.IsCompleted ? null : new SendLimit(context, services.Options);
        if ((await flush.ConfigureAwait(false)).IsCompleted)
        {
            throw new ConnectionAbortedException();
        }
    }

    public Task AnswerAsync<T>(T answer, JsonTypeInfo<T> type)
    {
        using (var json = Begin())
        {
            JsonSerializer.Serialize(json, answer, type);
        }

        return EndAsync();
    }

    /// <summary>Ends an answer with a line break, for terminals.</summary>
    public Task EndAsync()
    {
        Answers.EndLine(context.Response);
        return FlushAsync().AsTask();
    }
}
