using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Homes;

/// <summary>How topics join and leave a bundle, with two regions in this process.</summary>
public sealed class RunningBundleTests(RunningRegions regions) : IClassFixture<RunningRegions>, IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task A_client_deletes_and_creates_the_topics_with_the_prefix_but_not_a_named_one()
    {
        await regions.RowsAsync("topic create orders --home eu --mirror us --partitions 1");
        await regions.RowsAsync("bundle create billing --prefix billing- --topic orders --home eu --mirror us");
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = regions.Gateway() }).Build();
        for (var round = 0; round < 2; round++)
        {
            await admin.CreateTopicsAsync([new() { Name = "billing-state", NumPartitions = 1 }]);
            await UntilReadyAsync("billing", members: 3);
            await admin.DeleteTopicsAsync(["billing-state"], new() { OperationTimeout = TimeSpan.FromMinutes(1) });
        }

        var refusal = await Assert.ThrowsAsync<DeleteTopicsException>(() => admin.DeleteTopicsAsync(["orders"]));
        Assert.Equal(ErrorCode.PolicyViolation, refusal.Results[0].Error.Code);
    }

    [Fact]
    public async Task A_topic_joins_through_an_exported_file_and_only_that_changes_the_commit_log()
    {
        const string Log = "__bundle_commits.app-";
        (await regions.Http.PostAsJsonAsync($"{regions.Url()}/v1/tenants", new { name = "acme" })).EnsureSuccessStatusCode();
        await regions.RowsAsync("topic create orders --tenant acme --home eu --mirror us --partitions 1");
        await regions.RowsAsync("bundle create app --tenant acme --prefix app- --topic orders --home eu --mirror us");
        await regions.RefusesAsync($"topic alter {Log} --tenant acme --config retention.ms=1", 2, "is the commit log of a bundle");

        var exported = (await regions.FedAsync("export --tenant acme")).Output;
        await File.WriteAllTextAsync(_file, exported
            .Replace("topics: [orders]", "topics: [orders, refunds]", StringComparison.Ordinal)
            .Replace("\ntopics:\n", "\ntopics:\n  refunds: { configs: { rpo.max: 30s } }\n", StringComparison.Ordinal));
        await regions.RowsAsync($"apply --file {_file}");

        await UntilReadyAsync("app?tenant=acme", members: 3);
        await Wait.UntilAsync(async () => (string?)(await GetAsync($"topics/{Log}?tenant=acme"))["configs"]!["rpo.max"] == "30s");
    }

    /// <param name="members">With the commit log.</param>
    private Task UntilReadyAsync(string bundle, int members) => Wait.UntilAsync(async () =>
        await GetAsync($"bundles/{bundle}") is var found && (string?)found["state"] == "ready"
        && found["members"]!.AsArray().Count == members);

    private async Task<JsonNode> GetAsync(string path) => (await regions.Http.GetFromJsonAsync<JsonNode>($"{regions.Url()}/v1/{path}"))!;
}
