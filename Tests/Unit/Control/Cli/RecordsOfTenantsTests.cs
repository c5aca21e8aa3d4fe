using Confluent.Kafka;
using Federation.Cli.Tenants;
using Tests.Unit.Access;

namespace Tests.Unit.Cli;

/// <summary>The program `fed` writes and reads a tenant's records in two regions, with a credential and with a pass.</summary>
public sealed class RecordsOfTenantsTests(OperatorWorld world) : IClassFixture<OperatorWorld>, IAsyncLifetime
{
    private readonly Workstation _operator = new();
    private readonly Workstation _application = new();

    public async ValueTask InitializeAsync()
    {
        var token = _operator.Save("token", "alice");
        await _operator.OkAsync($"profile create prod --url 127.0.0.1:{world.Port(8080)} --token-file {token} --tenant acme");
        var issued = await world.As("root").ControlAsync("/v1/tenants/acme/credentials", new { name = $"a{Guid.NewGuid():N}"[..12] });
        _application.Variables["FED_CREDENTIAL"] = _application.Save("app.json", issued.ToJsonString());

        // Nothing listens there, so only the credential's addresses can work.
        await _application.OkAsync($"profile create lost --region eu=127.0.0.1:{Ports.Free()}");
    }

    [Fact]
    public async Task Schemas_are_those_of_the_tenant_and_searches_use_them()
    {
        var schema = _application.Save("sale.avsc", """{"type":"record","name":"Sale","fields":[{"name":"cents","type":"int"}]}""");
        await _operator.OkAsync("topic create sales");
        await _application.OkAsync($"schema register sales-value {schema}");
        Assert.EndsWith("BACKWARD\tyes\n", (await _operator.OkAsync("schema compatibility sales-value")).Output, StringComparison.Ordinal);
        await _operator.OkAsync("schema compatibility sales-value --level full");
        Assert.EndsWith("FULL\tno\n", (await _application.OkAsync("schema compatibility sales-value")).Output, StringComparison.Ordinal);
        Assert.EndsWith("(default)\tBACKWARD\tno\n", (await _application.OkAsync("schema compatibility")).Output, StringComparison.Ordinal);

        var input = _operator.Save("sales.jsonl", string.Concat(Enumerable.Range(0, 2500).Select(static n => $"{{\"cents\":{n}}}\n")));
        await _operator.OkAsync($"produce sales {input} --schema latest -H trace=7");
        await BothPrintAsync(
            "5 trace=7 {\"cents\":5};2499 trace=7 {\"cents\":2499};",
            "consume sales --from 2020-12-29 --where \"value.cents = 5 or value.cents > 2498\" -f \"%o %h %v;\"");
        await _application.FailsAsync(2, "--where: ", "consume sales --where \"(value.cents >\"");

        await _operator.OkAsync($"produce sales {_operator.Save("unknown-schema.txt", "\0\0\0\0cx\n")}");
        var incomplete = await _application.RunProgramAsync("consume sales --where \"value.cents < 0\"");
        Assert.Equal((8, ""), (incomplete.Code, incomplete.Output));
    }

    [Fact]
    public async Task A_pass_has_the_rights_and_needs_the_reasons_of_its_operator()
    {
        var produce = $"produce orders {_operator.Save("lines.txt", "a\nb\n")}";
        await _operator.FailsAsync(4, "", $"{produce} --tenant globex");
        _operator.Variables["FED_TOKEN"] = "vera";
        await _operator.FailsAsync(4, "Nothing was written", produce);
        _operator.Variables["FED_TOKEN"] = "root";
        await _operator.FailsAsync(2, "--reason", produce);
        await _operator.OkAsync($"{produce} --reason ticket-4711 --region us");
        Assert.Equal("root", (await world.As("alice").GetAsync("/v1/audit?search=ticket-4711")).Each("entries", "operator"));
    }

    [Fact]
    public async Task An_active_active_topic_is_read_for_one_region_or_for_all()
    {
        await _operator.OkAsync("topic create clicks --active-active eu,us");
        await _application.OkAsync($"produce clicks {_application.Save("click.txt", "one\n")} --region eu");
        var runs = await BothPrintAsync("", "consume clicks --region us");
        Assert.All(runs, static run => Assert.Matches("(?s)--all-regions.*no records that were written in us", run.Errors));
        await BothPrintAsync("clicks.eu:one", "consume clicks --region us --all-regions --follow -n 1 -f %t:%v");
    }

    [Fact]
    public async Task The_last_records_are_found_before_markers_and_aborted_and_open_transactions()
    {
        await _operator.OkAsync("topic create ledger");
        var credential = CredentialFile.Parse(File.ReadAllText(_application.PathOf("app.json")));
        var config = new ProducerConfig
        {
            BootstrapServers = credential.Bootstrap["eu"], SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.ScramSha512, SaslUsername = credential.Username, SaslPassword = credential.Password,
            TransactionalId = "t", TransactionTimeoutMs = 600_000,
        };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        Write("committed");
        producer.CommitTransaction();
        Write("aborted");
        producer.AbortTransaction();
        Write("open");
        await BothPrintAsync("committed19\n", "consume ledger --from -1 -f value");

        void Write(string value)
        {
            producer.BeginTransaction();
            Enumerable.Range(0, 20).ToList().ForEach(n => producer.Produce("ledger", new() { Value = $"{value}{n}" }));
            producer.Flush();
        }
    }

    [Fact]
    public async Task A_drain_for_one_tenant_leaves_the_others_where_they_are()
    {
        _operator.Variables["FED_TOKEN"] = "root";
        var run = await _operator.RunAsync("region drain eu --tenant globex --no-clients");
        Assert.True(run.Code is 0 or 8, $"{run}");
        var root = world.As("root");
        await Wait.UntilAsync(async () => await HomeAsync("globex") == "us");
        Assert.Equal("eu", await HomeAsync("acme"));

        async Task<string?> HomeAsync(string tenant) => (string?)(await root.GetAsync($"/v1/topics/orders?tenant={tenant}")).Ok()["home"];
    }

    public ValueTask DisposeAsync()
    {
        _operator.Dispose();
        _application.Dispose();
        return default;
    }

    private async Task<FedRun[]> BothPrintAsync(string expected, string line)
    {
        var runs = await Task.WhenAll(_application.RunProgramAsync(line), _operator.RunProgramAsync(line));
        Assert.All(runs, run => Assert.True((run.Code, run.Output) == (0, expected), $"{run}"));
        return runs;
    }
}
