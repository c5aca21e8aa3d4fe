using System.Collections.Concurrent;
using System.Text.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Clients;

/// <summary>The runbook for a lost region, with a tenant from a file and default options. The class has its own regions.</summary>
public sealed class LostRegionTests(RunningRegions regions) : IClassFixture<RunningRegions>, IDisposable
{
    private const string Acme = "tenant: acme\ncredentials: [shop]\ntopics:\n  orders: { home: us }\n";

    private readonly string _folder = Directory.CreateTempSubdirectory("lost-region-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Applications_leave_with_one_command_and_return_with_one_without_a_restart()
    {
        var file = Path.Combine(_folder, "acme.yaml");
        await File.WriteAllTextAsync(file, Acme);
        await FedAsync($"apply -f {file} --credentials {_folder}");
        var credential = JsonSerializer.Deserialize(
            await File.ReadAllTextAsync(Path.Combine(_folder, "acme.shop.json")), TenantJson.Default.IssuedCredential)!;
        using var producer = new ProducerBuilder<Null, string>(Printed(credential)).Build();

        // This one was configured before its tenant had a standby, and knows it only from metadata.
        var (log, read, written) = (new ConcurrentQueue<string>(), new List<string>(), new List<string>());
        var config = new ConsumerConfig(Printed(credential with { Standby = null }))
        {
            GroupId = "billing", AutoOffsetReset = AutoOffsetReset.Earliest, EnableAutoCommit = false, Debug = "protocol",
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, line) => log.Enqueue(line.Message))
            .SetErrorHandler((_, error) => log.Enqueue($"{error.Code}")).Build();
        consumer.Subscribe("orders");
        await BillAsync("before", "us");
        await Wait.UntilAsync(async () => await GroupInAsync("eu") is { Positions: [{ Offset: 1 }] });

        await FedAsync("demo stop us");
        log.Clear();
        await UntilPolledAsync(() => log.Any(static line =>
            line.Contains("Received FindCoordinatorResponse", StringComparison.Ordinal) || line == $"{ErrorCode.Local_AllBrokersDown}"));
        await FedAsync("failover --region us --accept-loss");
        await BillAsync("away", "eu");

        await File.AppendAllTextAsync(file, "quotas: { produce: 1MB/s }\n");
        Assert.Contains("quota produce", await FedAsync($"apply -f {file}"), StringComparison.Ordinal);

        await FedAsync("demo start us");
        var failback = FedAsync("failback --region us");
        await UntilPolledAsync(() => failback.IsCompleted);
        await failback;
        await BillAsync("back", "us");
        Assert.Contains("orders\t1\tus\teu", await FedAsync("topic list --tenant acme"), StringComparison.Ordinal);

        async Task BillAsync(string order, string region)
        {
            written.Add(order);
            var writing = producer.ProduceAsync("orders", new() { Value = order });
            await UntilPolledAsync(() => read.Contains(order) && IsCommitted());
            await writing;
            Assert.Equal(written, read);
            Assert.Equal(1, (await GroupInAsync(region))?.Members);
        }

        // Like an application, the consumer continues to poll while its group finds a coordinator.
        bool IsCommitted()
        {
            try
            {
                consumer.Commit([new TopicPartitionOffset("orders", 0, written.Count)]);
                return true;
            }
            catch (KafkaException e) when (e.Error.Code is ErrorCode.UnknownMemberId or ErrorCode.RebalanceInProgress)
            {
                return false;
            }
        }

        Task UntilPolledAsync(Func<bool> condition) => Wait.UntilAsync(() =>
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is { } record)
            {
                read.Add(record.Message.Value);
            }

            return condition();
        });
    }

    private async Task<GroupInRegion?> GroupInAsync(string region)
    {
        var json = await regions.Http.GetStringAsync($"{regions.Url()}/v1/groups?tenant=acme");
        var groups = JsonSerializer.Deserialize(json, GroupJson.Default.GroupList)!.Groups;
        return groups.SelectMany(static group => group.Regions).FirstOrDefault(one => one.Region == region);
    }

    private async Task<string> FedAsync(string line)
    {
        var run = await Fed.RunProgramAsync("FED_URL", regions.Url(), line.Split(' '));
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return run.Output;
    }

    private static Dictionary<string, string> Printed(IssuedCredential credential) =>
        ClientConfigs.Write("librdkafka", credential, credential.Bootstrap["us"], "").Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=', 2)).ToDictionary(p => p[0], p => p[1]);
}
