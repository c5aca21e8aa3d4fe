using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Two tenants run the same applications with real clients. One makes every mistake that the doctor knows, and the other one comes close to each.</summary>
public sealed class DoctorTests : IAsyncDisposable
{
    private static readonly string[] Mistakes =
    [
        "cluster-one-broker tenant1", "group-falling-behind slow", "group-needs-partitions limited", "group-stalled stuck", "group-stopped gone", "hot-key keyed",
        "hot-partition pinned", "producer-not-idempotent events", "producer-weak-acks events", "records-deleted-unread late", "too-few-partitions crowd", "topic-one-replica bare",
        "topic-without-mirror bare",
    ];

    private readonly TestFederation _federation = new(RegionPlan.Of("eu"), RegionPlan.Single("us"));
    private readonly string _folder = Directory.CreateTempSubdirectory("doctor-").FullName;
    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _clients = [];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await _federation.DisposeAsync();
        _stop.Dispose();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact(Timeout = 900_000, Explicit = true)]
    public async Task Each_rule_finds_its_mistake_and_is_silent_for_a_healthy_application()
    {
        UseExpiringCertificate(_federation["us"][1]);
        await _federation.StartAsync();
        var (careless, careful) = (await _federation.NewTenantAsync(), await _federation.NewTenantAsync());
        await Task.WhenAll(RunApplicationsAsync(careless, isWrong: true), RunApplicationsAsync(careful, isWrong: false));
        Assert.Equal(["certificate-expiring us"], await OfRegionsAsync());

        // These are created at the brokers themselves, where a client can choose the leaders.
        await CreateAsync(new() { BootstrapServers = _federation["us"].Brokers }, new() { Name = "many", NumPartitions = 1001, ReplicationFactor = 1 });
        await CreateAsync(
            new() { BootstrapServers = _federation["eu"].Brokers },
            new() { Name = "one-sided", NumPartitions = 60, ReplicasAssignments = Enumerable.Range(0, 60).ToDictionary(static partition => partition, static _ => new List<int> { 2 }) });

        // A tenant asks in the other region, with its own credential.
        string[] found = [];
        await Wait.UntilAsync(
            async () => (found = await FindingsAsync(careless)).SequenceEqual(Mistakes),
            () => $"found: {string.Join(", ", found)}\n{_clients.Find(static client => client.IsFaulted)?.Exception}");
        TestContext.Current.TestOutputHelper!.WriteLine((await Run.AsyncToEnd("dotnet", [Run.Fed, "doctor", "--url", _federation.Url("us")], Run.Limit)).Output);
        Assert.Empty(await FindingsAsync(careful));
        Assert.Equal(["broker-many-partitions us", "certificate-expiring us", "leaders-unbalanced eu"], await OfRegionsAsync());
        var traffic = await _http.GetFromJsonAsync($"{_federation.Url("us")}/v1/traffic?samples=true", TrafficJson.Default.TrafficOverview, TestContext.Current.CancellationToken);
        Assert.Contains(traffic!.Regions[0].Samples!.RecordsIn, static rate => rate > 0);
        Assert.Contains(Assert.Single(traffic.Links, static link => link.Source == "eu").Samples!, static sample => sample.BytesPerSecond > 0);

        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
        await UsageSurvivesAsync(careful);
    }

    private static async Task CreateAsync(ClientConfig config, TopicSpecification topic)
    {
        using var admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([topic], new() { OperationTimeout = Wait.Limit, RequestTimeout = Wait.Limit });
    }

    private static IConsumer<string, string> Consumer(TestTenant tenant, string group) => new ConsumerBuilder<string, string>(
        new ConsumerConfig(tenant.Client("eu")) { GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest }).Build();

    private void UseExpiringCertificate(Machine machine)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-100), DateTimeOffset.UtcNow.AddDays(5));
        foreach (var (name, pem) in new[] { ("certificate", certificate.ExportCertificatePem()), ("key", key.ExportPkcs8PrivateKeyPem()) })
        {
            File.WriteAllText(Path.Combine(_folder, name), pem);
            machine.Settings[$"http.listeners.https.{name}"] = Path.Combine(_folder, name);
        }

        machine.Settings["http.listeners.https.bind"] = $"127.0.0.1:{Ports.Free()}";
    }

    private async Task RunApplicationsAsync(TestTenant tenant, bool isWrong)
    {
        var topics = new[] { ("events", 1, "eu"), ("keyed", 3, "eu"), ("pinned", 3, "eu"), ("wide", 2, "eu"), ("narrow", 1, "eu"), ("old", 1, isWrong ? "us" : "eu") };
        foreach (var (name, partitions, home) in topics)
        {
            using var answer = await _http.PostAsJsonAsync(
                $"{_federation.Url("eu")}/v1/topics", new { tenant = tenant.Name, name, partitions, home, mirrors = new[] { home == "eu" ? "us" : "eu" } });
            answer.EnsureSuccessStatusCode();
        }

        if (isWrong)
        {
            await CreateAsync(tenant.Client("eu"), new() { Name = "bare", NumPartitions = 1, ReplicationFactor = 1 });
        }

        foreach (var acks in new[] { Acks.Leader, Acks.All })
        {
            using var once = new ProducerBuilder<string, string>(new ProducerConfig(tenant.Client("eu")) { Acks = isWrong ? acks : Acks.All, EnableIdempotence = !isWrong }).Build();
            await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => once.ProduceAsync("events", new() { Value = "v" })));
        }

        // Neither group has members. One has read all that is deleted, and one has read everything.
        using (var admin = new AdminClientBuilder(tenant.Client("eu")).Build())
        using (var late = Consumer(tenant, "late"))
        using (var gone = Consumer(tenant, "gone"))
        {
            await _federation.FedAsync("eu", "group", "limits", "late", "--seconds", "1d", "--tenant", tenant.Name);
            await Task.Run(() => late.Commit([new TopicPartitionOffset("events", 0, isWrong ? 1 : 5)]));
            await Task.Run(() => gone.Commit([new TopicPartitionOffset("events", 0, isWrong ? 6 : 10)]));
            await admin.DeleteRecordsAsync([new TopicPartitionOffset("events", 0, 5)]);
        }

        Start(() => Produce(tenant, isWrong));
        Start(() => Consume(tenant, "crowd", isWrong ? "narrow" : "wide", share: 1));
        Start(() => Consume(tenant, "crowd", isWrong ? "narrow" : "wide", share: 1));
        Start(() => Consume(tenant, "stuck", "narrow", isWrong ? 0 : 1));
        Start(() => Consume(tenant, "slow", "wide", isWrong ? 0.1 : 1));
        Start(() => Consume(tenant, "limited", "narrow", isWrong ? 0.1 : 1));
    }

    private void Start(Action client) => _clients.Add(Task.Factory.StartNew(client, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));

    /// <summary>Writes about 60 records per second to each of the topics with three partitions, and fewer to the others.</summary>
    private void Produce(TestTenant tenant, bool isWrong)
    {
        using var producer = new ProducerBuilder<string, string>(new ProducerConfig(tenant.Client("eu")) { EnableIdempotence = true }).Build();
        for (var round = 0; !_stop.Token.WaitHandle.WaitOne(500); round++)
        {
            for (var n = 30 * round; n < 30 * (round + 1); n++)
            {
                producer.Produce("keyed", new() { Key = isWrong && n % 10 > 0 ? "big-customer" : $"k{n}", Value = "v" });
                producer.Produce(new TopicPartition("pinned", isWrong ? 0 : n % 3), new() { Key = $"k{n}", Value = "v" });
                producer.Produce(n % 3 == 2 ? new("narrow", 0) : new TopicPartition("wide", n % 3), new() { Value = "v" });
            }
        }

        producer.Flush(Wait.Limit);
    }

    /// <param name="share">The part of the records that it commits.</param>
    private void Consume(TestTenant tenant, string group, string topic, double share)
    {
        using var consumer = Consumer(tenant, group);
        consumer.Subscribe(topic);
        while (!_stop.IsCancellationRequested)
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(200)) is { } record && record.Offset % 40 == 0)
            {
                try
                {
                    consumer.Commit([new TopicPartitionOffset(record.TopicPartition, (long)(record.Offset.Value * share) + 1)]);
                }
                catch (KafkaException e) when (e.Error.Code is ErrorCode.RebalanceInProgress or ErrorCode.IllegalGeneration or ErrorCode.UnknownMemberId)
                {
                    // The second member joins. The next commit replaces this one.
                }
            }
        }
    }

    private async Task<string[]> FindingsAsync(TestTenant tenant)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{_federation.Url("us")}/kafka/doctor");
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes($"{tenant.Credential.Username}:{tenant.Credential.Password}")));
        using var answer = await _http.SendAsync(request);
        var report = await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(TrafficJson.Default.DoctorReport);
        Assert.DoesNotContain(report!.Findings, finding => finding.Tenant is not null && finding.Tenant != tenant.Name);

        // On an overloaded machine, the health checks may report a replica or a mirror that lags.
        return
        [
            .. report.Findings.Where(static finding => finding.Tenant is not null && !finding.Evidence.StartsWith("the health checks", StringComparison.Ordinal))
                .Select(static finding => $"{finding.Code} {finding.Subject.Name}").Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>The findings about brokers and certificates. The machine's own disk may be nearly full.</summary>
    private async Task<string[]> OfRegionsAsync() =>
    [
        .. (await _http.GetFromJsonAsync($"{_federation.Url("eu")}/v1/doctor", TrafficJson.Default.DoctorReport))!.Findings
            .Where(static finding => finding.Code is "broker-many-partitions" or "leaders-unbalanced" or "certificate-expiring")
            .Select(static finding => $"{finding.Code} {finding.Region}").Order(StringComparer.Ordinal),
    ];

    /// <summary>Usage has exactly the records that the topics have, after a restart of a gateway, and after the loss of the region with the control ledger.</summary>
    private async Task UsageSurvivesAsync(TestTenant tenant)
    {
        var written = 0L;
        using (var consumer = Consumer(tenant, "count"))
        {
            foreach (var (topic, partitions) in new[] { ("events", 1), ("keyed", 3), ("pinned", 3), ("wide", 2), ("narrow", 1) })
            {
                written += Enumerable.Range(0, partitions).Sum(partition => consumer.QueryWatermarkOffsets(new(topic, partition), Wait.Limit).High.Value);
            }
        }

        async Task<UsageReport> UsageAsync() => (await _http.GetFromJsonAsync($"{_federation.Url("us")}/v1/usage?total=true&tenant={tenant.Name}", TrafficJson.Default.UsageReport))!;

        // The check of a new tenant writes one record in each region.
        UsageReport? usage = null;
        await Wait.UntilAsync(async () => (usage = await UsageAsync()).Rows[0].RecordsIn >= written, () => $"{usage!.Rows[0]} lacks some of {written} records");
        await _federation["eu"][2].StopAsync();
        await _federation["eu"][2].StartAsync();
        var counted = (await UsageAsync()).Rows[0].RecordsIn;
        Assert.InRange(counted, written, written + 2);

        await _federation["eu"].KillAsync();
        usage = await UsageAsync();
        Assert.Equal((counted, "eu"), (usage.Rows[0].RecordsIn, Assert.Single(usage.Unknown).Region));
        var credential = Path.Combine(_folder, "credential.json");
        await File.WriteAllTextAsync(credential, JsonSerializer.Serialize(tenant.Credential, TenantJson.Default.IssuedCredential));
        var own = await Run.AsyncToEnd("dotnet", [Run.Fed, "doctor", "--credential", credential, "--url", _federation.Url("us")], Run.Limit);
        Assert.Equal((8, "fed: the answer may be incomplete for eu: its measurements are not available at the moment\n"), (own.ExitCode, own.Errors));
        var all = await Run.AsyncToEnd("dotnet", [Run.Fed, "doctor", "--url", _federation.Url("us")], Run.Limit);
        Assert.All(["[region-unreachable] eu", "[broker-many-partitions] us"], text => Assert.Contains(text, all.Output, StringComparison.Ordinal));

        await File.WriteAllTextAsync(credential, JsonSerializer.Serialize(tenant.Credential with { Password = "wrong" }, TenantJson.Default.IssuedCredential));
        var refused = await Run.AsyncToEnd("dotnet", [Run.Fed, "doctor", "--credential", credential, "--url", _federation.Url("us")], Run.Limit);
        Assert.Equal((4, false), (refused.ExitCode, refused.Errors.Contains("Is it the HTTP address", StringComparison.Ordinal)));
    }
}

