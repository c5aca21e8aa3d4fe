using System.Net.Http.Json;
using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Records;

namespace Tests.World.Harness;

/// <summary>Reads the first records of a topic with text in each way that needs no Kafka client. Waits until they have arrived in the region.</summary>
internal static class RecordsEverywhere
{
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };

    /// <summary>The address of the gRPC service of the region with this HTTP address.</summary>
    public static async Task<string> GrpcOfAsync(string url) => (await Http.GetFromJsonAsync<JsonElement>($"{url}/kafka/endpoints")).GetProperty("grpc").GetString()!;

    public static async Task<List<TextRecord>> WithFedAsync(string url, string region, string topic, int count)
    {
        var lines = await Run.FedAsync(url, "consume", topic, "--region", region, "--follow", "--count", $"{count}", "--format", "%p\\t%o\\t%T\\t%k\\t%v\\n");
        return Sorted(lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split('\t'))
            .Select(static field => new TextRecord(int.Parse(field[0]), long.Parse(field[1]), long.Parse(field[2]), field[3], field[4])));
    }

    public static async Task<List<TextRecord>> OverHttpAsync(string url, string topic, int count)
    {
        var (records, from) = (new List<TextRecord>(), "earliest");
        await Wait.UntilAsync(
            async () =>
            {
                var page = await Http.GetFromJsonAsync<Page>($"{url}/kafka/topics/{topic}/records?limit=10000&wait=10&from={Uri.EscapeDataString(from)}");
                records.AddRange(page!.Records);
                from = page.Cursor;
                return records.Count >= count;
            },
            () => $"only {records.Count} of {count} records came over HTTP");
        return Sorted(records);
    }

    public static async Task<List<TextRecord>> OverGrpcAsync(string url, string topic, int count)
    {
        using var channel = GrpcChannel.ForAddress(await GrpcOfAsync(url));
        using var call = new RecordService.RecordServiceClient(channel).Read(new() { Topic = topic, Follow = true, Limit = count }, deadline: DateTime.UtcNow + Wait.Limit);
        return Sorted((await call.ResponseStream.ReadAllAsync().ToListAsync()).SelectMany(static response => response.Records)
            .Select(static read => new TextRecord(read.Partition, read.Offset, read.TimestampMs, read.Key.ToStringUtf8(), read.Value.ToStringUtf8())));
    }

    private static List<TextRecord> Sorted(IEnumerable<TextRecord> records) => [.. records.OrderBy(static read => (read.Partition, read.Offset))];

    internal sealed record TextRecord(int Partition, long Offset, long Timestamp, string Key, string Value);

    private sealed record Page(TextRecord[] Records, string Cursor);
}
