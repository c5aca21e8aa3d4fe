using System.Diagnostics;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The ways of records in a region of three zones. Each zone has a producer and a group. nftables counts the bytes.</summary>
public sealed class ZonesTests(ITestOutputHelper output)
{
    private const string RecordBytes = "federation_gateway_broker_record_bytes_total";

    private static readonly int[] Zones = ZonedRegion.Zones;
    private static readonly string[] Libraries = ["librdkafka", "java"];
    private static readonly int Rounds = TestSettings.Number("ROUNDS", 20);

    [Fact]
    public Task Unchanged_librdkafka_reads_in_its_own_zone() => CountAsync(isOnKafka: false, ["librdkafka"], ZoneHint.None);

    [Fact(Explicit = true)]
    public Task Unchanged_Java_reads_in_its_own_zone() => CountAsync(isOnKafka: false, ["java"], ZoneHint.None);

    [Fact(Explicit = true)]
    public Task Clients_can_name_their_zone() => CountAsync(isOnKafka: false, Libraries, ZoneHint.ClientId, ZoneHint.ClientRack);

    [Fact(Explicit = true)]
    public Task Unchanged_clients_read_in_their_own_zone_from_Apache_Kafka() => CountAsync(isOnKafka: true, Libraries, ZoneHint.None);

    [Fact(Explicit = true)]
    public async Task Without_zones_no_record_crosses_a_socket_between_gateway_and_broker()
    {
        await using var region = new ZonedRegion(await BrokerNetwork.CreateAsync()) { HasZones = false };
        await region.CreateAsync();
        foreach (var library in Libraries)
        {
            await using var load = new ZonedLoad(region, await region.NewTenantAsync());
            await load.StartAsync(library, ZoneHint.None, rate: 6000);
            await load.WriteAsync(rounds: 1);
            var (socket, passed) = (await region.SumAsync(Zones, RecordBytes, "socket"), await region.Network.CountBytesAsync());
            var (produced, fetched) = (await InMemoryAsync("produce"), await InMemoryAsync("fetch"));
            var written = await load.WriteAsync(Rounds);

            var counted = (await region.Network.CountBytesAsync() - passed) / written;
            socket = await region.SumAsync(Zones, RecordBytes, "socket") - socket;
            (produced, fetched) = (await InMemoryAsync("produce") - produced, await InMemoryAsync("fetch") - fetched);
            output.WriteLine($"{library}: {produced} + {fetched} bytes in memory, {socket} on sockets; {counted:F2} between machines");
            Assert.Equal(0, socket);
            Assert.True(produced >= written && fetched >= 3 * written);

            // Independent of our own counter: 4.67 without a further hop, and 7.33 with it.
            Assert.InRange(counted, 4.6, 5.2);
        }

        Task<long> InMemoryAsync(string direction) => region.SumAsync(Zones, RecordBytes, "memory", direction);
    }

    [Theory(Explicit = true)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_record_is_lost_doubled_or_out_of_order_after_faults(bool hasTable)
    {
        await using var region = new ZonedRegion(await BrokerNetwork.CreateAsync())
        {
            HasTable = hasTable, HasLoneGateway = true, BrokerSessionMs = 6000,
        };
        await region.CreateAsync();
        await using var load = new ZonedLoad(region, await region.NewTenantAsync());

        // Without the table, producers follow the leaders. Small batches keep several requests of a partition in flight.
        var hint = hasTable ? ZoneHint.None : ZoneHint.ClientRack;
        string[] settings = ["batch.size=1500", "request.timeout.ms=10000", "socket.timeout.ms=10000", "session.timeout.ms=15000"];
        foreach (var library in Libraries)
        {
            await load.StartAsync(library, hint, rate: 120, settings);
        }

        load.SetLimit(int.MaxValue);
        await load.UntilFlowingAsync(Zones);
        await StepAsync("a gateway is killed", region.KillAsync(ZonedRegion.LoneGateway), Zones);
        await StepAsync("the gateway is back", region.StartAsync(ZonedRegion.LoneGateway), Zones);
        await StepAsync("a broker hands its partitions over and stops", region.StopAsync(2), Zones);
        await StepAsync("the broker is back", region.StartAsync(2), Zones);
        await StepAsync("the preferred leaders are elected", region.FedAsync("cluster", "balance"), Zones);
        await region.UntilAsync<ClusterResource>(["cluster", "status"], static cluster => cluster.Brokers.All(static one => one.Leads > 0));
        await region.Network.CutOffAsync(1, outgoing: true, incoming: true);
        await StepAsync("a zone is cut off and killed", region.KillAsync(1, ZonedRegion.LoneGateway), [2, 3]);
        await StepAsync("its clients reach the other zones", region.Network.HealAsync(), Zones);
        await StepAsync("the zone is back", region.StartAsync(1, ZonedRegion.LoneGateway), Zones);
        output.WriteLine($"each of six groups has read {await load.FinishAsync(0)} records, once and in order");

        async Task StepAsync(string name, Task change, int[] zones)
        {
            await change;
            var time = Stopwatch.StartNew();
            await load.UntilFlowingAsync(zones);
            output.WriteLine($"{name}: new records are read after {time.Elapsed.TotalSeconds:F0} s");
        }
    }

    private async Task CountAsync(bool isOnKafka, string[] libraries, params ZoneHint[] hints)
    {
        var hasTable = hints is [ZoneHint.None];
        await using var region = new ZonedRegion(await BrokerNetwork.CreateAsync()) { HasTable = hasTable, IsOnKafka = isOnKafka };
        await region.CreateAsync();
        foreach (var (hint, library) in hints.SelectMany(hint => libraries.Select(library => (hint, library))))
        {
            await using var load = new ZonedLoad(region, await region.NewTenantAsync());
            await load.StartAsync(library, hint, rate: 6000);

            // The count begins when all clients are connected, and their groups have formed.
            await load.WriteAsync(rounds: 1);
            Task<long> MetricAsync() => region.SumAsync(Zones, "federation_gateway_tenant_zone_bytes_total", $"\"{load.Tenant}\"");
            var (earlier, before) = (await MetricAsync(), await region.Network.CountBytesAsync());
            var written = await load.WriteAsync(Rounds);
            var counted = (await region.Network.CountBytesAsync() - before) / written;

            var metric = await MetricAsync();
            var usage = await region.UntilAsync<UsageReport>(
                ["usage", "--tenant", load.Tenant], report => report.Rows.Sum(static row => row.ZoneBytes) >= metric);
            var shown = (usage.Rows.Sum(static row => row.ZoneBytes) - earlier) / written;
            output.WriteLine($"{library}, hint {hint}: {written / 1e6} MB written; between zones {counted:F2}, in fed usage {shown:F2}");
            Assert.InRange(counted, 2.6, 3);
            Assert.InRange((metric - earlier) / written, 0.99 * shown, shown);

            // Producers do not send client.rack, so gateways cannot know that two of three writes come from another zone.
            var unknown = hint == ZoneHint.ClientRack ? 2.0 / 3 : 0;
            Assert.InRange(shown + unknown, 0.88 * counted, counted);
        }
    }
}
