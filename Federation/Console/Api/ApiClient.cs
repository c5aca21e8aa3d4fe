using System.Text.Json;
using System.Text.Json.Serialization;
using Kernel;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Api;

/// <summary>The answer to a change.</summary>
/// <param name="IsComplete">False if some regions have not carried it out yet.</param>
/// <param name="Notes">What that means, if the answer's headers say it.</param>
internal sealed record Answer<T>(T Value, bool IsComplete, string[] Notes);

/// <summary>Calls the public APIs as the user of one request. Members throw <see cref="ApiException"/>. Addresses are escaped by <see cref="Address.Of"/>. Thread-safe.</summary>
/// <param name="Authorization">The header with the operator's token, or with a pass for a tenant; null if the user has none.</param>
internal sealed record ApiClient(HttpContext Browser, ConsoleOptions Options, string? Authorization)
{
    /// <summary>How often a read is repeated after the tenant's quota has refused it, and the longest pause before that.</summary>
    private const int MaxRepeats = 3;
    private const int MaxPauseSeconds = 2;

    /// <summary>Longer than the 10 seconds for which a gateway tries to reach a leader, so that its reason arrives.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Longer than the HTTP front end waits.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Ignores unknown members, because another process of the region may have a newer version.</summary>
    private static readonly JsonSerializerOptions ControlNames = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        MaxDepth = 4 * Limits.MaxConvertedDepth,
    };

    public static readonly JsonSerializerOptions KafkaNames = new(ControlNames) { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    /// <summary>The id of the browser's <see cref="ConsoleSession"/>; null if the token is not from its cookie.</summary>
    public string? Session { get; init; }

    public async Task<Answer<T>> SendAsync<T>(ControlCall<T> call) => call.Problem is { } problem
        ? throw ApiException.Invalid(problem)
        : await SendAsync<T>(call.Method.Method, call.Target, call.Body, ControlNames).ConfigureAwait(false);

    public async Task<T> GetAsync<T>(ControlCall<T> call) => (await SendAsync(call).ConfigureAwait(false)).Value;

    /// <summary>Returns null instead of an error. For details without which a page is still useful, and which it then shows as unknown.</summary>
    public Task<T?> TryGetAsync<T>(ControlCall<T> call)
        where T : class => OrNullAsync(GetAsync(call));

    /// <summary>The members that take an address are for the routes below /kafka and /registry.</summary>
    public async Task<T> GetAsync<T>(FormattableString address) =>
        (await SendAsync<T>(HttpMethods.Get, address, null).ConfigureAwait(false)).Value;

    public Task<T?> TryGetAsync<T>(FormattableString address)
        where T : class => OrNullAsync(GetAsync<T>(address));

    public Task<Answer<T>> PostAsync<T>(FormattableString address, object? body = null) => SendAsync<T>(HttpMethods.Post, address, body);

    public Task<Answer<T>> PutAsync<T>(FormattableString address, object body) => SendAsync<T>(HttpMethods.Put, address, body);

    private static async Task<T?> OrNullAsync<T>(Task<T> reading)
        where T : class
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (ApiException)
        {
            return null;
        }
    }

    private Task<Answer<T>> SendAsync<T>(string method, FormattableString address, object? body)
    {
        var target = Address.Of(address);
        var names = target.StartsWith("/kafka/", StringComparison.Ordinal) ? KafkaNames : ControlNames;
        return SendAsync<T>(method, target, body is null ? null : JsonSerializer.SerializeToUtf8Bytes(body, names), names);
    }

    private async Task<Answer<T>> SendAsync<T>(string method, string target, byte[]? json, JsonSerializerOptions names)
    {
        var (response, bytes) = await ExchangeAsync(method, target, json).ConfigureAwait(false);
        try
        {
            return new(
                JsonSerializer.Deserialize<T>(bytes.Span, names) ?? throw new JsonException("it is null"),
                response.StatusCode != StatusCodes.Status202Accepted,
                [
                    .. response.Headers[UnconfirmedAccess.Header].OfType<string>().Select(UnconfirmedAccess.Describe),
                    .. response.Headers[WarningHeader.Name].OfType<string>(),
                ]);
        }
        catch (JsonException e)
        {
            throw new ApiException(StatusCodes.Status502BadGateway, $"the answer of {target.Split('?')[0]} cannot be read: {e.Message}");
        }
    }

    private async Task<(HttpResponse Response, ReadOnlyMemory<byte> Body)> ExchangeAsync(string method, string target, byte[]? json, int repeats = 0)
    {
        var timeout = HttpMethods.IsGet(method) ? ReadTimeout : ChangeTimeout;
        using var late = new CancellationTokenSource(timeout, Options.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, Browser.RequestAborted);
        var inner = new InnerRequest(Browser, method, target, json, ended.Token);
        var response = inner.Context.Response;
        inner.Context.Request.Headers.Authorization = Authorization;
        inner.Context.Request.Headers[ConsoleSession.Header] = Session;
        try
        {
            var body = await inner.SendAsync(Options.Apis).ConfigureAwait(false);
            if (response.StatusCode == StatusCodes.Status429TooManyRequests && HttpMethods.IsGet(method) && repeats < MaxRepeats
                && uint.TryParse(response.Headers.RetryAfter, out var seconds) && seconds <= MaxPauseSeconds)
            {
                await Task.Delay(TimeSpan.FromSeconds(seconds), Options.Time, ended.Token).ConfigureAwait(false);
                return await ExchangeAsync(method, target, json, repeats + 1).ConfigureAwait(false);
            }

            return response.StatusCode < StatusCodes.Status300MultipleChoices ? (response, body)
                : throw new ApiException(response.StatusCode, ReasonOf(response.StatusCode, body));
        }
        catch (Exception e) when (e is OperationCanceledException or IOException && !Browser.RequestAborted.IsCancellationRequested)
        {
            throw new ApiException(StatusCodes.Status504GatewayTimeout, (e is IOException ? e.Message : $"region {Options.Region} has not answered within {timeout.TotalSeconds} s")
                + (HttpMethods.IsGet(method) ? "" : "; whether the change was made is not known"));
        }
    }

    private static string ReasonOf(int status, ReadOnlyMemory<byte> body)
    {
        try
        {
            if (JsonSerializer.Deserialize<Refusal>(body.Span, ControlNames) is { } refusal && (refusal.Detail ?? refusal.Message) is { } reason)
            {
                return reason;
            }
        }
        catch (JsonException)
        {
            // Only the status is known.
        }

        return $"the API has answered with the status {status}";
    }

    /// <summary>The control API has the reason in the first member, the other APIs in the second.</summary>
    private sealed record Refusal(string? Detail, string? Message);
}
