using System.Globalization;
using System.Net.Sockets;
using Confluent.Kafka;
using Federation.Cli;
using Grpc.Core;
using Loadtests.Bench;
using Loadtests.Costs;
using Loadtests.Distance;
using Loadtests.Gateway;
using Loadtests.Production;
using Loadtests.Protocols;
using Loadtests.Quotas;
using Loadtests.Registry;
using Loadtests.Requests;
using Loadtests.Scenarios;
using Loadtests.Tenants;

const string Usage = """
    Loadtests load SCENARIO [options]   what `fed load` runs: users' scenarios at a fixed rate, compared with what is promised

    Loadtests production [options]   three machines as `fed init` writes them, beside Apache Kafka and with the aims, as one table
      --loads latency,produce,fetch,request,wide (all)  --program FED (this tree's build)  --kafka yes|no  --peers FOLDER (../shared/peers)
      --rounds N (3)  --seconds S (5)  --warmup S (20, repeated until the cost stops falling)  --port-offset N (1600)

    Loadtests requests [options]   messages, system calls, context switches and allocated bytes of each request there. Needs perf
      --program FED  --peers FOLDER  --seconds S (5)  --warmup S (20)  --port-offset N (1600)

    Loadtests costs [options]   what gateway, brokers, mirror and registry cost, beside Apache Kafka and with the aims, as one table
      --rows produce,fetch,tls,connections,brokers,partitions,up,registry (all)  --kafka yes|no  --peers FOLDER (../shared/peers)
      --rounds N (3)  --seconds S (1)  --warmup S (9)  --schemas N (100000)

    Loadtests bench [options]   the broker directly, through the gateway and through the mirror, as one table

    Loadtests distance [options]   mirrors between two regions whose packets are delayed, as one table. Needs Linux and root
      --columns ROUND_TRIP_MS[:LOSS_PERCENT],... (30,100,200,100:0.1)  --mb N (600)  --partitions N (8)  --seconds S (8)

    Loadtests gateway [options]   the broker directly, and through the gateway without and with TLS: throughput, latency, processor time, connections
      --rounds N (3)  --seconds S (3)  --connections N (2000)  --flush batch|os

    Loadtests protocols [options]   writing over HTTP and gRPC: batches compared with the Kafka protocol, single records with a bare Kestrel endpoint
      --rounds N (3)  --seconds S (2)  --warmup S (2)  --size BYTES (1024)  --flush os|batch

    Loadtests tenants [options]   a region with many tenants, and one with a single tenant that has as many topics: start, memory, Metadata
      --tenants N (1000)  --topics N (10)  --rounds N (3)  --seconds S (3)

    Loadtests quotas [options]   how much later writes are acknowledged because of quotas, and because of a noisy neighbour; how tenants share a region that is too small
      --rounds N (5)  --seconds S (5)  --rate R (1000)  --flush os|batch

    Loadtests registry [options]   the schema registry of a region, and a bare Kestrel endpoint as the limit, as one table
      --schemas N,... (10,1000,100000)  --seconds S (3)  --warmup S (1.5)  --rounds N (3)  --connections N (8)

    bench starts two regions of its own unless --direct is given:
      --direct HOST:PORT   the broker          --gateway HOST:PORT   its gateway     --mirror HOST:PORT   the gateway of the mirror's region
      --url URL            HTTP of region one  --pid P,...           server processes
      --size BYTES (1024)  --partitions N (6)  --seconds S (8)  --warmup S (2)  --rate R (half of the slower flat out)  --rounds N (5)  --mirror-mb MB/s (20)  --flush batch|os
    """;

HttpClient.DefaultProxy = new ProxyExceptLoopback(HttpClient.DefaultProxy);
try
{
    switch (args)
    {
        case ["bench", .. var rest]:
            return await BenchCommand.RunAsync(BenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["production", .. var rest]:
            return await new ProductionCommand(ProductionOptions.Parse(rest)).RunAsync().ConfigureAwait(false);
        case ["requests", .. var rest]:
            var counted = ProductionOptions.Parse(rest, refused: ["--loads", "--rounds", "--kafka"]);
            return await new RequestsCommand(counted).RunAsync().ConfigureAwait(false);
        case ["costs", .. var rest]:
            return await CostsCommand.RunAsync(CostsOptions.Parse(rest)).ConfigureAwait(false);
        case ["distance", .. var rest]:
            return await DistanceCommand.RunAsync(rest).ConfigureAwait(false);
        case [DistanceColumn.Verb, var folder, .. var rest]:
            return await DistanceColumn.RunAsync(folder, DistanceOptions.Parse(rest)).ConfigureAwait(false);
        case ["gateway", .. var rest]:
            return await GatewayBenchCommand.RunAsync(GatewayBenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["protocols", .. var rest]:
            return await ProtocolsBenchCommand.RunAsync(ProtocolsBenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["tenants", .. var rest]:
            return await TenantsBenchCommand.RunAsync(TenantsBenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["quotas", .. var rest]:
            return await QuotasBenchCommand.RunAsync(QuotasBenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["registry", .. var rest]:
            return await RegistryBenchCommand.RunAsync(RegistryBenchOptions.Parse(rest)).ConfigureAwait(false);
        case ["load", .. var rest]:
            return await LoadCommand.RunAsync(rest).ConfigureAwait(false);
        case ["bare", var port, var bytes]:
            return await BareEndpoint.ServeAsync(int.Parse(port, CultureInfo.InvariantCulture), int.Parse(bytes, CultureInfo.InvariantCulture)).ConfigureAwait(false);
        default:
            Console.Error.WriteLine(Usage);
            return 2;
    }
}
catch (ArgumentException e)
{
    Console.Error.WriteLine($"Loadtests: {e.Message}");
    return 2;
}
catch (Exception e) when (e is LoadException or KafkaException or IOException or SocketException or HttpRequestException or RpcException)
{
    Console.Error.WriteLine($"Loadtests: {e.Message}");
    return 1;
}
