using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>Registers new schemas in any region. No id names two of them (N1), and all registries end with the same ones (N5).</summary>
internal sealed class SchemaWriter(World world) : Application(world)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    // Since the last audit. Each schema is a fixed type with another size.
    private readonly List<(int Id, int Size)> _registered = [];
    private readonly Dictionary<int, int> _audited = [];
    private int _lastSize;
    private long _lastFailover;

    private KeyWriter Keys => field ??= new(World, CallAsync);

    public async Task RequireAsync(Round round)
    {
        // An id can repeat if only a lost disk had it, and nothing shows that: see docs/decisions/0005-schema-log.md.
        var mayRepeat = round.Has(Fault.OldDisks) || round.Has(Fault.OldDiskOfOne) || round.Has(Fault.OldLedger);
        var twice = _registered.GroupBy(static one => one.Id)
            .FirstOrDefault(same => _audited.ContainsKey(same.Key) || (same.Count() > 1 && !mayRepeat));
        Rules.Require("N1", twice is null, $"two schemas have the id {twice?.Key}");

        var lastFailover = World.Ledger.Topics["demo._schemas"].LastFailover;
        var mayLose = mayRepeat || round.LosesDisks || lastFailover != _lastFailover;
        var earlier = _audited.Select(static one => (Id: one.Key, Size: one.Value)).TakeLast(3).ToList();
        foreach (var same in _registered.Concat(earlier).GroupBy(static one => one.Id, static one => one.Size))
        {
            await World.EventuallyAsync("N5", async () =>
            {
                var sizes = await Task.WhenAll(World.Plan.Regions.Select(region => SizeOfAsync(region, same.Key)));
                if (sizes.Distinct().ToList() is not [{ } size])
                {
                    return $"for the id {same.Key}, the registries have {string.Join(", ", sizes)}";
                }

                var isExcused = !_audited.ContainsKey(same.Key) && (size == 0 ? mayLose : mayRepeat);
                var isRight = same.Contains(size) || Excuse.SchemaLostOrRepeated.If(isExcused);
                Rules.Require("N2", isRight, $"the id {same.Key} names schema {size}, not {same.First()}");
                _ = size > 0 && _audited.TryAdd(same.Key, size);
                return null;
            });
        }

        _registered.Clear();
        _lastFailover = lastFailover;
        await Keys.RequireAsync(round);
    }

    /// <summary>Follows the advice for a fork of the schema log: registers its schemas with their ids under new subjects.</summary>
    public async Task ImportAsync(string region, string fork)
    {
        foreach (var record in await World.AskAsync(region, $"read {fork}", client => SchemasInAsync(client, fork)))
        {
            var id = (int)record["id"]!;
            var schema = new JsonObject { ["id"] = id, ["version"] = 1, ["schema"] = (string?)record["schema"] };
            await World.EventuallyAsync("N6", async () =>
            {
                if (await SizeOfAsync(World.Ledger.Topics["demo._schemas"].Home.Name, id) > 0)
                {
                    return null;
                }

                await SendAsync(HttpMethod.Put, region, $"mode/saved-{id}", JsonContent.Create(new JsonObject { ["mode"] = "IMPORT" }));
                var (status, answer) = await CallAsync(region, $"subjects/saved-{id}/versions", JsonContent.Create(schema));
                return status == HttpStatusCode.OK ? null : $"the id {id} of {fork} cannot be imported: {answer?.ToJsonString()}";
            });
            World.Story.Count("schemas imported from a fork");
        }
    }

    protected override string ChooseRegion(string? present) => Random.Pick(World.Plan.Regions);

    protected override async Task StepAsync(KafkaClient client)
    {
        var size = ++_lastSize;
        var schema = JsonContent.Create(new JsonObject { ["schema"] = $$"""{"type":"fixed","name":"F","size":{{size}}}""" });
        var (status, answer) = await CallAsync(client.Region, $"subjects/s{size}/versions", schema);
        Story.Detail($"schema {size} in {client.Region}: {answer?.ToJsonString()}");
        var id = status == HttpStatusCode.OK ? (int)answer!["id"]! : throw new RequestFailedException(null, ErrorCode.NetworkException);
        _registered.Add((id, size));
        await (size % 3 == 0 ? Keys.RotateAsync(client.Region) : Task.CompletedTask);
        await Task.Delay(1_000);
    }

    protected override void Restart()
    {
    }

    private static async Task<List<JsonNode>> SchemasInAsync(KafkaClient client, string fork)
    {
        var (schemas, endMs) = (new List<JsonNode>(), World.NowMs + 10_000);
        var (next, end) = (await client.OffsetOfAsync(fork, 0, Reads.Earliest), await client.OffsetOfAsync(fork, 0, Reads.Latest));
        while (next < end)
        {
            var fetched = World.NowMs < endMs ? await client.FetchBatchesAsync(fork, 0, next, isCommitted: false)
                : throw new RequestFailedException(ApiKey.Fetch, ErrorCode.OffsetNotAvailable);
            var batches = new RecordBatchReader(fetched.Records.Memory.Span);
            while (batches.MoveNext())
            {
                next = batches.Header.NextOffset;
                using var record = new RecordReader(batches.Current);
                while (!batches.Header.IsControl && record.MoveNext())
                {
                    if (!record.Value.Span.IsEmpty && JsonNode.Parse(record.Value.Span) is JsonObject value && value.ContainsKey("schema"))
                    {
                        schemas.Add(value);
                    }
                }
            }
        }

        return schemas;
    }

    /// <summary>0 if the registry has no such id; null if it does not say.</summary>
    private async Task<int?> SizeOfAsync(string region, int id) => await CallAsync(region, $"schemas/ids/{id}", body: null) switch
    {
        (HttpStatusCode.OK, { } answer) => (int)JsonNode.Parse((string)answer["schema"]!)!["size"]!,
        (HttpStatusCode.NotFound, _) => 0,
        _ => null,
    };

    private Task<(HttpStatusCode? Status, JsonNode? Answer)> CallAsync(string region, string path, HttpContent? body) =>
        SendAsync(body is null ? HttpMethod.Get : HttpMethod.Post, region, path, body);

    private async Task<(HttpStatusCode? Status, JsonNode? Answer)> SendAsync(HttpMethod verb, string region, string path, HttpContent? body)
    {
        using var http = new HttpClient { Timeout = Timeout };
        var url = new Uri($"http://{World.ControlOf(region).Address}:{MachineConfig.HttpPort}/registry/{path}");
        try
        {
            using var request = new HttpRequestMessage(verb, url) { Content = body };
            using var response = await http.SendAsync(request);
            return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync()));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return (null, null);
        }
    }
}
