using System.Text.Json;
using Confluent.Kafka;
using Federation.Cli.Tenants;
using Grpc.Core;
using Protocol.Contracts.Control;
using Protocol.Contracts.Records;
using Tests.Unit.Bridge;
using Tests.Unit.Cli;

namespace Tests.Unit.Clients;

/// <summary>Real clients of two regions in this process.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class RunningApplicationsTests(BridgeWorld world)
{
    [Fact]
    public async Task The_list_the_plan_and_the_doctor_know_a_producer_with_the_printed_configuration()
    {
        var tenant = await world.TenantAsync();
        var mirrored = await world.TopicAsync(1, "--tenant", tenant, "--mirror", "us");
        var alone = await world.TopicAsync(1, "--tenant", tenant);
        await world.FedAsync("clients", "standby", "us", "--tenant", tenant, "--region", "eu");
        var credential = CredentialFile.Parse($"{await world.Us.ControlAsync($"/v1/tenants/{tenant}/credentials", new { name = "shop" })}");
        Assert.Equal((new("eu", "us"), "eu", 2), (credential.Standby!, credential.DefaultRegion, credential.Registries!.Count));
        var settings = ClientConfigs.Write("librdkafka", credential, credential.Bootstrap["eu"], "").Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=')).ToDictionary(p => p[0], p => p[1]);
        using var producer = new ProducerBuilder<Null, string>(settings).Build();

        await producer.ProduceAsync(mirrored, new() { Value = "a" });
        Assert.Matches(
            $"\n{tenant}\tshop\trdkafka\tconfluent-kafka-dotnet\t2[^\t]+\teu\tus\tyes\tyes\tif the failover comes more than [^;]+\n$",
            (await ListAsync()).Output);
        var empty = await ListAsync("--region", "us");
        Assert.EndsWith("FOLLOWS SWITCH\tFOLLOWS FAILOVER\tREASON\n", empty.Output, StringComparison.Ordinal);
        Assert.Contains("'mars' is not a region", (await ListAsync("--to", "mars")).Errors, StringComparison.Ordinal);
        Assert.Equal((true, "yes", false), await ForecastsAsync());

        await producer.ProduceAsync(alone, new() { Value = "b" });
        Assert.EndsWith($"\tno\tno\ttopic {alone} has no mirror in us\n", (await ListAsync()).Output, StringComparison.Ordinal);
        Assert.Equal((false, "no", true), await ForecastsAsync());

        var removal = await Fed.RunAsync(
            ["mirror", "remove", mirrored, "--region", "us", "--tenant", tenant, "--dry-run", "--url", $"{world.Us.Http.BaseAddress}"]);
        Assert.Contains($"a standby sends clients of {tenant} to us", removal.Errors, StringComparison.Ordinal);

        Task<FedRun> ListAsync(params string[] more) =>
            Fed.RunAsync(["clients", "list", "--tenant", tenant, "--url", $"{world.Us.Http.BaseAddress}", .. more]);

        async Task<(bool Follows, string Loss, bool Warns)> ForecastsAsync()
        {
            var plan = (await world.Us.GetAsync("/v1/moves/plan?region=eu")).Ok().Deserialize(MoveJson.Default.FailoverPlan)!;
            var doctor = await world.Us.GetAsync($"/v1/doctor?tenant={tenant}");
            return (
                plan.Clients.Any(one => one.Tenant == tenant && one.Follow),
                plan.Applications!.Single(one => one.Tenant == tenant).FollowsLoss,
                doctor.Text.Contains("clients-would-not-follow", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_tenant_without_a_standby_gets_the_command_for_one_and_one_forecast_for_each_client()
    {
        var tenant = await world.TenantAsync();
        var topic = await world.TopicAsync(1, "--tenant", tenant, "--mirror", "us");
        var credential = CredentialFile.Parse($"{await world.Us.ControlAsync($"/v1/tenants/{tenant}/credentials", new { name = "shop" })}");
        var settings = ClientConfigs.Write("librdkafka", credential, credential.Bootstrap["eu"], "").Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=')).ToDictionary(p => p[0], p => p[1]);
        using var producer = new ProducerBuilder<Null, string>(settings).Build();
        await producer.ProduceAsync(topic, new() { Value = "a" });

        var plan = await Fed.RunProgramAsync(
            "FED_URL", $"{world.Us.Http.BaseAddress}", "failover", "plan", "--region", "eu", "--tenant", tenant);
        Assert.Contains("would not follow", plan.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("by themselves", plan.Errors, StringComparison.Ordinal);

        var command = $"clients standby us --tenant {tenant} --region eu";
        Assert.Contains(command, (await world.Us.GetAsync($"/v1/doctor?tenant={tenant}")).Text, StringComparison.Ordinal);
        await world.FedAsync(command.Split(' '));
        Assert.DoesNotContain("no-standby", (await world.Us.GetAsync($"/v1/doctor?tenant={tenant}")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cursors_and_keys_continue_in_a_region_that_shifts_leader_epochs()
    {
        var tenant = await world.TenantAsync();
        var (topic, login) = (await world.TopicAsync(1, "--tenant", tenant, "--mirror", "us"), await world.CredentialAsync(tenant));
        var (eu, us) = (world.Connect(login), world.Connect(login, region: 1));
        Task<Reply> WriteAsync(Caller at) => at.PostAsync($"topics/{topic}/records", "a", ("Idempotency-Key", "http"));
        var keyed = new ProduceRequest { Topic = topic, Records = { GrpcRecord.Of("b") }, IdempotencyKey = "grpc" };
        (await WriteAsync(eu)).Ok();
        var cursor = (await eu.ReadAsync(topic)).Cursor;
        await eu.Grpc.ProduceAsync(keyed);

        await world.FedAsync("clients", "switch", "--tenant", tenant, "--to", "us");
        await world.FedAsync("topic", "move", topic, "--tenant", tenant, "--to", "us");
        Assert.Equal(0, (long)(await WriteAsync(us)).Ok()["offset"]!);
        Assert.Equal(1, (await us.Grpc.ProduceAsync(keyed)).Results[0].Offset);
        var latest = (await us.ReadAsync(topic, "from=latest")).Cursor;
        await eu.WriteAsync(topic, "c");
        Assert.Equal(["b", "c"], (await us.ReadAsync(topic, $"from={cursor}")).Values);
        var pages = await us.Grpc.Read(new() { Topic = topic, From = cursor }).ResponseStream.ReadAllAsync().ToListAsync();
        Assert.Equal([1, 2], pages.SelectMany(static page => page.Records).Select(static record => record.Offset));
        await Wait.UntilAsync(async () => (await eu.ReadAsync(topic, $"from={latest}")).Values is ["c"]);
    }
}