/// <summary>A region whose cluster is Apache Kafka has the same measurements.</summary>
[Collection(nameof(ApacheKafka))]
public sealed class DoctorOnKafkaTests(ApacheKafka kafka)
{
    [Fact(Timeout = 900_000)]
    public async Task Traffic_sizes_disks_and_findings_need_only_the_kafka_protocol()
    {
        kafka.Need();
        await using var federation = new TestFederation(RegionPlan.On("eu", kafka.Bootstrap)) { HasTls = false };
        await federation.StartAsync();
        await federation.FedAsync("eu", "topic", "create", "measured", "--partitions", "2", "--home", "eu");
        using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = federation.Gateway("eu") }).Build())
        {
            await Task.WhenAll(Enumerable.Range(0, 7).Select(_ => producer.ProduceAsync(new TopicPartition("measured", 1), new() { Value = "v" })));
        }

        using var http = new HttpClient();
        var metrics = "";
        await Wait.UntilAsync(
            async () => (metrics = await http.GetStringAsync($"{federation.Url("eu")}/metrics"))
                    .Contains("federation_partition_in_records_total{region=\"eu\",tenant=\"demo\",topic=\"measured\",partition=\"1\"} 7\n", StringComparison.Ordinal)
                && await http.GetFromJsonAsync($"{federation.Url("eu")}/v1/traffic/topics/measured", TrafficJson.Default.TopicTrafficDetails)
                    is { Regions: [{ Partitions: [{ SizeBytes: 0 }, { SizeBytes: > 0, EndOffset: 7 }] }] },
            () => metrics);
        Assert.Contains("federation_disk_free_bytes{region=\"eu\",broker=\"3\"", metrics, StringComparison.Ordinal);
        var report = await http.GetFromJsonAsync($"{federation.Url("eu")}/v1/doctor", TrafficJson.Default.DoctorReport, TestContext.Current.CancellationToken);
        Assert.Contains(report!.Findings, static finding => finding is { Code: "producer-not-idempotent", Subject.Name: "measured" });
        var printed = await Run.AsyncToEnd("dotnet", [Run.Fed, "doctor", "--url", federation.Url("eu")], Run.Limit);
        Assert.Contains("producer-not-idempotent", printed.Output, StringComparison.Ordinal);
    }
}
