namespace Federation.WebConsole.Api;

/// <summary>An API has refused a request or has not answered, or the user's input is invalid. The console shows the message to the user.</summary>
/// <param name="status">The HTTP status.</param>
public sealed class ApiException(int status, string message) : Exception(message)
{
    public int Status => status;

    /// <summary>The tenant whose records the user gets after giving a reason; null for all other errors.</summary>
    public string? NeedsReasonFor { get; init; }

    /// <summary>The error for input that the console itself refuses.</summary>
    public static ApiException Invalid(string message) => new(400, message);
}
