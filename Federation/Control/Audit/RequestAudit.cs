using System.Text.Encodings.Web;
using System.Text.Json;
using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.Tenancy;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>Describes requests to the control API without their secrets, for the audit log and for the log of the process. Thread-safe.</summary>
internal sealed partial class RequestAudit(RegionHttpOptions options)
{
    // Only these fields of a request body are logged. Others may be passwords.
    private static readonly string[] LoggedFields =
    [
        "tenant", "name", "topic", "home", "mirrors", "partitions", "from", "to", "region", "regions", "failover", "acceptLoss", "brokers", "without", "replicas",
        "application", "limits", "rules", "resourceType", "principal", "operation", "permission", "activeActive", "adopt", "bundle",
        "partition", "offset", "positions", "topics", "value", "deadLetterTopic", "earlier", "dryRun", "records", "seconds",
        "cluster", "clusters", "bootstrap", "securityProtocol", "username", "drain", "update", "superUsers", "allowEveryoneIfNoAclFound",
        "replace", "keepOld", "abortTransactions",
    ];

    // The same for the parameters of a request. They say which tenant's topic is deleted, and what happens to the topics of a deleted tenant.
    private static readonly string[] LoggedParameters = ["tenant", "topic", "topics", "cluster", "acceptLoss", "dryRun"];

    private readonly ILogger _log = options.Loggers.CreateLogger("audit");

    /// <summary>Serves a request. Its entry is stored before the answer is sent, so an operator never has a tenant's records before the log says so.</summary>
    public async Task RunAsync(HttpContext context, Caller caller, RequestDelegate next)
    {
        var (request, at) = (context.Request, options.Clock.Provider.GetUtcNow());
        var (body, isNoted) = (await DescribeAsync(request).ConfigureAwait(false), false);
        context.Response.OnStarting(NoteAsync);
        try
        {
            // Turns an endpoint's exception into its response first, so that the log gets the right status code.
            await Problems.CatchAsync(context, next).ConfigureAwait(false);
        }
        finally
        {
            await NoteAsync().ConfigureAwait(false);
        }

        Task NoteAsync()
        {
            if (!isNoted)
            {
                isNoted = true;
                var reason = caller.Reason is { } text ? Describe("reason", text) : "";
                var what = string.Join(' ', Describe(request.Query).Prepend(reason).Append(body).Where(static part => part.Length > 0));
                Store(request, caller, what, context.Response.StatusCode, caller.SeesAll);
                if (caller.IsSignedIn)
                {
                    LogChange(_log, at, caller.Operator.Name, request.Method, request.Path, what, context.Response.StatusCode);
                }
            }

            return Task.CompletedTask;
        }
    }

    /// <summary>Stores a change that the operator may not make.</summary>
    public void NoteRefused(HttpContext context, Caller caller, int status) =>
        Store(context.Request, caller, string.Join(' ', Describe(context.Request.Query)), status, isOfFederation: false);

    private static string Describe(string name, string text) => $"{name}=\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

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

        request.EnableBuffering(bufferThreshold: Limits.MaxControlEntryBytes);
        try
        {
            using var body = await JsonDocument.ParseAsync(request.Body, cancellationToken: request.HttpContext.RequestAborted).ConfigureAwait(false);
            return body.RootElement.ValueKind != JsonValueKind.Object ? ""
                : string.Join(' ', body.RootElement.EnumerateObject().SelectMany(Describe));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The endpoint reports the invalid body. InvalidOperationException: a text is not UTF-8.
            return "";
        }
        finally
        {
            request.Body.Position = 0;
        }
    }

    private void Store(HttpRequest request, Caller caller, string what, int status, bool isOfFederation) => options.Audit?.Append(
        caller.Concerned.DefaultIfEmpty().Select(tenant => new AuditEntry(
            default, options.Region.Name, caller.Operator.Name, tenant, request.Method, request.Path.Value ?? "",
            tenant is not null && caller.Changes.Contains(tenant) ? $"{Describe("changes", string.Join(", ", caller.Changes[tenant]))} {what}".TrimEnd() : what, status)),
        isOfFederation);

    [LoggerMessage(Level = LogLevel.Information, Message = "{At:u} {Operator}: {Method} {Path} {What} answered {Status}")]
    private static partial void LogChange(ILogger logger, DateTimeOffset at, string @operator, string method, PathString path, string what, int status);
}
