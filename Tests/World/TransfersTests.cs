using System.Globalization;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Applications in two regions transfer money between accounts, in transactions of a bundle. Clients, gateways, leaders and coordinators are killed, the bundle moves, and
/// its home is lost. A read_committed reader finds both halves of each transfer or none, so the sum stays the same.
/// </summary>
public sealed class TransfersTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string Topic = "accounts";
    private const int Accounts = 6;
    private const string Committed = "committed ";
    private readonly TestFederation _federation = new(RegionPlan.Single("us"), RegionPlan.Of("eu"));
    private readonly Dictionary<string, ServerProcess> _running = [];
    private readonly HashSet<string> _acknowledged = [];
    private TestTenant _tenant = null!;
    private string _python = "";
    private int _starts;

    [Fact(Explicit = true)]
    public async Task The_sum_stays_the_same_over_kills_moves_and_a_failover()
    {
        _python = RealParts.PythonWith("confluent_kafka");
        await _federation.StartAsync();
        _tenant = await _federation.NewTenantAsync();
        await _tenant.FedAsync("us", "topic", "create", Topic, "--partitions", $"{Accounts}", "--home", "eu", "--mirror", "us");
        await _tenant.FedAsync("us", "bundle", "create", "bank", "--prefix", "bank-", "--topic", Topic, "--home", "eu", "--mirror", "us");
        using (var throughout = new CommittedRecords(_tenant.Client("us"), Topic, Accounts))
        {
            await RestartClientAsync("eu");
            await RestartClientAsync("us");

            // Two of the machines have a gateway, and each one leads partitions. One of them has a client's coordinator.
            foreach (var machine in _federation["eu"].Machines)
            {
                await UntilAllCommitAsync();
                await machine.KillAsync();
                await RestartClientAsync(machine.Number % 2 == 0 ? "us" : "eu");
                await machine.StartAsync();
                await UntilInSyncAsync();
            }

            foreach (var home in (string[])["us", "eu"])
            {
                await UntilAllCommitAsync();
                await _tenant.FedAsync("us", "bundle", "move", "bank", "--to", home, "--accept-wait");
            }

            await UntilAllCommitAsync();
            await KillClientsAsync();
            await CheckAsync(throughout);
        }

        // While us is frozen, eu commits more than the link can send. So the mirror's partitions end at different transactions.
        await RestartClientAsync("eu", padding: 200_000);
        await UntilAllCommitAsync();
        _federation["us"][1].Freeze();
        await UntilAllCommitAsync(count: 100);
        await _federation["eu"].KillAsync();
        await _running["eu"].DisposeAsync();
        _running.Clear();
        _federation["us"][1].Thaw();
        output.WriteLine(await _federation.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss"));
        await RestartClientAsync("us");
        await UntilAllCommitAsync();
        await KillClientsAsync();
        using var afterFailover = new CommittedRecords(_tenant.Client("us"), Topic, Accounts);
        await CheckAsync(afterFailover);
    }

    public async ValueTask DisposeAsync()
    {
        await KillClientsAsync();
        await _federation.DisposeAsync();
    }

    private static IEnumerable<string> CommitsOf(ServerProcess client) =>
        client.ToString().Split('\n').Where(static line => line.StartsWith(Committed, StringComparison.Ordinal)).Select(static line => line[Committed.Length..]);

    /// <summary>Kills the client of a region, usually in a transaction, and starts another one with the same transactional id.</summary>
    private async Task RestartClientAsync(string region, int padding = 0)
    {
        await KillClientAsync(region);
        var config = new ProducerConfig(_tenant.Client(region)) { TransactionalId = $"bank-{region}", TransactionTimeoutMs = 10_000, LingerMs = 10 };
        var script = Path.Combine(SourceTree.Root, "Tests", "World", "clients", "confluent_transfers.py");
        _running[region] = new([_python, script, JsonSerializer.Serialize(config.ToDictionary()), $"{region}{++_starts}", Topic, $"{Accounts}", $"{padding}"]);
    }

    private async Task KillClientAsync(string region)
    {
        if (_running.Remove(region, out var client))
        {
            await client.DisposeAsync();
            _acknowledged.UnionWith(CommitsOf(client));
        }
    }

    private async Task KillClientsAsync()
    {
        await KillClientAsync("eu");
        await KillClientAsync("us");
    }

    private async Task UntilAllCommitAsync(int count = 10)
    {
        foreach (var client in _running.Values)
        {
            var goal = CommitsOf(client).Count() + count;
            await Wait.UntilAsync(() => Task.FromResult(CommitsOf(client).Count() >= goal), () => $"a client commits nothing:\n{client}\n{_federation.Output}");
        }
    }

    private async Task UntilInSyncAsync()
    {
        using var admin = new AdminClientBuilder(_tenant.Client("eu")).SetLogHandler(static (_, _) => { }).Build();
        await Wait.UntilClientSeesAsync(
            () => admin.GetMetadata(Topic, TimeSpan.FromSeconds(2)).Topics[0].Partitions is { Count: Accounts } all && all.TrueForAll(static p => p.InSyncReplicas.Length == 3),
            () => $"a broker is not in sync:\n{_federation.Output}");
    }

    /// <summary>Reads until a last transaction has arrived in each partition. It is stable only when all earlier ones have ended.</summary>
    private async Task CheckAsync(CommittedRecords reader)
    {
        var last = $"last{++_starts}";
        using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig(_tenant.Client("us")) { TransactionalId = $"bank-{last}" }).Build())
        {
            producer.InitTransactions(Wait.Limit);
            producer.BeginTransaction();
            for (var account = 0; account < Accounts; account++)
            {
                producer.Produce(new TopicPartition(Topic, account), new() { Value = $"{last} 0 " });
            }

            producer.CommitTransaction(Wait.Limit);
        }

        await Wait.UntilClientSeesAsync(
            () => reader.Read().Count(record => record.Message.Value == $"{last} 0 ") == Accounts, () => $"a transaction does not end:\n{_federation.Output}");
        var transfers = reader.Read().Select(static record => record.Message.Value.Split(' ', 3))
            .Where(static words => words[1] != "0")
            .ToLookup(static words => words[0], static words => int.Parse(words[1], CultureInfo.InvariantCulture));
        output.WriteLine($"{transfers.Count} transfers read, {_acknowledged.Count} acknowledged");
        Assert.Empty(transfers.Where(static halves => halves.Count() != 2 || halves.Sum() != 0).Select(static halves => halves.Key));
        Assert.DoesNotContain(transfers, static halves => halves.Key.EndsWith('!'));
        Assert.DoesNotContain(_acknowledged, transfer => !transfers.Contains(transfer));
    }
}
