using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Federation.Cli.Records.Passes;

/// <summary>The HTTP API for records, the only one that takes a pass. Members throw <see cref="CliException"/>. Thread-safe.</summary>
/// <param name="timeout">How long a request is repeated while the topic is unavailable, or the tenant is throttled.</param>
internal sealed class RecordsClient(HttpMessageHandler handler, Uri address, TimeSpan timeout) : IDisposable
{
    private readonly HttpClient _http = new(handler) { BaseAddress = address, Timeout = TimeSpan.FromSeconds(60) };

    public static string PathOf(string topic) => $"/kafka/topics/{topic}";

    public async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        var (body, outcome) = await SendAsync(path, null, cancel).ConfigureAwait(false);
        return outcome.Code == ExitCode.Ok
            ? Read(body, type) ?? throw new CliException($"the answer of {address} cannot be read", ExitCode.Error)
            : throw new CliException(outcome.Message!, outcome.Code);
    }

    public async Task<HttpOutcome> WriteAsync(string topic, HttpRecord[] records, CancellationToken cancel)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(new(records), RecordsJson.Default.HttpPage);
        return (await SendAsync(PathOf(topic), body, cancel).ConfigureAwait(false)).Outcome;
    }

    public void Dispose() => _http.Dispose();

    private static T? Read<T>(byte[] body, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(body, type) is { } value ? AnswerShape.Check(value, type) : default;
        }
        catch (JsonException)
        {
            return default;
        }
    }

    private async Task<(byte[] Body, HttpOutcome Outcome)> SendAsync(string path, byte[]? records, CancellationToken cancel)
    {
        for (var start = Stopwatch.GetTimestamp(); ;)
        {
            var (body, outcome, pause) = await SendOnceAsync(path, records, cancel).ConfigureAwait(false);
            var mayBeStored = records is not null && (outcome.MayBeWritten || outcome.Offsets?.Any(static at => at.Offset >= 0) == true);
            var isTransient = outcome.Code is ExitCode.Throttled or ExitCode.Unreachable;
            if (!isTransient || mayBeStored || Stopwatch.GetElapsedTime(start) > timeout)
            {
                return (body, outcome);
            }

            await Task.Delay(pause > timeout ? timeout : pause ?? TimeSpan.FromSeconds(1), cancel).ConfigureAwait(false);
        }
    }

    private async Task<(byte[] Body, HttpOutcome Outcome, TimeSpan? Pause)> SendOnceAsync(
        string path, byte[]? records, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(records is null ? HttpMethod.Get : HttpMethod.Post, path);
        if (records is not null)
        {
            request.Content = new ByteArrayContent(records) { Headers = { ContentType = new("application/vnd.kafka.binary.v2+json") } };
        }

        try
        {
            using var answer = await _http.SendAsync(request, cancel).ConfigureAwait(false);
            var (body, status) = (await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false), (int)answer.StatusCode);
            var outcome = records is null && answer.IsSuccessStatusCode ? null : Read(body, RecordsJson.Default.HttpOutcome);
            if (outcome is null or { Reason: null, Offsets: null })
            {
                // A proxy that answers for the gateway does not know what is stored.
                outcome = new($"{address} answered {status} {answer.ReasonPhrase}", MayBeWritten: true);
            }

            if (ExitCode.Of(status) == ExitCode.NotFound)
            {
                outcome = outcome with { Message = $"{outcome.Message} (at {address.Authority}; --region chooses another region)" };
            }

            return (body, outcome with { Code = ExitCode.Of(status) }, answer.Headers.RetryAfter?.Delta);
        }
        catch (Exception e) when (ControlClient.IsLost(e, cancel))
        {
            var why = $"{address} is unreachable: {ControlClient.ReasonOf(e, _http.Timeout)}";
            return ([], new(why, !ControlClient.IsUnsent(e)) { Code = ExitCode.Unreachable }, null);
        }
        catch (CliException e)
        {
            // The pass could not be renewed.
            return ([], new(e.Message) { Code = e.ExitCode }, null);
        }
    }
}
