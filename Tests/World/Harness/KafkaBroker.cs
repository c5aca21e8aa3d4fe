namespace Tests.World.Harness;

/// <summary>A cluster of Apache Kafka with one broker, whose log cleaner looks for work five times a second.</summary>
internal sealed class KafkaBroker : IAsyncDisposable
{
    private static readonly Dictionary<string, string> Small = new()
    {
        ["KAFKA_HEAP_OPTS"] = "-Xmx512m -Xms128m", ["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC",
    };

    // The cleaner clears its whole buffer for each log that it compacts. With the default of 128 MB, that takes most of a processor.
    private static readonly string[] Settings =
        ["log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=4194304", "broker.session.timeout.ms=4000"];

    private readonly string _script = RealParts.SharedFile("peers/kafka/bin/cluster");
    private readonly string _java = RealParts.Program("java");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-kafka-").FullName;
    private readonly int _port = Ports.Block(3);
    private bool _isFormatted;

    public string Bootstrap => $"127.0.0.1:{_port}";

    /// <summary>Adds a listener for tokens of a <see cref="TokenIssuer"/> with the scope kafka. Sessions end with them.</summary>
    public bool TakesTokens { get; init; }

    /// <summary>The port of that listener.</summary>
    public int TokenPort => _port + 2;

    private string[] TokenSettings => !TakesTokens ? [] :
    [
        $"listeners=PLAINTEXT://{Bootstrap},CONTROLLER://127.0.0.1:{_port + 1},SASL_PLAINTEXT://127.0.0.1:{TokenPort}",
        $"advertised.listeners=PLAINTEXT://{Bootstrap},SASL_PLAINTEXT://127.0.0.1:{TokenPort}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "connections.max.reauth.ms=3600000",
        "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule "
            + "required unsecuredLoginStringClaim_sub=broker unsecuredValidatorRequiredScope=kafka;",
    ];

    /// <summary>Starts the broker, with its data if it has run before.</summary>
    public async Task StartAsync()
    {
        string[] arguments = _isFormatted ? ["start", _folder, "1"]
            : ["up", _folder, "--port", $"{_port}", .. Settings.Concat(TokenSettings).SelectMany(static one => (string[])["--set", one])];
        _isFormatted = true;

        // The script itself waits a minute, which is not enough on a slow machine.
        var ended = await Run.AsyncToEnd(_script, arguments, Wait.Limit, input: null, Small);
        Xunit.Assert.True(ended.ExitCode == 0 || ended.Errors.Contains("does not serve after", StringComparison.Ordinal), $"Apache Kafka does not start with {_java}: {ended}");
        await Wait.UntilAsync(
            async () => (await File.ReadAllTextAsync(Path.Combine(_folder, "1.log"))).Contains("Kafka Server started", StringComparison.Ordinal), () => $"Apache Kafka does not serve: {ended}");
    }

    public Task KillAsync() => Run.AsyncOk(_script, ["down", _folder]);

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
