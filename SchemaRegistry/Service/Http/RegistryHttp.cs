using System.Globalization;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Api;
using SchemaRegistry.Service.Grants;
using SchemaRegistry.Service.Importing;
using SchemaRegistry.Service.Keys;
using SchemaRegistry.Service.Linking;
using SchemaRegistry.Service.State;
using SchemaRegistry.Service.Tenants;

namespace SchemaRegistry.Service.Http;

/// <summary>Answers HTTP requests: finds the tenant, the endpoint and the caller's rights, and turns what is thrown into errors of the API.</summary>
internal sealed class RegistryHttp(ITenantDirectory directory, ITenantRegistries registries, RegistryMetrics metrics, ILogger logger)
{
    /// <summary>Answer: the offset of a write in the tenant's log. Request: answer only once this offset is known here (read your writes).</summary>
    public const string OffsetHeader = "Federation-Schema-Offset";

    /// <summary>Request: see <see cref="TenantAnswer.Client"/>.</summary>
    public const string ClientHeader = "Federation-Client";

    /// <summary>The one encoding of requests' bodies that is read, as by Confluent's registry.</summary>
    public const string BodyEncoding = "gzip";

    /// <inheritdoc cref="RegistryOptions.OldRegistryOf"/>
    public required Func<string, OldRegistry?> OldRegistryOf { get; init; }

    /// <inheritdoc cref="RegistryOptions.HomeOf"/>
    public required Func<string, WriteHome> HomeOf { get; init; }

    /// <inheritdoc cref="RegistryOptions.UntilMirrored"/>
    public required Func<string, long, CancellationToken, Task> UntilMirrored { get; init; }

    /// <inheritdoc cref="RegistryOptions.SharedTopicOf"/>
    public required Func<string, string, SharedTopic?> SharedTopicOf { get; init; }

    /// <summary>Answers with the status 403.</summary>
    public static Task ForbidAsync(HttpResponse response, string why) => WriteAsync(response, Answer.Of(new RegistryError(StatusCodes.Status403Forbidden, why)), MediaTypes.Default);

    public async Task HandleAsync(HttpContext http)
    {
        Answer answer;
        var mediaType = MediaTypes.ToWrite(http.Request.Headers.Accept);
        try
        {
            answer = mediaType is null ? Answer.Of(HttpErrors.NotAcceptable) : await AnswerAsync(http);
        }
        catch (RegistryException refused)
        {
            answer = Answer.Of(refused.Error);
        }
        catch (BadHttpRequestException bad)
        {
            answer = Answer.Of(new RegistryError(bad.StatusCode, bad.Message));
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            return;
        }
        catch (Exception failure)
        {
            HttpLog.Failed(logger, http.Request.Method, failure);
            answer = Answer.Of(HttpErrors.Internal);
        }

        metrics.Answered(answer.Status);
        await WriteAsync(http.Response, answer, mediaType ?? MediaTypes.Default);
    }

