using System.Text.Json;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Http;

/// <summary>
/// Allows only operators to use the control API, and logs each change with its operator and time. Health and metrics need no token, because the programs that
/// read them have none. It must run after the router.
/// </summary>
internal sealed partial class OperatorCheck(Operators operators, ReadOnlyMemory<byte> secret, Clock clock, ILogger log)
{
    private const string Scheme = "Bearer ";

    // Only these fields of a request body are logged. Others may be passwords.
    private static readonly string[] LoggedFields =
    [
        "tenant", "name", "topic", "home", "mirrors", "partitions", "from", "to", "region", "regions", "failover", "acceptLoss", "brokers", "without", "replicas",
        "application", "limits", "rules", "resourceType", "principal", "operation", "permission", "activeActive", "adopt",
        "partition", "offset", "positions", "topics", "value", "deadLetterTopic", "earlier", "dryRun", "records", "seconds",
    ];

    // The same for the parameters of a request. They say which tenant's topic is deleted, and what happens to the topics of a deleted tenant.
    private static readonly string[] LoggedParameters = ["tenant", "topic", "topics"];

    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (NeedsNoToken(context))
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        var header = context.Request.Headers.Authorization.ToString();
        var caller = header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? operators.Find(header[Scheme.Length..].Trim())
            : CertificatePass.Read(secret.Span, header) is { } fingerprint ? operators.FindCertificate(fingerprint) : null;
        if (caller is null)
        {
            context.Response.Headers.WWWAuthenticate = "Bearer";
            await Problems.WriteAsync(context, StatusCodes.Status401Unauthorized, header.Length == 0
                ? "the control API requires an operator's token: set FED_TOKEN, or FED_TOKEN_FILE to a file that has it. "
                    + "An operator's certificate works only at the region's address with TLS, `http.listeners.https`, if `client-authority` is set there"
                : header.StartsWith(CertificatePass.Scheme, StringComparison.Ordinal) ? "no operator has this certificate"
                : "no operator has this token").ConfigureAwait(false);
            return;
        }

        if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        if (caller.Role != OperatorRole.Admin)
        {
            await Problems.WriteAsync(context, StatusCodes.Status403Forbidden, $"{caller.Name} is a viewer; changes require the role admin").ConfigureAwait(false);
            return;
        }

        var body = await DescribeAsync(context.Request).ConfigureAwait(false);
        var what = string.Join(' ', Describe(context.Request.Query).Append(body).Where(static part => part.Length > 0));
        var at = clock.Provider.GetUtcNow();
        try
        {
            // Turns an endpoint's exception into its response first, so that the log gets the right status code.
            await Problems.CatchAsync(context, next).ConfigureAwait(false);
        }
        finally
        {
            LogChange(log, at, caller.Name, context.Request.Method, context.Request.Path, what, context.Response.StatusCode);
        }
    }

    /// <summary>Every endpoint except health and metrics needs a token, however its path is written. Outside the API, a path without an endpoint is simply not found.</summary>
    private static bool NeedsNoToken(HttpContext context)
    {
        return IsBelow("/health") || IsBelow("/metrics") || (context.GetEndpoint() is null && !IsBelow("/v1"));

        // The router ignores case, too.
        bool IsBelow(string prefix) => context.Request.Path.StartsWithSegments(prefix, StringComparison.OrdinalIgnoreCase);
    }

    private static IEnumerable<string> Describe(IQueryCollection parameters) =>
        LoggedParameters.Where(parameters.ContainsKey).Select(name => $"{name}=\"{JsonEncodedText.Encode(parameters[name].ToString())}\"");

    /// <summary>Of a topic's settings, only the known ones are logged. The endpoints ignore the case of a field's name.</summary>
    private static IEnumerable<string> Describe(JsonProperty field) =>
        (field.Name.Equals("configs", StringComparison.OrdinalIgnoreCase) && field.Value.ValueKind == JsonValueKind.Object
            ? field.Value.EnumerateObject().Where(static setting => SettingNames.OfTopics.Contains(setting.Name))
            : LoggedFields.Contains(field.Name, StringComparer.OrdinalIgnoreCase) ? [field] : [])
        .Select(static logged => $"{logged.Name}={logged.Value.GetRawText()}");

    private static async Task<string> DescribeAsync(HttpRequest request)
    {
        if (request.ContentLength is 0 || !request.HasJsonContentType())
        {
            return "";
        }

        request.EnableBuffering();
        try
        {
            using var body = await JsonDocument.ParseAsync(request.Body, cancellationToken: request.HttpContext.RequestAborted).ConfigureAwait(false);
            return body.RootElement.ValueKind != JsonValueKind.Object ? ""
                : string.Join(' ', body.RootElement.EnumerateObject().SelectMany(Describe));
        }
        catch (JsonException)
        {
            // The endpoint reports the invalid body.
            return "";
        }
        finally
        {
            request.Body.Position = 0;
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "{At:u} {Operator}: {Method} {Path} {What} answered {Status}")]
    private static partial void LogChange(ILogger logger, DateTimeOffset at, string @operator, string method, PathString path, string what, int status);
}
