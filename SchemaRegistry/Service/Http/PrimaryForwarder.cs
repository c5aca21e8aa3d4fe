using System.Globalization;
using System.Net.Sockets;
using System.Net;
using Kernel;
using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Linking;

namespace SchemaRegistry.Service.Http;

/// <summary>
/// Forwards writes to the registry of the region that writes, and waits until this region has read them from the log, so that clients can read their own writes here.
/// Requests to register a schema that already exists are answered without it.
/// </summary>
/// <param name="isSameLog">
/// Another region's registry over the same log: its offsets are this log's, and tenants may be told apart by the host's name. Otherwise it is
/// another registry with a name of its own, whose offsets mean nothing here.
/// </param>
internal sealed class PrimaryForwarder(Uri primary, HttpClient client, bool isSameLog = true)
{
    /// <summary>Set on forwarded requests: a request that comes back is a mistake of configuration and would go round for ever.</summary>
    private const string ForwardedHeader = "Federation-Forwarded";

    private const string FailedText = "Error while forwarding register schema request to the leader";

    /// <summary>Short, because a region that is cut off from the home still has to answer requests for unknown ids.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);
    private static readonly UriCreationOptions AsWritten = new() { DangerousDisablePathAndQueryCanonicalization = true };
    private static readonly string[] Passed =
        ["Accept", "Confluent-Accept-Unknown-Properties", "Authorization", "X-Request-ID", "Confluent-Schema-Exporter-Name", OwnRegistryProbe.Header];

    /// <summary>
    /// Headers about the tenant's quota, copied from the answer of the region that writes. The first one tells this region's HTTP front door that the request has been
    /// counted there.
    /// </summary>
    private static readonly string[] PassedBack = ["Federation-Counted", "Retry-After", "RateLimit-Policy", "RateLimit"];

    /// <summary>
    /// Forwards a request. Throws <see cref="RegistryException"/> 50003 if the other registry cannot be reached, or if a proxy in front of it says so. If the write has
    /// succeeded there but does not arrive in this region in time, the answer is 50002 with the write's offset, so that a reader can wait for it.
    /// </summary>
    public async ValueTask<Answer> SendAsync(Call call, string rawTarget)
    {
        var answer = await SendAsync(call.Http, call.BodyBytesAsync, rawTarget);
        var limit = TimeSpan.FromMilliseconds(Limits.MaxSchemaOffsetWaitMs);
        if (answer.Offset >= 0 && !await call.Registry.WaitForAsync(answer.Offset, limit, call.Http.RequestAborted)
            && answer.Status < StatusCodes.Status300MultipleChoices)
        {
            const string Late = "Register operation timed out: the leader has written, and it has not arrived in this region yet";
            return Answer.Of(RegistryError.TimedOut(Late)) with { Offset = answer.Offset };
        }

        return answer;
    }

    /// <summary>Forwards a request of a tenant whose log this region does not have.</summary>
    public ValueTask<Answer> PassAsync(HttpContext http, string rawTarget) => SendAsync(http, () => Call.ReadBodyAsync(http), rawTarget);

    private async ValueTask<Answer> SendAsync(HttpContext http, Func<ValueTask<ReadOnlyMemory<byte>>> readBody, string rawTarget)
    {
        var request = http.Request;
        if (request.Headers.ContainsKey(ForwardedHeader))
        {
            throw new RegistryException(RegistryError.NoLeader());
        }

        try
        {
            using var message = NewMessage(request, new HttpMethod(request.Method), rawTarget);
            if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
            {
                message.Content = new ReadOnlyMemoryContent(await readBody());
                message.Content.Headers.TryAddWithoutValidation("Content-Type", MediaTypes.Default);
            }

            using var response = await client.SendAsync(message, http.RequestAborted);
            if (response.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout)
            {
                throw new RegistryException(RegistryError.ForwardFailed(FailedText));
            }

            foreach (var name in PassedBack)
            {
                if (response.Headers.TryGetValues(name, out var values))
                {
                    http.Response.Headers[name] = values.ToArray();
                }
            }

            var body = await response.Content.ReadAsByteArrayAsync(http.RequestAborted);
            return new Answer((int)response.StatusCode, body, isSameLog ? OffsetOf(response) : -1);
        }
        catch (Exception failure) when (
            failure is HttpRequestException or SocketException or TaskCanceledException && !http.RequestAborted.IsCancellationRequested)
        {
            // .NET lets a bare SocketException through when the other side resets a connection just made.
            throw new RegistryException(RegistryError.ForwardFailed(FailedText));
        }
    }

    /// <summary>Asks the region that writes for a schema that this region does not know. Null if it does not know the schema either, or does not answer soon.</summary>
    public async ValueTask<Answer?> FindAsync(Call call, string rawTarget)
    {
        if (call.Http.Request.Headers.ContainsKey(ForwardedHeader))
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(call.Http.RequestAborted);
        limit.CancelAfter(LookupTimeout);
        try
        {
            using var message = NewMessage(call.Http.Request, HttpMethod.Get, rawTarget);
            using var response = await client.SendAsync(message, limit.Token);
            return response.StatusCode == HttpStatusCode.OK ? Answer.Ok(await response.Content.ReadAsByteArrayAsync(limit.Token)) : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    private HttpRequestMessage NewMessage(HttpRequest request, HttpMethod method, string rawTarget)
    {
        var message = new HttpRequestMessage(method, new Uri(primary.AbsoluteUri.TrimEnd('/') + rawTarget, AsWritten));
        message.Headers.Add(ForwardedHeader, "true");
        foreach (var name in Passed)
        {
            if (request.Headers.TryGetValue(name, out var value))
            {
                message.Headers.TryAddWithoutValidation(name, (string?)value);
            }
        }

        if (isSameLog && request.Headers[RegistryHttp.ClientHeader] is [{ } origin])
        {
            message.Headers.TryAddWithoutValidation(RegistryHttp.ClientHeader, origin);
        }

        message.Headers.Host = isSameLog && request.Host.HasValue ? request.Host.Value : null;
        return message;
    }

    private static long OffsetOf(HttpResponseMessage response) =>
        response.Headers.TryGetValues(RegistryHttp.OffsetHeader, out var values)
        && long.TryParse(values.First(), NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            ? offset
            : -1;
}
