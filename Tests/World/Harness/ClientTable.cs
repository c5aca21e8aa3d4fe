using System.Net;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// A gateway in front of Federation's broker. With CLIENT_TABLE=1, there is also a gateway in front of Apache Kafka, and the results of all tested clients are
/// written to docs/reference/clients.md.
/// </summary>
public sealed class ClientTable : IAsyncLifetime
{
    /// <summary>Whether the tests write docs/reference/clients.md.</summary>
    public static readonly bool IsWritten = Environment.GetEnvironmentVariable("CLIENT_TABLE") == "1";
    private readonly string _folder = Directory.CreateTempSubdirectory("client-table-").FullName;
    private readonly SortedDictionary<string, IReadOnlyList<bool>> _rows = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<TenantGateway> _gateways = [];
    private BrokerProcess? _broker;
    private ApacheKafka? _kafka;

    internal IReadOnlyList<TenantGateway> Gateways => _gateways;

    public async ValueTask InitializeAsync()
    {
        _broker = new BrokerProcess(_folder, "--set", "group.initial.rebalance.delay.ms=0");
        await _broker.StartAsync();
        _gateways.Add(await TenantGateway.StartAsync([new DnsEndPoint("127.0.0.1", _broker.Port)]));
        if (IsWritten)
        {
            _kafka = new ApacheKafka();
            await _kafka.InitializeAsync();
            if (_kafka.Missing is null)
            {
                _gateways.Add(await TenantGateway.StartAsync(_kafka.EndPoints));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var gateway in _gateways)
        {
            await gateway.DisposeAsync();
        }

        if (_kafka is not null)
        {
            await _kafka.DisposeAsync();
        }

        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Skips or fails the test when a cluster is missing.</summary>
    public void Need() => _kafka?.Need();

    /// <summary>Adds a client to the table.</summary>
    /// <param name="client">Its name and version.</param>
    /// <param name="ways">The heads of the columns.</param>
    /// <param name="works">For each column, whether the client works in this way.</param>
    public async Task AddAsync(string client, IEnumerable<string> ways, IReadOnlyList<bool> works)
    {
        _rows[client] = works;
        if (!IsWritten)
        {
            return;
        }

        await File.WriteAllLinesAsync(Path.Combine(SourceTree.Root, "docs", "reference", "clients.md"), [
            "# Kafka clients",
            "",
            "Each client was tested with two gateways: one for a Federation broker, and one for a cluster of Apache Kafka. `yes` means that the client signed in at both",
            "gateways in this way, wrote a record, and read it as a member of a consumer group. All connections used TLS, except those without a sign-in.",
            "",
            "The test of the Java client also changed a setting of a topic with `kafka-configs.sh`, and read it with `kafka-topics.sh`.",
            "[Transactions](transactions.md#clients) have their own tests.",
            "",
            $"| client | {string.Join(" | ", ways)} |",
            $"|---|{string.Concat(works.Select(_ => "---|"))}",
            .. _rows.Select(row => $"| {row.Key} | {string.Join(" | ", row.Value.Select(worked => worked ? "yes" : "no"))} |"),
            "",
            "`ClientTableTests` writes this page:",
            "",
            "```sh",
            "REQUIRE_REAL=1 CLIENT_TABLE=1 dotnet test --project Tests/World -c Release -- --filter-class \"*ClientTableTests\"",
            "```",
        ]);
    }
}
