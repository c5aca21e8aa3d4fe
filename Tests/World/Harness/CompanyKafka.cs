using Confluent.Kafka;

namespace Tests.World.Harness;

/// <summary>
/// Three brokers of Apache Kafka as a company has them: with TLS and SASL for clients, tiered storage, defaults of their own, and an
/// authorizer that leaves resources without ACLs open.
/// </summary>
internal sealed class CompanyKafka : IAsyncDisposable
{
    private static readonly int[] Ids = [1, 2, 3];
    private static readonly Dictionary<string, string> Small = new()
    {
        ["KAFKA_HEAP_OPTS"] = "-Xmx512m -Xms256m", ["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC",
    };

    private readonly string _bin = RealParts.SharedFile("peers/kafka/bin");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-company-").FullName;
    private readonly int _port = Ports.Block(3 * Ids.Length);
    private readonly List<ServerProcess> _brokers = [];

    public string Bootstrap => string.Join(',', Ids.Select(id => Address(id, 0)));

    /// <summary>The listener of the brokers themselves, without TLS.</summary>
    public string Internal => Address(1, 1);

    /// <summary>The file for `fed cluster add --command-config`. Its user is no super user.</summary>
    public string FederationProperties => PathOf("federation.properties");

    /// <summary>What the brokers have printed.</summary>
    public string Output => string.Join('\n', _brokers);

    /// <summary>A client of a super user.</summary>
    public ClientConfig Admin => new()
    {
        BootstrapServers = Bootstrap, SecurityProtocol = SecurityProtocol.SaslSsl, SslCaLocation = Pem("authority"),
        SaslMechanism = SaslMechanism.Plain, SaslUsername = "admin", SaslPassword = "admin-secret",
    };

    public string PathOf(string name) => Path.Combine(_folder, name);

    public async Task StartAsync()
    {
        await Task.WhenAll(
            Run.AsyncOk("dotnet", [Run.Fed, "cert", "--out", PathOf("certs"), "127.0.0.1"]),
            JavaProgram.CompileAsync(RealParts.SharedFile("peers/kafka/FolderStorage.java"), PathOf("classes"), "kafka-*.jar"));
        await File.WriteAllLinesAsync(Pem("both"), [.. File.ReadLines(Pem("key")), .. File.ReadLines(Pem("certificate"))]);
        await File.WriteAllLinesAsync(FederationProperties,
        [
            "security.protocol=SASL_SSL", $"ssl.ca.location={Pem("authority")}",
            "sasl.mechanism=PLAIN", "sasl.username=federation", "sasl.password=federation-secret",
        ]);
        await Task.WhenAll(Ids.Select(async id =>
        {
            await File.WriteAllTextAsync(PathOf($"{id}.properties"), PropertiesOf(id));
            string[] format = ["format", "-t", "Y29tcGFueS1rYWZrYS0wMQ", "-c", PathOf($"{id}.properties")];
            await Run.AsyncOk(Path.Combine(_bin, "kafka-storage.sh"), format, input: null, Small);
        }));
        var script = Path.Combine(_bin, "kafka-server-start.sh");
        _brokers.AddRange(Ids.Select(id => new ServerProcess([script, PathOf($"{id}.properties")], Small)));
        await Task.WhenAll(_brokers.Select(static broker => broker.UntilReadyAsync(
            () => Task.FromResult($"{broker}".Contains("Kafka Server started", StringComparison.Ordinal)), "Apache Kafka")));
    }

    /// <summary>Gives partition 0 of a topic a segment that took years to come about. Call it before creating the topic.</summary>
    public void Plant(string topic, byte[] segment) => Array.ForEach(Ids, id =>
        File.WriteAllBytes(Path.Combine(Directory.CreateDirectory(PathOf($"{id}/{topic}-0")).FullName, $"{0:D20}.log"), segment));

    /// <summary>Whether the first records of partition 0 are only in tiered storage.</summary>
    public bool IsOffloaded(string topic) => Array.TrueForAll(Ids, id => !File.Exists(PathOf($"{id}/{topic}-0/{0:D20}.log")));

    public async ValueTask DisposeAsync()
    {
        foreach (var broker in _brokers)
        {
            await broker.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private string Pem(string name) => PathOf($"certs/127.0.0.1/{name}.pem");

    private string Address(int id, int listener) => $"127.0.0.1:{_port + (3 * (id - 1)) + listener}";

    private string PropertiesOf(int id) => $"""
        process.roles=broker,controller
        node.id={id}
        log.dirs={PathOf($"{id}")}
        controller.quorum.voters={string.Join(',', Ids.Select(voter => $"{voter}@{Address(voter, 2)}"))}
        controller.quorum.fetch.timeout.ms=10000
        controller.listener.names=CONTROLLER
        broker.session.timeout.ms=30000
        listeners=SASL_SSL://{Address(id, 0)},PLAINTEXT://{Address(id, 1)},CONTROLLER://{Address(id, 2)}
        listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
        ssl.keystore.type=PEM
        ssl.keystore.location={Pem("both")}
        sasl.enabled.mechanisms=PLAIN
        listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
            user_admin="admin-secret" user_federation="federation-secret";
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
        allow.everyone.if.no.acl.found=true
        super.users=User:admin;User:ANONYMOUS
        auto.create.topics.enable=false
        num.partitions=4
        default.replication.factor=3
        min.insync.replicas=2
        log.retention.ms=-1
        offsets.topic.num.partitions=3
        transaction.state.log.num.partitions=3
        group.initial.rebalance.delay.ms=0
        log.cleaner.backoff.ms=2000
        log.cleaner.dedupe.buffer.size=4194304
        log.initial.task.delay.ms=1000
        log.retention.check.interval.ms=2000
        remote.log.storage.system.enable=true
        remote.log.storage.manager.class.name=FolderStorage
        remote.log.storage.manager.class.path={PathOf("classes")}
        remote.log.manager.task.interval.ms=2000
        remote.log.metadata.manager.listener.name=PLAINTEXT
        rlmm.config.remote.log.metadata.topic.num.partitions=1
        rsm.config.dir={PathOf("store")}
        """;
}
