using Federation.Control.Access;
using Microsoft.AspNetCore.Routing;
using Tests.Unit.Bridge;
using Caller = Tests.Unit.Bridge.Caller;

namespace Tests.Unit.Access;

/// <summary>An operator of one tenant tries all routes of the control API.</summary>
[Collection(nameof(OperatorWorld))]
public sealed class TenantScopeTests(OperatorWorld world)
{
    /// <summary>If a new route takes its tenant from the body, add it here and to the test below.</summary>
    [Fact]
    public void Every_route_declares_its_scope()
    {
        Assert.Empty(world.Routes.Where(static route => route.Metadata.GetMetadata<RouteScope>() is null).Select(static route => route.DisplayName));
        Assert.Equal(
            [
                "GET /health", "GET /health/live", "GET /health/ready", "GET /metrics", "GET /v1/sign-on",
                "POST /v1/sign-on/{provider}/finish", "POST /v1/sign-on/{provider}/start", "POST /v1/sign-out",
            ],
            Named(static route => route.Scope is Scope.Everyone or Scope.Monitoring));
        Assert.Equal(
            [
                "DELETE /v1/forks/{fork}", "POST /v1/apply", "POST /v1/clients/rules", "POST /v1/forks/{fork}/reconcile",
                "POST /v1/mirrors/verify", "POST /v1/moves", "POST /v1/topics",
            ],
            Named(static route => route is { Scope: Scope.Filtered, Method: not "GET" }));
    }

    [Fact]
    public async Task No_route_shows_or_changes_anything_of_another_tenant()
    {
        var (root, alice, nobody, served) = (world.As("root"), world.As("alice"), world.With(null), 0);

        // There is something to hide, although measurements have it only after some seconds. AccessRulesTests has the moves and findings, which a healthy federation lacks.
        foreach (var path in (string[])["topics", "groups", "tenants", "mirrors", "bundles", "quotas", "dead-letters", "audit?tenant=globex", "export", "traffic/tenants", "doctor"])
        {
            await Wait.UntilAsync(async () => (await root.GetAsync($"/v1/{path}")).Text.Contains("globex", StringComparison.Ordinal), $"{path} has nothing of globex");
        }

        // Her own refused requests name the other tenant. She gets no entry about it, whichever test has run before.
        await alice.JsonAsync("POST", "/v1/topics?tenant=acme", new { tenant = "globex", name = "new" });
        var before = (await root.GetAsync("/v1/export?tenant=globex")).Text;
        foreach (var route in All())
        {
            // Changes of her own tenant name nothing that exists, because other tests use it.
            foreach (var tenant in (string?[])[null, "acme"])
            {
                var own = await SendAsync(alice, route, tenant, route.Method == "GET" ? "orders" : "missing");
                Assert.True(own.Status < 500 && (route.Scope != Scope.Federation || own.Status == 403), $"{route}: {own.Status} {own.Text}");
                HasNothingForeign(route, own);
                served += own.Status == 200 ? 1 : 0;
            }

            var (foreign, unknown) = (await SendAsync(alice, route, "globex", "orders"), await SendAsync(alice, route, "nobody", "orders"));
            HasNothingForeign(route, foreign);
            Assert.True(route.Scope is Scope.Everyone or Scope.Monitoring || (foreign.Status == 403 && foreign.Text == unknown.Text), $"{route}: {foreign.Status} {foreign.Text}");

            var stranger = await SendAsync(nobody, route, "globex", "orders");
            HasNothingForeign(route, stranger);
            Assert.True(route.Scope is Scope.Everyone or Scope.Monitoring || stranger.Status == 401, $"{route}: {stranger.Status}");
        }

        Assert.InRange(served, 50, int.MaxValue);
        Assert.Equal(before, (await root.GetAsync("/v1/export?tenant=globex")).Text);
    }

