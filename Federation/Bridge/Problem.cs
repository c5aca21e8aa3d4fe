using Grpc.Core;

namespace Federation.Bridge;

/// <summary>A kind of error, as HTTP and gRPC report it. docs/reference/records-api.md lists them.</summary>
/// <param name="Reason">The word for programs.</param>
/// <param name="Code">The error code of Confluent's REST Proxy. Its first three digits are the HTTP status.</param>
internal sealed record ProblemKind(string Reason, int Code, StatusCode Grpc)
{
    public static readonly ProblemKind Invalid = new("invalid", 400, StatusCode.InvalidArgument);
    public static readonly ProblemKind InvalidCursor = new("invalid_cursor", 400, StatusCode.InvalidArgument);
    public static readonly ProblemKind Refused = new("refused", 40002, StatusCode.FailedPrecondition);
    public static readonly ProblemKind Unauthenticated = new("unauthenticated", 40101, StatusCode.Unauthenticated);
    public static readonly ProblemKind Forbidden = new("forbidden", 40301, StatusCode.PermissionDenied);
    public static readonly ProblemKind NotFound = new("not_found", 404, StatusCode.NotFound);
    public static readonly ProblemKind UnknownPartition = new("unknown_partition", 40402, StatusCode.NotFound);
    public static readonly ProblemKind UnknownTopic = new("unknown_topic", 40403, StatusCode.NotFound);
    public static readonly ProblemKind TopicRecreated = new("topic_recreated", 409, StatusCode.FailedPrecondition);
    public static readonly ProblemKind Truncated = new("truncated", 409, StatusCode.OutOfRange);
    public static readonly ProblemKind RecordsDeleted = new("records_deleted", 410, StatusCode.OutOfRange);
    public static readonly ProblemKind TooLarge = new("too_large", 413, StatusCode.InvalidArgument);
    public static readonly ProblemKind KeyReused = new("key_reused", 422, StatusCode.AlreadyExists);
    public static readonly ProblemKind Unreadable = new("unreadable", 422, StatusCode.DataLoss);
    public static readonly ProblemKind Throttled = new("throttled", 429, StatusCode.ResourceExhausted);
    public static readonly ProblemKind Failed = new("failed", 500, StatusCode.Internal);
    public static readonly ProblemKind NotImplemented = new("not_implemented", 501, StatusCode.Unimplemented);
    public static readonly ProblemKind Unavailable = new("unavailable", 503, StatusCode.Unavailable);

    public Problem Because(string message) => new(this, message);

    /// <param name="code">A more exact code than that of the kind.</param>
    public ProblemException Error(string message, int? code = null) => new(Because(message) with { Code = code ?? Code });
}

/// <summary>Why a request, or one of its records, has failed. Immutable.</summary>
internal sealed record Problem(ProblemKind Kind, string Message)
{
    private const int ExcerptChars = 100;

    /// <inheritdoc cref="ProblemKind.Code"/>
    public int Code { get; init; } = Kind.Code;

    public int HttpStatus => Code < 1000 ? Code : Code / 100;

    /// <summary>Whether the same request can succeed later.</summary>
    public bool IsRetriable => Kind == ProblemKind.Unavailable || Kind == ProblemKind.Throttled;

    /// <summary>Whether a record may be stored in spite of the error.</summary>
    public bool MayBeWritten { get; init; }

    /// <summary>How long a client should wait before it repeats the request.</summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>For a reader that cannot continue: the nearest position at which it can. Null for other problems.</summary>
    public string? Cursor { get; init; }

    /// <summary>The beginning of a client's text, in quotes and without control characters, for a message.</summary>
    public static string Quote(string text) =>
        $"'{string.Concat(text.Take(ExcerptChars).Select(static c => char.IsControl(c) || char.IsSurrogate(c) ? '?' : c))}{(text.Length > ExcerptChars ? "…" : "")}'";

    /// <summary>The same problem, with its position in the request.</summary>
    public Problem At(string position) => this with { Message = $"{position}: {Message}" };
}

/// <summary>Ends a request with a problem.</summary>
internal sealed class ProblemException(Problem problem) : Exception(problem.Message)
{
    public Problem Problem => problem;

    /// <inheritdoc cref="Problem.At"/>
    public ProblemException At(string position) => new(problem.At(position));
}
