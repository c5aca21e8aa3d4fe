using System.Collections.Concurrent;
using Federation.Bridge;
using Federation.Core.Tenancy.Accounts;
using Grpc.Core;
using Microsoft.AspNetCore.Routing;
using Protocol.Contracts.Records;
using Tests.Unit.Bridge;

namespace Tests.Unit.Access;

/// <summary>
/// Every route of the control API, the registry, and records over HTTP and gRPC, by role, own or other tenant, and the tenant's state.
/// The console has no rights of its own: it calls these routes as its user. The class has its own federation, because it suspends acme.
/// </summary>
public sealed class RouteMatrixTests(OperatorWorld world) : IClassFixture<OperatorWorld>
{
    private string _cluster = "";

    [Fact]
    public void Every_route_has_an_entry()
    {
        string[] routes =
        [
            .. world.Routes.SelectMany(static route => route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods
                .Except(["HEAD"]).Select(method => $"{method} {route.RoutePattern.RawText}")),
            .. SchemaRegistry.Service.Api.Routes.All.Select(static route => $"{route.Method} /registry{route.Pattern}"),
            .. BridgeNode.Routes.Select(static route => $"{route.Method} {route.Pattern}"),
            .. RecordService.Descriptor.Methods.Select(static method => $"RPC {method.Name}"),
        ];
        var listed = RouteRights.All.Values.SelectMany(static names => names).ToList();
        Assert.True(!routes.Except(listed).Any(), $"add these to {nameof(RouteRights)}: {string.Join(", ", routes.Except(listed))}");
        Assert.Equal(routes.Order(), listed.Order());
    }

    [Fact]
    public async Task Every_route_admits_exactly_those_who_have_its_right()
    {
        var (root, wrong) = (world.As("root"), new ConcurrentQueue<string>());
        string[] tokens = ["unknown", "root", "auditor", "alice", "vera", "gina"];
        var callers = tokens.ToDictionary(static name => name, world.As);
        foreach (var (name, tenant) in new[] { ("root", "acme"), ("alice", "acme"), ("vera", "acme"), ("gina", "globex") })
        {
            callers[$"pass of {name}"] = world.With(await world.PassAsync(name, tenant, "test"));
        }

        foreach (var tenant in (string[])["acme", "globex"])
        {
            var credential = await root.ControlAsync($"/v1/tenants/{tenant}/credentials", new { name = "app" });
            callers[$"app of {tenant}"] = world.With(Caller.Basic((string)credential["username"]!, (string)credential["password"]!));
        }

        // Rules for single sign-on give several roles, which have to add up to the rights of these operators.
        callers["vera+gina"] = await world.PipelineAsync("first", ("viewer", "acme"), ("admin", "globex"));
        callers["auditor+gina"] = await world.PipelineAsync("second", ("viewer", null), ("admin", "globex"));
        callers["auditor+alice"] = await world.PipelineAsync("third", ("viewer", null), ("admin", "acme"));
        _cluster = await callers["app of acme"].ClusterAsync();
        await CheckAsync(TenantState.Active);
        await root.ControlAsync("/v1/tenants/acme/refuse-writes", new { });
        await CheckAsync(TenantState.ReadOnly);
        await root.ControlAsync("/v1/tenants/acme/suspend", new { });
        await Wait.UntilAsync(async () => (await callers["app of acme"].ReadAsync("orders")).Status == 401);
        await CheckAsync(TenantState.Suspended);
        Assert.True(wrong.IsEmpty, string.Join('\n', wrong.Order()));

        Task CheckAsync(TenantState state) => Parallel.ForEachAsync(
            from entry in RouteRights.All from route in entry.Value from who in callers.Keys select (Right: entry.Key, route, who),
            new ParallelOptions { MaxDegreeOfParallelism = 24 },
            async (cell, _) =>
            {
                var (right, route, who) = cell;
                var (isAdmitted, text) = await SendAsync(callers[who], route, right, who);
                var isLeak = who is "gina" or "pass of gina" or "app of globex" && text.Contains("of acme", StringComparison.Ordinal);
                var isPassOverGrpc = route.StartsWith("RPC", StringComparison.Ordinal) && who.StartsWith("pass", StringComparison.Ordinal);
                if (isLeak || isAdmitted != (Has(who, right, state) && !isPassOverGrpc))
                {
                    wrong.Enqueue($"{route} by {who}, {state}: {text}");
                }
            });
    }

