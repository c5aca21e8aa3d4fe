using System.Collections.Immutable;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Tests.Unit.Control;

namespace Tests.Unit.Access;

/// <summary>Pages and filters of the control API's lists.</summary>
public sealed class ListPagesTests : IDisposable
{
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Lists_are_filtered_and_paged_and_older_clients_get_no_new_member()
    {
        await using var api = await StartAsync(tenants: 3, each: 4);
        var page = await GetAsync(api, "topics?local=true&groups=true&limit=3&offset=4");
        Assert.Equal(("t0.topic3 t1.topic0", "t1.local", 15), (Names(page["topics"]), Names(page["local"]), (int)page["page"]!["total"]!));
        Assert.Equal("""{"tenant":"t0","topic":"topic3","groups":1,"lagRecords":30,"lagSeconds":3}""", page["groups"]![0]!.ToJsonString());
        Assert.Equal("t2.topic1", Names((await GetAsync(api, "topics?search=2.TOPIC1"))["topics"]));
        Assert.Equal(("", "t1.local"), await GetAsync(api, "topics?local=true&region=us&tenant=t1") is var inUs ? (Names(inUs["topics"]), Names(inUs["local"])) : default);

        Assert.Equal("t0.group3 t1.group3", Names((await GetAsync(api, "groups?sort=lag&limit=2"))["groups"]));
        Assert.Equal("t1.group2", Names((await GetAsync(api, "groups?topic=topic2&tenant=t1&limit=9"))["groups"]));
        Assert.Equal(4, (int)(await GetAsync(api, "tenants?search=t1&limit=1"))["tenants"]![0]!["topics"]!);
        Assert.Equal(0, (int)(await GetAsync(api, "mirrors?state=failed&limit=1"))["page"]!["total"]!);
        Assert.Equal(
            """[{"source":"eu","region":"us","partitions":4,"connecting":0,"failed":0,"lagRecords":4,"lagMs":7}]""", (await GetAsync(api, "mirrors/links?tenant=t2"))["links"]!.ToJsonString());

        foreach (var list in (string[])["topics", "groups", "tenants", "mirrors", "moves", "bundles", "quotas", "dead-letters", "tenants/t0/acls"])
        {
            Assert.Equal((false, true), ((await GetAsync(api, list)).ContainsKey("page"), (await GetAsync(api, $"{list}?limit=1&offset=99")).ContainsKey("page")));
            foreach (var wrong in (string[])["limit=0", "limit=1001", "limit=x", "offset=-1"])
            {
                using var answer = await _http.GetAsync($"{api.Url}v1/{list}?{wrong}");
                Assert.Equal(400, (int)answer.StatusCode);
            }
        }
    }

    [Fact]
    public async Task A_wrong_parameter_is_named_and_the_case_of_a_filter_makes_no_difference()
    {
        await using var api = await StartAsync(tenants: 1, each: 2);
        using Bridge.Caller caller = new($"{api.Url}", $"{api.Url}");
        (string Path, string Message)[] wrong =
        [
            ("topics?limit=x", "`limit` is a whole number"), ("topics?local=maybe", "`local` is true or false"), ("usage?total=1", "`total` is true or false"),
            ("mirrors?state=nope", "following, failed"), ("moves?state=nope", "`state` is one of"), ("topics?region=nope", "there are eu, us"), ("mirrors?source=nope", "there are eu, us"),
        ];
        foreach (var (path, message) in wrong)
        {
            (await caller.GetAsync($"/v1/{path}")).IsRefused(400, message);
        }

        Assert.Equal("topic0 topic1", (await caller.GetAsync("/v1/topics?region=EU")).Each("topics", "name"));
        Assert.Equal("topic0 topic1", (await caller.GetAsync("/v1/mirrors?source=EU&region=Us&state=Following")).Each("mirrors", "topic"));
    }

    [Fact]
    public async Task A_long_list_is_kept_and_read_again_in_the_background_and_a_short_one_is_not()
    {
        var (time, length) = (new FakeTimeProvider(), 1);
        var recent = new RecentAnswer<int>(_ => Task.FromResult(Volatile.Read(ref length)), static count => count, new Clock(time));
        async Task<int> WithAsync(int count, int seconds)
        {
            Volatile.Write(ref length, count);
            time.Advance(TimeSpan.FromSeconds(seconds));
            return (await recent.GetAsync(CancellationToken.None)).Value;
        }

        Assert.Equal((1, 2, 5000, 5000, 7000), (await WithAsync(1, 0), await WithAsync(2, 0), await WithAsync(5000, 0), await WithAsync(6000, 1), await WithAsync(7000, 600)));
        Assert.Equal(7000, await WithAsync(8000, 10));
        await Wait.UntilAsync(async () => await WithAsync(8000, 0) == 8000);
    }

