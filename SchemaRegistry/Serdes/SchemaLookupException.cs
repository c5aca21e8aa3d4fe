namespace SchemaRegistry.Serdes;

/// <summary>Why a schema is not available.</summary>
public enum SchemaLookupFailure
{
    /// <summary>The registry has no such id, subject or version.</summary>
    NotFound,

    /// <summary>The text is no schema, or one that cannot be used for records.</summary>
    Invalid,

    /// <summary>The registry does not register it: it is incompatible, or the subject is read-only.</summary>
    Refused,

    /// <summary>The credential is missing, wrong or not permitted.</summary>
    Denied,

    /// <summary>The tenant has reached its quota of requests.</summary>
    Throttled,

    /// <summary>The registry cannot be reached, or has failed. A later attempt can succeed.</summary>
    Unavailable,
}

/// <summary>A schema cannot be found, registered or parsed.</summary>
public sealed class SchemaLookupException(SchemaLookupFailure failure, string message) : Exception(message)
{
    public SchemaLookupFailure Failure { get; } = failure;

    /// <summary>The registry's error_code; 0 if the error is not from a registry.</summary>
    public int RegistryCode { get; init; }

    internal static SchemaLookupException Invalid(string reason) => new(SchemaLookupFailure.Invalid, $"the schema cannot be used: {reason}");
}
