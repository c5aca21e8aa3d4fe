using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>An error for the user: the message and the program's exit code.</summary>
internal sealed class CliException(string message, int exitCode) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>The error_code of a schema registry; 0 for failures of other kinds.</summary>
    public int RegistryCode { get; init; }
}

/// <summary>An answer of the control API, with the exit code for its HTTP status.</summary>
internal readonly record struct ControlAnswer<T>(T Value, int ExitCode);

/// <summary>The control API over HTTP. Network and API errors become <see cref="CliException"/>s with a readable message.</summary>
/// <param name="credential">A tenant's credential, for the routes that take one; null: the operator's token.</param>
/// <param name="authority">The credential's CA certificates as PEM, used unless FED_AUTHORITY names others.</param>
internal sealed class ControlClient(Uri address, AuthenticationHeaderValue? credential = null, string? authority = null) : IDisposable
{
    private readonly HttpClient _http = Open(address, credential, authority);

    /// <summary>The regions that have not confirmed the last change of access; null if all have.</summary>
    public string? Unconfirmed { get; private set; }

    /// <summary>Returns the resource under the path, or the default value if there is none, or if the region has an older version without this path.</summary>
    public async Task<T?> TryGetAsync<T>(ControlCall<T> call, CancellationToken cancel)
    {
        try
        {
            return (await SendAsync(call, cancel).ConfigureAwait(false)).Value;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            return default;
        }
    }

    public Task<ControlAnswer<T>> SendAsync<T>(ControlCall<T> call, CancellationToken cancel)
    {
        var target = call.Problem is { } problem ? throw new CliException(problem, ExitCode.Usage) : call.Target;
        var body = call.Body is null ? null : new ByteArrayContent(call.Body) { Headers = { ContentType = new("application/json") } };
        return SendAsync(new HttpRequestMessage(call.Method, target) { Content = body }, call.Answer, cancel);
    }

    /// <summary>Returns if the region can serve clients, which needs no token. Throws <see cref="CliException"/> if it cannot.</summary>
    public async Task CheckReadyAsync(CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/health/ready");
        using var answer = await ReachAsync(request, cancel).ConfigureAwait(false);
        if (!answer.IsSuccessStatusCode)
        {
            var why = answer.StatusCode == HttpStatusCode.ServiceUnavailable ? $"{address} cannot serve clients yet" : await WhyAsync(answer, cancel).ConfigureAwait(false);
            throw new CliException(why, ExitCode.Of((int)answer.StatusCode));
        }
    }

    public void Dispose() => _http.Dispose();

    private static HttpClient Open(Uri address, AuthenticationHeaderValue? credential, string? authority)
    {
        var handler = OperatorToken.NewHandler();
        Tenants.CredentialClients.Trust(handler, authority);
        var http = new HttpClient(handler) { BaseAddress = address, Timeout = TimeSpan.FromSeconds(60), DefaultRequestHeaders = { Authorization = credential } };
        return credential is null ? OperatorToken.Add(http) : http;
    }

    private async Task<ControlAnswer<T>> SendAsync<T>(HttpRequestMessage request, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        using (request)
        {
            try
            {
                using var answer = await ReachAsync(request, cancel).ConfigureAwait(false);
                var status = (int)answer.StatusCode;
                if (!answer.IsSuccessStatusCode)
                {
                    throw new CliException(await WhyAsync(answer, cancel).ConfigureAwait(false), ExitCode.Of(status));
                }

                Unconfirmed = answer.Headers.TryGetValues(UnconfirmedAccess.Header, out var regions) ? string.Join(", ", regions) : null;
                var tolerant = Tolerant(type);
                var value = await answer.Content.ReadFromJsonAsync(tolerant, cancel).ConfigureAwait(false);
                return new(AnswerShape.Check(value ?? throw new CliException($"{address} sent an empty answer", ExitCode.Error), tolerant), ExitCode.Of(status));
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                // InvalidOperationException: the answer is in an unknown character set.
                throw new CliException($"the answer of {address} cannot be read. Is it the HTTP address of a region? {e.Message}", ExitCode.Error);
            }
        }
    }

    /// <summary>Sends a request, and returns the answer with its body.</summary>
    private async Task<HttpResponseMessage> ReachAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        try
        {
            return await _http.SendAsync(request, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            // .NET lets a bare SocketException through when the other side resets a connection just made.
            throw new CliException(
                $"{address} is unreachable: {HttpFailure.ReasonOf(e)}. {HttpFailure.AdviceFor(e)} Another address: --url or FED_URL.",
                ExitCode.Unreachable);
        }
        catch (TaskCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new CliException($"{address} did not answer within {_http.Timeout.TotalSeconds:F0} s", ExitCode.Unreachable);
        }
    }

    /// <summary>The region may run a later version. Its answers then have members that this version does not know.</summary>
    private static JsonTypeInfo<T> Tolerant<T>(JsonTypeInfo<T> type) =>
        (JsonTypeInfo<T>)new JsonSerializerOptions(type.Options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip }.GetTypeInfo(typeof(T));

    private static async Task<string> WhyAsync(HttpResponseMessage answer, CancellationToken cancel) =>
        await HttpFailure.ReadAsync(answer, cancel).ConfigureAwait(false) ?? await MessageInAsync(answer, cancel).ConfigureAwait(false)
            ?? $"{answer.RequestMessage?.RequestUri} answered {(int)answer.StatusCode} {answer.ReasonPhrase}. Is it the HTTP address of a region? "
            + "Another address: --url or FED_URL.";

    /// <summary>The reason in an error of the routes below /kafka; null for any other answer.</summary>
    private static async Task<string?> MessageInAsync(HttpResponseMessage answer, CancellationToken cancel)
    {
        try
        {
            return answer.RequestMessage?.RequestUri?.AbsolutePath.StartsWith("/kafka/", StringComparison.Ordinal) == true
                && JsonElement.Parse(await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false)) is { ValueKind: JsonValueKind.Object } error
                && error.TryGetProperty("message", out var message) ? Records.TerminalText.Of(message.ToString()) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
