// Writes a record over HTTP, and follows the topic in another region as server-sent events. Needs no package.
//
//   ./fed up
//   ./fed topic create sample-http-cs --home eu --mirror us
//   dotnet run Samples/records-http.cs
//
// Other addresses: dotnet run Samples/records-http.cs -- URL URL-TO-READ. A tenant sets DefaultRequestHeaders.Authorization.
#:property PublishAot=false

using System.Net.Http.Json;
using System.Net.ServerSentEvents;
using System.Text.Json;

string[] at = args is [_, _] ? args : ["http://127.0.0.1:8080", "http://127.0.0.1:8180"];
const string Records = "/kafka/topics/sample-http-cs/records";
using var http = new HttpClient();

// With an Idempotency-Key, the request can be repeated after a failure, and stores the record once.
using var write = new HttpRequestMessage(HttpMethod.Post, $"{at[0]}{Records}?key=LHR") { Content = JsonContent.Create(new { flight = "BA117", to = "JFK" }) };
write.Headers.Add("Idempotency-Key", $"{Guid.NewGuid()}");
using var answer = await http.SendAsync(write);
var written = await answer.Content.ReadFromJsonAsync<JsonElement>();
Console.WriteLine(answer.IsSuccessStatusCode
    ? $"written: partition {written.GetProperty("partition")}, offset {written.GetProperty("offset")}"
    : throw new HttpRequestException($"{written.GetProperty("message")}"));

http.DefaultRequestHeaders.Accept.ParseAdd("text/event-stream");
await using var events = await http.GetStreamAsync($"{at[1]}{Records}?from=earliest&format=json");
await foreach (var item in SseParser.Create(events).EnumerateAsync())
{
    // An application would store item.EventId. It is a cursor, with which `from` continues in any region.
    if (item.EventType == SseParser.EventTypeDefault)
    {
        var flight = JsonElement.Parse(item.Data).GetProperty("value");
        Console.WriteLine($"read: {flight.GetProperty("flight")} to {flight.GetProperty("to")}");
        break;
    }
}