    [Fact]
    public async Task Another_tenant_cannot_be_named_in_a_body_or_beside_the_own_one()
    {
        var alice = world.As("alice");
        (string Path, object Body)[] requests =
        [
            ("/v1/topics", new { tenant = "globex", name = "new" }), ("/v1/topics?tenant=acme", new { tenant = "globex", name = "new" }),
            ("/v1/moves", new { tenant = "globex", topics = (string[])["orders"], to = "us" }), ("/v1/mirrors/verify", new { tenant = "globex" }),
            ("/v1/mirrors/verify", new { ranges = new[] { new { tenant = "globex", topic = "orders", region = "us", partition = 0, from = 0 } } }),
            ("/v1/apply", new { tenants = new[] { new { name = "globex" } } }),
            ("/v1/tenants/globex/passes?tenant=acme", new { }),
            ("/v1/clients/rules", new { tenant = "globex", action = "switch", to = "us" }),
        ];
        foreach (var (path, body) in requests)
        {
            (await alice.JsonAsync("POST", path, body)).IsRefused(403, "alice manages only acme");
        }

        Assert.DoesNotContain("globex", (await alice.GetAsync("/v1/audit")).Text, StringComparison.Ordinal);
        foreach (var query in (string[])["tenant=acme&tenant=globex", "TENANT=globex", "tenant=", "tenant=acme.x"])
        {
            (await alice.GetAsync($"/v1/topics/orders?{query}")).IsRefused(403, "alice manages only acme");
        }

        Assert.Equal(["acme"], (await alice.JsonAsync("POST", "/v1/mirrors/verify", new { topic = "orders" })).Each("partitions", "tenant").Split(' ').Distinct());
    }

    [Fact]
    public async Task The_only_tenant_of_an_operator_is_the_default()
    {
        Assert.Equal("acme", (string?)(await world.As("vera").GetAsync("/v1/topics/orders")).Ok()["tenant"]);
        (await world.As("carl").GetAsync("/v1/topics/orders")).IsRefused(400, "choose one with --tenant");
        (await world.As("vera").JsonAsync("DELETE", "/v1/topics/orders")).IsRefused(403, "vera is a viewer");
        Assert.Equal(
            """{"name":"carl","role":"admin","tenants":["acme","initech"],"isSignedIn":true,"records":"write","principal":"operator:carl"}""", (await world.As("carl").GetAsync("/v1/whoami")).Text);
    }

    [Fact]
    public async Task Metrics_need_a_token_of_the_federation()
    {
        (await world.With(null).GetAsync("/metrics")).IsRefused(403, "the setting `metrics`");
        var auditor = world.As("auditor");
        await Wait.UntilAsync(async () => (await auditor.GetAsync("/metrics")).Text.Contains("globex", StringComparison.Ordinal));
        Assert.Equal(403, (await world.As("alice").GetAsync("/metrics")).Status);
    }

    private static void HasNothingForeign(Route route, Reply reply) =>
        Assert.False(reply.Text.Contains("globex", StringComparison.Ordinal) || reply.Text.Contains("hidden", StringComparison.Ordinal), $"{route}: {reply.Text}");

    private static Task<Reply> SendAsync(Caller caller, Route route, string? tenant, string name)
    {
        var path = route.Pattern.Split('/').Select(segment => segment switch { "{tenant}" => tenant ?? "acme", "{region}" => "us", ['{', ..] => name, _ => segment });
        var query = $"evidence=true&local=true&groups=true&lag=true&uses=true&regions=true{(tenant is null ? "" : $"&tenant={tenant}")}";
        return caller.JsonAsync(route.Method, $"{string.Join('/', path)}?{query}", route.Method is "GET" or "DELETE" ? null : new { });
    }

    private IEnumerable<string> Named(Func<Route, bool> isWanted) => All().Where(isWanted).Select(static route => $"{route.Method} {route.Pattern}").Order(StringComparer.Ordinal);

    private IEnumerable<Route> All() => world.Routes.SelectMany(static route => route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods.Except(["HEAD"])
        .Select(method => new Route(method, route.RoutePattern.RawText!, route.Metadata.GetMetadata<RouteScope>()?.Scope ?? Scope.Federation)));

    private sealed record Route(string Method, string Pattern, Scope Scope);
}
