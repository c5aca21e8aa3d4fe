using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Records;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Idempotency keys and cursors while gateways and regions are killed. KILLS sets the least number of kills, and BROKERS the size of the cluster.</summary>
public sealed class BridgeKillTests(ITestOutputHelper output)
{
    private const int Partitions = 3;
    private const int Clients = 16;

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromMinutes(1) };

    [Fact(Explicit = true)]
    public async Task Requests_that_are_repeated_with_their_keys_are_stored_once()
    {
        string[] machines = ["broker control link", .. Enumerable.Repeat("broker", TestSettings.Number("BROKERS", 1) - 1), "gateway http", "gateway http"];
        await using var federation = new TestFederation(new RegionPlan("eu", machines)) { HasTls = false };
        using var first = new Door(federation["eu"].With("gateway")[0]);
        using var second = new Door(federation["eu"].With("gateway")[1]);
        Door[] doors = [first, second];
        await federation.StartAsync();
        await federation.FedAsync("eu", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "eu");

        // For each request, the offset of its record in each partition.
        var answers = new ConcurrentDictionary<string, long[]>();
        var recognized = new int[2];
        using var stop = new StopAtEnd(TestContext.Current.CancellationToken);
        var clients = Task.WhenAll(Enumerable.Range(0, Clients).Select(RunClientAsync));

        // Only chance kills a gateway between an append and its answer. So the kills go on until that has happened with both protocols.
        for (var kills = 0; kills < TestSettings.Number("KILLS", 2) || recognized.Contains(0); kills++)
        {
            var before = answers.Count;
            await Wait.UntilAsync(() => Task.FromResult(answers.Count > before + 200 || clients.IsCompleted), () => federation.Output);
            if (clients.IsCompleted)
            {
                break;
            }

            await doors[kills % 2].Machine.KillAsync();
            await doors[kills % 2].Machine.StartAsync();
        }

        await stop.CancelAsync();
        await clients;
        output.WriteLine($"{answers.Count} requests; stored, but without an answer: {recognized[0]} over HTTP, {recognized[1]} over gRPC");
        for (var partition = 0; partition < Partitions; partition++)
        {
            var stored = new List<string>();
            for (var from = "earliest"; await ReadAsync(first.Machine, $"{from}&partition={partition}&limit=10000") is var page && ValuesOf(page) is [_, ..] values; from = (string)page["cursor"]!)
            {
                stored.AddRange(values);
            }

            Assert.Equal(answers.OrderBy(answer => answer.Value[partition]).Select(answer => (answer.Value[partition], answer.Key)), stored.Select(static (value, offset) => ((long)offset, value)));
        }

        // Metadata names the other gateway as the leader of some partitions.
        var consumed = await second.ConsumeAsync(answers.Count * Partitions);
        Assert.Equal(answers.Keys.SelectMany(static key => Enumerable.Repeat(key, Partitions)).Order(), consumed.Order());

        async Task RunClientAsync(int client)
        {
            var protocol = client % 2;
            for (var n = 0; !stop.Token.IsCancellationRequested; n++)
            {
                var (key, at, endAtFailure) = ($"{client}-{n}", n, 0L);
                await Wait.UntilAsync(
                    async () =>
                    {
                        if (await (protocol == 0 ? doors[at % 2].PostAsync(key) : doors[at % 2].CallAsync(key)) is not { } offsets)
                        {
                            endAtFailure = await doors[++at % 2].EndAsync();
                            return false;
                        }

                        Interlocked.Add(ref recognized[protocol], offsets[0] < endAtFailure ? 1 : 0);
                        return answers.TryAdd(key, offsets);
                    },
                    () => $"no gateway takes {key}:\n{federation.Output}");
            }
        }
    }

    [Fact(Explicit = true)]
    public async Task After_a_failover_keys_hold_and_a_cursor_reports_the_lost_records()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        var (us, eu) = (regions["us"][1], regions["eu"][1]);
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", "orders", "--partitions", "1", "--home", "eu", "--mirror", "us");
        Assert.Equal(0, await WriteAsync(eu, "a"));
        Assert.Equal(0, await WriteAsync(us, "a"));
        Assert.Equal(["a"], ValuesOf(await ReadAsync(us, "earliest&wait=50")));
        await us.KillAsync();
        Assert.Equal(1, await WriteAsync(eu, "lost"));
        var cursor = (string)(await ReadAsync(eu, "earliest"))["cursor"]!;
        await eu.KillAsync();
        await us.StartAsync();

        // The home may still return with the record.
        Assert.Empty(ValuesOf(await ReadAsync(us, cursor)));
        using var refused = await PostAsync(us, "b");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);

        await regions.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss");
        Assert.Equal((0, 1, 2), (await WriteAsync(us, "a"), await WriteAsync(us, "b"), await WriteAsync(us, "c")));
        var truncated = await ReadAsync(us, cursor);
        Assert.Equal("truncated", (string?)truncated["reason"]);
        Assert.Equal(["b", "c"], ValuesOf(await ReadAsync(us, (string)truncated["cursor"]!)));
    }

    private static List<string> ValuesOf(JsonNode page) =>
        [.. (page["records"] ?? throw new InvalidOperationException(page.ToJsonString())).AsArray().Select(static record => (string)record!["value"]!)];

    private static async Task<JsonNode> ReadAsync(Machine machine, string from)
    {
        using var answer = await Http.GetAsync($"{machine.Url}/kafka/topics/orders/records?from={from}");
        return JsonNode.Parse(await answer.Content.ReadAsStringAsync())!;
    }

    /// <summary>Sends a value, which is also its idempotency key.</summary>
    private static async Task<HttpResponseMessage> PostAsync(Machine machine, string value)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{machine.Url}/kafka/topics/orders/records") { Content = new StringContent(value), Headers = { { "Idempotency-Key", value } } };
        return await Http.SendAsync(request);
    }

    /// <summary>Repeats the request while it gets 503. Returns the offset.</summary>
    private static async Task<int> WriteAsync(Machine machine, string value)
    {
        var text = "";
        await Wait.UntilAsync(
            async () =>
            {
                using var answer = await PostAsync(machine, value);
                text = await answer.Content.ReadAsStringAsync();
                Assert.True(answer.StatusCode is HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable, text);
                return answer.IsSuccessStatusCode;
            },
            () => $"{text}\n{machine.Output}");
        return (int)JsonNode.Parse(text)!["offset"]!;
    }

    /// <summary>A gateway. A request writes its key to each partition, and returns the offsets, or null if it has to be repeated.</summary>
    private sealed class Door : IDisposable
    {
        private readonly GrpcChannel _channel;

        public Door(Machine machine)
        {
            var address = $"127.0.0.1:{Ports.Free()}";
            machine.Settings["http.listeners.grpc.bind"] = address;
            (Machine, _channel) = (machine, GrpcChannel.ForAddress($"http://{address}", new() { MaxReconnectBackoff = TimeSpan.FromSeconds(1) }));
        }

        public Machine Machine { get; }

        public async Task<long[]?> PostAsync(string key)
        {
            var body = new { records = Enumerable.Range(0, Partitions).Select(partition => new { partition, value = ByteString.CopyFromUtf8(key).ToBase64() }) };
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{Machine.Url}/kafka/topics/orders")
            {
                Content = JsonContent.Create(body, new System.Net.Http.Headers.MediaTypeHeaderValue("application/vnd.kafka.binary.v2+json")),
                Headers = { { "Idempotency-Key", key } },
            };
            return (await TryAsync(request))?["offsets"]!.AsArray().Select(static result => (long)result!["offset"]!).ToArray();
        }

        public async Task<long[]?> CallAsync(string key)
        {
            var records = Enumerable.Range(0, Partitions).Select(partition => new NewRecord { Partition = partition, Value = ByteString.CopyFromUtf8(key) });
            try
            {
                var response = await new RecordService.RecordServiceClient(_channel).ProduceAsync(new() { Topic = "orders", IdempotencyKey = key, Records = { records } });
                return [.. response.Results.Select(static result => result.Offset)];
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable || e.Status.DebugException is not null)
            {
                return null;
            }
        }

        /// <summary>Takes records from a new share group, and accepts them. Returns their values.</summary>
        public async Task<List<string>> ConsumeAsync(int count)
        {
            using var call = new RecordService.RecordServiceClient(_channel).Consume(new CallOptions(deadline: DateTime.UtcNow + Wait.Limit).WithWaitForReady());
            await call.RequestStream.WriteAsync(new() { Subscription = new() { Topic = "orders", Group = "workers", FromEarliest = true } });
            var values = new List<string>();
            while (values.Count < count && await call.ResponseStream.MoveNext())
            {
                var records = call.ResponseStream.Current.Records;
                Assert.All(call.ResponseStream.Current.Acknowledged, static result => Assert.Null(result.Error));
                values.AddRange(records.Select(static record => record.Value.ToStringUtf8()));
                await call.RequestStream.WriteAsync(new() { Acknowledgements = { records.Select(static record => new Acknowledgement { Partition = record.Partition, Offset = record.Offset }) } });
            }

            return values;
        }

        /// <summary>The end of the first partition; 0 if the gateway does not say.</summary>
        public async Task<long> EndAsync()
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{Machine.Url}/kafka/topics/orders/partitions/0/offsets");
            return (long?)(await TryAsync(request))?["end_offset"] ?? 0;
        }

        public void Dispose() => _channel.Dispose();

        private static async Task<JsonNode?> TryAsync(HttpRequestMessage request)
        {
            try
            {
                using var answer = await Http.SendAsync(request);
                var text = await answer.Content.ReadAsStringAsync();
                Assert.True(answer.StatusCode is HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable, text);
                return answer.IsSuccessStatusCode ? JsonNode.Parse(text) : null;
            }
            catch (HttpRequestException)
            {
                return null;
            }
        }
    }
}
