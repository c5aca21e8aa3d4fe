using System.Net.ServerSentEvents;
using System.Text.Json;

namespace Loadtests.Scenarios;

/// <summary>Writes each record as the body of a request, and reads server-sent events.</summary>
/// <param name="http">Is disposed with this.</param>
internal sealed class HttpRecordClient(HttpClient http, string topic) : IRecordClient
{
    private readonly string _path = $"/kafka/topics/{topic}/records";
    private string _from = "earliest";

    public async Task<string?> WriteAsync(byte[] value, CancellationToken cancel)
    {
        try
        {
            using var body = new ByteArrayContent(value) { Headers = { ContentType = new("application/octet-stream") } };
            using var answer = await http.PostAsync(_path, body, cancel).ConfigureAwait(false);
            return answer.IsSuccessStatusCode ? null : $"HTTP {(int)answer.StatusCode}";
        }
        catch (HttpRequestException e)
        {
            return $"{e.HttpRequestError}";
        }
    }

    public async Task FollowAsync(Action<ReadOnlySpan<byte>> arrived, CancellationToken cancel)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{_path}?format=binary&from={Uri.EscapeDataString(_from)}") { Headers = { { "Accept", "text/event-stream" } } };
            using var answer = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel).ConfigureAwait(false);
            var events = SseParser.Create(await answer.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancel).ConfigureAwait(false));
            await foreach (var item in events.EnumerateAsync(cancel).ConfigureAwait(false))
            {
                if (item.EventType == SseParser.EventTypeDefault)
                {
                    arrived(JsonElement.Parse(item.Data).GetProperty("value").GetBytesFromBase64());
                }

                _from = item.EventId ?? _from;
            }
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            // If a record never arrives, its iteration fails.
        }
    }

    public void Dispose() => http.Dispose();
}
