using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Protocol.Contracts.Control;

/// <summary>A request to the control API, with the type of its answer. `fed` and the console each have their own way to send it.</summary>
/// <param name="Path">Escaped.</param>
internal sealed record ControlCall<T>(HttpMethod Method, string Path, JsonTypeInfo<T> Answer)
{
    /// <summary>JSON; null if the request has no body.</summary>
    public byte[]? Body { get; private init; }

    /// <summary>Whether the request would mean something else in another region.</summary>
    public bool IsRegional { get; private init; }

    /// <summary>The path with the parameters.</summary>
    public string Target => Path + Query;

    /// <summary>Why the request must not be sent; null if it may.</summary>
    public string? Problem => ControlCall.ProblemOf(Path);

    private string Query { get; init; } = "";

    /// <summary>Adds a parameter unless it is null. An empty one is sent, so that an unset variable does not mean "all".</summary>
    public ControlCall<T> With(string name, string? value) =>
        value is null ? this : this with { Query = $"{Query}{(Query.Length == 0 ? '?' : '&')}{name}={Uri.EscapeDataString(value)}" };

    public ControlCall<T> With(string name, bool isSet) => With(name, isSet ? "true" : null);

    public ControlCall<T> With(string name, long? value) => With(name, value?.ToString(CultureInfo.InvariantCulture));

    public ControlCall<T> With(string name, IEnumerable<string>? values) =>
        (values ?? []).Aggregate(this, (call, value) => call.With(name, value));

    public ControlCall<T> Regional(bool isRegional = true) => this with { IsRegional = isRegional };

    public ControlCall<T> WithBody<TBody>(TBody body, JsonTypeInfo<TBody> type) =>
        this with { Body = JsonSerializer.SerializeToUtf8Bytes(body, type) };
}

/// <summary>Begins requests. The names in a path are escaped, so that none can change which route it means.</summary>
internal static class ControlCall
{
    public static ControlCall<T> Get<T>(FormattableString path, JsonTypeInfo<T> answer) => new(HttpMethod.Get, Escape(path), answer);

    public static ControlCall<T> Post<T>(FormattableString path, JsonTypeInfo<T> answer) => new(HttpMethod.Post, Escape(path), answer);

    public static ControlCall<T> Patch<T>(FormattableString path, JsonTypeInfo<T> answer) => new(HttpMethod.Patch, Escape(path), answer);

    public static ControlCall<T> Delete<T>(FormattableString path, JsonTypeInfo<T> answer) => new(HttpMethod.Delete, Escape(path), answer);

    /// <summary>Servers remove some segments of a path. A request for the credential ".." would then be one for its tenant.</summary>
    public static string? ProblemOf(string path) =>
        path.Split('/').Skip(1).FirstOrDefault(static s => s is "" or "." or ".." || s.Contains("%00", StringComparison.Ordinal)) switch
        {
            null => null,
            "" => "a name is missing",
            var wrong => $"the HTTP API cannot take the name '{wrong}'",
        };

    private static string Escape(FormattableString path)
    {
        object[] names = [.. path.GetArguments().Select(static name => Uri.EscapeDataString(FormattableString.Invariant($"{name}")))];
        return string.Format(CultureInfo.InvariantCulture, path.Format, names);
    }
}
