using System.Net;
using System.Net.Http.Json;
using Federation.Core.Homes;
using Tests.Unit.Cli;
using Tests.Unit.Control;

namespace Tests.Unit.Onboarding;

/// <summary>The region us uses Apache Kafka, where other applications have topics with dots in their names.</summary>
public sealed class ForeignTopicsTests
{
    [Theory]
    [InlineData("shop", null, HttpStatusCode.Conflict)]
    [InlineData("shop", "us", HttpStatusCode.Created)]
    [InlineData("sho", null, HttpStatusCode.Created)]
    [InlineData("listed", null, HttpStatusCode.Created)]
    public async Task A_new_tenant_gets_existing_topics_only_if_their_cluster_is_named(string name, string? cluster, HttpStatusCode status)
    {
        await using var api = await StartAsync();
        using var http = new HttpClient();
        string[] clusters = cluster is null ? [] : [cluster];
        using var answer = await http.PostAsJsonAsync(new Uri(api.Url, "/v1/tenants"), new { name, clusters });
        Assert.Equal((status, status == HttpStatusCode.Created), (answer.StatusCode, api.Ledger.Image.Tenants.Find(name) is not null));
    }

    [Fact]
    public async Task Onboarding_is_refused_with_the_topics_and_the_ways_forward()
    {
        await using var api = await StartAsync();
        var run = await api.FedAsync("tenant create shop");
        Assert.Equal(5, run.Code);
        Assert.Matches("shop.orders.*--cluster us", run.Errors);
        Assert.Null(api.Ledger.Image.Tenants.Find("shop"));
    }

    private static async Task<ControlApi> StartAsync()
    {
        var api = await ControlApi.StartAsync();
        api.Regions["us"] = new FakeRegion("us")
        {
            Topics = new() { ["shop.orders"] = 1, ["listed._schemas"] = 1 },
            Measure = static _ => new() { Clusters = [new("us", Problem: null) { Kind = ClusterKind.ApacheKafka }] },
        };
        return api;
    }
}
