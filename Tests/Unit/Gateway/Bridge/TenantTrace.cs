using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Grpc.Core;
using Kernel.Machines;
using Protocol.Contracts.Records;

namespace Tests.Unit.Bridge;

/// <summary>A new tenant that sends random requests over all routes and methods. It returns each answer as text, without what the federation assigns.</summary>
/// <param name="names">The beginning of the names of its topics, groups and idempotency keys.</param>
/// <param name="marker">Is in all its values and schemas.</param>
internal sealed partial class TenantTrace(Caller caller, string tenant, string cluster, string names, string marker, Prng chance)
{
    private const int Partitions = 2;
    private static readonly (string, string) Json = ("Content-Type", "application/json");

    private readonly ConcurrentDictionary<(string Topic, int Partition), string> _cursors = [];
    private int _steps;
    private int _consumed;

    public string Tenant => tenant;

    private string Cluster => cluster;

    private string Queue => $"{names}-0";

    /// <summary>Other tenants only ask for this topic.</summary>
    private string ExtraTopic => $"{names}-extra";

    public static async Task<TenantTrace> CreateAsync(BridgeWorld world, string names, string marker, Prng chance, bool hasExtraTopic = false)
    {
        var tenant = await world.TenantAsync();
        var caller = world.Connect(await world.CredentialAsync(tenant));
        foreach (var topic in hasExtraTopic ? ["0", "1", "extra"] : (string[])["0", "1"])
        {
            await world.FedAsync("topic", "create", $"{names}-{topic}", "--tenant", tenant, "--partitions", $"{Partitions}", "--home", "eu");
            (await caller.PostAsync($"topics/{names}-{topic}/records?partition=0", marker)).Ok();
        }

        // All tenants get the same ids, so one that reaches another's registry finds schemas there.
        await SharedSchemaIdsTests.ImportFirstIdAsync(caller);
        return new(caller, tenant, await caller.ClusterAsync(), names, marker, chance);
    }

    public async Task<string> StepAsync()
    {
        var (topic, partition) = ($"{names}-{chance.Next(2)}", chance.Next(Partitions));

        // Each join takes time, so consuming has a fixed share.
        var answer = ++_steps % 30 == 0 ? ConsumeAsync() : chance.Chance(0.5) ? WriteAsync(topic, partition) : ReadAsync(chance.Chance(0.1) ? ExtraTopic : topic, partition);
        return Assigned().Replace(await TextOfAsync(answer), "$1").Replace(cluster, "CLUSTER", StringComparison.Ordinal).Replace(tenant, "TENANT", StringComparison.Ordinal);
    }

    /// <summary>Uses what belongs to another tenant.</summary>
    public async Task<string> IntrudeAsync(TenantTrace other)
    {
        var (topic, partition) = ($"{names}-{chance.Next(2)}", chance.Next(Partitions));
        var (stored, cursor) = ($"{other.Tenant}.{topic}", other._cursors.GetValueOrDefault((topic, partition), "AAAA"));
        var (answer, expected) = chance.Next(7) switch
        {
            0 => (TextOfAsync(caller.PostAsync($"topics/{stored}/records", marker)), ""),
            1 => (ProduceAsync(new() { Topic = stored, Records = { GrpcRecord.Of(marker) } }), ""),
            2 => (TextOfAsync(caller.ReadAsync(stored)), ""),
            3 => (ReadAsync(new() { Topic = stored }, static _ => { }), ""),
            4 => (TextOfAsync(caller.ReadAsync(topic, $"from={cursor}")), "invalid_cursor"),
            5 => (ReadAsync(new() { Topic = topic, From = cursor }, static _ => { }), "invalid_cursor"),
            _ => (TextOfAsync(caller.PostAsync($"v3/clusters/{other.Cluster}/topics/{topic}/records", $$$"""{"value":{"type":"STRING","data":"{{{marker}}}"}}""", Json)), ""),
        };
        var text = await TextOfAsync(answer);
        Assert.Contains(expected, text, StringComparison.Ordinal);
        return text;
    }

    [GeneratedRegex("""("(?:timestamp|timestampMs|cursor)":) ?("[^"]*"|\d+)""")]
    private static partial Regex Assigned();

    private static async Task<string> TextOfAsync(Task<Reply> asking) => await asking is var reply ? $"{reply.Status} {reply.Text}" : "";

    private static async Task<string> TextOfAsync(Task<string> calling)
    {
        try
        {
            return await calling;
        }
        catch (RpcException e) when (e.StatusCode != StatusCode.DeadlineExceeded)
        {
            return $"{e.StatusCode}, reason {e.Trailers.GetValue("error-reason")}: {e.Status.Detail}";
        }
    }

    private static string TextOf(Protocol.Contracts.Records.Record record) => $"{record.Partition}/{record.Offset} {record.Value.ToStringUtf8()} {record.DeliveryCount}";