    /// <summary>Prints the times for docs/internals/benchmarks.md.</summary>
    [Fact(Explicit = true)]
    public async Task Pages_of_10000_topics_and_groups_in_1000_tenants()
    {
        await using var api = await StartAsync(tenants: 1000, each: 10);
        (string Path, int? Total)[] pages =
        [
            ("tenants?limit=50", 1002), ("topics?local=true&groups=true&limit=50&offset=5000", 11_000), ("topics?local=true&limit=50&search=t77.", 11),
            ("groups?lag=true&limit=50", 10_000), ("groups?lag=true&sort=lag&limit=50", 10_000), ("groups?lag=true&tenant=t77&topic=topic1&limit=50", 1), ("mirrors?limit=50", 10_000),
            ("mirrors/links", null), ("moves?limit=50", 0), ("status", null), ("topics/topic1?tenant=t77", null), ("topics", null),
        ];
        foreach (var (path, total) in pages)
        {
            var times = new List<double>();
            while (times.Count < 6)
            {
                var began = Stopwatch.GetTimestamp();
                var text = await _http.GetByteArrayAsync($"{api.Url}v1/{path}");
                times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
                Assert.Equal(total, (int?)JsonNode.Parse(text)!["page"]?["total"]);
            }

            TestContext.Current.TestOutputHelper!.WriteLine($"{path}: first {times[0]:F0} ms, then {times.Skip(1).Order().ElementAt(2):F0} ms");
        }
    }

    private static string Names(JsonNode? items) => string.Join(' ', items!.AsArray().Select(static item => $"{item!["tenant"]}.{item["name"]}"));

    /// <summary>Each tenant has a local topic in us, and mirrored topics in eu. Group n reads topic n, and is n seconds behind.</summary>
    private static async Task<ControlApi> StartAsync(int tenants, int each)
    {
        var names = Enumerable.Range(0, tenants).Select(static n => $"t{n}").ToList();
        var all = names.SelectMany(tenant => Enumerable.Range(0, each).Select(n => (Tenant: tenant, Number: n, Topic: $"topic{n}"))).ToList();
        var topics = all.Select(static one => new FederatedTopic(new(one.Tenant), one.Topic, 1, new("eu"), [new("us")], 1, ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeId = Guid.NewGuid(),
        });
        var ledger = new MemoryLedger(Clock.System);
        names.ForEach(tenant => ledger.Execute(new FederationCommand.CreateTenant(tenant, [], null)));
        var api = await ControlApi.StartAsync(ledger.Image with { Topics = topics.ToImmutableSortedDictionary(static topic => topic.ClusterName, static topic => topic, StringComparer.Ordinal) });
        var onClusters = all.ToDictionary(static one => $"{one.Tenant}.{one.Topic}", static _ => 1);
        api.Regions["eu"] = new FakeRegion("eu") { Topics = onClusters, Groups = [.. all.Select(static one => Group(one.Tenant, one.Number, "eu"))] };
        api.Regions["us"] = new FakeRegion("us")
        {
            Topics = onClusters.Concat(names.Select(static tenant => KeyValuePair.Create($"{tenant}.local", 1))).ToDictionary(),
            Groups = [.. all.Select(static one => Group(one.Tenant, one.Number, "us"))],
            Mirrors = [.. onClusters.Keys.Select(static topic => new PartitionMirrorStatus(topic, 0, "eu", "us", MirrorState.Following, 9, 8, 7, null))],
        };
        return api;
    }

    private static GroupResource Group(string tenant, int n, string region)
    {
        var lag = new LagResource("ok", 10 * n, n, null, null, 0);
        GroupPosition[] positions = [new($"topic{n}", 0, 0, 10 * n) { Lag = lag }];
        return new()
        {
            Tenant = tenant, Name = $"group{n}", IsActiveInSeveralRegions = false,
            Regions = [new() { Region = region, State = "Empty", Members = 0, Lag = 10 * n, Positions = positions, Details = new("classic", [$"topic{n}"], lag, []) }],
        };
    }

    private async Task<JsonObject> GetAsync(ControlApi api, string path) => (await _http.GetFromJsonAsync<JsonObject>($"{api.Url}v1/{path}"))!;
}
