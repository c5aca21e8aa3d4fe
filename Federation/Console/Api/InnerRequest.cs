using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Federation.WebConsole.Api;

/// <summary>
/// A request to an API of this process, in memory. It has the browser's addresses, TLS and certificate, so the API grants exactly what it would grant to a program on
/// the user's machine. Over loopback, every user would look like a local one.
/// </summary>
internal sealed class InnerRequest : IHttpRequestBodyDetectionFeature, IHttpMaxRequestBodySizeFeature
{
    /// <summary>The APIs trust a client on loopback less if these show that it is a proxy.</summary>
    private static readonly string[] CopiedHeaders = ["Host", "Forwarded", "X-Forwarded-For", "X-Real-IP"];

    private readonly AnswerStream _answer = new();

    /// <param name="target">The path and the query, escaped.</param>
    /// <param name="json">The body; null for none.</param>
    public InnerRequest(HttpContext browser, string method, string target, byte[]? json, CancellationToken cancel)
    {
        CanHaveBody = json is not null;
        Context = new DefaultHttpContext { RequestServices = browser.RequestServices, RequestAborted = cancel };
        Context.Features.Set<IHttpRequestBodyDetectionFeature>(this);
        Context.Features.Set<IHttpMaxRequestBodySizeFeature>(this);
        Context.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(_answer));
        Context.Features.Set(browser.Features.Get<IHttpConnectionFeature>());
        Context.Features.Set(browser.Features.Get<ITlsConnectionFeature>());
        Context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = target;

        var (request, parts) = (Context.Request, target.Split('?'));
        (request.Method, request.Scheme, request.Protocol) = (method, browser.Request.Scheme, HttpProtocol.Http11);
        (request.Path, request.QueryString) = (PathString.FromUriComponent(parts[0]), parts.Length > 1 ? new($"?{parts[1]}") : QueryString.Empty);
        foreach (var name in CopiedHeaders.Where(browser.Request.Headers.ContainsKey))
        {
            request.Headers[name] = browser.Request.Headers[name];
        }

        if (json is not null)
        {
            (request.Body, request.ContentLength, request.ContentType) = (new MemoryStream(json), json.Length, "application/json");
        }
    }

    public HttpContext Context { get; }

    public bool CanHaveBody { get; }

    public bool IsReadOnly => false;

    public long? MaxRequestBodySize { get; set; }

    /// <summary>Returns the body of the answer. Its status and headers are in <see cref="Context"/>.</summary>
    public async Task<ReadOnlyMemory<byte>> SendAsync(RequestDelegate apis)
    {
        await apis(Context).ConfigureAwait(false);
        Context.RequestAborted.ThrowIfCancellationRequested();
        await Context.Response.CompleteAsync().ConfigureAwait(false);
        return _answer.GetBuffer().AsMemory(0, (int)_answer.Length);
    }

    /// <summary>In a derived class, all other methods that write call this one.</summary>
    private sealed class AnswerStream : MemoryStream
    {
        public override void Write(byte[] buffer, int offset, int count)
        {
            if (Length + count > Limits.MaxConsoleAnswerBytes)
            {
                throw new IOException($"the answer has more than {Limits.MaxConsoleAnswerBytes} bytes");
            }

            base.Write(buffer, offset, count);
        }
    }
}