    private async ValueTask<Answer> AnswerAsync(HttpContext http)
    {
        var rawTarget = http.Features.Get<IHttpRequestFeature>()!.RawTarget;
        if (RequestPath.Parse(rawTarget) is not { } path)
        {
            return Answer.Of(HttpErrors.NotFound);
        }

        var headers = http.Request.Headers;
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method) && Kernel.WebOrigin.IsForeign(headers["Sec-Fetch-Site"], headers.Origin, http.Request.Host.Value))
        {
            return Answer.Of(new RegistryError(StatusCodes.Status403Forbidden, "A web page of another origin cannot change schemas"));
        }

        if (path is { Tenant: { } imported, Segments: [OldLogCalls.Path] }
            && OldRegistryOf(imported)?.Admits(headers.Authorization) == true)
        {
            return await OldLogCalls.AnswerAsync(http, registries.Of(imported));
        }

        var tenant = directory.Find(new TenantQuestion(http.Request.Host.Host, path.Tenant, headers.Authorization)
        {
            Peer = http.Connection.RemoteIpAddress, Client = headers[ClientHeader],
        });
        headers[ClientHeader] = tenant.Client;
        if (tenant.Status != StatusCodes.Status200OK)
        {
            return Refuse(http, tenant.Status);
        }

        var (route, values) = FindRoute(http, path.Segments);
        if (http.Request.ContentLength is not (null or 0) && !MediaTypes.IsRead(http.Request.ContentType))
        {
            return Answer.Of(HttpErrors.UnsupportedMediaType);
        }

        // The header of an encoding that the host reads is gone by now.
        if (headers.ContentEncoding is [{ Length: > 0 } encoding, ..] && !encoding.Equals("identity", StringComparison.OrdinalIgnoreCase)
            && http.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true)
        {
            http.Response.Headers.AcceptEncoding = BodyEncoding;
            return Answer.Of(HttpErrors.UnsupportedEncoding(headers.ContentEncoding.ToString()));
        }

        var shared = SharedRequest.Of(http, path, route, values, alias => SharedTopicOf(tenant.Tenant, alias));
        if (shared is not null)
        {
            // From here on, it is a request to the owner's registry. If that has to ask its home, it does so for the reader.
            shared.Check(route, tenant.Rights);
            headers.Authorization = shared.Topic.Authorization;
            headers.Remove(OffsetHeader);
            headers.Remove(OwnRegistryProbe.Header);
            rawTarget = path.Tenant is null ? $"/tenants/{tenant.Tenant}{rawTarget}" : rawTarget;
            (tenant, path) = (tenant with { Tenant = shared.Topic.Owner, Rights = OpenRights.All }, path with { Context = null });
        }

        if (shared is { Topic.IsHere: false } && HomeOf(tenant.Tenant).IsHere)
        {
            // The owner has no schemas yet. An open registry would get a mirror of them, in a region that does not have the topic.
            return Answer.Of(RegistryError.SubjectNotFound(shared.Prefix));
        }

        if (HomeOf(tenant.Tenant) is var remote && (remote.ServesReads || shared is { Topic.IsHere: false }))
        {
            // The home checks the client's rights.
            return await registries.To(remote.Registry ?? throw new RegistryException(RegistryError.NoLeader())).PassAsync(http, rawTarget);
        }

        var opened = registries.Of(tenant.Tenant);
        await ReadyAsync(http, opened.Registry, WantedOffset(headers[OffsetHeader]));
        if (route.IsWrite)
        {
            // The old registry may have just got the same schema, or one that this one has to be compatible with.
            await opened.OldLog.CatchUpAsync(http.RequestAborted);
        }

        var call = new Call(http, opened, tenant.Rights, path, values, shared)
        {
            SharedViewOf = alias => ViewAsync(http, SharedTopicOf(tenant.Tenant, alias)),
        };
        var subject = route.Subject >= 0 ? call.Subject(route.Subject) : new SubjectName(call.Context, "");
        call.Demand(route.ChecksRights ? RegistryOperation.Any : route.OperationOn(subject), subject);
        if (route.FollowsAliases)
        {
            call.Demand(route.Operation, call.ResolvedSubject(route.Subject));
        }

        // With this header, an exporter asks whether its target is its own registry. Regions that share a log have the same registry, so the one that writes is asked too.
        if (headers[OwnRegistryProbe.Header] is [{ } word] && !opened.Exporters.IsOwnProbe(word) && opened.Home is { IsHere: false, Registry: { } writer })
        {
            return await registries.To(writer).SendAsync(call, rawTarget);
        }

        if (route.IsForwarded && registries.Forward is { } other && call.Image.OwnMode(SubjectName.Global) == RegistryMode.Forward)
        {
            return await other.SendAsync(call, path.Tenant is null ? rawTarget : RequestPath.WithoutTenant(rawTarget));
        }

        if (route.CreatesDek && await KeyRotation.IsRequestedAsync(call))
        {
            return await KeyRotation.AnswerAsync(call, () => AnswerOrForwardAsync(route, call, opened, rawTarget));
        }

        return await AnswerOrForwardAsync(route, call, opened, rawTarget);
    }

    private async ValueTask<Answer> AnswerOrForwardAsync(Route route, Call call, Tenant opened, string rawTarget)
    {
        if (route.IsWrite && opened.Home is { IsHere: false } home)
        {
            var answer = route.Unchanged is { } unchanged && await unchanged(call) is { } known ? known
                : home.Registry is { } primary ? await registries.To(primary).SendAsync(call, rawTarget)
                : throw new RegistryException(RegistryError.NoLeader());

            // This region has accepted the credential, so a 401 from the region that writes does not mean that the credential is wrong.
            return answer.Status == StatusCodes.Status401Unauthorized && home.WhyRefused is { } why ? throw new RegistryException(RegistryError.NoLeader(why)) : answer;
        }

        var own = await AnswerHereAsync(route, call, opened, rawTarget);
        if (route.ShowsNewIds)
        {
            // A producer writes records with an id as soon as it knows it, and they can reach another region before the schema.
            await UntilMirrored(opened.Registry.Tenant, opened.Registry.Applied - 1, call.Http.RequestAborted);
        }

        return own;
    }

    /// <summary>Answers from this region's log, but asks the home for schemas and keys that may not have arrived yet.</summary>
    private async ValueTask<Answer> AnswerHereAsync(Route route, Call call, Tenant opened, string rawTarget)
    {
        if (route is { IsAboutKeys: true, IsWrite: false })
        {
            return await (opened.Home is { IsHere: false, Registry: var home }
                ? KeyReads.InMirrorAsync(route, call, home is null ? null : registries.To(home), rawTarget)
                : LookUpAsync(route, call, opened));
        }

        try
        {
            return await (route.IsLookupOfRecords ? LookUpAsync(route, call, opened) : route.Endpoint(call));
        }
        catch (RegistryException unknown) when (route.IsLookupOfRecords && unknown.Error.Status == StatusCodes.Status404NotFound && opened.Home is { IsHere: false, Registry: { } source })
        {
            // Topics are mirrored independently, so a record can arrive in this region before its schema. Consumers do not retry after 404.
            return await registries.To(source).FindAsync(call, rawTarget) ?? Answer.Of(unknown.Error);
        }
    }

    private async Task<RegistryImage?> ViewAsync(HttpContext http, SharedTopic? topic)
    {
        if (topic is not { IsHere: true })
        {
            return null;
        }

        var owner = registries.Of(topic.Owner).Registry;
        await ReadyAsync(http, owner, wanted: -1);
        return topic.ViewOf(owner);
    }

    /// <summary>A record can arrive before its schema was copied from the tenant's old registry.</summary>
    private static async ValueTask<Answer> LookUpAsync(Route route, Call call, Tenant tenant)
    {
        try
        {
            return await route.Endpoint(call);
        }
        catch (RegistryException unknown) when (unknown.Error.Status == StatusCodes.Status404NotFound && tenant.OldLog.Exists)
        {
            await tenant.OldLog.CatchUpAsync(call.Http.RequestAborted);
            return await route.Endpoint(call.WithPresentImage());
        }
    }

    private static Answer Refuse(HttpContext http, int status)
    {
        if (status == StatusCodes.Status401Unauthorized)
        {
            http.Response.Headers.WWWAuthenticate = "Basic realm=\"SchemaRegistry\"";
            return Answer.Of(HttpErrors.Unauthorized);
        }

        return Answer.Of(HttpErrors.NotFound);
    }

    /// <summary>The endpoint of a request. Throws <see cref="RegistryException"/> 404 and 405, this one with what the path does take in Allow.</summary>
    private static (Route Route, string[] Values) FindRoute(HttpContext http, string[] segments)
    {
        var method = http.Request.Method;
        foreach (var route in Routes.OfLength(segments.Length))
        {
            if ((route.Method == method || route.Method == "GET" && method == "HEAD") && route.Match(segments) is { } values)
            {
                return (route, values);
            }
        }

        var allowed = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var route in Routes.OfLength(segments.Length))
        {
            if (route.Match(segments) is not null)
            {
                allowed.UnionWith(route.Method == "GET" ? ["GET", "HEAD"] : [route.Method]);
            }
        }

        if (allowed.Count == 0)
        {
            throw new RegistryException(HttpErrors.NotFound);
        }

        http.Response.Headers.Allow = string.Join(", ", allowed);
        throw new RegistryException(HttpErrors.MethodNotAllowed);
    }

    /// <summary>
    /// The offset that a request waits for; -1 for none. Throws <see cref="RegistryException"/> 400: who asks for an offset and gets an older state
    /// would take it for the one asked for.
    /// </summary>
    private static long WantedOffset(string? offset) => offset is null ? -1
        : long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var wanted) ? wanted
        : throw new RegistryException(HttpErrors.BadRequest($"The header {OffsetHeader} is no offset: a number is expected, 0 or higher"));

    /// <summary>Waits until the state is one that may be answered from. Throws <see cref="RegistryException"/> 500 and 503.</summary>
    private static async ValueTask ReadyAsync(HttpContext http, TenantRegistry registry, long wanted)
    {
        var atMost = TimeSpan.FromMilliseconds(Limits.MaxSchemaOffsetWaitMs);
        if (!registry.CaughtUp.IsCompletedSuccessfully)
        {
            try
            {
                await registry.CaughtUp.WaitAsync(atMost, http.RequestAborted);
            }
            catch (TimeoutException)
            {
                throw new RegistryException(RegistryError.StoreFailed("Error while retrieving schema: the store is not ready"));
            }
        }

        if (wanted >= 0 && registry.Applied <= wanted && !await registry.WaitForAsync(wanted, atMost, http.RequestAborted))
        {
            throw new RegistryException(HttpErrors.OffsetNotReached);
        }
    }

    private static async Task WriteAsync(HttpResponse response, Answer answer, string mediaType)
    {
        response.StatusCode = answer.Status;
        if (answer.Offset >= 0)
        {
            response.Headers[OffsetHeader] = answer.Offset.ToString(CultureInfo.InvariantCulture);
        }

        if (answer.Body.IsEmpty)
        {
            return;
        }

        response.ContentType = mediaType;
        response.ContentLength = answer.Body.Length;
        if (!HttpMethods.IsHead(response.HttpContext.Request.Method))
        {
            await response.BodyWriter.WriteAsync(answer.Body);
        }
    }
}
