using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Federation.Cli.Profiles;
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
/// <param name="settings">See <see cref="OperatorToken"/>.</param>
internal sealed class ControlClient(
    Uri address, AuthenticationHeaderValue? credential = null, string? authority = null, Func<string, string?>? settings = null)
    : IDisposable
{
    private const string UnknownOutcome = " Whether the change was made is not known: check that before you repeat it.";

    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);

    private readonly HttpClient _http = Open(credential, authority, settings);

    /// <summary>The addresses to choose from; null if there is only one.</summary>
    public RegionChoice? Regions { get; init; }

    /// <summary>The address that the last request has used.</summary>
    public Uri Address => Regions?.Address ?? address;

    /// <summary>The regions that have not confirmed the last change of access; null if all have.</summary>
    public string? Unconfirmed { get; private set; }

    /// <summary>The warnings in all answers so far.</summary>
    public ConcurrentQueue<string> Warnings { get; } = [];

    /// <summary>Returns the resource under the path, or the default value if there is none.</summary>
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

    public async Task<ControlAnswer<T>> SendAsync<T>(ControlCall<T> call, CancellationToken cancel)
    {
        var target = call.Problem is { } problem ? throw new CliException(problem, ExitCode.Usage) : call.Target;
        try
        {
            using var answer = await ReachAsync(call.Method, target, call.Body, call.IsRegional, cancel).ConfigureAwait(false);
            var code = ExitCode.Of((int)answer.StatusCode);
            if (!answer.IsSuccessStatusCode)
            {
                throw new CliException(await WhyAsync(answer, cancel).ConfigureAwait(false), code);
            }

            Unconfirmed = answer.Headers.TryGetValues(UnconfirmedAccess.Header, out var regions) ? string.Join(", ", regions) : null;
            (answer.Headers.TryGetValues(WarningHeader.Name, out var warnings) ? warnings : []).ToList().ForEach(Warnings.Enqueue);
            var tolerant = Tolerant(call.Answer);
            var value = await answer.Content.ReadFromJsonAsync(tolerant, cancel).ConfigureAwait(false)
                ?? throw new CliException($"{Address} sent an empty answer", ExitCode.Error);
            return new(AnswerShape.Check(value, tolerant), code);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // InvalidOperationException: the answer is in an unknown character set.
            throw new CliException($"the answer of {Address} cannot be read. Is it the HTTP address of a region? {e.Message}",
                ExitCode.Error);
        }
    }

    /// <summary>Returns if the region can serve clients, which needs no token. Throws <see cref="CliException"/> if it cannot.</summary>
    public async Task CheckReadyAsync(CancellationToken cancel)
    {
        using var answer = await ReachAsync(HttpMethod.Get, "/health/ready", body: null, isRegional: true, cancel).ConfigureAwait(false);
        if (!answer.IsSuccessStatusCode)
        {
            var why = answer.StatusCode == HttpStatusCode.ServiceUnavailable ? $"{Address} cannot serve clients yet"
                : await WhyAsync(answer, cancel).ConfigureAwait(false);
            throw new CliException(why, ExitCode.Of((int)answer.StatusCode));
        }
    }

    /// <summary>Why the control API does not answer; null if it does, also with a refusal.</summary>
    public async Task<string?> ProbeAsync(TimeSpan timeout, CancellationToken cancel)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(timeout);
        try
        {
            using var answer = await _http.GetAsync(new Uri(Address, AccessCalls.WhoAmI().Target), late.Token).ConfigureAwait(false);
            return ExitCode.Of((int)answer.StatusCode) == ExitCode.Unreachable ? $"status {(int)answer.StatusCode}" : null;
        }
        catch (Exception e) when (IsLost(e, cancel))
        {
            return ReasonOf(e, timeout);
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>.NET lets a bare SocketException through when the other side resets a connection just made.</summary>
    public static bool IsLost(Exception e, CancellationToken cancel) =>
        e is HttpRequestException or SocketException || (e is OperationCanceledException && !cancel.IsCancellationRequested);

    /// <summary>Whether a request has failed before any of it was sent.</summary>
    public static bool IsUnsent(Exception e) => (e as HttpRequestException)?.HttpRequestError
        is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError;

    public static string ReasonOf(Exception e, TimeSpan timeout) =>
        e is OperationCanceledException ? $"no answer within {timeout.TotalSeconds:F0} s" : HttpFailure.ReasonOf(e);

    private static HttpClient Open(AuthenticationHeaderValue? credential, string? authority, Func<string, string?>? settings)
    {
        var handler = OperatorToken.NewHandler(settings);
        Tenants.CredentialClients.Trust(handler, authority);
        var http = new HttpClient(handler) { Timeout = RequestTimeout, DefaultRequestHeaders = { Authorization = credential } };
        return credential is null ? OperatorToken.Add(http, settings) : http;
    }

    /// <summary>Sends a request, and returns the answer with its body. A change that may have arrived is never sent again.</summary>
    private async Task<HttpResponseMessage> ReachAsync(
        HttpMethod method, string target, byte[]? body, bool isRegional, CancellationToken cancel)
    {
        while (true)
        {
            await (Regions?.ChooseAsync(isRegional, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
            using var request = new HttpRequestMessage(method, new Uri(Address, target));
            if (method != HttpMethod.Get)
            {
                // .NET itself repeats a request without content if the connection ends before the answer.
                request.Content = new ByteArrayContent(
                    body ?? []) { Headers = { ContentType = body is null ? null : new("application/json") } };
            }

            try
            {
                return await _http.SendAsync(request, cancel).ConfigureAwait(false);
            }
            catch (Exception e) when (IsLost(e, cancel))
            {
                var mayRepeat = method == HttpMethod.Get || IsUnsent(e);
                if (mayRepeat && Regions?.TryLeave(ReasonOf(e, _http.Timeout)) == true)
                {
                    continue;
                }

                var why = e is OperationCanceledException ? $"did not answer within {_http.Timeout.TotalSeconds:F0} s."
                    : $"is unreachable: {HttpFailure.ReasonOf(e)}. {HttpFailure.AdviceFor(e)} Another address: --url or FED_URL.";
                throw new CliException($"{Address} {why}{(mayRepeat ? "" : UnknownOutcome)}", ExitCode.Unreachable);
            }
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
