using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Tenancy;

/// <summary>Schemas are where their records are. No test asks the registry of us, because that would add the mirror.</summary>
public sealed class RunningSchemasTests(RunningRegions regions) : IClassFixture<RunningRegions>
{
    [Fact]
    public async Task A_region_that_gets_a_topic_later_gets_the_schemas_too()
    {
        await regions.RowsAsync("tenant create late --regions eu");
        await RegisterAsync("late", "first");
        await regions.RowsAsync("topic create orders --tenant late --home eu");
        Assert.Equal(0, RecordsInUs("late._schemas"));

        await regions.RowsAsync("tenant add-region late --region us");
        await regions.RowsAsync("topic alter orders --tenant late --mirror us");
        Assert.Equal(1, RecordsInUs("late._schemas"));
    }

    [Fact]
    public async Task A_region_that_has_only_a_mirror_of_a_topic_has_a_schema_before_its_producer_gets_the_id()
    {
        await regions.RowsAsync("tenant create early --regions eu");
        await regions.RowsAsync("topic create orders --tenant early --home eu --mirror us");
        await RegisterAsync("early", "first");
        Assert.Equal(1, RecordsInUs("early._schemas"));
    }

    private long RecordsInUs(string topic)
    {
        var limit = TimeSpan.FromMinutes(1);
        var config = new ConsumerConfig { BootstrapServers = $"127.0.0.1:{regions.BrokerPort + 100}", GroupId = "unused" };
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        using var admin = new DependentAdminClientBuilder(consumer.Handle).Build();
        var exists = admin.GetMetadata(limit).Topics.Exists(one => one.Topic == topic && one.Partitions is [{ Leader: >= 0 }]);
        return exists ? consumer.QueryWatermarkOffsets(new(topic, 0), limit).High : 0;
    }

    private async Task RegisterAsync(string tenant, string subject)
    {
        using var created = await regions.Http.PostAsJsonAsync($"{regions.Url()}/v1/tenants/{tenant}/credentials", new { name = subject });
        var credential = JsonNode.Parse(await created.Content.ReadAsStringAsync())!;
        var user = Encoding.UTF8.GetBytes($"{credential["username"]}:{credential["password"]}");
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{regions.Url()}/registry/subjects/{subject}/versions");
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(user));
        request.Content = JsonContent.Create(new { schema = "\"string\"" });
        using var response = await regions.Http.SendAsync(request);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