    private Task<string> WriteAsync(string topic, int partition)
    {
        // There are few keys and values, so that requests are repeated, and keys are used again for other records.
        var (key, value, name) = (chance.Chance(0.5) ? $"{names}-{chance.Next(4)}" : null, $"{marker}{chance.Next(2)}", $"{marker}{chance.Next(3)}");
        (string, string)[] headers = key is null ? [] : [("Idempotency-Key", key)];
        var record = GrpcRecord.Of(value);
        record.Partition = partition;
        var request = new ProduceRequest { Topic = topic, Records = { record }, IdempotencyKey = key ?? "" };
        var (v2, v3) = ($"{topic}/partitions/{partition}", $"v3/clusters/{cluster}/topics/{topic}/records");
        var entry = $$$""" "partition_id":{{{partition}}},"value":{"type":"STRING","data":"{{{value}}}"}}""";
        var schema = JsonSerializer.Serialize($$"""{"type":"record","name":"R","fields":[{"name":"{{name}}","type":"string","default":"{{marker}}"}]}""");
        return chance.Next(9) switch
        {
            0 => TextOfAsync(caller.PostAsync($"topics/{topic}/records?key=k{partition}", value, headers)),
            1 => TextOfAsync(caller.PostAsync(
                $"topics/{topic}/records?partition={partition}", value, [("ce-specversion", "1.0"), ("ce-id", "1"), ("ce-source", marker), ("ce-type", "t"), .. headers])),
            2 => TextOfAsync(caller.V2Async(v2, "json", $$"""{"records":[{"value":"{{value}}"},{"value":"{{value}}"}]}""", headers)),
            3 => TextOfAsync(caller.V2Async(v2, "avro", $$$"""{"value_schema":{{{schema}}},"records":[{"value":{}}]}""", headers)),
            4 => TextOfAsync(caller.V2Async(v2, "avro", $$$"""{"value_schema_id":{{{2 + chance.Next(3)}}},"records":[{"value":{}}]}""", headers)),
            5 => TextOfAsync(caller.PostAsync(v3, "{" + entry, [Json, .. headers])),
            6 => TextOfAsync(caller.PostAsync($"{v3}:batch", $$"""{"entries":[{"id":"a",{{entry}}]}""", [Json, .. headers])),
            7 => ProduceAsync(request),
            _ => StreamAsync(request),
        };
    }

    private async Task<string> ReadAsync(string topic, int partition)
    {
        var (from, limit) = (chance.Chance(0.5) ? _cursors.GetValueOrDefault((topic, partition), "") : "", 1 + chance.Next(20));
        var query = $"format=json&from={from}{(from.Length > 0 ? "" : $"&partition={partition}")}";
        switch (chance.Next(8))
        {
            case 0 or 1:
                var page = await caller.ReadAsync(topic, $"{query}&limit={limit}");
                _cursors[(topic, partition)] = page.Status == 200 ? page.Cursor : "AAAA";
                return $"{page.Status} {page.Text}";
            case 2:
                var events = await caller.GetAsync($"topics/{topic}/records?format=json&partition={partition}&until=end", ("Accept", "text/event-stream"));
                return string.Join('\n', events.Text.Split('\n').Where(static line => !line.StartsWith("id: ", StringComparison.Ordinal)));
            case 3 or 4:
                return await ReadAsync(new() { Topic = topic, From = from, Partitions = { from.Length > 0 ? [] : (int[])[partition] }, Limit = limit }, cursor => _cursors[(topic, partition)] = cursor);
            case 5:
                return await TextOfAsync(caller.GetAsync($"topics/{topic}/partitions/{partition}/offsets"));
            default:
                return await TextOfAsync(caller.GetAsync(((string[])["topics", "topics", "brokers", "v3/clusters", $"topics/{topic}", $"topics/{topic}/partitions"])[chance.Next(6)]));
        }
    }

    private async Task<string> ReadAsync(ReadRequest request, Action<string> keepCursor)
    {
        using var call = caller.Grpc.Read(request, deadline: DateTime.UtcNow.AddMinutes(1));
        var pages = await call.ResponseStream.ReadAllAsync().ToListAsync();
        keepCursor(pages[^1].Cursor);
        return string.Join('\n', pages.SelectMany(static page => page.Records).Select(TextOf));
    }

    private async Task<string> ProduceAsync(ProduceRequest request) => $"{await caller.Grpc.ProduceAsync(request)}";

    private async Task<string> StreamAsync(ProduceRequest request) => $"{await caller.StreamAsync(request)}";

    /// <summary>Takes and accepts all records that the share group has not had.</summary>
    private async Task<string> ConsumeAsync()
    {
        using var consumer = await GrpcConsumer.JoinAsync(caller, new() { Topic = Queue, Group = names, FromEarliest = true });
        var stored = (await caller.ReadAsync(Queue, "limit=10000")).Ok()["records"]!.AsArray().Count;
        var records = await consumer.AcceptAsync(stored - _consumed);
        _consumed = stored;
        await consumer.LeaveAsync();
        return string.Join('\n', records.Concat(consumer.Waiting).Select(TextOf).Order(StringComparer.Ordinal));
    }
}