    /// <summary>All requests are about acme. Those for records cannot name a tenant, so globex gets its own topic there.</summary>
    private static bool Has(string who, Right right, TenantState state)
    {
        if (who.Split('+') is [var first, var second])
        {
            // A tenant's own operator gets the texts of dead letters, so the rules for that role apply.
            return Has(second, right, state) || (Has(first, right, state) && (second, right) != ("alice", Right.ListRecords));
        }

        var (isActive, isOpen) = (state == TenantState.Active, state != TenantState.Suspended);
        var (isWriter, isOther) = (who is "app of acme" or "pass of alice" or "pass of root", who is "app of globex" or "pass of gina");
        var isReader = isWriter || who == "pass of vera";
        return right switch
        {
            Right.SeeFederation => who is "root" or "auditor",
            Right.ChangeFederation => who is "root",
            Right.SeeTenant => who is "root" or "auditor" or "alice" or "vera",
            Right.ChangeTenant => who is "root" || (who is "alice" && isActive),
            Right.ManageAccess => who is "root" or "alice",
            Right.ListRecords => who is "root" or "auditor" || (who is "alice" or "vera" && isOpen),
            Right.OpenRecords => who is "root" or "alice" or "vera" && isOpen,
            Right.CopyRecords => who is "root" or "alice" && isActive,
            Right.ReadSchemas => isReader && isOpen,
            Right.ChangeSchemas => isWriter && isOpen,
            Right.ReadRecords => isOther || (isReader && isOpen),
            Right.IssueTicket => isOther || (isWriter && isOpen),
            Right.WriteRecords => isOther || (isWriter && isActive),
            _ => right == Right.Public,
        };
    }

    private static async Task<(bool, string)> CallAsync(Caller caller, string method)
    {
        var write = new ProduceRequest { Topic = "orders", Records = { new NewRecord() } };
        try
        {
            if (method is "Produce" or "ProduceStream")
            {
                var answer = method == "Produce" ? await caller.Grpc.ProduceAsync(write) : await caller.StreamAsync(write);
                return (answer.Error is null, $"{answer}");
            }

            if (method == "Read")
            {
                using var read = caller.Grpc.Read(new() { Topic = "orders", Limit = 1 });
                return (true, (await read.ResponseStream.ReadAllAsync().LastAsync()).Records[0].Value.ToStringUtf8());
            }

            using var consume = caller.Grpc.Consume();
            await consume.RequestStream.WriteAsync(new() { Subscription = new() { Topic = "missing", Group = "workers" } });
            return (await consume.ResponseStream.MoveNext(), "");
        }
        catch (RpcException e)
        {
            return (e.StatusCode == StatusCode.NotFound, e.Message);
        }
    }

    private static string BodyOf(string pattern) => pattern.Split('/') switch
    {
        [.., "passes"] => """{"reason":"test"}""",
        [.., "read"] => """{"partition":0,"offset":0}""",
        [.., "replay"] => """{"positions":[{"partition":0,"offset":0}],"dryRun":true}""",
        [.., "park"] => """{"topic":"orders","partition":0,"offset":0}""",
        [.., "verify"] => """{"tenant":"acme","topic":"missing"}""",
        [_, "v1", "topics"] => """{"tenant":"acme","name":"not a name"}""",
        [_, "v1", "moves"] => """{"tenant":"acme","topics":["missing"],"to":"us"}""",
        [_, "v1", "clients", "rules"] => """{"tenant":"acme"}""",
        [_, "v1", "apply"] => """{"tenants":[{"name":"acme"}]}""",
        [.., "records:batch"] => """{"entries":[{"id":"1"}]}""",
        [_, "kafka", "topics", ..] => """{"records":[{}]}""",
        _ => "{}",
    };

    /// <summary>Changes name nothing that exists, so an admitted one usually gets 400 or 404.</summary>
    private async Task<(bool IsAdmitted, string Text)> SendAsync(Caller caller, string route, Right right, string who)
    {
        var (method, pattern) = (route.Split(' ')[0], route.Split(' ')[1]);
        if (method == "RPC")
        {
            return await CallAsync(caller, pattern);
        }

        var (segments, tenant) = (pattern.Split('/'), right == Right.ChangeFederation && who == "root" ? "missing" : "acme");
        var path = string.Join('/', segments.Select(segment => (segments[1], segment) switch
        {
            (_, "{tenant}") => tenant,
            (_, "registry") => "registry/tenants/acme",
            (_, "{partition}") => "0",
            (_, "{version}" or "{id}") => "1",
            ("kafka", "{cluster}") => _cluster,
            ("kafka", "{topic}") => "orders",
            (_, ['{', ..]) => segments[2] == "dead-letters" ? "dlq.orders" : "missing",
            _ => segment,
        }));
        path += segments[1] == "v1" ? $"?tenant={tenant}{(right == Right.OpenRecords ? "&reason=test" : "")}" : "";
        var type = segments is [_, "kafka", .., "{topic}" or "{partition}"] ? "application/vnd.kafka.json.v2+json" : "application/json";
        var body = method is "GET" or "DELETE" ? null : new StringContent(BodyOf(pattern), null, type);
        var reply = await caller.SendAsync(new(method), path, body, ("Federation-Tenant", "acme"));
        Assert.True(reply.Status != 500, $"{route} by {who}: {reply.Text}");

        // Producers of a read-only tenant are told to try again. An open registry answers a stranger as if the tenant did not exist.
        var isHidden = segments[1] == "registry" && reply.Text.Contains("HTTP 404 Not Found", StringComparison.Ordinal);
        var isRefused = isHidden || reply.Status is 401 or 403 || (right == Right.WriteRecords && reply.Status == 503);
        return (!isRefused, $"{reply.Status} {reply.Text.TrimEnd()}");
    }
}
