using System.Text.Encodings.Web;
using System.Text.Json;
using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.SignOn;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>Describes requests to the control API without their secrets, for the audit log and for the log of the process. Thread-safe.</summary>
internal sealed partial class RequestAudit(RegionHttpOptions options)
{
    // These are logged also if a request is refused before its route has parsed it.
    private static readonly string[] LoggedParameters = ["tenant", "topic", "topics", "cluster", "acceptLoss", "dryRun"];

    private readonly ILogger _log = options.Loggers.CreateLogger("audit");

    /// <summary>Serves a request. Its entry is stored before the answer is sent, so an operator never has a tenant's records before the log says so.</summary>
    public async Task RunAsync(HttpContext context, Caller caller, RequestDelegate next)
    {
        var (request, at) = (context.Request, options.Clock.Provider.GetUtcNow());
        var isNoted = false;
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
                var command = context.Features.Get<AuditedCommand>();
                string[] reason = caller.Reason is { } text ? [Describe("reason", text)] : [];
                string[] fields = [.. reason, .. Describe(request, command?.Parameters ?? []), .. command?.Fields() ?? []];
                var what = string.Join(' ', fields);
                Store(request, caller, fields, context.Response.StatusCode, caller.SeesAll);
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
        Store(context.Request, caller, [.. Describe(context.Request, [])], status, isOfFederation: false);

    /// <summary>Stores that a person has signed in or out, or has tried to.</summary>
    /// <param name="signIn">The id of the sign-in; null if it was refused.</param>
    public void NoteSignIn(HttpRequest request, ProvenIdentity person, string? signIn, int status)
    {
        var details = Describe("sub", person.Subject) + (signIn is null ? "" : $" {Describe("signIn", signIn)}");
        var caller = new Caller(new(person.OperatorName, OperatorRole.Viewer) { Tenants = [] }, isSignedIn: true);
        var at = options.Clock.Provider.GetUtcNow();
        Store(request, caller, [details], status, isOfFederation: false);
        LogChange(_log, at, caller.Operator.Name, request.Method, request.Path, details, status);
    }

    /// <summary>People can change their names, so their entries also have what identifies them.</summary>
    private static string[] SubjectOf(Caller caller) =>
        caller.SignedOn?.Identity is { } who && who.Subject != who.Name ? [Describe("sub", who.Subject)] : [];

    private static string Describe(string name, string text) => $"{name}=\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    private static IEnumerable<string> Describe(HttpRequest request, string[] parameters) => LoggedParameters.Union(parameters)
        .Where(name => request.Query.ContainsKey(name) && !request.RouteValues.ContainsKey(name))
        .Select(name => Describe(name, request.Query[name].ToString()));

    private static string[] ChangesOf(Caller caller, string? tenant) =>
        tenant is not null && caller.Changes.Contains(tenant) ? [Describe("changes", string.Join(", ", caller.Changes[tenant]))] : [];

    private void Store(HttpRequest request, Caller caller, string[] fields, int status, bool isOfFederation) => options.Audit?.Append(
        caller.Concerned.DefaultIfEmpty().Select(tenant => new AuditEntry(
            default, options.Region.Name, caller.Operator.Name, tenant, request.Method, request.Path.Value ?? "",
            AuditedCommand.Join([.. ChangesOf(caller, tenant), .. fields, .. SubjectOf(caller)], Limits.MaxAuditTextChars), status)),
        isOfFederation);

    [LoggerMessage(Level = LogLevel.Information, Message = "{At:u} {Operator}: {Method} {Path} {What} answered {Status}")]
    private static partial void LogChange(ILogger logger, DateTimeOffset at, string @operator, string method, PathString path, string what, int status);
}
